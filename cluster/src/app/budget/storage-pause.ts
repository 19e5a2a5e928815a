/** [BW4, BW5] Tracks the background work that waits because the cluster rejects writes for lack of space. */
import type { Activities } from '@synod/runtime/protocol'
import { Refused } from '../../client/errors.ts'
import { storageGrowth } from '../../node/capacity/growth.ts'
import type { CapacityCheck } from '../model/environment.ts'

export function isStorageFull(error: unknown): boolean {
  return error instanceof Refused && error.isStorageFull === true
}

export class StoragePause {
  readonly #activities: Activities
  readonly #capacityError: CapacityCheck
  readonly #paused = new Set<string>()

  /** A client has no `capacityError`, and learns of full storage only from rejections. */
  constructor(activities: Activities, capacityError: CapacityCheck = () => undefined) {
    this.#activities = activities
    this.#capacityError = capacityError
  }

  get isFull(): boolean {
    return this.#capacityError(storageGrowth.rows) !== undefined
  }

  /** How many kinds of writes are rejected. */
  get severity(): number {
    return Object.values(storageGrowth).filter(kind => this.#capacityError(kind) !== undefined).length
  }

  /** Returns whether storage is full. If so, the activity is reported as paused until there is space. */
  pauses(name: string): boolean {
    if (!this.isFull) return false
    this.#paused.add(name)
    this.#activities.pause(name)
    return true
  }

  /** Call it about once a second. */
  refresh(): void {
    if (this.#paused.size === 0 || this.isFull) return
    for (const name of this.#paused) this.#activities.release(name)
    this.#paused.clear()
  }
}
