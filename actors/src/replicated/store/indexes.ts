/**
 * Secondary indexes and counters over the tables of a store (IX1 to IX7). They are rows of the local table, so they join
 * the checkpoint of the rows that they describe, and are never replicated.
 *
 *   catalog             the indexes, their backfill cursors, and the IDs of dropped indexes
 *   <id>:e<position>    an entry
 *   <id>:n<counter>     a counter that is not 0
 *   <id>:r<name>        the position of a row, unless the index is pure; an array if it defines `entries`
 */

import type { StateMachine } from '../state-machine.ts'
import { observe, reportChanges, type StoreData } from './data.ts'
import { addEntry, removeEntry } from './dirty-entries.ts'
import { localTable } from './local.ts'
import type { PinnedScan } from './pinned-scan.ts'
import { dropSegments, onEntryAdded, onEntryRemoved } from './segments.ts'
import { StoreReader } from './store.ts'

export type Tally = readonly (readonly [counter: string, amount: number])[]

/** Its functions must not change the row. A row for which one throws is omitted, and counted as `failedRows`. */
export interface IndexDefinition<Row = unknown> {
  readonly name: string
  readonly table: string
  /** A stored index with another fingerprint is rebuilt. */
  readonly fingerprint: string
  /** Whether an index that was stored with this other fingerprint can be kept. `count` reads its counters. */
  accepts?(stored: string, count?: (counter: string) => number): boolean
  /** Whether the fingerprint determines all results. Otherwise each row's position is stored, and there is no tally. */
  readonly pure: boolean
  /** A cheap test that an update leaves the results as they are, so that it can be skipped. It never throws. */
  isUnchanged?(before: Row, after: Row): boolean
  /** While it is true, the index is not built, because its functions lack an input. */
  mustWait?(): boolean
  /** Selects rows by name. Unless the index is pure, it must be the same for all fingerprints. */
  covers?(name: string): boolean
  /**
   * A cheap test that is true for every row with a position or tally, and never throws. Adjacent definitions with the same
   * function share its result, so most writes skip all of them at once.
   */
  mayInclude?(row: Row): boolean
  /** No two rows may have the same position, so it usually ends with the name. Undefined omits the row. */
  position?(name: string, row: Row): string | undefined
  /** The integers that the row adds to counters. */
  tally?(name: string, row: Row): Tally | undefined
  /**
   * In place of `position` and `tally`, for an index in which a row can have several distinct positions. Unless the index is
   * pure, either all of its fingerprints define this or none does.
   */
  entries?(
    name: string,
    row: Row,
  ): { readonly positions: readonly string[]; readonly tally: Tally } | undefined
}

/** A pass over a table, which has processed all names below `from`. */
export interface Pass {
  readonly from: string
  readonly rows: number
}

interface CatalogEntry extends Pick<IndexDefinition, 'name' | 'table' | 'fingerprint' | 'pure'> {
  readonly id: number
  readonly backfill: Pass | null
}

export interface Catalog {
  readonly nextId: number
  readonly entries: readonly CatalogEntry[]
  readonly dropped: readonly number[]
}

export interface Index {
  readonly id: number
  readonly definition: IndexDefinition
  /** Undefined once the index is ready. */
  backfill: Pass | undefined
  /** Not stored. The index stays ready unless this pass finds a difference. */
  revalidation: Pass | undefined
  /** Not stored. See `IndexReader.counterNames`. */
  counterNames?: readonly string[] | undefined
  /** Not stored. */
  scans?: Set<PinnedScan>
}

export type IndexedMachine = Pick<StateMachine, 'indexes'>

export interface Indexes {
  /** Frozen, so that the model checker shares it between copies of the store. */
  readonly definitionsIn: (store: StoreData) => readonly IndexDefinition[]
  all: readonly Index[]
  nextId: number
  dropped: readonly number[]
  /** The local rows of the first dropped index are deleted below this name. */
  deletedBelow: string | undefined
}

export const firstPass: Pass = { from: '', rows: 0 }
/** The counter of the rows for which a pure index has thrown. */
export const failedRows = '\uffff failed'

export const catalogRow = 'catalog'
const none: readonly never[] = []

export function prefixOf({ id }: Pick<Index, 'id'>, part: 'e' | 'n' | 'r' | ''): string {
  return `${id}:${part}`
}

