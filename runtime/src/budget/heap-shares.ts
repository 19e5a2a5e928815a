/** Divides the heap. V8 collects garbage continuously once about 50 % of a small heap is live. */

export interface HeapShares {
  /** Decoded rows of all replicas. */
  readonly cacheBytes: number
  /** Rows that await a checkpoint. */
  readonly dirtyBytes: number
  /** The reservations of background activities. */
  readonly backgroundBytes: number
  /** Recent changes, from which subscriptions resume; and as much again for slow subscribers. */
  readonly changeBytes: number
}

const mb = 2 ** 20

/** `heapBytes` is the limit of V8's old generation. */
export function heapShares(heapBytes: number): HeapShares {
  return {
    cacheBytes: Math.min(heapBytes / 6, 512 * mb),
    dirtyBytes: Math.min(heapBytes / 12, 64 * mb),
    backgroundBytes: heapBytes / 8,
    changeBytes: heapBytes / 16,
  }
}
