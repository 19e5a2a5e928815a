/**
 * Stops a workflow's function that loops without blocking (WF24). Other functions pause instead, but a pause within an
 * activation would let other branches overtake this one, and so change the order of the replay.
 */
import { usageError } from '@synod/runtime/protocol'
import { oldLimitBytes, oldUsedBytes } from '../../node/capacity/heap-limit.ts'
import type { Pacing } from '../budget/time-slices.ts'
import { workflowLimits } from '../model/workflows/state.ts'

export const loopLimits = {
  /** The CPU time is read once for this many repetitions, so a long computation with few of them is never stopped. */
  repetitionsPerCheck: 256,
  cpuMs: 2_000,
  /** Its promises are retained until the function blocks, and then take as much again. */
  heapBytes: oldLimitBytes() / 6,
  /** No history can hold more, even that of a cleanup. */
  requests: 2 * workflowLimits.historyEntries,
  /** After the stop. A loop that does not await these calls gets an error next. */
  substitutes: 1_000,
} as const

const endlessLoop =
  'the function loops without waiting for a new operation. ctx.now() and finished operations do not change meanwhile: await ctx.sleep or a new step in the loop'

export class LoopGuard implements Pacing {
  isStopped = false
  readonly #onStop: (message: string) => void
  #repetitions = 0
  #requests = 0
  #substitutes = 0
  #firstCheck: { readonly cpuMs: number; readonly heapBytes: number } | undefined

  constructor(onStop: (message: string) => void) {
    this.#onStop = onStop
  }

  onActivation(): void {
    this.#repetitions = 0
    this.#requests = 0
    this.#firstCheck = undefined
  }

  /** The function has awaited a settled promise again. Returns whether it has often done so since it last blocked. */
  onAwaitedAgain(): boolean {
    this.#onRepetition()
    return this.#repetitions > loopLimits.repetitionsPerCheck
  }

  #onRepetition(): void {
    if (++this.#repetitions % loopLimits.repetitionsPerCheck !== 0) return
    // CPU time also advances in a simulation, and not while the process is suspended.
    const { user, system } = process.cpuUsage()
    const now = { cpuMs: (user + system) / 1_000, heapBytes: oldUsedBytes() }
    this.#firstCheck ??= now
    const { cpuMs, heapBytes } = this.#firstCheck
    const isTooLarge = now.heapBytes - heapBytes > loopLimits.heapBytes
    if (isTooLarge || now.cpuMs - cpuMs >= loopLimits.cpuMs) this.#stop(endlessLoop)
  }

  /** Returns the promise that replaces the operation, if the function is stopped. */
  onRequest(): Promise<never> | undefined {
    if (++this.#requests > loopLimits.requests)
      this.#stop(
        `the function has requested more than ${loopLimits.requests} operations at once: await them in batches`,
      )
    return this.#substitute()
  }

  pause(): Promise<never> | undefined {
    this.#onRepetition()
    return this.isStopped ? new Promise(() => undefined) : undefined
  }

  /** For the result of a synchronous method. An error would not stop a loop that catches it, but an `await` does. */
  pass<Value>(value: Value): Value {
    this.#onRepetition()
    return (this.#substitute() ?? value) as Value
  }

  #substitute(): Promise<never> | undefined {
    if (!this.isStopped) return undefined
    if (++this.#substitutes > loopLimits.substitutes) throw usageError(endlessLoop)
    return new Promise(() => undefined)
  }

  #stop(message: string): void {
    if (!this.isStopped) this.#onStop(message)
    this.isStopped = true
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
