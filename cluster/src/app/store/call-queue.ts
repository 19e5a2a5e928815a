/**
 * [AP19] Limits concurrent work, and starts the earliest deadline first. If thousands of calls started at once, all would
 * time out before the first response.
 */
import { type Due, DueHeap } from '@synod/runtime/host'
import { Unavailable } from '../../client/errors.ts'
import type { Caller } from '../model/environment.ts'

interface Waiter extends Due {
  readonly resume: () => void
}

export class CallQueue {
  readonly #nowMs: () => number
  readonly #concurrency: () => number
  readonly #waiting = new DueHeap<Waiter>()
  #running = 0
  /** A moving average. */
  #meanDurationMs = 0

  /** `concurrency`: at least 1. */
  constructor(nowMs: () => number, concurrency: number | (() => number)) {
    this.#nowMs = nowMs
    this.#concurrency = typeof concurrency === 'number' ? () => concurrency : concurrency
  }

  get isBusy(): boolean {
    return this.#running > 0
  }

  get hasWaiting(): boolean {
    return this.#waiting.next !== Number.POSITIVE_INFINITY
  }

  /** Starts the next call, if fewer than `limit` are running. Returns whether it did. */
  admitNext(limit: number): boolean {
    const next = this.#running < limit ? this.#waiting.takeDue(Number.POSITIVE_INFINITY) : undefined
    if (next === undefined) return false
    this.#running += 1
    next.resume()
    return true
  }

  /** Throws `Unavailable` if `work` would start too late to meet its deadline. */
  async run<Result>({ dueAt }: Caller, work: () => Promise<Result>): Promise<Result> {
    if (this.#running < this.#concurrency()) this.#running += 1
    else await this.#acquire(dueAt)
    const startedAt = this.#nowMs()
    try {
      return await work()
    } finally {
      this.#meanDurationMs += (this.#nowMs() - startedAt - this.#meanDurationMs) / 8
      this.#release()
    }
  }

  async #acquire(dueAt: number): Promise<void> {
    await new Promise<void>(resume => {
      this.#waiting.add({ resume, due: dueAt, place: -1, order: 0 }, dueAt)
    })
    if (this.#nowMs() + this.#meanDurationMs < dueAt) return
    this.#release()
    throw new Unavailable(
      'this process is overloaded: the call timed out in its queue; no changes were applied',
    )
  }

  #release(): void {
    this.#running -= 1
    while (this.admitNext(this.#concurrency()));
  }
}
