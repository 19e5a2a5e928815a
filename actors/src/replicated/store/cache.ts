/**
 * The clean rows of a store's disk tables, bounded by their heap size (RM19). Eviction uses the CLOCK algorithm, so a
 * hit only sets a flag.
 */
import type { StateBudget } from '@synod/runtime/protocol'
import type { Entry, StoreData } from './data.ts'
import type { Segments } from './segments.ts'

export interface RowCache {
  budget: StateBudget
  readonly entries: Entry[]
  /** The position of the next candidate for eviction. */
  hand: number
  bytes: number
  /** Lookups in disk tables that found an entry, and those that read the file. */
  hits: number
  misses: number
  /** [RM24] The misses of long pages in a full cache. */
  scannedRows: number
  /** [IX9] By the ID of their index. They share the budget with the rows. */
  readonly segments: Map<number, Segments>
  segmentBytes: number
}

export function emptyCache(): RowCache {
  return {
    budget: { cacheBytes: 0, dirtyBytes: Number.POSITIVE_INFINITY },
    entries: [],
    hand: 0,
    bytes: 0,
    hits: 0,
    misses: 0,
    scannedRows: 0,
    segments: new Map(),
    segmentBytes: 0,
  }
}

/** The new entry stays even if it exceeds the whole budget, because its reader may be about to change it. */
export function addToCache({ cache }: StoreData, entry: Entry): void {
  evictDownTo(cache, cache.budget.cacheBytes - entry.bytes)
  entry.cachedAt = cache.entries.push(entry) - 1
  cache.bytes += entry.bytes
}

/** The entry stays in its table. */
export function removeFromCache(cache: RowCache, entry: Entry): void {
  const last = cache.entries.pop() as Entry
  if (last !== entry) {
    last.cachedAt = entry.cachedAt
    cache.entries[last.cachedAt] = last
  }
  entry.cachedAt = -1
  cache.bytes -= entry.bytes
}

/** Follows a budget that the host has reduced. */
export function trimCache({ cache }: StoreData): void {
  evictDownTo(cache, cache.budget.cacheBytes)
}

function evictDownTo(cache: RowCache, budgetBytes: number): void {
  const maxBytes = Math.max(0, budgetBytes - cache.segmentBytes)
  while (cache.bytes > maxBytes) {
    if (cache.hand >= cache.entries.length) cache.hand = 0
    // The newest entry takes the position of an evicted one, so the hand passes it.
    const entry = cache.entries[cache.hand++] as Entry
    if (entry.isUsed) entry.isUsed = false
    else {
      removeFromCache(cache, entry)
      entry.table.rows.delete(entry.name)
      if (entry.value !== undefined) entry.table.evicted++
    }
  }
}
