/** The paged interface to an ordered index. A request holds all of its state, so no iterator outlives an event. */

import { heapSizeOf, sizeOf } from '@synod/actors'
import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import type { Json } from '@synod/runtime/protocol'
import { rowKey } from '../model/actors/keys.ts'
import type { Change } from '../model/actors/row.ts'
import { growthOnDecoding } from '../model/actors/row-encoding.ts'
import type { Folded, FoldSpec } from '../model/indexes/fold.ts'
import type { StoredShape } from './field-indexes.ts'

/** An interval of positions (../model/indexes/encoding.ts), with a direction. In a list, a position is the actor's key. */
export interface Interval {
  /** Inclusive. */
  readonly from: string
  /** Exclusive. */
  readonly to: string | undefined
  readonly reverse: boolean
  /** The encoded value, if the query is for a single one. Actors with unknown values are then ordered among the matches. */
  readonly exact?: string | undefined
}

export interface Seek extends Interval {
  readonly limit: number
  /** At most `maxPageBytes`, the default. */
  readonly maxBytes?: number
  /** An ascending list without an upper bound also returns the actors that store only counters. */
  readonly withCounters?: boolean
  /** The replica may decline it. The page then starts at the first entry, and has no `skipped`. */
  readonly skip?: Skip | undefined
}

/** [OQ23] Asks a replica to pass over the first entries by their counts. */
export interface Skip {
  readonly entries: number
  /** Of the page that follows them. It replaces the limit of the seek. */
  readonly limit: number
  /** [AG1] If the range has fewer entries, the replica also folds them. */
  readonly fold?: FoldSpec
}

/** The number of entries that a replica has skipped. With `pending`, it is still counting them, and the page is empty. */
export type SkipResult = number | 'pending'

export interface Entry extends Change {
  readonly position: string
}

export interface SeekPage {
  readonly entries: readonly Entry[]
  /** [OQ7] Rows that have no position, because their values cannot be computed. */
  readonly unknown: readonly Change[]
  /** Whether further entries may follow the last one. */
  readonly more: boolean
  /** Of the rows of `entries`, if they are measured already. */
  readonly sizes?: readonly number[]
  /** [OQ22] The index function is known to give each entry its position. */
  readonly isVerified?: boolean
  /** Only for a field index, or a type with steps. */
  readonly shape?: StoredShape | undefined
  readonly skipped?: SkipResult | undefined
  readonly folded?: PendingFold | undefined
}

/** [AG2] It is of the same state as its page, but may be finished later. It resolves to undefined if the replica is replaced first. */
export type PendingFold = Folded | Promise<Folded | undefined>

/** For a page, and for the selection or response that is made from it. */
export function isSkipPending(result: object | undefined): boolean {
  return result !== undefined && 'skipped' in result && result.skipped === 'pending'
}

export const maxPageBytes = 32 << 20
/** Of one request in a longer read. It bounds the memory of the member, and how long its event loop is blocked. */
export const batchBytes = 2 << 20
export const maxUnknown = 100

/** A full page takes at most a quarter of the heap limit. */
const heapWeight = maxPageBytes / (oldLimitBytes() / 4)
/** Objects take up to 25 times the size of their JSON. The 10,000 rows of the longest page fit anyway if they are this small. */
const unmeasuredBytes = maxPageBytes / 10_000 / 25 / heapWeight

/** [OQ70] What a row counts towards the limits of a read: the size of its JSON, or more if the heap is too small for its objects. */
export function readBytesOf(
  row: unknown,
  size: number = sizeOf((row ?? null) as Json),
  heapSize: (row: unknown) => number = heapSizeOf,
): number {
  const heapBytes = growthOnDecoding(row) + (size <= unmeasuredBytes ? 0 : heapSize(row))
  return Math.max(size, heapWeight * heapBytes)
}

export function contains({ from, to }: Interval, position: string): boolean {
  return position >= from && (to === undefined || position < to)
}

export function intersect<Of extends Interval>(interval: Of, from: string, to?: string): Of {
  return {
    ...interval,
    from: from > interval.from ? from : interval.from,
    to: interval.to === undefined || (to !== undefined && to < interval.to) ? to : interval.to,
  }
}

/** The part that follows a position, in the interval's direction. */
export function beyond<Of extends Interval>(interval: Of, position: string): Of {
  return interval.reverse ? intersect(interval, '', position) : intersect(interval, `${position}\0`)
}

/** The part up to and including a position. */
export function through(interval: Interval, position: string): Interval {
  return interval.reverse ? intersect(interval, position) : intersect(interval, '', `${position}\0`)
}

/** A page ends with the row that reaches a limit, so it is empty only if there are no rows. */
export function firstRows<Of extends Change>(
  rows: Iterable<Of>,
  limit: number,
  maxBytes: number = maxPageBytes,
  measure: (row: Of) => number = ({ kept }) => readBytesOf(kept),
): { readonly entries: Of[]; readonly sizes: number[]; readonly more: boolean } {
  const entries: Of[] = []
  const sizes: number[] = []
  let bytes = 0
  for (const row of rows) {
    const size = measure(row)
    entries.push(row)
    sizes.push(size)
    bytes += size
    if (entries.length >= limit || bytes > Math.min(maxBytes, maxPageBytes))
      return { entries, sizes, more: true }
  }
  return { entries, sizes, more: false }
}

/** The keys that start with a prefix, which is empty or ends with a slash. `0` is the character after the slash. */
export function keysWithPrefix(prefix: string, reverse = false): Interval {
  return { from: prefix, to: prefix === '' ? undefined : `${prefix.slice(0, -1)}0`, reverse }
}

/** The rows of an ascending list with a prefix, for which row order is key order. Undefined for any other list. */
export function rowRangeOf(
  type: string,
  { from, to, reverse }: Interval,
): { readonly prefix: string; readonly after: string | undefined } | undefined {
  // The `until` of a live query ends a list behind a key, and not at the end of a prefix.
  if (reverse || to === undefined || from >= to || !to.endsWith('0')) return undefined
  const prefix = `${to.slice(0, -1)}/`
  // A list starts at its prefix, or at a key followed by U+0000.
  return {
    prefix: rowKey(type, prefix),
    after: from === prefix ? undefined : rowKey(type, from.slice(0, -1)),
  }
}
