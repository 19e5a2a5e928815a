/**
 * [RM24] Decides which reads may add to a full cache. Most rows of a large table are evicted before they are read again,
 * and each of them costs a copy and the work of the garbage collector. So only a name that has missed recently is admitted.
 */
import { hashText } from '../digest.ts'
import type { RowCache } from './cache.ts'

/** A Bloom filter with one hash function. Its false positives let rows in that repeat more rarely than it remembers. */
export interface RecentMisses {
  readonly words: Uint16Array
  /** Once it has as many names as words, an empty filter replaces it. */
  names: number
}

/** Below this share of its budget, the cache takes a row without evicting another. */
const freeShare = 0.9
const minWords = 1_024
const hashSeed = 0x811c9dc5

export function admitsRow(cache: RowCache, name: string): boolean {
  return cache.bytes + cache.segmentBytes < freeShare * cache.budget.cacheBytes || missesAgain(cache, name)
}

/** Records a miss. Returns whether the name has probably missed recently. */
export function missesAgain(cache: RowCache, name: string): boolean {
  let recent = cache.recentMisses
  if (recent === undefined || recent.names === recent.words.length) {
    recent = { words: new Uint16Array(Math.max(minWords, cache.entries.length >> 1)), names: 0 }
    cache.recentMisses = recent
  }
  const hash = hashText(name, hashSeed)
  const at = (hash >>> 4) % recent.words.length
  const word = recent.words[at] as number
  const bit = 1 << (hash & 15)
  if ((word & bit) !== 0) return true
  recent.words[at] = word | bit
  recent.names++
  return false
}
