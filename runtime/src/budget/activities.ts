/** How background work reserves disk space and heap, and reports its progress. */

/**
 * In descending order. `reclaim`: the work frees disk space or memory. `recovery`: a replica cannot serve without it.
 * `normal`: all other work.
 */
export type WorkPriority = 'reclaim' | 'recovery' | 'normal'

export interface ResourceNeed {
  /** The bytes that the activity has yet to write to the data folder. */
  readonly diskBytes?: number
  /** The bytes that the activity holds at one time. */
  readonly heapBytes?: number
  /** Default: `normal`. */
  readonly priority?: WorkPriority
}

export interface ActivityProgress {
  readonly done: number
  readonly total?: number | undefined
  /** A plural noun, such as `bytes` or `rows`. */
  readonly unit: string
}

/** The activities of one owner. A name is a constant, such as `index build`, which operators see. */
export interface Activities {
  /**
   * Starts the activity, or replaces its reservation. Call it before each step. False means that the activity is
   * paused and has no reservation: call again at least once a second, or call `release`.
   */
  reserve(name: string, need: ResourceNeed): boolean
  /** Starts the activity without a reservation, if necessary. */
  progress(name: string, progress: ActivityProgress): void
  /** Reports that the activity waits because the cluster rejects its writes for lack of space. */
  pause(name: string): void
  /** Ends the activity, if it exists. `failure` says why it did not complete. */
  release(name: string, failure?: string): void
  releaseAll(): void
  /** The unreserved space, for sizing a step. Infinite without a limit. */
  availableDiskBytes(priority?: WorkPriority): number
}

export interface ActivityPause {
  readonly lacks: 'disk' | 'heap'
  readonly neededBytes: number
  /** Negative if the free space is below the disk reserve. */
  readonly availableBytes: number
  readonly forMs: number
}

export interface ActivityStatus {
  readonly name: string
  /** An actor's ID, a group, or a part of the process. */
  readonly owner: string
  readonly elapsedMs: number
  /** Reserved now. */
  readonly diskBytes: number
  readonly heapBytes: number
  readonly progress: ActivityProgress | null
  readonly paused: ActivityPause | null
}
