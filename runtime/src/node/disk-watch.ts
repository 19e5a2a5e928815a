/** Runs the store's space maintenance, and paces the restarts of a node whose disk is full (ST64). */
import { type AlignedInterval, alignedInterval } from '../aligned-interval.ts'
import type { DiskFull } from '../storage/disk-space.ts'
import { type Storage, StorageError } from '../storage/storage.ts'
import type { NodeOptions } from './options.ts'

const tickMs = 1_000
const maxWaitTicks = 4
/** After this time without a failure, the backoff starts again. */
const stableTicks = 30
/** [ST62] Maintenance wakes the store's thread. It slows down only after the ballast of a new node is written (ST60). */
const idleTicks = { after: 35, interval: 5 }

export class DiskWatch {
  readonly #storage: Storage
  readonly #log: NodeOptions['log']
  readonly #onFatal: (error: unknown) => void
  #timer: AlignedInterval | undefined
  #retry: (() => void) | undefined
  #waitTicks = 0
  #ticksSinceFailure = Number.POSITIVE_INFINITY
  #lastWarning: string | undefined
  #unchanged = { state: '', ticks: 0 }

  constructor(storage: Storage, log: NodeOptions['log'], onFatal: (error: unknown) => void) {
    this.#storage = storage
    this.#log = log
    this.#onFatal = onFatal
  }

  start(): void {
    this.#timer = alignedInterval(() => this.#tick(), tickMs)
    // On a small disk, this writes the ballast before the first request.
    this.#maintain()
  }

  stop(): void {
    this.#timer?.stop()
  }

  retryLater({ message }: DiskFull, retry: () => void): void {
    if (this.#retry !== undefined) return
    this.#waitTicks = this.#ticksSinceFailure > stableTicks ? 1 : Math.min(2 * this.#waitTicks, maxWaitTicks)
    this.#ticksSinceFailure = 0
    this.#retry = retry
    this.#log('error', 'the disk is full: the node is suspended, and resumes automatically', {
      problem: message,
      retryMs: this.#waitTicks * tickMs,
    })
  }

  #tick(): void {
    const retry = this.#retry
    if (++this.#ticksSinceFailure >= this.#waitTicks && retry !== undefined) {
      this.#retry = undefined
      retry()
    } else if (this.#isMaintenanceDue()) this.#maintain()
  }

  #isMaintenanceDue(): boolean {
    const state = JSON.stringify([this.#storage.turn(), this.#storage.space?.()])
    if (state !== this.#unchanged.state) this.#unchanged = { state, ticks: 0 }
    const ticks = this.#unchanged.ticks++
    return ticks < idleTicks.after || ticks % idleTicks.interval === 0
  }

  #maintain(): void {
    try {
      this.#storage.maintainSpace?.()
    } catch (error) {
      const problem = String(error)
      if (error instanceof StorageError) this.#onFatal(error)
      else if (problem !== this.#lastWarning)
        this.#log('warn', 'could not maintain the disk reserve', { problem })
      this.#lastWarning = problem
    }
  }
}
