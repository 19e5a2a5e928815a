/**
 * [OQ42] Spreads the index reads of a process over iterations of the event loop. Queries share their read points, so all of
 * them become ready at once, and each may read the state file.
 */
import { TimeSlicer } from '../budget/time-slices.ts'
import type { Environment, EventLoop } from '../model/environment.ts'

/** The time that reads may take in one iteration without a pause. */
export const maxUnpausedMs = 5

export class ReadPacer {
  readonly #slicer: TimeSlicer
  #turn: number | undefined
  #busyMs = 0

  constructor(environment: Pick<Environment, 'nowMs' | 'schedule'> & EventLoop) {
    this.#slicer = new TimeSlicer(environment, { share: 1 / 4 })
  }

  /** Resolves in a later iteration. */
  pause(): Promise<void> {
    return new Promise(resume => this.#slicer.enqueue({ busyMs: 0, resume }))
  }

  /** Calls `read` synchronously, unless the reads of this iteration have used up their time. */
  run<Result>(read: () => Result): Result | Promise<Result> {
    const slicer = this.#slicer
    const turn = slicer.turn()
    if (turn !== this.#turn) this.#busyMs = 0
    this.#turn = turn
    if (this.#busyMs >= maxUnpausedMs) return this.pause().then(read)
    const startMs = slicer.nowMs()
    try {
      return read()
    } finally {
      this.#busyMs += slicer.nowMs() - startMs
    }
  }
}
