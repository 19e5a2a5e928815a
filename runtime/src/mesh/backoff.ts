/**
 * Waits that double, with jitter: nodes that lost each other at the same moment must not all return at the same
 * moment.
 */
export class Backoff {
  #waitMs: number
  readonly #firstMs: number
  readonly #maxMs: number

  constructor(firstMs: number, maxMs: number) {
    this.#firstMs = firstMs
    this.#maxMs = maxMs
    this.#waitMs = firstMs
  }

  /** Between half of the wait and the full wait. */
  next(random: number): number {
    const waitMs = this.#waitMs
    this.#waitMs = Math.min(this.#maxMs, waitMs * 2)
    return waitMs * (0.5 + random / 2)
  }

  reset(): void {
    this.#waitMs = this.#firstMs
  }
}
