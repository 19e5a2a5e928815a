/** Callers within `minIntervalMs` share one poll. Polls never overlap, because each resumes where the last stopped. */
export class SharedPoll<Result> {
  readonly #poll: () => Promise<Result>
  readonly #minIntervalMs: number
  #result: Promise<Result> | undefined
  #isPolling = false
  #startedAt = Number.NEGATIVE_INFINITY

  constructor(minIntervalMs: number, poll: () => Promise<Result>) {
    this.#minIntervalMs = minIntervalMs
    this.#poll = poll
  }

  get(): Promise<Result> {
    const isFresh = performance.now() - this.#startedAt < this.#minIntervalMs
    if (this.#result !== undefined && (this.#isPolling || isFresh)) return this.#result
    this.#startedAt = performance.now()
    this.#isPolling = true
    this.#result = this.#poll().finally(() => {
      this.#isPolling = false
    })
    return this.#result
  }
}