/** A store that has never had an index gets no index state. */
export function loadCatalog(store: StoreData, machine: IndexedMachine): void {
  const catalog = localTable(store).get(catalogRow) as Catalog | undefined
  if (catalog === undefined && machine.indexes === undefined) return
  const { nextId = 0, entries = none, dropped = none } = catalog ?? {}
  const all = entries.map(({ id, backfill, ...definition }) => ({
    id,
    definition,
    backfill: backfill ?? undefined,
    revalidation: undefined,
  }))
  const definitionsIn = Object.freeze((data: StoreData) => machine.indexes?.(new StoreReader(data)) ?? none)
  store.indexes = { definitionsIn, all, nextId, dropped, deletedBelow: undefined }
}

export function saveCatalog(store: StoreData): void {
  localTable(store).put(catalogRow, catalogOf(store.indexes as Indexes))
}

function catalogOf({ nextId, all, dropped }: Indexes): Catalog {
  const entries = all.map(({ id, backfill = null, definition: { name, table, fingerprint, pure } }) => {
    return { id, name, table, fingerprint, pure, backfill }
  })
  return { nextId, entries, dropped }
}

/** [IX3] Adopts the machine's current definitions. */
export function adoptDefinitions(store: StoreData, indexes: Indexes): void {
  if (store.isInCommand) return
  const definitions = indexes.definitionsIn(store)
  const isSame = (index: Index, at: number): boolean => index.definition === definitions[at]
  if (definitions.length === indexes.all.length && indexes.all.every(isSame)) return
  for (const table of store.tables.keys()) reportChanges(store, table)
  const stored = JSON.stringify(catalogOf(indexes))
  const all = definitions.map(definition => indexFor(store, indexes, definition))
  const dropped = indexes.all.map(({ id }) => id).filter(id => !all.some(index => index.id === id))
  indexes.all = all
  indexes.dropped = [...indexes.dropped, ...dropped]
  for (const id of dropped) dropSegments(store.cache, id)
  for (const table of store.tables.keys()) {
    observe(store, table, definitions.some(one => one.table === table) ? onRowChange : undefined)
  }
  if (JSON.stringify(catalogOf(indexes)) !== stored) saveCatalog(store)
}

function indexFor(store: StoreData, indexes: Indexes, definition: IndexDefinition): Index {
  const { name, table, pure, fingerprint } = definition
  const old = indexes.all.find(
    ({ definition: one }) => one.name === name && one.table === table && one.pure === pure,
  )
  if (old?.definition === definition) return old
  const count = (counter: string): number =>
    (localTable(store).get(prefixOf(old as Index, 'n') + counter) as number | undefined) ?? 0
  if (
    old &&
    (old.definition.fingerprint === fingerprint || definition.accepts?.(old.definition.fingerprint, count))
  ) {
    return { ...old, definition, revalidation: undefined }
  }
  // Stored positions allow a rebuild in place, which writes only the entries that differ.
  const id = old === undefined || pure ? indexes.nextId++ : old.id
  return { id, definition, backfill: firstPass, revalidation: undefined }
}

function onRowChange(name: string, before: unknown, after: unknown, store: StoreData, table: string): void {
  let excludedBy: IndexDefinition['mayInclude']
  for (const index of (store.indexes as Indexes).all) {
    const { mayInclude, table: indexed } = index.definition
    if (indexed !== table || (mayInclude !== undefined && mayInclude === excludedBy)) continue
    if (
      mayInclude === undefined ||
      (after !== undefined && mayInclude(after)) ||
      (before !== undefined && mayInclude(before))
    )
      update(store, index, name, before, after)
    else excludedBy = mayInclude
  }
}

function update(store: StoreData, index: Index, name: string, before: unknown, after: unknown): void {
  const { definition, backfill } = index
  if (definition.covers?.(name) === false) return
  if (before !== undefined && after !== undefined && definition.isUnchanged?.(before, after)) return
  if (!definition.pure) {
    reindex(store, index, name, after, before === undefined ? undefined : storedPosition(store, index, name))
  } else if (backfill === undefined || name < backfill.from) updatePure(store, index, name, before, after)
}

