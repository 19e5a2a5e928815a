/** The paged interface to an ordered index. A request holds all of its state, so no iterator outlives an event. */
import { sizeOf } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { Change } from '../watch/change-feed.ts'

/** An interval of positions (encoding.ts), with a direction. In a list, a position is the actor's key. */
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
}

export interface Entry extends Change {
  readonly position: string
}

export interface SeekPage {
  readonly entries: readonly Entry[]
  /** [OQ7] Rows that have no position, because their values cannot be computed. */
  readonly unknown: readonly Change[]
  /** Whether further entries may follow the last one. */
  readonly more: boolean
}

export const maxPageBytes = 32 << 20
export const maxUnknown = 100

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

/** A page ends with the row that reaches a limit, so it is empty only if there are no rows. */
export function firstRows<Of extends Change>(
  rows: Iterable<Of>,
  limit: number,
): { readonly entries: Of[]; readonly more: boolean } {
  const entries: Of[] = []
  let bytes = 0
  for (const row of rows) {
    entries.push(row)
    bytes += sizeOf(row.kept as unknown as Json)
    if (entries.length >= limit || bytes > maxPageBytes) return { entries, more: true }
  }
  return { entries, more: false }
}

/** Merges pages of disjoint sets of rows. Nothing is known beyond the end of a truncated one. */
export function mergePages(pages: readonly SeekPage[], { reverse, limit }: Seek): SeekPage {
  const ends = new Set(pages.filter(({ more }) => more).map(({ entries }) => entries.at(-1)))
  const all = pages.flatMap(({ entries }) => entries).sort((a, b) => (a.position < b.position ? -1 : 1))
  if (reverse) all.reverse()
  const end = all.findIndex(entry => ends.has(entry))
  return {
    ...firstRows(all, end < 0 ? limit : Math.min(limit, end + 1)),
    unknown: pages.flatMap(({ unknown }) => unknown),
  }
}
