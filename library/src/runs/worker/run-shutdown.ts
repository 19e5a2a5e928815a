/** [SG10] Ends the work of this process's workers: permanently when it leaves, or temporarily for a handover. */

import type { Environment } from '../../data/model/environment.ts'
import type { Outcomes } from './outcomes.ts'
import type { Worker } from './worker.ts'
import { defaultDrainMs } from './worker-options.ts'

interface RunShutdownPorts {
  readonly environment: Environment
  readonly drainMs: number
  readonly outcomes: Pick<Outcomes, 'pending' | 'close'>
  workers(): readonly { readonly worker: Worker; readonly ended: Promise<void> }[]
}

/** The part of `drainMs` in which runs may still start tasks, so that short ones finish. */
const finishMs = 1_000
/** The time after `drainMs` in which the last outcomes commit. */
const commitMs = 1_000

export class RunShutdown {
  readonly #ports: RunShutdownPorts
  readonly #declines = new Set<Promise<void>>()
  #phase: 'running' | 'leaving' | 'stopped' = 'running'
  #deadlineMs = Number.POSITIVE_INFINITY

  constructor(ports: RunShutdownPorts) {
    this.#ports = ports
  }

  /** When running calls are abandoned. */
  get deadlineMs(): number {
    return this.#deadlineMs
  }

  /** While there is a deadline, no task starts. */
  get hasDeadline(): boolean {
    return Number.isFinite(this.#deadlineMs)
  }

  get isLeaving(): boolean {
    return this.#phase !== 'running'
  }

  /** Whether the steps that were still running have been abandoned. */
  get hasStopped(): boolean {
    return this.#phase === 'stopped'
  }

  /** How long running calls may continue after the first second of `leave`. */
  get leavingCallsMs(): number {
    return Math.min(this.#ports.drainMs, defaultDrainMs) - finishMs
  }

  /** Lets running calls end as at a shutdown, so that a handover does not repeat them. Returns a function that resumes. */
  async suspend(): Promise<() => void> {
    const { drainMs, environment } = this.#ports
    this.#setDeadline(Math.min(this.#deadlineMs, environment.nowMs() + drainMs))
    await this.#awaitWorkers(drainMs + commitMs)
    return () => {
      if (!this.isLeaving) this.#deadlineMs = Number.POSITIVE_INFINITY
    }
  }

  /** The part of `drainMs` during which the rest of the application keeps running. Undefined if there is none. */
  drain(): Promise<void> | undefined {
    const { drainMs, environment } = this.#ports
    if (this.#phase === 'running') this.#phase = 'leaving'
    if (drainMs <= defaultDrainMs) return undefined
    this.#setDeadline(environment.nowMs() + drainMs)
    return this.#awaitWorkers(drainMs - defaultDrainMs)
  }

  /** Gives running calls time to return, then aborts them, and finally abandons them. */
  async leave(): Promise<void> {
    const { outcomes, environment } = this.#ports
    await this.#awaitWorkers(finishMs, outcomes.pending)
    outcomes.close()
    this.#setDeadline(environment.nowMs() + this.leavingCallsMs)
    await this.#awaitWorkers(this.leavingCallsMs + commitMs)
    this.#phase = 'stopped'
    this.#wakeWorkers()
  }

  /** [SG71] For a decline, or a claim that may need one. It must not reject. */
  track(decline: Promise<void>): void {
    this.#declines.add(decline)
    void decline.then(() => this.#declines.delete(decline))
  }

  /** Call it after the last call of the application has ended, because any of them can start runs. */
  awaitDeclines(): Promise<void> {
    return this.#waitAtMost(this.leavingCallsMs + commitMs, [...this.#declines])
  }

  #setDeadline(deadlineMs: number): void {
    this.#deadlineMs = deadlineMs
    this.#wakeWorkers()
  }

  #wakeWorkers(): void {
    for (const { worker } of this.#ports.workers()) worker.client.wake()
  }

  #awaitWorkers(timeoutMs: number, others: readonly Promise<unknown>[] = []): Promise<void> {
    return this.#waitAtMost(timeoutMs, [...this.#ports.workers().map(({ ended }) => ended), ...others])
  }

  async #waitAtMost(timeoutMs: number, all: readonly Promise<unknown>[]): Promise<void> {
    if (all.length === 0) return
    const timeout = Promise.withResolvers<void>()
    const cancel = this.#ports.environment.schedule(timeoutMs, timeout.resolve)
    await Promise.race([Promise.allSettled(all), timeout.promise])
    cancel()
  }
}
