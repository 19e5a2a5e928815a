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
  readonly #waiting = new Set<() => void>()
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
    if (this.#busyMs >= maxUnpausedMs) return this.#runLater(read)
    const startMs = slicer.nowMs()
    try {
      return read()
    } finally {
      this.#busyMs += slicer.nowMs() - startMs
    }
  }

  #runLater<Result>(read: () => Result): Promise<Result> {
    if (this.#waiting.size === 0) this.#slicer.enqueue(this.#slice)
    // The inner promise turns an error into a rejection.
    return new Promise(resolve => this.#waiting.add(() => resolve(new Promise(done => done(read())))))
  }

  /** The reads of a slice settle together, so that their calls share one write of the recording and their next read point. */
  readonly #slice = {
    busyMs: 0,
    resume: (): void => {
      const slicer = this.#slicer
      const endMs = slicer.nowMs() + Math.max(slicer.sliceMs, maxUnpausedMs)
      for (const run of this.#waiting) {
        this.#waiting.delete(run)
        run()
        if (slicer.nowMs() >= endMs) break
      }
      if (this.#waiting.size > 0) slicer.enqueue(this.#slice)
    },
  }
}
