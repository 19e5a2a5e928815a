/**
 * [IX8, IX9] A summary of an index in memory: its entries are divided into segments, and each segment may know its number
 * of entries and their names. Reads fill it in (segment-reads.ts), and every write keeps it exact. It describes the
 * current entries, wherever they are stored, so a checkpoint does not affect it.
 */
import { partitionPoint } from '@synod/runtime/protocol'
import type { RowCache } from './cache.ts'
import { positionIn } from './sorted-keys.ts'
import { flatString } from './stored-value.ts'

/** The entries from one name of the local table up to `from` of the next segment. */
export interface Segment {
  readonly from: string
  /** Undefined until it is read. */
  count: number | undefined
  /** In order. Only a segment with a count has them, and they can be evicted. */
  names: string[] | undefined
  /** Its names were read since eviction last considered them. */
  isUsed: boolean
}

export interface Segments {
  /** In order, and never empty. */
  all: Segment[]
  /** The lowest name above all entries of the index. */
  readonly end: string
  /** A new segment has at most this many entries, and no segment with a count has more than twice as many. */
  span: number
  /** The estimated heap size of the segments without their names. */
  fenceBytes: number
  nameBytes: number
  /** [IX10] The reads that have found no segment, and do not repeat. */
  misses: number
}

/** The shares are those of the store's cache budget, for all of its indexes together. */
export const segmentLimits = { span: 128, fenceShare: 1 / 16, nameShare: 1 / 8, minBytes: 64 << 10 } as const

/** The summary of the index whose entries lie in this range. */
export function segmentsOf(cache: RowCache, id: number, from: string, end: string): Segments {
  const known = cache.segments.get(id)
  if (known !== undefined) return known
  const first = newSegment(from, undefined)
  const segments = {
    all: [first],
    end,
    span: segmentLimits.span,
    fenceBytes: fenceBytes(first),
    nameBytes: 0,
    misses: 0,
  }
  cache.segments.set(id, segments)
  return segments
}

export function dropSegments(cache: RowCache, id: number): void {
  if (cache.segments.delete(id)) limitSegments(cache)
}

export function newSegment(from: string, count: number | undefined): Segment {
  return { from: flatString(from), count, names: undefined, isUsed: false }
}

/** The position of the last segment that starts at or below `name`. With `isBelow`, it must start below it. */
export function segmentAt({ all }: Segments, name: string, isBelow = false): number {
  // The first segment has no lower bound.
  return partitionPoint(all.length - 1, at => {
    const { from } = all[at + 1] as Segment
    return isBelow ? from < name : from <= name
  })
}

export function endOfSegment({ all, end }: Segments, at: number): string {
  return all[at + 1]?.from ?? end
}

/** The parts must cover the same range as the segment, which has no names. */
export function replaceSegment(segments: Segments, at: number, parts: readonly Segment[]): void {
  for (const old of segments.all.splice(at, 1, ...parts)) segments.fenceBytes -= fenceBytes(old)
  for (const part of parts) segments.fenceBytes += fenceBytes(part)
}

export function setNames(segments: Segments, segment: Segment, names: string[] | undefined): void {
  for (const name of segment.names ?? []) segments.nameBytes -= nameBytes(name)
  for (const name of names ?? []) segments.nameBytes += nameBytes(name)
  segment.names = names
}

/** The index has gained an entry that it did not have. */
export function onEntryAdded(cache: RowCache, segments: Segments, name: string): void {
  const segment = segments.all[segmentAt(segments, name)] as Segment
  if (segment.count === undefined) return
  if (++segment.count > 2 * segments.span) {
    // The next read divides it, so that a write never reads the file.
    segment.count = undefined
    setNames(segments, segment, undefined)
  } else if (segment.names !== undefined) {
    segment.names.splice(positionIn(segment.names, name), 0, name)
    segments.nameBytes += nameBytes(name)
    limitSegments(cache)
  }
}

/** The index has lost one of its entries. */
export function onEntryRemoved(segments: Segments, name: string): void {
  const at = segmentAt(segments, name)
  const segment = segments.all[at] as Segment
  if (segment.count === undefined) return
  if (segment.names !== undefined) {
    segment.names.splice(positionIn(segment.names, name), 1)
    segments.nameBytes -= nameBytes(name)
  }
  // The previous segment takes over the empty range. Otherwise an index that serves as a queue would collect empty ones.
  if (--segment.count === 0 && at > 0) replaceSegment(segments, at, [])
}

/** [IX9] It may merge segments, so their positions are not valid afterwards. */
export function limitSegments(cache: RowCache): void {
  const { fenceShare, minBytes } = segmentLimits
  const maxFenceBytes = Math.max(minBytes, fenceShare * cache.budget.cacheBytes)
  const maxNameBytes = nameBudget(cache)
  while (total(cache, 'fenceBytes') > maxFenceBytes) {
    const divided = [...cache.segments.values()].filter(({ all }) => all.length > 1)
    const [largest] = divided.sort((a, b) => b.fenceBytes - a.fenceBytes)
    if (largest === undefined) break
    mergePairs(largest)
  }
  // An eviction visits all segments, so it frees enough for many further reads.
  if (total(cache, 'nameBytes') > maxNameBytes) evictNames(cache, 0.75 * maxNameBytes)
  cache.segmentBytes = total(cache, 'fenceBytes') + total(cache, 'nameBytes')
}

function nameBudget({ budget }: RowCache): number {
  return Math.max(segmentLimits.minBytes, segmentLimits.nameShare * budget.cacheBytes)
}

/** [IX10] Whether names may be read ahead of need. Eviction never frees this much. */
export function hasSpareCapacity(cache: RowCache): boolean {
  return total(cache, 'nameBytes') < nameBudget(cache) / 2
}

function total(cache: RowCache, part: 'fenceBytes' | 'nameBytes'): number {
  let bytes = 0
  for (const segments of cache.segments.values()) bytes += segments[part]
  return bytes
}

/** Merges neighbours that fit into one span. If few of them do, the span doubles. */
function mergePairs(segments: Segments): void {
  const { all, span } = segments
  const merged: Segment[] = []
  for (let at = 0; at < all.length; at++) {
    const [one, next] = [all[at] as Segment, all[at + 1]]
    if (next === undefined || (one.count ?? span / 2) + (next.count ?? span / 2) > span) {
      merged.push(one)
      continue
    }
    setNames(segments, one, undefined)
    setNames(segments, next, undefined)
    one.count = one.count === undefined || next.count === undefined ? undefined : one.count + next.count
    segments.fenceBytes -= fenceBytes(next)
    merged.push(one)
    at++
  }
  segments.all = merged
  if (merged.length > 0.875 * all.length) segments.span *= 2
}

/** Names that were read recently get a second chance. */
function evictNames(cache: RowCache, maxBytes: number): void {
  let excess = total(cache, 'nameBytes') - maxBytes
  while (excess > 0) {
    for (const segments of cache.segments.values()) {
      const before = segments.nameBytes
      for (const segment of segments.all) {
        if (!segment.isUsed && before - segments.nameBytes < excess) setNames(segments, segment, undefined)
        segment.isUsed = false
      }
      excess -= before - segments.nameBytes
    }
  }
}

function fenceBytes({ from }: Segment): number {
  return 100 + 2 * from.length
}

/** A name is usually a slice of its key in the file, and so consists of two objects. */
function nameBytes(name: string): number {
  return 64 + 2 * name.length
}
