/**
 * Views of the applied state (store-data.ts) for `apply`, for a leader side and for an audit. An undo journal covers
 * the current command, so that a command that throws changes nothing.
 */
import { assert } from '@synod/runtime/protocol'
import { covers, numberedName, type Series, valueAt } from './series.ts'
import { keysBetween } from './sorted-keys.ts'
import type { ReadonlyStore, ReadonlyTable, Store, Table } from './state-machine.ts'
import {
  dropIfGone,
  Entry,
  entryOf,
  liveEntryOf,
  nameIn,
  type StoreData,
  setValue,
  sortNames,
  type TableData,
  tableOf,
  tidy,
  valueNamed,
} from './store-data.ts'
import { newSeries, setAt } from './store-series.ts'

/** A live view: it follows the data. */
export class StoreReader implements ReadonlyStore {
  protected readonly data: StoreData
  constructor(data: StoreData) {
    this.data = data
  }
  get size(): number {
    return this.data.size
  }
  table(kind: string): ReadonlyTable {
    return new TableView(this.data, named(this.data, kind), undefined)
  }
  get(key: string): unknown {
    const table = tableOf(this.data, key)
    return valueNamed(table, nameIn(table, key))
  }
  has(key: string): boolean {
    return this.get(key) !== undefined
  }
  /**
   * The keys of a table lie together. So the scan visits each table as a whole, at the place of its prefix among the
   * rows without a table.
   */
  *scan(from = '', to?: string): Iterable<readonly [key: string, value: unknown]> {
    let at = from
    for (const table of this.data.tables.values()) {
      const { prefix } = table
      if (to !== undefined && to <= prefix) break
      yield* scanTable(this.data, this.data.rest, at, prefix)
      if (at > prefix && !at.startsWith(prefix)) continue
      for (const [name, value] of scanTable(this.data, table, at > prefix ? at.slice(prefix.length) : '')) {
        const key = prefix + name
        if (to !== undefined && key >= to) return
        yield [key, value]
      }
      if (at < prefix) at = prefix
    }
    yield* scanTable(this.data, this.data.rest, at, to)
  }
}

/** The writable view for `apply`. Call `commit` after each command, or `undo`. */
export class StoreWriter extends StoreReader implements Store {
  readonly #journal = new Journal()

