/**
 * A light, steady load: a put every few milliseconds that does not wait for earlier ones. So some puts are always in
 * flight while nobody leads, and the first to succeed shows when writes continue.
 */
const everyMs = 10
/** More than are sent within a put's timeout, so that puts lost in one failover do not delay the probes of the next. */
const maxInFlight = 2_000

export class Probes {
  readonly #put: (number: number) => Promise<void>
  readonly #timer: NodeJS.Timeout
  readonly #inFlight = new Set<Promise<void>>()
  #next = 0
  #done = 0
  #failed = 0
  #firstFailure: string | undefined
  #waiting: { readonly since: number; readonly found: (endedAt: number) => void } | undefined

  constructor(put: (number: number) => Promise<void>, pauseMs = everyMs) {
    this.#put = put
    this.#timer = setInterval(() => this.#start(), pauseMs)
  }

  /** The results of all puts so far. */
  get counts(): {
    readonly done: number
    readonly failed: number
    readonly firstFailure: string | undefined
  } {
    return { done: this.#done, failed: this.#failed, firstFailure: this.#firstFailure }
  }

  /** The milliseconds from `since` to the first success of a put that was begun at `since` or later. */
  async nextSuccess(since: number, withinMs: number): Promise<number> {
    let deadline: NodeJS.Timeout | undefined
    const endedAt = await new Promise<number>((found, reject) => {
      this.#waiting = { since, found }
      const late = () => reject(new Error(`no put succeeded within ${withinMs} ms; ${this.#firstFailure}`))
      deadline = setTimeout(late, withinMs)
    }).finally(() => clearTimeout(deadline))
    return endedAt - since
  }

  /** Resolves when nothing is in flight any longer. */
  async stop(): Promise<void> {
    clearInterval(this.#timer)
    await Promise.all(this.#inFlight)
  }

  #start(): void {
    if (this.#inFlight.size >= maxInFlight) return
    const begunAt = performance.now()
    const put = this.#put(this.#next++)
      .then(
        () => this.#succeeded(begunAt),
        error => this.#notDone(error),
      )
      .finally(() => this.#inFlight.delete(put))
    this.#inFlight.add(put)
  }

  #succeeded(begunAt: number): void {
    this.#done += 1
    const waiting = this.#waiting
    if (waiting === undefined || begunAt < waiting.since) return
    this.#waiting = undefined
    waiting.found(performance.now())
  }

  #notDone(error: unknown): void {
    this.#failed += 1
    this.#firstFailure ??= String(error)
  }
}
