/**
 * The work of this process for its calls (../SPEC.md, AP19). If thousands of calls began at once, all deadlines would pass
 * before the first answer. So a limited number works at a time. The others wait, those of the oldest calls in front.
 */
import { type Due, DueHeap } from '@synod/runtime/host'
import { Unavailable } from '../../client/errors.ts'
import type { Caller } from '../model/environment.ts'

interface Waiting extends Due {
  readonly go: () => void
}

export class CallQueue {
  readonly #nowMs: () => number
  readonly #most: () => number
  readonly #waiting = new DueHeap<Waiting>()
  #working = 0
  /** The mean of the last ones. */
  #takesMs = 0

  /** `most`: how many work at a time; at least 1. */
  constructor(nowMs: () => number, most: number | (() => number)) {
    this.#nowMs = nowMs
    this.#most = typeof most === 'number' ? () => most : most
  }

  get isBusy(): boolean {
    return this.#working > 0
  }

  get hasWaiting(): boolean {
    return this.#waiting.next !== Number.POSITIVE_INFINITY
  }

  /** Starts the next call, if fewer than `limit` are running. Returns whether it did. */
  admitNext(limit: number): boolean {
    const next = this.#working < limit ? this.#waiting.takeDue(Number.POSITIVE_INFINITY) : undefined
    if (next === undefined) return false
    this.#working += 1
    next.go()
    return true
  }

  /** Throws `Unavailable` if the turn of `work` comes so late that it could not end in time. */
  async run<Result>({ dueAt }: Caller, work: () => Promise<Result>): Promise<Result> {
    if (this.#working < this.#most()) this.#working += 1
    else await this.#turn(dueAt)
    const beganAt = this.#nowMs()
    try {
      return await work()
    } finally {
      this.#takesMs += (this.#nowMs() - beganAt - this.#takesMs) / 8
      this.#leave()
    }
  }

  async #turn(dueAt: number): Promise<void> {
    await new Promise<void>(go => {
      this.#waiting.add({ go, due: dueAt, place: -1, order: 0 }, dueAt)
    })
    if (this.#nowMs() + this.#takesMs < dueAt) return
    this.#leave()
    throw new Unavailable(
      'this process is overloaded: the call timed out in its queue; no changes were applied',
    )
  }

  /** The next one takes the place. */
  #leave(): void {
    this.#working -= 1
    while (this.admitNext(this.#most()));
  }
}
