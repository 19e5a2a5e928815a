/** [BU43] What a backup changes in the entries of a state file. */
import { decode, encode } from '@synod/runtime/protocol'
import type { StoreData } from './data.ts'
import { localPrefix, readRow, rowPrefix } from './format.ts'
import { type Catalog, catalogRow, prefixOf } from './indexes.ts'

/** Returns the new encoded value, or undefined to omit the entry. */
type Edit = (value: Uint8Array) => Uint8Array | undefined

const omit: Edit = () => undefined

/** Whether all indexes are ready, but not yet in the last checkpoint. A backup of that would omit them. */
export function hasUnsavedIndexes(store: StoreData): boolean {
  const { all = [] } = store.indexes ?? {}
  if (all.length === 0 || all.some(({ backfill }) => backfill !== undefined)) return false
  const { entries = [] } = (readRow(store, localPrefix + catalogRow) as Catalog | undefined) ?? {}
  return all.some(({ id }) => entries.find(entry => entry.id === id)?.backfill !== null)
}

/**
 * The edits by prefix of the file's keys. They keep only the ready indexes of the encoded `catalog`: a dropped index and
 * the cursor of a backfill can contain deleted keys. `rows` changes replicated rows, by prefix.
 */
export function backupEdits(
  catalog: Uint8Array | undefined,
  rows: Readonly<Record<string, (value: Uint8Array) => Uint8Array>>,
): Record<string, Edit> {
  const edits: Record<string, Edit> = {}
  for (const [prefix, edit] of Object.entries(rows)) edits[rowPrefix + prefix] = edit
  if (catalog === undefined) return { ...edits, [localPrefix]: omit }
  const { nextId, entries, dropped } = decode(catalog) as Catalog
  const unfinished = entries.filter(({ backfill }) => backfill !== null).map(({ id }) => id)
  for (const id of [...dropped, ...unfinished]) edits[localPrefix + prefixOf({ id }, '')] = omit
  const ready: Catalog = { nextId, entries: entries.filter(({ backfill }) => backfill === null), dropped: [] }
  return { ...edits, [localPrefix + catalogRow]: () => encode(ready) }
}
