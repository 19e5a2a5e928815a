/** The first results of a query in one group. Rows may arrive in any order and repeatedly; the last version counts. */
import { sizeOf } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { Change } from '../model/actors/row.ts'
import { encode } from '../model/indexes/encoding.ts'
import { keyOf, valueIn } from '../model/indexes/index-values.ts'
import {
  batchBytes,
  beyond,
  contains,
  type Interval,
  maxPageBytes,
  maxUnknown,
  type Seek,
  type SeekPage,
  through,
} from '../replica/seek.ts'
import { positionOf, type Query } from './query.ts'
import { type Listed, listed, type Unreadable, unreadable } from './readable.ts'

export const longestList = 10_000

export interface Item {
  readonly row: string
  readonly position: string
  readonly result: Listed<object> | Unreadable
  /** Of the state, in bytes. */
  readonly size: number
}

export function inOrder(items: Item[], { reverse }: Interval): Item[] {
  return items.sort((a, b) => (a.position < b.position === reverse ? 1 : -1))
}

/** Kept beyond the page, to replace the rows that concurrent writes remove from it. Each attempt keeps more rows. */
const reserve = { rows: 100, growth: 10, maxRows: longestList, bytes: maxPageBytes / 4 } as const

export class Selection {
  readonly #query: Query
  readonly #limit: number
  readonly #reserveRows: number
  /** By row. */
  readonly #items = new Map<string, Item>()
  readonly #unknown = new Map<string, Unreadable>()
  /** The last position that it covers. Undefined if it covers the whole interval. */
  #end: string | undefined
  #states = 0
  #bytes = 0
  /** The number of entries in all pages. */
  #entries = 0

  constructor(query: Query, limit: number, attempt = 0) {
    this.#reserveRows = Math.min(reserve.rows * reserve.growth ** attempt, reserve.maxRows)
    this.#query = query
    this.#limit = limit
  }

  get items(): Item[] {
    return [...this.#items.values()]
  }

  /** Of the states. */
  get bytes(): number {
    return this.#bytes
  }

  /** [OQ7] */
  get unknown(): Unreadable[] {
    return [...this.#unknown.values()]
  }

  /** Whether rows beyond the covered positions cannot affect the result. */
  get isSufficient(): boolean {
    return this.covers(this.#limit)
  }

  /** The same for a page of another size. */
  covers(limit: number): boolean {
    return this.#end === undefined || this.#states >= limit || this.#exceeds(0, 0)
  }

  /** The limit grows with the skipped rows, so that a short list does not request them one by one. */
  nextSeek(maxBytes: number = batchBytes): Seek {
    const { interval } = this.#query
    const skipped = Math.min(Math.max(0, this.#entries - this.#states), longestList)
    const rest = this.#end === undefined ? interval : beyond(interval, this.#end)
    return { ...rest, limit: this.#limit - this.#states + skipped, maxBytes }
  }

  /** The response to `nextSeek`. */
  addPage({ entries, unknown, more }: SeekPage): void {
    this.#end = more ? entries.at(-1)?.position : undefined
    this.#entries += entries.length
    for (const change of unknown) this.#add(change, null)
    for (const entry of entries) {
      this.#remove(entry.row)
      this.#add(entry, entry.position)
    }
  }

  /** Rows from a scan, or changes. */
  apply(changes: readonly Change[]): void {
    const { interval } = this.#query
    const covered = this.#end === undefined ? interval : through(interval, this.#end)
    for (const change of changes) {
      this.#remove(change.row)
      const position = change.kept === undefined ? undefined : positionOf(this.#query, change)
      if (position === null || (position !== undefined && contains(covered, position)))
        this.#add(change, position)
    }
    if (!this.#exceeds(this.#reserveRows, reserve.bytes)) return
    const items = inOrder(this.items, interval)
    while (this.#exceeds(this.#reserveRows, reserve.bytes)) this.#remove((items.pop() as Item).row)
    this.#end = items.at(-1)?.position
  }

  #exceeds(rows: number, bytes: number): boolean {
    const unreadables = this.#items.size - this.#states
    return (
      this.#states >= this.#limit + rows ||
      this.#bytes > maxPageBytes + bytes ||
      unreadables > longestList + rows
    )
  }

  #add(change: Change, position: string | null): void {
    const { row, kept } = change
    const result = this.#read(change)
    if (result === undefined) return
    if (position === null && 'reason' in result) {
      if (this.#unknown.size < maxUnknown) this.#unknown.set(row, result)
    } else if (!this.#items.has(row)) {
      const size = 'state' in result ? sizeOf(kept as unknown as Json) : 0
      // A function that failed when the row was indexed may succeed now.
      this.#items.set(row, { row, position: position ?? positionOf(this.#query, change) ?? '', result, size })
      this.#states += Number('state' in result)
      this.#bytes += size
    }
  }

  #remove(row: string): void {
    this.#unknown.delete(row)
    const item = this.#items.get(row)
    if (item === undefined) return
    this.#items.delete(row)
    this.#states -= Number('state' in item.result)
    this.#bytes -= item.size
  }

  #read(change: Change): Item['result'] | undefined {
    const { actor, index, interval } = this.#query
    try {
      if (index === undefined) return listed(actor, change)
      const value = valueIn(actor, index, change)
      // A function that reads a clock or a variable may no longer give the indexed value.
      return value !== undefined && contains(interval, encode(value) + keyOf(change.row))
        ? listed(actor, change)
        : undefined
    } catch (error) {
      return unreadable(change, error)
    }
  }
}
