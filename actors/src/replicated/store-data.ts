/**
 * The applied state of a state machine: rows by key, the keys in order for scans, and the changes since the last flush.
 *
 * If the machine has a table for a kind, the key of a row is `<kind>/<name>`. The key is concatenated only when the row
 * is written; commands find rows by the name, which they have at hand. Finding rows takes most of the time of `apply`.
 */
import { ChurnMap } from '@synod/runtime/protocol'
import { covers, numberedName, partsOfName, replaceAt, type Series, valueAt } from './series.ts'
import { insertKey, keysBetween, removeKey, type SortedKeys, sortedKeys } from './sorted-keys.ts'

/**
 * A row that is not settled: it has changed recently, or is not sorted yet. Code that changes the row again can keep
 * its entry instead of searching for it.
 */
export class Entry {
  readonly table: TableData
  readonly name: string
  /** Undefined if the row is deleted. */
  value: unknown
  /** Whether the rows on disk contain this row. */
  hasRow: boolean
  /** Its position in `changed`, or -1. */
  changedAt = -1
  /** Whether its table still finds this entry under its name. False once the entry is settled or dropped. */
  isFound = true
  /**
   * Most records and locks come and go before the next scan. So names are sorted late, and only if their rows still
   * exist.
   */
  order: 'none' | 'waiting' | 'sorted'

  /** `value` is the one on disk, or undefined if the disk has none. */
  constructor(table: TableData, name: string, value: unknown) {
    this.table = table
    this.name = name
    this.value = value
    this.hasRow = value !== undefined
    this.order = this.hasRow ? 'sorted' : 'none'
  }

  get isChanged(): boolean {
    return this.changedAt >= 0
  }
}

export interface TableData {
  /** The beginning of its rows' keys: `<kind>/`, or nothing. */
  readonly prefix: string
  /**
   * Rows by name. A settled row, as most rows of a large state are, has only its value here; any other has an entry.
   * In a large table, the entry of a deleted row stays until the next pass over the changes. The reason is V8's `Map`:
   * every delete leaves a dead place in the key's hash chain until the map is rebuilt. So a key of a large map that
   * comes and goes (a lock, say) would become slower and slower: 100 µs after some thousand times.
   */
  readonly rows: Map<string, unknown>
  /** The number of rows that have a value. */
  size: number
  /** The names of all rows, even without a value, except those whose entry is not `sorted`. */
  readonly names: SortedKeys
  /** By owner. Their rows count in all sizes and as dirty, but are neither in `rows` nor in `names`. */
  readonly series: Map<string, Series>
  inSeries: number
}

export interface StoreData {
  /** Tables by kind, in the order of their keys. */
  readonly tables: Map<string, TableData>
  /** The rows that belong to no table. */
  readonly rest: TableData
  /** The number of rows that have a value. */
  size: number
  waiting: Entry[]
  /** Rows that were put or deleted since the last flush. */
  changed: Entry[]
  /** Rows that the last flush wrote. The next flush settles them, unless they have changed again. */
  written: Entry[]
  /** The number of changed rows that a flush must write. Rows that came and went in between do not count. */
  dirty: number
  /** The number of these that the flush erases. */
  erased: number
}

/** `rows` are the rows on disk; `kinds` are the kinds that have a table. */
export function storeData(
  rows: Iterable<readonly [key: string, value: unknown]> = [],
  kinds: readonly string[] = [],
): StoreData {
  const data = emptyStore(kinds)
  for (const [key, value] of rows) loadRow(data, key, value)
  settleLoaded(data)
  return data
}

/** An empty store, to be filled by `loadRow` and finished by `settleLoaded`. */
export function emptyStore(kinds: readonly string[] = []): StoreData {
  const tables = new Map(inOrder(kinds).map(kind => [kind, emptyTable(`${kind}/`)]))
  return { tables, rest: emptyTable(''), size: 0, waiting: [], changed: [], written: [], dirty: 0, erased: 0 }
}

/**
 * The table with this prefix. Undefined if the machine has no such table now, or had none when the rows were written;
 * they then lie elsewhere.
 */
export function tableWith(data: StoreData, prefix: string): TableData | undefined {
  return prefix === '' ? undefined : data.tables.get(prefix.slice(0, -1))
}

/** Loads a row from disk, where the key determines the table. Undefined: the row has been deleted. */
export function loadRow(data: StoreData, key: string, value: unknown): void {
  const table = tableOf(data, key)
  loadInto(table, nameIn(table, key), value)
}

