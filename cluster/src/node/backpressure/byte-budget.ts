/** `ByteBudget` limits the bytes in use at a time, and `ByteThrottle` those handled per event loop iteration. */

/** Values up to this size never wait for larger ones. Their number bounds them. */
export const smallBytes = 16 * 1024

export class ByteBudget {
  readonly bytes: number
  #taken = 0
  readonly #waiting = new Set<() => void>()

  constructor(bytes: number) {
    this.bytes = bytes
  }

  get taken(): number {
    return this.#taken
  }

  /** Whether a caller is waiting for capacity. */
  get isWanted(): boolean {
    return this.#waiting.size > 0
  }

  /** Returns false if the value does not fit. Small values always fit. So does a sole value, or it would starve. */
  take(bytes: number): boolean {
    if (bytes > smallBytes && this.#taken > 0 && this.#taken + bytes > this.bytes) return false
    this.#taken += bytes
    return true
  }

  give(bytes: number): void {
    this.#taken -= bytes
    if (this.#waiting.size === 0) return
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    // Deferred, to avoid re-entering the caller.
    setImmediate(() => {
      for (const tryAgain of waiting) tryAgain()
    })
  }

  /** Calls `tryAgain` once, after the next release. */
  onRelease(tryAgain: () => void): void {
    this.#waiting.add(tryAgain)
  }
}

/** Handling this much takes about 10 ms, so that votes and small requests can run in between. */
const roundBytes = 4 * 1024 * 1024

export class ByteThrottle {
  #left = roundBytes
  #waiting: (() => void)[] = []

  /** Returns false if this iteration's share is used up, and then calls `tryAgain` in the next one. */
  take(bytes: number, tryAgain: () => void): boolean {
    if (this.#left <= 0) {
      this.#waiting.push(tryAgain)
      return false
    }
    if (this.#left === roundBytes) setImmediate(() => this.#nextRound())
    this.#left -= bytes
    return true
  }

  #nextRound(): void {
    this.#left = roundBytes
    const waiting = this.#waiting
    this.#waiting = []
    for (const tryAgain of waiting) tryAgain()
  }
}