  override table(kind: string): Table {
    return new TableView(this.data, named(this.data, kind), this.#journal)
  }
  put(key: string, value: unknown): void {
    const table = tableOf(this.data, key)
    this.#journal.change(this.data, entryOf(table, nameIn(table, key)), value)
  }
  delete(key: string): void {
    const table = tableOf(this.data, key)
    deleteFrom(this.data, table, nameIn(table, key), this.#journal)
  }
  commit(): void {
    this.#journal.commit(this.data)
    tidy(this.data)
  }
  /** Goes back to the last commit. Rows stay marked as changed: writing an unchanged row again is harmless. */
  undo(): void {
    this.#journal.undo(this.data)
  }
}

/**
 * Created on every access, so it is one class without a superclass, the cheapest to construct. Readers have no journal.
 */
class TableView implements Table {
  private readonly data: StoreData
  private readonly rows: TableData
  private readonly journal: Journal | undefined
  constructor(data: StoreData, rows: TableData, journal: Journal | undefined) {
    this.data = data
    this.rows = rows
    this.journal = journal
  }
  get size(): number {
    return this.rows.size
  }
  /** Locks, reservations and tombstones are few or none, so an empty table is not searched. */
  get(name: string): unknown {
    return this.rows.size === 0 ? undefined : valueNamed(this.rows, name)
  }
  has(name: string): boolean {
    return this.get(name) !== undefined
  }
  scan(from?: string, to?: string): Iterable<readonly [name: string, value: unknown]> {
    return scanTable(this.data, this.rows, from, to)
  }
  names(from: string, to?: string): Iterable<string> {
    sortNames(this.data, this.rows)
    return keysBetween(this.rows.names, from, to)
  }
  put(name: string, value: unknown): void {
    assert(this.journal !== undefined, 'only `apply` writes')
    this.journal.change(this.data, entryOf(this.rows, name), value)
  }
  delete(name: string): void {
    assert(this.journal !== undefined, 'only `apply` writes')
    deleteFrom(this.data, this.rows, name, this.journal)
  }
  getNumbered(owner: string, number: number): unknown {
    const series = this.rows.series.get(owner)
    return series !== undefined && covers(series, number)
      ? valueAt(series, number)
      : this.get(numberedName(owner, number))
  }
  /** False if no series takes the change. */
  setInSeries(owner: string, number: number, value: unknown): boolean {
    assert(this.journal !== undefined, 'only `apply` writes')
    const { data, rows } = this
    const series =
      rows.series.get(owner) ?? (value === undefined ? undefined : newSeries(data, rows, owner, number))
    if (series === undefined || !covers(series, number)) return false
    this.journal.changeInSeries(series, number, value)
    return true
  }
}

/** [RM15] The row `<owner>:<number>`. */
export function getNumbered<Row>(table: ReadonlyTable<Row>, owner: string, number: number): Row | undefined {
  return table instanceof TableView
    ? (table.getNumbered(owner, number) as Row | undefined)
    : table.get(numberedName(owner, number))
}

/** [RM15] Puts the row `<owner>:<number>`, or deletes it if `row` is undefined. */
export function setNumbered<Row>(
  table: Table<Row>,
  owner: string,
  number: number,
  row: Row | undefined,
): void {
  if (table instanceof TableView && table.setInSeries(owner, number, row)) return
  if (row === undefined) table.delete(numberedName(owner, number))
  else table.put(numberedName(owner, number), row)
}

/**
 * The names of a scan, several times as fast, because no row is looked up. Some may be those of deleted rows, and other
 * ones on each member. Nothing may be put meanwhile.
 */
export function namesIn(table: ReadonlyTable, from: string, to?: string): Iterable<string> {
  return table instanceof TableView
    ? table.names(from, to)
    : Array.from(table.scan(from, to), ([name]) => name)
}

interface InSeries {
  readonly series: Series
  readonly number: number
}

/** The changes of the current command, with the previous values. The arrays are reused by every command. */
class Journal {
  readonly #rows: (Entry | InSeries)[] = []
  readonly #before: unknown[] = []
  #changes = 0

  change(data: StoreData, entry: Entry, value: unknown): void {
    this.#rows[this.#changes] = entry
    this.#before[this.#changes++] = entry.value
    setValue(data, entry, value)
  }
  changeInSeries(series: Series, number: number, value: unknown): void {
    this.#rows[this.#changes] = { series, number }
    this.#before[this.#changes++] = valueAt(series, number)
    setAt(series, number, value)
  }
  commit(data: StoreData): void {
    for (let at = 0; at < this.#changes; at++) {
      const row = this.#rows[at]
      if (row instanceof Entry) dropIfGone(data, row)
    }
    this.#changes = 0
  }
  undo(data: StoreData): void {
    while (this.#changes > 0) {
      const row = this.#rows[--this.#changes] as Entry | InSeries
      // By its name, because a series may have begun to cover the row, or ceased to.
      const entry =
        row instanceof Entry
          ? entryOf(row.table, row.name)
          : entryOf(row.series.table, numberedName(row.series.owner, row.number))
      setValue(data, entry, this.#before[this.#changes])
    }
  }
}

function named({ tables }: StoreData, kind: string): TableData {
  const table = tables.get(kind)
  assert(table !== undefined, 'a machine declares the tables that it uses')
  return table
}

function deleteFrom(data: StoreData, table: TableData, name: string, journal: Journal): void {
  const entry = table.size === 0 ? undefined : liveEntryOf(table, name)
  if (entry !== undefined) journal.change(data, entry, undefined)
}

function* scanTable(
  data: StoreData,
  table: TableData,
  from = '',
  to?: string,
): Iterable<readonly [name: string, value: unknown]> {
  sortNames(data, table)
  for (const name of keysBetween(table.names, from, to)) {
    const value = valueNamed(table, name)
    if (value !== undefined) yield [name, value]
    sortNames(data, table)
  }
}
