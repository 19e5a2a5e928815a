/**
 * [AP19] Limits concurrent work, and starts the earliest deadline first. If thousands of calls started at once, all would
 * time out before the first response.
 */

import { Unavailable } from '@synod/cluster/client/errors.ts'
import { Semaphore } from '../budget/semaphore.ts'
import type { Caller } from '../model/environment.ts'

export class CallQueue extends Semaphore<() => void> {
  readonly #nowMs: () => number
  /** A moving average. */
  #meanDurationMs = 0

  /** `concurrency`: at least 1. */
  constructor(nowMs: () => number, concurrency: number | (() => number)) {
    super({
      fits: () => this.holders < (typeof concurrency === 'number' ? concurrency : concurrency()),
      onAdmitted: resume => resume(),
    })
    this.#nowMs = nowMs
  }

  async run<Result>(caller: Caller, work: () => Promise<Result>): Promise<Result> {
    if (!this.tryAcquire()) await this.wait(caller)
    const startedMs = this.#nowMs()
    try {
      return await work()
    } finally {
      this.end(startedMs)
    }
  }

  /** Releases the place of work that has run. */
  end(startedMs: number): void {
    this.#meanDurationMs += (this.#nowMs() - startedMs - this.#meanDurationMs) / 8
    this.release()
  }

  /** Acquires a place. Throws `Unavailable` if the work would start too late to meet its deadline. */
  async wait({ dueAt }: Caller): Promise<void> {
    await new Promise<void>(resume => {
      this.enqueue(resume, dueAt)
      this.admit()
    })
    if (this.#nowMs() + this.#meanDurationMs < dueAt) return
    this.release()
    throw new Unavailable(
      'this process is overloaded: the call timed out in its queue; no changes were applied',
    )
  }
}
