/** One activity's part of the heap budget, which its concurrent items share. */
import type { Activities } from '@synod/runtime/protocol'

/** Rows up to this heap size are limited only by their number. */
export const smallRowBytes = 8 << 10
/** The hard limit, as a multiple of the allowance. It is low, because each lease renewal rewrites a journal. */
const maxOvercommit = 2

export class HeapAllowance {
  readonly #name: string
  readonly #activities: Activities
  readonly #limitBytes: number
  #usedBytes = 0
  #done = 0

  constructor(name: string, activities: Activities, limitBytes: number) {
    this.#name = name
    this.#activities = activities
    this.#limitBytes = limitBytes
  }

  get freeBytes(): number {
    return this.#limitBytes - this.#usedBytes
  }

  get canOvercommit(): boolean {
    return this.#usedBytes < maxOvercommit * this.#limitBytes
  }

  /** The first item always fits, so a rejected one can wait for the next `remove`. */
  fits(bytes: number): boolean {
    return this.#usedBytes === 0 || (this.freeBytes > 0 && this.#reserve(this.#usedBytes + bytes))
  }

  add(bytes: number): void {
    this.#usedBytes += bytes
    this.#reserve(this.#usedBytes)
  }

  /** `admitNext` may add items, so that a backlog counts as one activity. */
  remove(bytes: number, admitNext: () => void): void {
    this.#usedBytes -= bytes
    this.#activities.progress(this.#name, { done: ++this.#done, unit: 'attempts' })
    admitNext()
    if (this.#usedBytes > 0) this.#reserve(this.#usedBytes)
    else {
      this.#done = 0
      this.#activities.release(this.#name)
    }
  }

  /** Overcommitted bytes are not taken from other activities. */
  #reserve(bytes: number): boolean {
    return this.#activities.reserve(this.#name, { heapBytes: Math.min(bytes, this.#limitBytes) })
  }
}
