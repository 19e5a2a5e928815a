/**
 * `Room` limits how many bytes are in use at a time, and `Pace` how many are handled in one round of the event loop.
 */

/** Values up to this size never wait for larger ones. Their number bounds them. */
export const smallBytes = 16 * 1024

export class Room {
  readonly bytes: number
  #taken = 0
  readonly #waiting = new Set<() => void>()

  constructor(bytes: number) {
    this.bytes = bytes
  }

  get taken(): number {
    return this.#taken
  }

  /** Whether somebody waits for room. */
  get isWanted(): boolean {
    return this.#waiting.size > 0
  }

  /**
   * Returns false if there is no room. Small values always find room. So does a value that is alone, or it could
   * never be served.
   */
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
    // Not at once, because the caller is in the middle of something.
    setImmediate(() => {
      for (const tryAgain of waiting) tryAgain()
    })
  }

  /** Calls `tryAgain` once, after some room was given back. */
  whenGiven(tryAgain: () => void): void {
    this.#waiting.add(tryAgain)
  }
}

/**
 * [GW24] How many bytes of large values one round of the event loop handles. This takes about ten milliseconds, so
 * votes and small requests go in between.
 */
const roundBytes = 4 * 1024 * 1024

export class Pace {
  #left = roundBytes
  #waiting: (() => void)[] = []

  /** Returns false if enough was done in this round. Then `tryAgain` is called in the next one. */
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
