/**
 * Tracks the background work that waits because the cluster rejects writes for lack of space. Only the rejected timers wait,
 * because others may delete data. A call step is postponed, so that it does not repeat external effects while it cannot finish.
 */

import { Refused } from '@synod/cluster/client/errors.ts'
import { storageGrowth } from '@synod/cluster/node/capacity/growth.ts'
import type { Activities } from '@synod/runtime/protocol'
import type { CapacityCheck } from '../model/environment.ts'

export function isStorageFull(error: unknown): boolean {
  return error instanceof Refused && error.isStorageFull === true
}

/** The writes that each kind of work needs, by the name under which operators see its activity. */
const growthOfWork = { sagas: storageGrowth.backlog, timers: storageGrowth.rows } as const
type Work = keyof typeof growthOfWork

export class StoragePause {
  readonly #activities: Activities
  readonly #capacityError: CapacityCheck
  readonly #paused = new Set<Work>()
  /** In a client: whether the latest poll for work reported that storage rejects new data. */
  isReportedFull = false

  /** A client has no `capacityError`. */
  constructor(activities: Activities, capacityError: CapacityCheck = () => undefined) {
    this.#activities = activities
    this.#capacityError = capacityError
  }

  /** Whether storage is too full even for the runs that it already has (FU35). */
  get isFull(): boolean {
    return this.#lacksSpace('sagas')
  }

  get rejectsNewData(): boolean {
    return this.isReportedFull || this.#capacityError(storageGrowth.rows) !== undefined
  }

  #lacksSpace(work: Work): boolean {
    return this.#capacityError(growthOfWork[work]) !== undefined
  }

  /** How many kinds of writes are rejected. */
  get severity(): number {
    return Object.values(storageGrowth).filter(kind => this.#capacityError(kind) !== undefined).length
  }

  /** Returns whether storage is too full for this work. If so, the activity is reported as paused until there is space. */
  pauses(name: Work): boolean {
    if (!this.#lacksSpace(name)) return false
    this.#paused.add(name)
    this.#activities.pause(name)
    return true
  }

  /** Call it about once a second. */
  refresh(): void {
    for (const name of this.#paused) {
      if (this.#lacksSpace(name)) continue
      this.#activities.release(name)
      this.#paused.delete(name)
    }
  }
}
