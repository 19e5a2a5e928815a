/**
 * Views of the applied state (data.ts) for `apply`, for a leader side and for an audit. An undo journal covers
 * the current command, so that a command that throws changes nothing.
 */
import { assert } from '@synod/runtime/protocol'
import type { ReadonlyStore, ReadonlyTable, Store, Table } from '../state-machine.ts'
import {
  dropIfGone,
  Entry,
  entryOf,
  liveEntryOf,
  nameIn,
  putValue,
  reportChanges,
  type StoreData,
  setValue,
  type TableData,
  tableNamed,
  tableOf,
  tidy,
  valueNamed,
} from './data.ts'
import { scanNames, scanTable, tableRanges } from './scan.ts'
import { covers, numberedName, type SequenceRing, valueAt } from './sequence-ring.ts'
import { newSeries, setAt } from './series.ts'
import type { PlacedRow } from './snapshot.ts'

/** A live view: it follows the data. */
export class StoreReader implements ReadonlyStore {
  readonly data: StoreData
  constructor(data: StoreData) {
    this.data = data
  }
  get size(): number {
    return this.data.size
  }
  table(kind: string): ReadonlyTable {
    return new TableView(this.data, tableNamed(this.data, kind), undefined)
  }
  get(key: string): unknown {
    const table = tableOf(this.data, key)
    return valueNamed(this.data, table, nameIn(table, key))
  }
  has(key: string): boolean {
    return this.get(key) !== undefined
  }
  *scan(from = '', to?: string): Iterable<readonly [key: string, value: unknown]> {
    for (const [table, range] of tableRanges(this.data, from, to)) {
      for (const [name, value] of scanTable(this.data, table, range)) yield [table.prefix + name, value]
    }
  }
}

/** Undefined for other implementations of the interface. */
export function dataOf(store: ReadonlyStore): StoreData | undefined {
  return store instanceof StoreReader ? store.data : undefined
}

/** All replicated rows, in key order. */
export function liveEntries(data: StoreData): Iterable<readonly [key: string, value: unknown]> {
  return new StoreReader(data).scan()
}

/** The replicated rows whose keys follow `after`, in key order. */
export function* placedRows(data: StoreData): Iterable<PlacedRow> {
  for (const [table, range] of tableRanges(data, '', undefined)) {
    for (const [name, value] of scanTable(data, table, range)) yield [table.prefix, name, value]
  }
}

/** The writable view for `apply`. Call `commit` after each command, or `undo`. */
export class StoreWriter extends StoreReader implements Store {
  readonly #journal = new Journal()

  override table(kind: string): Table {
    return new TableView(this.data, tableNamed(this.data, kind), this.#journal)
  }
  put(key: string, value: unknown): void {
    const table = tableOf(this.data, key)
    this.#journal.change(this.data, entryOf(this.data, table, nameIn(table, key)), value)
  }
  delete(key: string): void {
    const table = tableOf(this.data, key)
    deleteFrom(this.data, table, nameIn(table, key), this.#journal)
  }
  commit(): void {
    this.#journal.commit(this.data)
    reportChanges(this.data)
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
    return this.rows.size === 0 ? undefined : valueNamed(this.data, this.rows, name)
  }
  has(name: string): boolean {
    return this.get(name) !== undefined
  }
  scan(from?: string, to?: string): Iterable<readonly [name: string, value: unknown]> {
    return scanTable(this.data, this.rows, { from, to })
  }
  names(from: string, to?: string): Iterable<string> {
    return scanNames(this.data, this.rows, { from, to })
  }
  put(name: string, value: unknown): void {
    assert(this.journal !== undefined, 'only `apply` writes')
    this.journal.change(this.data, entryOf(this.data, this.rows, name), value)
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

/** [RM19] Rows in a series are not measured, so larger ones go to their table. */
const maxSeriesRowBytes = 3_072

/** [RM15] Puts the row `<owner>:<number>`, or deletes it if `row` is undefined. `bytes`: its size, unless it is small. */
export function setNumbered<Row>(
  table: Table<Row>,
  owner: string,
  number: number,
  row: Row | undefined,
  bytes = 0,
): void {
  if (bytes <= maxSeriesRowBytes && table instanceof TableView && table.setInSeries(owner, number, row))
    return
  if (row === undefined) table.delete(numberedName(owner, number))
  else table.put(numberedName(owner, number), row)
}

/** The names of a scan. It is faster, because no row is decoded. */
export function namesIn(table: ReadonlyTable, from: string, to?: string): Iterable<string> {
  return table instanceof TableView
    ? table.names(from, to)
    : Array.from(table.scan(from, to), ([name]) => name)
}

interface InSeries {
  readonly series: SequenceRing
  readonly number: number
}

/** The changes of the current command, with the previous values. The arrays are reused by every command. */
class Journal {
  readonly #rows: (Entry | InSeries)[] = []
  readonly #before: unknown[] = []
  readonly #beforeBytes: number[] = []
  #changes = 0

  change(data: StoreData, entry: Entry, value: unknown): void {
    data.isInCommand = true
    this.#rows[this.#changes] = entry
    this.#beforeBytes[this.#changes] = entry.valueBytes
    this.#before[this.#changes++] = entry.value
    putValue(data, entry, value)
  }
  changeInSeries(series: SequenceRing, number: number, value: unknown): void {
    series.data.isInCommand = true
    this.#rows[this.#changes] = { series, number }
    this.#beforeBytes[this.#changes] = 0
    this.#before[this.#changes++] = valueAt(series, number)
    setAt(series, number, value)
  }
  commit(data: StoreData): void {
    for (let at = 0; at < this.#changes; at++) {
      const row = this.#rows[at]
      if (row instanceof Entry) dropIfGone(data, row)
    }
    this.#changes = 0
    data.isInCommand = false
  }
  undo(data: StoreData): void {
    while (this.#changes > 0) {
      const row = this.#rows[--this.#changes] as Entry | InSeries
      const before = this.#before[this.#changes]
      // By its name, because a series may have begun to cover the row, or ceased to.
      if (row instanceof Entry) {
        setValue(data, entryOf(data, row.table, row.name), before, this.#beforeBytes[this.#changes] as number)
      } else
        putValue(data, entryOf(data, row.series.table, numberedName(row.series.owner, row.number)), before)
    }
    data.isInCommand = false
  }
}

function deleteFrom(data: StoreData, table: TableData, name: string, journal: Journal): void {
  const entry = table.size === 0 ? undefined : liveEntryOf(data, table, name)
  if (entry !== undefined) journal.change(data, entry, undefined)
}
