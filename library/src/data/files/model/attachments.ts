/** `tx.attach` and `tx.detach`, which change the drafts of a file and of its owner together. */
import { describeValue } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'
import type { Actor } from '../../model/actors/definition.ts'
import type { Draft, Method } from '../../model/actors/draft.ts'
import { checkKey } from '../../model/actors/keys.ts'
import { RecordNotFound, recordMethodOf } from '../../model/actors/records.ts'
import type { Registry } from '../../model/actors/registry.ts'
import { FileRejected, fileNotFound } from './errors.ts'
import { type Attachment, fileActor } from './file-actor.ts'
import { fileKey, fileLimits, isFileId, type StoredFile } from './format.ts'

/** One attempt of a transaction. */
export interface AttachmentPorts {
  readonly registry: Registry
  open(actor: Actor, key: string): Promise<Draft>
  /** Throws if the body has ended. */
  run(draft: Draft, method: Method): unknown
  /** `flush` runs when the body has returned, and can still call `run`. */
  beforeEnd(buffer: { flush(): Promise<unknown> }): void
}

export async function attach(
  ports: AttachmentPorts,
  actor: Actor,
  key: string,
  id: string,
): Promise<StoredFile> {
  checkOwner('attach', actor, key, id)
  if (!isFileId(id)) throw fileNotFound(JSON.stringify(id.slice(0, 64)))
  const [owner, file] = await openBoth(ports, actor, key, id)
  const files = owner.row?.files ?? []
  const isListed = files.includes(id)
  if (!isListed && files.length >= fileLimits.perOwner)
    throw new FileRejected(
      'tooMany',
      `${actor.type} ${key} already has ${fileLimits.perOwner} files: detach one`,
    )
  const args: Attachment = { owner: owner.rowKey, isListed }
  // [FL3] The body may catch the error, and commit.
  const rollBack = owner.checkpoint()
  try {
    ports.run(owner, listing(isListed ? files : [...files, id]))
    const stored = ports.run(file, { name: 'attach', args }) as StoredFile
    if (owner.row?.isPlaceholder) ports.beforeEnd({ flush: async () => storeOwner(ports, owner) })
    return stored
  } catch (error) {
    rollBack()
    throw error
  }
}

export async function detach(
  ports: AttachmentPorts,
  actor: Actor,
  key: string,
  id: string,
): Promise<boolean> {
  checkOwner('detach', actor, key, id)
  if (!isFileId(id)) return false
  const [owner, file] = await openBoth(ports, actor, key, id)
  const files = owner.row?.files ?? []
  ports.run(owner, listing(files.filter(one => one !== id)))
  ports.run(file, { name: 'delete', args: owner.rowKey })
  return files.includes(id)
}

export function checkOwner(method: string, actor: Actor, key: string, id: string): void {
  if (actor?.definition === undefined)
    throw usageError(`${method}: the first argument must be an actor type, not ${describeValue(actor)}`)
  checkKey(actor.type, key)
  if (typeof id !== 'string')
    throw usageError(`${method}: the third argument must be the ID of a file, not ${describeValue(id)}`)
}

function openBoth(ports: AttachmentPorts, actor: Actor, key: string, id: string): Promise<[Draft, Draft]> {
  return Promise.all([ports.open(ports.registry.prefer(actor), key), ports.open(fileActor, fileKey(key, id))])
}

function listing(ids: readonly string[], mustStore = false): Method {
  return { name: '', args: undefined, files: { ids, mustStore } }
}

/** [FL5] Until now, a placeholder has held the list, so that the body could still create the owner. */
function storeOwner(ports: AttachmentPorts, owner: Draft): void {
  const { actor, key, row } = owner
  if (!row?.isPlaceholder || row.files === undefined) return
  if (recordMethodOf(actor.definition.on.create) !== undefined)
    throw new RecordNotFound(
      `${actor.type} ${key} does not exist: create it in the transaction that attaches its file; no changes were applied`,
    )
  ports.run(owner, listing(row.files, true))
}