/** Undefined if the row has no entry. */
export type StoredPosition = string | readonly string[] | undefined

export function storedPosition(store: StoreData, index: Index, name: string): StoredPosition {
  return localTable(store).get(prefixOf(index, 'r') + name) as StoredPosition
}

/** For an index that is not pure. Returns whether the row's position differs from the stored one. */
export function reindex(
  store: StoreData,
  index: Index,
  name: string,
  row: unknown,
  stored: StoredPosition,
): boolean {
  const { position: single, positions } = evaluate(index.definition, name, row)
  const position = positions?.length ? positions : single
  if (position === stored) return false
  if (typeof position !== 'object' && typeof stored !== 'object') moveEntry(store, index, stored, position)
  else if (!moveEntries(store, index, stored as readonly string[] | undefined, positions)) return false
  const key = prefixOf(index, 'r') + name
  if (position === undefined) localTable(store).delete(key)
  else localTable(store).put(key, position, stored === undefined)
  return true
}

export function updatePure(
  store: StoreData,
  index: Index,
  name: string,
  before: unknown,
  after: unknown,
): void {
  const old = evaluate(index.definition, name, before)
  const next = evaluate(index.definition, name, after)
  if (old.position !== next.position) moveEntry(store, index, old.position, next.position)
  if (old.positions !== next.positions) moveEntries(store, index, old.positions, next.positions)
  for (let at = 0; at < old.tally.length || at < next.tally.length; at++) {
    const removed = old.tally[at]
    const added = next.tally[at]
    if (removed && added && removed[0] === added[0]) addTo(store, index, added[0], added[1] - removed[1])
    else {
      if (removed) addTo(store, index, removed[0], -removed[1])
      if (added) addTo(store, index, added[0], added[1])
    }
  }
}

interface Evaluation {
  readonly position?: string | undefined
  readonly positions?: readonly string[]
  readonly tally: Tally
}

const omitted: Evaluation = { position: undefined, tally: none }
const failed: Evaluation = { position: undefined, tally: [[failedRows, 1]] }

/** [IX4] Definitions have no access to the store, so no `StorageError` ends here. */
function evaluate(definition: IndexDefinition, name: string, row: unknown): Evaluation {
  if (row === undefined) return omitted
  try {
    if (definition.entries !== undefined) return definition.entries(name, row) ?? omitted
    return { position: definition.position?.(name, row), tally: definition.tally?.(name, row) ?? none }
  } catch {
    return failed
  }
}

/** Returns whether the two sets differ. */
function moveEntries(
  store: StoreData,
  index: Index,
  from: readonly string[] = none,
  to: readonly string[] = none,
): boolean {
  if (from.length <= 1 && to.length <= 1) {
    if (from[0] !== to[0]) moveEntry(store, index, from[0], to[0])
    return from[0] !== to[0]
  }
  const added = new Set(to)
  const removed = from.filter(position => !added.delete(position))
  for (const position of removed) moveEntry(store, index, position, undefined)
  for (const position of added) moveEntry(store, index, undefined, position)
  return removed.length + added.size > 0
}

function moveEntry(store: StoreData, index: Index, from: string | undefined, to: string | undefined): void {
  if (index.scans?.size) for (const scan of index.scans) scan.onMove(from, to)
  const segments = store.cache.segments.get(index.id)
  if (from !== undefined) {
    const name = entryName(index, from)
    removeEntry(store.indexEntries, name)
    if (segments !== undefined) onEntryRemoved(segments, name)
  }
  if (to !== undefined) {
    const name = entryName(index, to)
    addEntry(store.indexEntries, name)
    if (segments !== undefined) onEntryAdded(store.cache, segments, name)
  }
}

/** A flat string, which V8 compares faster than a concatenation, and which keeps no part of a row alive. */
function entryName({ id }: Index, position: string): string {
  return [id, ':e', position].join('')
}

function addTo(store: StoreData, index: Index, counter: string, amount: number): void {
  if (amount === 0) return
  const local = localTable(store)
  const key = prefixOf(index, 'n') + counter
  const before = (local.get(key) as number | undefined) ?? 0
  if (before === 0 || before + amount === 0) index.counterNames = undefined
  if (before + amount === 0) local.delete(key)
  else local.put(key, before + amount, before === 0)
}
