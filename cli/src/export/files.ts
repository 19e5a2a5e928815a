/** [FL12] Selects the rows of the files that an owner lists. Other files are unfinished uploads, or are being deleted. */
import type { GroupStates } from '@synod/cluster/backup/group-states.ts'
import { fileType, listsFile, ownerIn } from '@synod/library/data/files/model/format.ts'
import { actorIn, keyspace, rowKey } from '@synod/library/data/model/actors/keys.ts'
import { valueIn } from './rows.ts'

export interface OwnerName {
  readonly type: string
  readonly key: string
}

/** Returns a function from the key of a file to its owner, or to undefined if the export omits the file. */
export function fileOwners(copies: GroupStates): (key: string) => OwnerName | undefined {
  // The chunks of a file are adjacent.
  let last: { readonly key: string; readonly owner: OwnerName | undefined } | undefined
  return key => {
    if (last?.key === key) return last.owner
    const row = rowKey(fileType, key)
    const owner = ownerIn(valueIn(copies, keyspace, row))
    const isListed = owner !== undefined && listsFile(valueIn(copies, keyspace, owner), row)
    last = { key, owner: isListed ? actorIn(owner) : undefined }
    return last.owner
  }
}