export function loadInto({ rows }: TableData, name: string, value: unknown): void {
  if (value === undefined) rows.delete(name)
  else rows.set(name, value)
}

/** Finishes a store whose rows have only been loaded. */
export function settleLoaded(data: StoreData): void {
  for (const table of tablesOf(data)) {
    table.names.blocks.push(...sortedKeys(table.rows.keys()).blocks)
    table.size = table.rows.size
    data.size += table.size
  }
}

function emptyTable(prefix: string): TableData {
  return { prefix, rows: new ChurnMap(), size: 0, names: sortedKeys(), series: new Map(), inSeries: 0 }
}

/** Sorts kinds by the keys of their rows: `a.b/` stands before `a/`, although `a` stands before `a.b`. */
function inOrder(kinds: readonly string[]): string[] {
  return [...kinds].sort((a, b) => (`${a}/` < `${b}/` ? -1 : 1))
}

/** The table that a row with this key belongs to. */
export function tableOf({ tables, rest }: StoreData, key: string): TableData {
  if (tables.size === 0) return rest
  const slash = key.indexOf('/')
  return slash < 0 ? rest : (tables.get(key.slice(0, slash)) ?? rest)
}

export function nameIn({ prefix }: TableData, key: string): string {
  return prefix === '' ? key : key.slice(prefix.length)
}

/** Each table with all its rows in `rows`. */
export function* tablesOf({ tables, rest }: StoreData): Iterable<TableData> {
  for (const table of tables.values()) {
    emptySeries(table)
    yield table
  }
  yield rest
}

function emptySeries({ series, inSeries }: TableData): void {
  if (inSeries > 0) for (const one of series.values()) moveBelow(one, one.to)
}

/** Leaves the numbers below `end` to the table, with their rows. */
export function moveBelow(series: Series, end: number): void {
  const { data, table, owner, from, to } = series
  if (end <= from) return
  series.from = end
  for (let number = from; number < end && number < to; number++) {
    const value = replaceAt(series, number, undefined)
    if (value !== undefined) setValue(data, entryOf(table, numberedName(owner, number)), value)
  }
}

/** Afterwards, `names` has all rows of the table. */
export function sortNames(data: StoreData, table: TableData): void {
  emptySeries(table)
  if (data.waiting.length > 0) sortWaiting(data)
}

/** The series that covers the row with this name, if there is one. */
function placeInSeries(table: TableData, name: string): readonly [Series, number] | undefined {
  const parts = partsOfName(name)
  const series = parts && table.series.get(parts.owner)
  return parts && series && covers(series, parts.number) ? [series, parts.number] : undefined
}

/** The row as `rows` has it, for a change. No series covers it afterwards. */
function rowToChange(table: TableData, name: string): unknown {
  const place = table.series.size > 0 ? placeInSeries(table, name) : undefined
  if (place !== undefined) moveBelow(place[0], place[1] + 1)
  return table.rows.get(name)
}

/** `prefix` is the prefix of the row's table. */
export type WriteRow = (prefix: string, name: string, value: unknown) => void

/** How many names may wait to be sorted, and how many changes without effect may be kept. */
const unsettled = 4_096

export function* liveEntries(data: StoreData): Iterable<readonly [key: string, value: unknown]> {
  for (const { prefix, rows } of tablesOf(data)) {
    for (const [name, row] of rows) {
      const value = valueIn(row)
      if (value !== undefined) yield [prefix + name, value]
    }
  }
}

export function valueNamed(table: TableData, name: string): unknown {
  const place = table.inSeries > 0 ? placeInSeries(table, name) : undefined
  return place === undefined ? valueIn(table.rows.get(name)) : valueAt(...place)
}

export function valueIn(row: unknown): unknown {
  return row instanceof Entry ? row.value : row
}

/** The row's entry, created if there is none. */
export function entryOf(table: TableData, name: string): Entry {
  const row = rowToChange(table, name)
  return row instanceof Entry ? row : newEntry(table, name, row)
}

/** The row's entry, or undefined if the row has no value. */
export function liveEntryOf(table: TableData, name: string): Entry | undefined {
  const row = rowToChange(table, name)
  if (row instanceof Entry) return row.value === undefined ? undefined : row
  return row === undefined ? undefined : newEntry(table, name, row)
}

function newEntry(table: TableData, name: string, value: unknown): Entry {
  const entry = new Entry(table, name, value)
  table.rows.set(name, entry)
  return entry
}

