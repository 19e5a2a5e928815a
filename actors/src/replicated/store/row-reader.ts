/** [RM24] Reads the rows of one page of a query. A long page leaves the cache to the rows that calls need. */
import type { StatePage } from '@synod/runtime/protocol'
import { Entry, lookUp, type StoreData, type TableData, valueIn } from './data.ts'
import { decodeRow, endOfPrefix, readPage, readRow } from './format.ts'
import { positionIn } from './sorted-keys.ts'

export interface ReadPlan {
  /** The page has at most this many rows. */
  readonly limit: number
  /** The names mostly ascend, so adjacent rows of the file are likely to be read next. */
  readonly isAscending: boolean
  /** The rows are unlikely to be read again, so none is added to the cache. */
  readonly isSinglePass?: boolean
}

export const rowReadLimits = {
  /** A page with a higher limit is long. */
  shortPage: 256,
  /** A query without a limit often has few results, so the first rows of a long page are cached too. */
  leadingRows: 32,
  /** One in so many other rows is cached, so that a long page that is read again and again ends up in the cache. */
  admissionPeriod: 32,
  /** Below this share of its budget, the cache takes a row without evicting another. */
  freeShare: 0.9,
} as const

/** Reading ahead stops if fewer than one in `maxSparseness` of its rows were needed. */
const readAhead = { minRows: 32, maxRows: 256, maxBytes: 256 << 10, maxSparseness: 8 } as const

/** Valid until the next event. The table must have no series. */
export class RowReader<Row> {
  /** The result of `measure` for the last row that `get` has found. */
  size = 0
  readonly #data: StoreData
  readonly #table: TableData
  readonly #measure: (row: Row) => number
  #cachedRows: number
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
    this.#cachedRows = plan.limit <= rowReadLimits.shortPage ? plan.limit : rowReadLimits.leadingRows
    this.#readsAhead = plan.isAscending
    this.#isSinglePass = plan.isSinglePass === true
  }

  get(name: string): Row | undefined {
    const found = this.#usesCache(name) ? lookUp(this.#data, this.#table, name) : this.#fromFile(name)
    const row = valueIn(found) as Row | undefined
    if (row === undefined) return undefined
    if (found instanceof Entry) {
      found.measuredSize ||= this.#measure(row)
      this.size = found.measuredSize
    } else this.size = this.#measure(row)
    return row
  }

  #usesCache(name: string): boolean {
    const { cache } = this.#data
    if (this.#isSinglePass) return this.#table.evicted === 0 || this.#table.rows.has(name)
    if (this.#cachedRows-- > 0 || this.#table.evicted === 0) return true
    if (cache.bytes + cache.segmentBytes < rowReadLimits.freeShare * cache.budget.cacheBytes) return true
    return this.#table.rows.has(name) || ++cache.scannedRows % rowReadLimits.admissionPeriod === 0
  }

  #fromFile(name: string): unknown {
    const key = this.#table.filePrefix + name
    this.#data.cache.misses++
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
      maxRows: Math.min(Math.max(readAhead.minRows, 2 * lastRows), readAhead.maxRows),
      maxBytes: readAhead.maxBytes,
    })
    this.#pageStart = key
    this.#pageHits = 0
    return this.#page
  }
}
