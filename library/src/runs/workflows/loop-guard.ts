/**
 * Stops a workflow's function that loops without blocking (WF24). Other functions pause instead, but a pause within an
 * activation would let other branches overtake this one, and so change the order of the replay.
 */
import { usageError } from '@synod/runtime/protocol'
import type { Pacing } from '../../data/budget/time-slices.ts'
import { workflowLimits } from './model/state.ts'

/** For one activation. Each of these counts is reached within seconds, and fits in a heap of 256 MB. */
export const loopLimits = {
  'calls of ctx.now()': 100_000_000,
  'calls of ctx.uuid()': 2_000_000,
  'calls on the application': 200_000,
  'repeated awaits of a settled promise': 4_000_000,
  'repeated uses of a pending or failed promise': 200_000,
  /** No history can hold more, even that of a cleanup. */
  operations: 2 * workflowLimits.historyEntries,
}
type Counter = keyof typeof loopLimits

/** After the stop. A loop that does not await these calls gets an error next. */
const maxSubstitutes = 1_000

export class LoopGuard implements Pacing {
  isStopped = false
  /** Since the function last blocked. */
  counts: Partial<Record<Counter, number>> = {}
  readonly #onStop: (message: string) => void
  #substitutes = 0

  constructor(onStop: (message: string) => void) {
    this.#onStop = onStop
  }

  count(counter: Counter): void {
    const count = (this.counts[counter] ?? 0) + 1
    this.counts[counter] = count
    if (count <= loopLimits[counter] || this.isStopped) return
    this.isStopped = true
    this.#onStop(
      `the function loops without waiting for a new operation, and has exceeded ${count - 1} ${counter}: await ctx.sleep or a new step in the loop. Until then, ctx.now() and finished operations do not change`,
    )
  }

  pause(): Promise<never> | undefined {
    this.count('calls on the application')
    return this.isStopped ? new Promise(() => undefined) : undefined
  }

  /** Counts a call, and replaces its result once the function is stopped. A loop could catch an error, but not an `await`. */
  substitute(counter: Counter): Promise<never> | undefined {
    this.count(counter)
    if (!this.isStopped) return undefined
    if (++this.#substitutes > maxSubstitutes) throw usageError('the workflow was stopped in an endless loop')
    return new Promise(() => undefined)
  }
}

/** `await` calls `then` only if the constructor is not `Promise`. */
const disconnectedPrototype: object = Object.setPrototypeOf(
  {
    constructor: undefined,
    // biome-ignore lint/suspicious/noThenProperty: this object is the prototype of real promises.
    then(): unknown {
      // Its rejection must not end the process.
      Promise.prototype.then.call(this, undefined, () => undefined)
      return this
    },
  },
  Promise.prototype,
)

/** From now on, code that awaits this promise never continues. */
export function disconnect(promise: Promise<unknown>): void {
  Reflect.setPrototypeOf(promise, disconnectedPrototype)
}
