/** [WT25] Decides how long calls and transactions wait for capacity in an actor's outbox. */
import type { Environment } from '../model/environment.ts'
import { describeRequest, type OutboxRequest } from '../timers/model/timers.ts'

const pauseMs = { first: 5, max: 100 } as const
/** The end of a deadline is left for the commit, whose outcome would be unknown if it were cut short. */
const reservedShare = 0.1

type Clock = Pick<Environment, 'nowMs' | 'sleep'>

export class OutboxWait {
  readonly #clock: Clock
  #pauseMs: number = pauseMs.first
  #seen: { readonly contents: string; readonly sinceMs: number } | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether a call should run again after a pause. `startMs` and `dueAt` are its start and its deadline. */
  shouldWait(outbox: readonly OutboxRequest[], startMs: number, dueAt: number): boolean {
    const newest = outbox.at(-1)
    // The call has exceeded the limit with its own requests.
    if (newest === undefined) return false
    const nowMs = this.#clock.nowMs()
    const contents = `${outbox.length} ${newest.atMs} ${describeRequest(newest)}`
    if (this.#seen?.contents !== contents) this.#seen = { contents, sinceMs: nowMs }
    const stalledMs = nowMs - this.#seen.sinceMs
    const deadlineMs = dueAt - startMs
    return stalledMs < deadlineMs / 2 && nowMs + this.#pauseMs < dueAt - reservedShare * deadlineMs
  }

  async pause(): Promise<void> {
    await this.#clock.sleep(this.#pauseMs)
    this.#pauseMs = Math.min(2 * this.#pauseMs, pauseMs.max)
  }

  resetBackoff(): void {
    this.#pauseMs = pauseMs.first
  }
}
