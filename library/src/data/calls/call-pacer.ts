/** Paces the calls on the application that settle without I/O (SPEC.md, CY1 and CY4). */

import { Pace, TimeSlicer } from '../budget/time-slices.ts'
import type { Environment, EventLoop } from '../model/environment.ts'
import { currentBody } from './nested-calls.ts'

const futileRestMs = 100

export class CallPacer {
  /** For queries and transactions, each of which has its own `Pace`. */
  readonly functions: TimeSlicer
  readonly #slicer: TimeSlicer
  /** Other callers have no identity, so they share these two. */
  readonly #useful: Pace
  readonly #futile: Pace

  constructor(environment: Pick<Environment, 'nowMs' | 'schedule'> & EventLoop) {
    // Each slicer counts the others as other work. With two shares of 1, their slices would keep growing.
    this.functions = new TimeSlicer(environment, { share: 1 })
    this.#slicer = new TimeSlicer(environment, { share: 1 / 2 })
    this.#useful = new Pace(this.#slicer)
    this.#futile = new Pace(new TimeSlicer(environment, { share: 0, restMs: futileRestMs }))
  }

  /** A call has waited for I/O if this number has changed since its start. */
  turn(): number {
    return this.#slicer.turn()
  }

  /** For a call that has not waited. It is futile if it has failed, or can have no effect. */
  pause(isFutile: boolean): Promise<void> | undefined {
    const body = currentBody()
    if (body?.pacing !== undefined) return body.pacing.pause()
    const isAborted = body?.step?.abortReason !== undefined
    return (isFutile || isAborted ? this.#futile : this.#useful).pause()
  }

  /** Paces a call that can settle before it reaches admission control. */
  async pace<Result>(call: () => Promise<Result>): Promise<Result> {
    const turn = this.turn()
    let hasFailed = true
    try {
      const result = await call()
      hasFailed = false
      return result
    } finally {
      const pause = turn === this.turn() ? this.pause(hasFailed) : undefined
      if (pause !== undefined) await pause
    }
  }

  /** Applies `pace` to an object whose methods all return promises. */
  paceMethods<Methods extends object>(methods: Methods): Methods {
    const paced = Object.entries(methods).map(([name, method]) => [
      name,
      (...args: unknown[]) => this.pace(() => method.apply(methods, args)),
    ])
    return Object.fromEntries(paced)
  }
}
