/** [IX8] Reads, counts and skips the entries of an index through its segments, and fills in those that it needs. */
import { missesAgain } from './cache.ts'
import type { StoreData } from './data.ts'
import { scanNames } from './scan.ts'
import {
  endOfSegment,
  hasSpareCapacity,
  limitSegments,
  newSegment,
  replaceSegment,
  type Segment,
  type Segments,
  segmentAt,
  setNames,
} from './segments.ts'
import { positionIn } from './sorted-keys.ts'

/** Names of the local table, within one index. `from` is included and `to` is excluded, in either direction. */
export interface NameRange {
  readonly from: string
  readonly to: string
  readonly reverse: boolean
}

export interface Skipped {
  readonly count: number
  /** The last entry that was skipped. Undefined if the range has fewer entries than requested. */
  readonly last: string | undefined
}

/** One unit is about the time that reading a short entry from the file takes. */
export const skipLimits = { unitsPerStep: 3_000, unitsPerRead: 50, charactersPerUnit: 100 } as const
/** Reading a longer segment for a few of its entries would cost more than the cache saves. */
const maxCachedSpan = 512

/** [IX10] One in so many reads creates a segment although it does not repeat. */
const admissionPeriod = 32

/**
 * The entries of a range. The index must not change during the iteration. `limit` is the number that the caller expects to
 * take at most; it affects only how much is read and cached.
 */
export function* cachedNames(
  store: StoreData,
  segments: Segments,
  range: NameRange,
  limit: number | undefined,
): Generator<string> {
  const { reverse } = range
  for (let { from, to } = range; from < to; ) {
    const start = reverse ? to : from
    let at = segmentAt(segments, start, reverse)
    const { count, names: cached } = segments.all[at] as Segment
    if (cached === undefined) {
      const size = sizeToCache(store, segments, start, limit)
      if (size === 0) {
        const expectedRows = limit !== undefined && limit >= 1 && limit <= segments.span ? limit : undefined
        return yield* scanNames(store, store.local, { from, to, reverse, expectedRows })
      }
      if (count === undefined) at = divide(store, segments, at, start, size, reverse)
    }
    const names = partOf(store, segments, at, { from, to, reverse })
    if (reverse) to = (segments.all[at] as Segment).from
    else from = endOfSegment(segments, at)
    if (cached === undefined) limitSegments(store.cache)
    yield* names
  }
}

/** [IX10] The number of entries of a new segment for a read that has missed, or 0 if the read bypasses the segments. */
function sizeToCache(
  { cache }: StoreData,
  segments: Segments,
  start: string,
  limit: number | undefined,
): number {
  const { span } = segments
  if (span > maxCachedSpan) return 0
  if (limit === undefined || hasSpareCapacity(cache)) return span
  // The limit may come from a client.
  if (!Number.isInteger(limit) || limit < 1) return 0
  const repeats = limit <= span && missesAgain(cache, start)
  return repeats || ++segments.misses % admissionPeriod === 0 ? Math.min(span, limit + 1) : 0
}

/**
 * Passes over the first `max` entries of a range, or over all of them. Undefined if a step does not suffice to count its
 * segments. The next call continues that work, so each result is of one state of the index.
 */
export function skipNames(
  store: StoreData,
  segments: Segments,
  range: NameRange,
  max: number,
): Skipped | undefined {
  const skipped = range.from < range.to ? skip(store, segments, range, max) : { count: 0, last: undefined }
  limitSegments(store.cache)
  return skipped
}

function skip(store: StoreData, segments: Segments, range: NameRange, max: number): Skipped | undefined {
  const { from, to, reverse } = range
  let lowest = segmentAt(segments, from)
  let highest = segmentAt(segments, to, true)
  let count = 0
  let units = 0
  for (let at = reverse ? highest : lowest; at >= lowest && at <= highest; at += reverse ? -1 : 1) {
    let segment = segments.all[at] as Segment
    if (segment.count === undefined) {
      if (units >= skipLimits.unitsPerStep) return undefined
      const forward = at === lowest ? from : segment.from
      const backward = at === highest ? to : endOfSegment(segments, at)
      at = divide(store, segments, at, reverse ? backward : forward, segments.span, reverse)
      segment = segments.all[at] as Segment
      lowest = segmentAt(segments, from)
      highest = segmentAt(segments, to, true)
      units += unitsOf(segment.names as string[])
      // A long count must not evict the names that pages read.
      if (at !== lowest && at !== highest) setNames(segments, segment, undefined)
    }
    if (at !== lowest && at !== highest && count + (segment.count as number) < max) {
      count += segment.count as number
      continue
    }
    const names = partOf(store, segments, at, range)
    if (count + names.length >= max) return { count: max, last: names[max - count - 1] }
    count += names.length
  }
  return { count, last: undefined }
}

function unitsOf(names: readonly string[]): number {
  const { unitsPerRead, charactersPerUnit } = skipLimits
  return names.reduce<number>((sum, { length }) => sum + 1 + length / charactersPerUnit, unitsPerRead)
}

/** The entries of a counted segment that lie in a range, in its direction. */
function partOf(
  store: StoreData,
  segments: Segments,
  at: number,
  { from, to, reverse }: NameRange,
): string[] {
  const segment = segments.all[at] as Segment
  if (segment.names === undefined) {
    const whole = { from: segment.from, to: endOfSegment(segments, at), reverse: false }
    setNames(segments, segment, read(store, whole, segment.count as number))
  }
  segment.isUsed = true
  const names = segment.names as string[]
  const part = names.slice(positionIn(names, from), positionIn(names, to))
  return reverse ? part.reverse() : part
}

/**
 * Reads the entries around a name in a segment without a count, and makes them a segment of their own. Returns its
 * position. Its bounds are entries, never the given name, whose length the caller controls. All reads precede the change,
 * so a failed read leaves the segments intact.
 */
function divide(
  store: StoreData,
  segments: Segments,
  at: number,
  name: string,
  size: number,
  reverse: boolean,
): number {
  const { from } = segments.all[at] as Segment
  const to = endOfSegment(segments, at)
  // A whole span surrounds the name. A smaller segment has only the entries that the reader will take.
  const maxBelow = size === segments.span ? (name === to ? size : size / 2) : reverse ? size : 1
  const below = read(store, { from, to: name, reverse: true }, maxBelow).reverse()
  const maxAbove = size - below.length
  const above = read(store, { from: name, to, reverse: false }, maxAbove + 1)
  const start = below.length === maxBelow ? (below[0] as string) : from
  const following = above.splice(maxAbove).map(next => newSegment(next, undefined))
  const preceding = start === from ? [] : [newSegment(from, undefined)]
  const segment = newSegment(start, below.length + above.length)
  replaceSegment(segments, at, [...preceding, segment, ...following])
  setNames(segments, segment, below.concat(above))
  return at + preceding.length
}

function read(store: StoreData, range: NameRange, limit: number): string[] {
  const names: string[] = []
  if (limit === 0 || range.from >= range.to) return names
  for (const name of scanNames(store, store.local, { ...range, expectedRows: limit }))
    if (names.push(name) === limit) break
  return names
}
