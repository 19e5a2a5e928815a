/** Builds, revalidates and deletes indexes in bounded steps (IX2, IX5, IX6). */

import { reportChanges, type StoreData } from './data.ts'
import { removeEntry } from './dirty-entries.ts'
import { endOfPrefix } from './format.ts'
import {
  adoptDefinitions,
  type Index,
  type IndexedMachine,
  type Indexes,
  loadCatalog,
  type Pass,
  prefixOf,
  reindex,
  type StoredPosition,
  saveCatalog,
  updatePure,
} from './indexes.ts'
import { localTable } from './local.ts'
import { StoreReader } from './store.ts'
import { detached } from './stored-value.ts'

/** The remaining work. Readers wait for `building` and `paused`, but not for `background`. */
export type BackfillStatus = 'building' | 'paused' | 'background' | 'idle'

/** One unit is a small row that is decoded, or evaluated by built-in code: a few microseconds. */
const unitsPerStep = 400
const unitsPerImpureRow = 6
const bytesPerUnit = 2_048
const maxRowsBuiltAtOpen = 1_000

/** For a store that has just been created or opened. */
export function openIndexes(store: StoreData, machine: IndexedMachine): void {
  loadCatalog(store, machine)
  if (store.indexes === undefined) return
  adoptDefinitions(store, store.indexes)
  for (const [table, { size }] of store.tables) {
    const own = store.indexes.all.filter(index => isBuildable(index) && index.definition.table === table)
    if (size <= maxRowsBuiltAtOpen) advance(store, own, 50 * unitsPerStep)
  }
}

/**
 * The caller skips it while the store has too many dirty bytes, and discards the store if it throws. `admit` selects the
 * builds that have disk space.
 */
export function backfillStep(
  store: StoreData,
  admit: (building: readonly Index[]) => readonly Index[] = building => building,
): BackfillStatus {
  const { indexes } = store
  if (indexes === undefined) return 'idle'
  adoptDefinitions(store, indexes)
  const unfinished = indexes.all.filter(isBuildable)
  const isSmall = ({ definition }: Index): boolean =>
    (store.tables.get(definition.table)?.size ?? 0) <= maxRowsBuiltAtOpen
  const building = unfinished.every(isSmall) ? unfinished : admit(unfinished)
  const pending = building.length > 0 ? building : indexes.all.filter(index => index.revalidation)
  // Timers and sagas wait for pure indexes, so the slower functions of an application get a later pass.
  const pure = pending.filter(({ definition }) => definition.pure)
  if (pending.length > 0) advance(store, pure.length > 0 ? pure : pending, unitsPerStep)
  if (building.length === 0) deleteDropped(store, indexes)
  const hasBackground =
    indexes.dropped.length > 0 ||
    indexes.all.some(index => index.revalidation || (index.backfill && !isBuildable(index)))
  if (unfinished.length > 0 && building.length === 0) return hasBackground ? 'background' : 'paused'
  if (indexes.all.some(isBuildable)) return 'building'
  return hasBackground ? 'background' : 'idle'
}

function isBuildable({ backfill, definition }: Index): boolean {
  return backfill !== undefined && definition.mustWait?.() !== true
}

function passOf({ backfill, revalidation }: Index): Pass {
  return (backfill ?? revalidation) as Pass
}

interface Slice {
  readonly rows: readonly (readonly [name: string, row: unknown])[]
  /** Exclusive. Undefined at the end of the table. */
  readonly to: string | undefined
}

/** Continues the pass that is furthest behind. The others on its table join it when it reaches them. */
function advance(store: StoreData, pending: readonly Index[], maxUnits: number): void {
  const table = pending[0]?.definition.table
  if (table === undefined) return
  const own = pending.filter(({ definition }) => definition.table === table)
  reportChanges(store, table)
  const slice = readSlice(store, table, own, maxUnits)
  let hasBuilt = false
  for (const index of own) {
    const pass = passOf(index)
    if (slice.to !== undefined && slice.to <= pass.from) continue
    const rows = slice.rows.filter(([name]) => name >= pass.from)
    const differs = indexRows(store, index, rows)
    const next = slice.to === undefined ? undefined : { from: slice.to, rows: pass.rows + rows.length }
    if (index.backfill === undefined) index.revalidation = differs ? undefined : next
    if (index.backfill === undefined && !differs) continue
    index.backfill = next
    hasBuilt = true
  }
  if (hasBuilt) saveCatalog(store)
}

function readSlice(store: StoreData, table: string, indexes: readonly Index[], maxUnits: number): Slice {
  const [from] = indexes.map(index => passOf(index).from).sort()
  const rows: Slice['rows'][number][] = []
  let units = 0
  for (const entry of new StoreReader(store).table(table).scan(from)) {
    const [name, row] = entry
    rows.push(entry)
    let weight = 1
    for (const { definition } of indexes) {
      if (definition.covers?.(name) !== false) weight += definition.pure ? 1 : unitsPerImpureRow
    }
    units += weight * Math.max(1, detached(row).bytes / bytesPerUnit)
    if (units >= maxUnits) return { rows, to: `${name}\0` }
  }
  return { rows, to: undefined }
}

/** Returns whether a stored position has changed. */
function indexRows(store: StoreData, index: Index, slice: Slice['rows']): boolean {
  const { definition } = index
  const rows = slice.filter(([name]) => definition.covers?.(name) !== false)
  if (definition.pure || rows.length === 0) {
    for (const [name, row] of rows) updatePure(store, index, name, undefined, row)
    return false
  }
  // One scan instead of a lookup for each row. It also leaves the cache alone.
  const prefix = prefixOf(index, 'r')
  const stored = new Map(
    localTable(store).scan({ from: prefix + rows[0]?.[0], to: `${prefix}${rows.at(-1)?.[0]}\0` }),
  )
  let differs = false
  for (const [name, row] of rows) {
    if (reindex(store, index, name, row, stored.get(prefix + name) as StoredPosition)) differs = true
  }
  return differs
}

function deleteDropped(store: StoreData, indexes: Indexes): void {
  const [id, ...others] = indexes.dropped
  if (id === undefined) return
  const local = localTable(store)
  const prefix = prefixOf({ id }, '')
  const names: string[] = []
  for (const [name] of local.scan({ from: indexes.deletedBelow ?? prefix, to: endOfPrefix(prefix) })) {
    if (names.push(name) === unitsPerStep) break
  }
  for (const name of names) {
    if (name.startsWith(prefixOf({ id }, 'e'))) removeEntry(store.indexEntries, name)
    else local.delete(name)
  }
  indexes.deletedBelow = names[unitsPerStep - 1]
  if (indexes.deletedBelow !== undefined) return
  indexes.dropped = others
  saveCatalog(store)
}
