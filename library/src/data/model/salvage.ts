/** What `backup --from` must know about the rows of an application (cluster/src/backup/SPEC.md, BU71 and BU73). */
import { type GroupCopy, isLost, lostWithin } from '@synod/actors'
import type { KeyspaceModel } from '@synod/cluster/backup/salvage/losses.ts'
import type { LostRange } from '@synod/runtime/protocol'
import { type EntryRow, entryKey, entryPrefix, parseEntryKey } from '../collections/model/format.ts'
import { actorIn, keyspace } from './actors/keys.ts'
import type { Row } from './actors/row.ts'

export const applicationModel: KeyspaceModel = {
  keyspace,
  order:
    'a range includes actors and runs of all types; they are ordered by the ID up to its first /, the type, and the rest of the ID',
  nameOf,
  reconcile: markLostEntries,
}

function nameOf(row: string): string {
  const entry = parseEntryKey(row)
  if (entry) return `${entry.type} ${JSON.stringify(entry.key)} (entry ${entry.index} of ${entry.collection})`
  const actor = actorIn(row)
  const [type, counter] = actor?.type.split('#') ?? []
  if (actor === undefined || !type) return `the internal row ${JSON.stringify(row)}`
  return `${type} ${JSON.stringify(actor.key)}${counter ? ` (counter ${counter})` : ''}`
}

/** A collection keeps its length and indexes. Readers skip an empty row, but reject a missing one. */
function markLostEntries(copy: GroupCopy, lost: readonly LostRange[]): void {
  const base = `v/${keyspace}/`
  const value: EntryRow = { entries: [] }
  for (const [name, stored] of copy.store.scan(base, `v/${keyspace}0`)) {
    const { value: row, version } = stored as {
      readonly value: Partial<Row> | null
      readonly version: number
    }
    const actor = actorIn(name.slice(base.length))
    if (actor === undefined) continue
    for (const [field, head] of Object.entries(row?.collections ?? {})) {
      const prefix = base + entryPrefix(actor.type, actor.key, field)
      const ranges = lostWithin(lost, prefix)
      for (let index = 0; ranges.length > 0 && index < head.length; index++) {
        const key = entryKey('', head, index)
        if (isLost(ranges, key) && !copy.store.has(prefix + key))
          copy.edit(store => store.put(prefix + key, { value, version }))
      }
    }
  }
}
