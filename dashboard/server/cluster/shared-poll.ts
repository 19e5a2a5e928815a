/**
 * A look at the cluster that everybody shares who asks within a short time. The next look begins only when the last one
 * has ended: each continues where the one before has stopped to read.
 */
export class SharedLook<Seen> {
  readonly #look: () => Promise<Seen>
  readonly #leastMs: number
  #seen: Promise<Seen> | undefined
  #isLooking = false
  #beganAt = Number.NEGATIVE_INFINITY

  /** `leastMs`: whoever asks again sooner sees the same. */
  constructor(leastMs: number, look: () => Promise<Seen>) {
    this.#leastMs = leastMs
    this.#look = look
  }

  get(): Promise<Seen> {
    const isNew = performance.now() - this.#beganAt < this.#leastMs
    if (this.#seen !== undefined && (this.#isLooking || isNew)) return this.#seen
    this.#beganAt = performance.now()
    this.#isLooking = true
    this.#seen = this.#look().finally(() => {
      this.#isLooking = false
    })
    return this.#seen
  }
}
