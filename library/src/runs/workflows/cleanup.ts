/** Follows a function after `Cancelled` was thrown in it, and decides when and how its cleanup has ended (WF20). */
import { Cancelled, failedStepsIn, messageOf, type StepFailed, storedError } from '../journal/errors.ts'
import type { PromiseGraph } from './promise-graph.ts'
import type { Pending } from './replay.ts'

export class Cleanup {
  readonly cancelled: Cancelled
  /** By ID: the requests that have thrown `cancelled`. */
  readonly interrupted = new Map<string, Pending>()
  /** The IDs of the shielded requests whose branches have not received `cancelled` yet. */
  readonly deferred = new Set<string>()
  /** The length of the history when the cleanup began. */
  readonly #start: number
  readonly #promises: PromiseGraph
  readonly #errors: StepFailed[] = []
  /** The signals that the function had awaited before. */
  readonly #signals: ReadonlySet<string>

  constructor(
    message: string | undefined,
    start: number,
    signals: ReadonlySet<string>,
    promises: PromiseGraph,
  ) {
    this.cancelled = new Cancelled(message)
    this.#start = start
    this.#promises = promises
    this.#signals = signals
  }

  onError(error: StepFailed): void {
    this.#errors.push(error)
  }

  /** Whether a request keeps the run open after the function has ended. */
  waitsFor(request: Pending): boolean {
    if (request.kind !== 'wait') return true
    // A signal loop that has caught `Cancelled` would wait forever.
    const isLoop = request.accepts?.every(signal => this.#signals.has(signal))
    return !isLoop && !this.#promises.hasLostRace(request.settle.promise)
  }

  /** The failure of the run. `thrown` is the error with which the function has ended, if any. */
  failure(thrown: Error | undefined): { readonly error: Error; readonly message: string } {
    // `Promise.all` has already thrown, and discards the errors of its other branches.
    const uncaught = new Set([
      ...[thrown, ...this.#promises.unhandledErrors()].flatMap(error => failedStepsIn(error)),
      ...[...this.#promises.joinedFailures].flatMap(ids => [...ids]),
    ])
    const failed = this.#errors.find(({ step }) => uncaught.has(step))
    const { message } = this.cancelled
    // The error that has started the cleanup is already in the message.
    const other = [thrown, ...this.#promises.discardedErrors(this.#start)]
      .map(error => (error instanceof AggregateError ? error.errors[0] : error))
      .find(
        error => error !== undefined && storedError(error).message !== storedError(this.cancelled).message,
      )
    const cause = failed ?? other
    return {
      error: (thrown === this.cancelled ? undefined : thrown) ?? failed ?? this.cancelled,
      message: cause
        ? `${message}; ${failed?.step ?? 'the function'} then failed: ${messageOf(cause)}`
        : message,
    }
  }
}