export function setValue(data: StoreData, entry: Entry, value: unknown): void {
  const was = entry.value !== undefined
  const is = value !== undefined
  entry.value = value
  if (was !== is) {
    data.size += is ? 1 : -1
    entry.table.size += is ? 1 : -1
    if (entry.hasRow) data.erased += is ? -1 : 1
  }
  if (is && entry.order === 'none') {
    entry.order = 'waiting'
    data.waiting.push(entry)
  }
  if (!entry.isChanged) {
    entry.changedAt = data.changed.push(entry) - 1
    data.dirty++
  } else if (was !== is && !entry.hasRow) data.dirty += is ? 1 : -1
}

export function sortWaiting(data: StoreData): void {
  for (const entry of data.waiting) {
    entry.order = entry.value === undefined ? 'none' : 'sorted'
    if (entry.value === undefined) continue
    insertKey(entry.table.names, entry.name)
    if (!entry.isChanged) settle(entry)
  }
  data.waiting = []
}

/** Keeps only the row's value. The name must already be sorted. */
function settle(entry: Entry): void {
  entry.isFound = false
  entry.table.rows.set(entry.name, entry.value)
}

function drop(entry: Entry): void {
  const { table, name, order } = entry
  entry.isFound = false
  table.rows.delete(name)
  if (order === 'sorted') removeKey(table.names, name)
}

/**
 * Passes on each row that differs from the disk; `undefined` stands for a deleted row. The rows on disk are then
 * complete.
 */
export function writeChanges(data: StoreData, write: WriteRow): void {
  for (const table of tablesOf(data)) endIdleSeries(table)
  for (const entry of data.written) {
    if (entry.isFound && !entry.isChanged && entry.order === 'sorted') settle(entry)
  }
  data.written = []
  for (const entry of data.changed) {
    const { table, name, value, hasRow } = entry
    entry.changedAt = -1
    entry.hasRow = value !== undefined
    if (value !== undefined || hasRow) write(table.prefix, name, value)
    if (value === undefined) drop(entry)
    else data.written.push(entry)
  }
  data.changed = []
  data.dirty = 0
  data.erased = 0
  data.waiting = data.waiting.filter(entry => entry.value !== undefined)
}

function endIdleSeries({ series }: TableData): void {
  for (const [owner, one] of series) {
    if (!one.isUsed) series.delete(owner)
    one.isUsed = false
  }
}

/** A map of up to so many rows is rebuilt often enough (see `TableData.rows`). */
const fewRows = 2_048

/**
 * Drops the entry at once if its row came and went since the last flush, as most locks do. The table
 * then stays small enough for the processor's cache. Runs only between commands.
 */
export function dropIfGone({ changed }: StoreData, entry: Entry): void {
  if (entry.value !== undefined || entry.hasRow || !entry.isChanged || entry.table.rows.size > fewRows) return
  const last = changed.pop() as Entry
  if (last !== entry) {
    last.changedAt = entry.changedAt
    changed[last.changedAt] = last
  }
  entry.changedAt = -1
  drop(entry)
}

/** Sorts names, and drops rows that came and went. Runs only between commands, because `undo` needs the entries. */
export function tidy(data: StoreData): void {
  if (data.waiting.length > unsettled) sortWaiting(data)
  if (data.changed.length > 2 * data.dirty + unsettled) dropGone(data)
}

function dropGone(data: StoreData): void {
  const kept: Entry[] = []
  for (const entry of data.changed) {
    if (entry.value !== undefined || entry.hasRow) entry.changedAt = kept.push(entry) - 1
    else {
      entry.changedAt = -1
      drop(entry)
    }
  }
  data.changed = kept
}

/** The position of a row: the index of its table, and its name. */
export interface Cursor {
  readonly table: number
  readonly name: string
}

/**
 * Passes on up to `most` rows after `cursor`, and returns the new position, or undefined after the last row. Keys that
 * change between flushes may be met or missed.
 */
export function rowsAfter(
  data: StoreData,
  cursor: Cursor | undefined,
  most: number,
  give: WriteRow,
): Cursor | undefined {
  const tables = [...tablesOf(data)]
  sortWaiting(data)
  let left = most
  for (let at = cursor?.table ?? 0; at < tables.length; at++) {
    const table = tables[at] as TableData
    const { prefix, names } = table
    const from = at === cursor?.table ? `${cursor.name}\0` : ''
    for (const name of keysBetween(names, from)) {
      const value = valueNamed(table, name)
      if (value !== undefined) give(prefix, name, value)
      if (--left === 0) return { table: at, name }
    }
  }
  return undefined
}
