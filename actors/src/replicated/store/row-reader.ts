/** [RM24] Reads the rows of one page of a query. Rows that are read once leave a full cache as it is. */
import type { StatePage } from '@synod/runtime/protocol'
import { admitsRow } from './admission.ts'
import { cacheRow, Entry, lookUp, type StoreData, type TableData, valueIn } from './data.ts'
import { decodeRow, endOfPrefix, readPage, readRow } from './format.ts'
import { positionIn } from './sorted-keys.ts'
import { detached } from './stored-value.ts'

export interface ReadPlan {
  /** The page has at most this many rows. */
  readonly limit: number
  /** The names mostly ascend, so adjacent rows of the file are likely to be read next. */
  readonly isAscending: boolean
  /** The rows are unlikely to be read again, so none is added to the cache. */
  readonly isSinglePass?: boolean
}

/** Reading ahead stops if fewer than one in `maxSparseness` of its rows were needed. */
const readAhead = { minRows: 32, maxRows: 256, maxBytes: 256 << 10, maxSparseness: 8 } as const

/** Valid until the next event. The table must have no series. */
export class RowReader<Row> {
  /** The result of `measure` for the last row that `get` has found. */
  size = 0
  readonly #data: StoreData
  readonly #table: TableData
  readonly #measure: (row: Row) => number
  readonly #limit: number
  #readsAhead: boolean
  readonly #isSinglePass: boolean
  /** It has all rows of the file from `#pageStart` to its last key. */
  #page: StatePage | undefined
  #pageStart = ''
  #pageHits = 0

  /** All readers of a table must pass the same `measure`, because its result is kept with the cached row. */
  constructor(data: StoreData, table: TableData, plan: ReadPlan, measure: (row: Row) => number) {
    this.#data = data
    this.#table = table
    this.#measure = measure
    this.#limit = plan.limit
    this.#readsAhead = plan.isAscending
    this.#isSinglePass = plan.isSinglePass === true
  }

  get(name: string): Row | undefined {
    const found = this.#find(name)
    const row = valueIn(found) as Row | undefined
    if (row === undefined) return undefined
    if (found instanceof Entry) {
      found.measuredSize ||= this.#measure(row)
      this.size = found.measuredSize
    } else this.size = this.#measure(row)
    return row
  }

  #find(name: string): unknown {
    const data = this.#data
    if (this.#table.evicted === 0 || this.#table.rows.has(name)) return lookUp(data, this.#table, name)
    const value = this.#fromFile(name)
    if (!this.#isSinglePass && admitsRow(data.cache, name))
      return cacheRow(data, this.#table, name, detached(value))
    data.cache.misses++
    return value
  }

  #fromFile(name: string): unknown {
    const key = this.#table.filePrefix + name
    const page = this.#readsAhead && key >= this.#pageStart ? this.#pageWith(key) : undefined
    if (page === undefined) return readRow(this.#data, key)
    this.#pageHits++
    const at = positionIn(page.keys, key)
    return page.keys[at] === key ? decodeRow(this.#data, page.values[at] as Uint8Array) : undefined
  }

  #pageWith(key: string): StatePage | undefined {
    const last = this.#page
    if (last !== undefined && (!last.more || key <= (last.keys.at(-1) as string))) return last
    const lastRows = last?.keys.length ?? 0
    this.#readsAhead = this.#pageHits * readAhead.maxSparseness >= lastRows
    if (!this.#readsAhead) return undefined
    this.#page = readPage(this.#data, {
      from: key,
      to: endOfPrefix(this.#table.filePrefix),
      maxRows: Math.min(Math.max(readAhead.minRows, 2 * lastRows), readAhead.maxRows, this.#limit),
      maxBytes: readAhead.maxBytes,
    })
    this.#pageStart = key
    this.#pageHits = 0
    return this.#page
  }
}
