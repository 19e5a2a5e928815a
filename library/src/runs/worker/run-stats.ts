/**
 * [FC4] Counts a job by its attempts, because one that keeps failing never ends. A workflow or saga has many steps, so it
 * is counted when it ends, and the failed attempts of its steps are its retries.
 */
import { CallMeter, type FunctionStats } from '../../data/calls/function-stats.ts'
import type { FunctionName } from '../../data/model/function-names.ts'
import { RetryAfter } from '../journal/errors.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import type { Invocation } from './invocation.ts'

export class RunStats {
  readonly #stats: FunctionStats
  readonly #name: FunctionName

  constructor(stats: FunctionStats, name: FunctionName) {
    this.#stats = stats
    this.#name = name
  }

  onJobAttempt({ hasSucceeded, error, abortReason }: Invocation, ms: number, isRetry: boolean): void {
    const meter = new CallMeter(this.#stats, this.#name)
    meter.retries = Number(isRetry)
    // A cancellation, a shutdown and a rate limit say nothing about the job's code.
    const isOwnFailure = abortReason ? abortReason.name === 'TimeoutError' : !(error instanceof RetryAfter)
    if (!hasSucceeded && isOwnFailure) meter.fail(abortReason ?? error)
    meter.end(ms)
  }

  onFailedAttempt(error: unknown): void {
    if (this.#name.kind === 'job') return
    this.#stats.countsOf(this.#name).retries += 1
    this.#stats.setLastError(this.#name, error)
  }

  /** The run has completed or failed. */
  onOutcome({ failure, startedAtMs, endedAtMs }: StoredJournal): void {
    const isError = failure !== null && failure.cause !== 'cancelled'
    if (this.#name.kind === 'job') {
      // Its attempts have reported the other causes.
      if (failure?.cause === 'deadline' || failure?.cause === 'invalidResult') this.onError(failure.message)
      return
    }
    const meter = new CallMeter(this.#stats, this.#name)
    if (isError) meter.fail(`step ${failure.step}: ${failure.message}`)
    // A failure is reported before its compensations have ended.
    const endMs = endedAtMs ?? Date.now()
    meter.end(Math.max(0, endMs - (startedAtMs ?? endMs)))
  }

  /** For a failure that ends no call, such as a run that is parked. */
  onError(message: string): void {
    this.#stats.countsOf(this.#name).errors += 1
    this.#stats.setLastError(this.#name, message)
  }
}
