/** Scans of a store: the names in memory, merged with pages of the file. They bypass the cache. */
import type { StatePage } from '@synod/runtime/protocol'
import { type StoreData, sortNames, type TableData, valueIn } from './data.ts'
import type { DirtyEntries } from './dirty-entries.ts'
import { decodeRow, endOfPrefix, readPage } from './format.ts'
import { keyAfter, keyBefore, type SortedKeys } from './sorted-keys.ts'

/** `from` is included and `to` is excluded, in either direction. */
export interface ScanRange {
  readonly from?: string | undefined
  readonly to?: string | undefined
  readonly reverse?: boolean | undefined
  /** The size of the first page, if the caller knows how many rows it will take. */
  readonly expectedRows?: number | undefined
}

/** Most scans end after a few rows, so pages start small. */
const pageRows = { min: 16, max: 512 } as const
const maxPageBytes = 256 << 10

/**
 * [RM3] Each step continues after the last name, so rows may change between steps. A buffered page stays valid until
 * a checkpoint ends: until then, every row that has changed since the read has an entry, which overrides the page.
 */
export class TableCursor {
  name = ''
  readonly #data: StoreData
  readonly #table: TableData
  readonly #reverse: boolean
  /** The remaining range. */
  #from: string
  #includesFrom = true
  #to: string | undefined
  #page: StatePage | undefined
  #pageRows: number
  #position = 0
  /** The table's `frozenNames` when the page was read. */
  #checkpoint: SortedKeys | undefined
  #value: unknown
  #bytes: Uint8Array | undefined

  constructor(
    data: StoreData,
    table: TableData,
    { from = '', to, reverse = false, expectedRows }: ScanRange,
  ) {
    this.#data = data
    this.#table = table
    this.#from = from
    this.#to = to
    this.#reverse = reverse
    this.#pageRows = expectedRows ?? pageRows.min
  }

  get value(): unknown {
    return this.#bytes === undefined ? this.#value : decodeRow(this.#data, this.#bytes)
  }

  /** Moves to the next row, if there is one. It sees only names that are sorted (`sortNames`). */
  advance(): boolean {
    const { names, frozenNames, rows, hasFileRows } = this.#table
    const isLocal = this.#table === this.#data.local
    const dirty = isLocal ? this.#data.indexEntries : undefined
    const frozen = isLocal ? this.#data.frozen?.indexEntries : undefined
    for (;;) {
      const inFile = hasFileRows ? this.#nextInFile() : undefined
      const inDirty = dirty && this.#nextIn(dirty.added)
      const inFrozen = frozen && this.#nextIn(frozen.added)
      const inRows = this.#first(this.#nextIn(names), this.#nextIn(frozenNames))
      const name = this.#first(this.#first(inFile, inRows), this.#first(inDirty, inFrozen))
      if (name === undefined) return false
      const bytes = name === inFile ? this.#page?.values[this.#position++] : undefined
      this.#pass(name)
      if (name !== inDirty && (isRemoved(dirty, name) || (name !== inFrozen && isRemoved(frozen, name))))
        continue
      const row = name === inDirty || name === inFrozen ? true : rows.get(name)
      this.#value = valueIn(row)
      this.#bytes = row === undefined ? bytes : undefined
      if (this.#value !== undefined || this.#bytes !== undefined) return true
    }
  }

  #pass(name: string): void {
    this.name = name
    if (this.#reverse) this.#to = name
    else {
      this.#from = name
      this.#includesFrom = false
    }
  }

  #first(a: string | undefined, b: string | undefined): string | undefined {
    if (a === undefined || b === undefined) return a ?? b
    return a < b === this.#reverse ? b : a
  }

  #nextIn(names: SortedKeys): string | undefined {
    if (names.blocks.length === 0) return undefined
    const to = this.#to
    const name = this.#reverse ? keyBefore(names, to) : keyAfter(names, this.#from, this.#includesFrom)
    if (name === undefined) return undefined
    return (this.#reverse ? name >= this.#from : to === undefined || name < to) ? name : undefined
  }

  #nextInFile(): string | undefined {
    const { filePrefix, frozenNames } = this.#table
    let page = this.#checkpoint === frozenNames ? this.#page : undefined
    if (page === undefined || (this.#position === page.keys.length && page.more)) {
      const from = filePrefix + this.#from + (this.#includesFrom ? '' : '\0')
      const to = this.#to === undefined ? endOfPrefix(filePrefix) : filePrefix + this.#to
      if (from >= to) return undefined
      const maxRows = this.#pageRows
      page = readPage(this.#data, { from, to, reverse: this.#reverse, maxRows, maxBytes: maxPageBytes })
      this.#page = page
      this.#position = 0
      this.#pageRows = Math.min(2 * maxRows, pageRows.max)
      this.#checkpoint = frozenNames
    }
    return page.keys[this.#position]?.slice(filePrefix.length)
  }
}

function isRemoved(entries: DirtyEntries | undefined, name: string): boolean {
  return entries !== undefined && entries.removed.size > 0 && entries.removed.has(name)
}

export function* scanTable(
  data: StoreData,
  table: TableData,
  range: ScanRange,
): Generator<readonly [name: string, value: unknown]> {
  const cursor = new TableCursor(data, table, range)
  for (sortNames(data, table); cursor.advance(); sortNames(data, table)) yield [cursor.name, cursor.value]
}

export function* scanNames(data: StoreData, table: TableData, range: ScanRange): Generator<string> {
  const cursor = new TableCursor(data, table, range)
  for (sortNames(data, table); cursor.advance(); sortNames(data, table)) yield cursor.name
}

/** Splits a range of keys into ranges of names, in key order. The rows without a table lie between the tables. */
export function* tableRanges(
  { tables, rest }: StoreData,
  from: string,
  to: string | undefined,
): Generator<readonly [TableData, ScanRange]> {
  let at = from
  for (const table of tables.values()) {
    const { prefix } = table
    if (to !== undefined && to <= prefix) break
    const end = endOfPrefix(prefix)
    if (at >= end) continue
    if (at < prefix) yield [rest, { from: at, to: prefix }]
    const last = to !== undefined && to < end ? to.slice(prefix.length) : undefined
    yield [table, { from: at > prefix ? at.slice(prefix.length) : '', to: last }]
    at = end
  }
  yield [rest, { from: at, to }]
}
