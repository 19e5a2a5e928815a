/** The limits of a node's state files. */
import { getHeapStatistics } from 'node:v8'
import type { Budget } from '../../budget/budget.ts'
import { heapShares } from '../../budget/heap-shares.ts'
import type { StateBudget } from '../state-files.ts'

export interface StateLimits {
  readonly budget?: Budget | undefined
  /** The limit of V8's old generation. */
  readonly heapBytes: number
  /** SQLite's caches of all files together. The operating system caches the files, too. */
  readonly pageCacheBytes: number
  /** A write-ahead log of this size is copied into its file. */
  readonly walCheckpointBytes: number
  /** Snapshots are closed once the write-ahead log exceeds both this and twice the size of its file. */
  readonly maxWalBytes: number
  /** Fewer free pages stay in a file, unless disk space is low. */
  readonly minCompactionBytes?: number
  /** A commit that needs a larger file fails, and is not repeated. */
  readonly maxFileBytes: number | undefined
  /** The node scrubs `scrubStepBytes` of one file every `scrubStepMs`. */
  readonly scrubStepBytes: number
  readonly scrubStepMs: number
  /** Between two passes over a file. */
  readonly scrubPauseMs: number
}

const mb = 2 ** 20

export function defaultStateLimits(): StateLimits {
  const totalBytes = getHeapStatistics().heap_size_limit
  return {
    // A lower bound: V8 includes the young generation, which has up to 192 MB by default.
    heapBytes: Math.max(totalBytes - 192 * mb, totalBytes / 8),
    pageCacheBytes: 16 * mb,
    walCheckpointBytes: 4 * mb,
    maxWalBytes: 16_384 * mb,
    minCompactionBytes: 8 * mb,
    maxFileBytes: undefined,
    scrubStepBytes: 2 * mb,
    scrubStepMs: 1_000,
    scrubPauseMs: 6 * 3_600_000,
  }
}

/** The budget of all actors of a node together. */
export function nodeStateBudget(heapBytes: number): StateBudget {
  const { cacheBytes, dirtyBytes } = heapShares(heapBytes)
  return { cacheBytes, dirtyBytes }
}
