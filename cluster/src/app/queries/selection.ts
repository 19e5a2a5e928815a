/** The first results of a query in one group. Rows may arrive in any order and repeatedly; the last version counts. */
import { sizeOf } from '@synod/actors'
import { assert, type Json } from '@synod/runtime/protocol'
import type { Change } from '../model/actors/row.ts'
import { encode } from '../model/indexes/encoding.ts'
import { keyOf, valueIn } from '../model/indexes/index-values.ts'
import {
  batchBytes,
  beyond,
  contains,
  type Entry,
  type Interval,
  maxPageBytes,
  maxUnknown,
  type Seek,
  type SeekPage,
  type Skip,
  type SkipResult,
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

/** The selections of all groups of a query. */
export interface Merged {
  /** In order. */
  readonly items: readonly Item[]
  /** [OQ7] */
  readonly unknown: readonly Unreadable[]
}

export function merge(selections: readonly Selection[], interval: Interval): Merged {
  const [only] = selections
  if (only !== undefined && selections.length === 1) return only
  const items = selections.flatMap(selection => selection.items)
  return { items: inOrder(items, interval), unknown: selections.flatMap(({ unknown }) => unknown) }
}

function inOrder(items: Item[], { reverse }: Interval): Item[] {
  return items.sort((a, b) => (a.position < b.position === reverse ? 1 : -1))
}

/**
 * How many of the merged items of selections with this limit are certain to be the first of their range, and what ends
 * them. A selection that omits rows reaches one of these limits on its own.
 */
export function leadingItems(
  items: readonly Item[],
  limit: number,
): { readonly count: number; readonly end: 'limit' | 'size' | 'range' } {
  let [states, bytes] = [0, 0]
  for (const [at, { result, size }] of items.entries()) {
    states += Number('state' in result)
    bytes += size
    if (bytes > maxPageBytes || at + 1 - states > longestList) return { count: at + 1, end: 'size' }
    if (states >= limit) return { count: at + 1, end: 'limit' }
  }
  return { count: items.length, end: 'range' }
}

/** Kept beyond the page, to replace the rows that concurrent writes remove from it. Each attempt keeps more rows. */
const reserve = { rows: 100, growth: 10, maxRows: longestList, bytes: maxPageBytes / 4 } as const

export class Selection {
  /** Undefined unless the replica has served `skip`. The selection then has only the rows behind the skipped entries. */
  skipped: SkipResult | undefined
  readonly #query: Query
  #limit: number
  /** Until the first page has arrived. */
  #skip: Skip | undefined
  readonly #reserveRows: number
  /** The pages of a seek are in order and distinct, so they need no map by row until changes are applied. */
  #items: Item[] | Map<string, Item> = []
  readonly #unknown = new Map<string, Unreadable>()
  /** The last position that it covers. Undefined if it covers the whole interval. */
  #end: string | undefined
  #states = 0
  #bytes = 0
  /** The number of entries in all pages. */
  #entries = 0

  constructor(query: Query, limit: number, attempt = 0, skip?: Skip) {
    this.#reserveRows = Math.min(reserve.rows * reserve.growth ** attempt, reserve.maxRows)
    this.#query = query
    this.#limit = limit
    this.#skip = skip
  }

  /** In order. */
  get items(): readonly Item[] {
    return Array.isArray(this.#items) ? this.#items : inOrder([...this.#items.values()], this.#query.interval)
  }

  /** The number of items. */
  get size(): number {
    return Array.isArray(this.#items) ? this.#items.length : this.#items.size
  }

  /** Whether it reaches the end of the interval. */
  get isComplete(): boolean {
    return this.#end === undefined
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
    const seek = { ...rest, limit: this.#limit - this.#states + skipped, maxBytes }
    return this.#skip === undefined ? seek : { ...seek, skip: this.#skip }
  }

  /** The response to `nextSeek`. */
  addPage({ entries, unknown, more, sizes, isVerified = false, skipped }: SeekPage): void {
    if (this.#skip !== undefined && skipped !== undefined) {
      this.skipped = skipped
      this.#limit = this.#skip.limit
    }
    this.#skip = undefined
    this.#end = more ? entries.at(-1)?.position : undefined
    this.#entries += entries.length
    for (const change of unknown) this.#add(change, null)
    // A row whose value was unknown may have an entry by now.
    const mayRepeat = !Array.isArray(this.#items) || this.#unknown.size > 0
    for (let at = 0; at < entries.length; at++) {
      const entry = entries[at] as Entry
      if (mayRepeat) this.#remove(entry.row)
      this.#add(entry, entry.position, isVerified, sizes?.[at])
    }
  }

  /** Rows from a scan, or changes. */
  apply(changes: readonly Change[]): void {
    assert(this.skipped === undefined, 'changes cannot be applied to entries that were skipped')
    const { interval } = this.#query
    const covered = this.#end === undefined ? interval : through(interval, this.#end)
    for (const change of changes) {
      this.#remove(change.row)
      const position = change.kept === undefined ? undefined : positionOf(this.#query, change)
      if (position === null || (position !== undefined && contains(covered, position)))
        this.#add(change, position, position !== null && interval.exact === undefined)
    }
    if (!this.#exceeds(this.#reserveRows, reserve.bytes)) return
    const items = [...this.items]
    while (this.#exceeds(this.#reserveRows, reserve.bytes)) this.#remove((items.pop() as Item).row)
    this.#end = items.at(-1)?.position
  }

  #exceeds(rows: number, bytes: number): boolean {
    const unreadables = this.size - this.#states
    return (
      this.#states >= this.#limit + rows ||
      this.#bytes > maxPageBytes + bytes ||
      unreadables > longestList + rows
    )
  }

  #add(change: Change, position: string | null, isVerified = false, knownSize?: number): void {
    const { row, kept } = change
    const result = this.#read(change, isVerified)
    if (result === undefined) return
    if (position === null && 'reason' in result) {
      if (this.#unknown.size < maxUnknown) this.#unknown.set(row, result)
      return
    }
    const items = position === null ? this.#byRow() : this.#items
    if (!Array.isArray(items) && items.has(row)) return
    const size = 'state' in result ? (knownSize ?? sizeOf(kept as unknown as Json)) : 0
    // A function that failed when the row was indexed may succeed now.
    const item = { row, position: position ?? positionOf(this.#query, change) ?? '', result, size }
    if (Array.isArray(items)) items.push(item)
    else items.set(row, item)
    this.#states += Number('state' in result)
    this.#bytes += size
  }

  #byRow(): Map<string, Item> {
    if (Array.isArray(this.#items)) this.#items = new Map(this.#items.map(item => [item.row, item]))
    return this.#items
  }

  #remove(row: string): void {
    this.#unknown.delete(row)
    const items = this.#byRow()
    const item = items.get(row)
    if (item === undefined) return
    items.delete(row)
    this.#states -= Number('state' in item.result)
    this.#bytes -= item.size
  }

  #read(change: Change, isVerified: boolean): Item['result'] | undefined {
    const { actor, index, interval } = this.#query
    try {
      if (index === undefined || isVerified) return listed(actor, change)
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
