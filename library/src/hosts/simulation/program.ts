/** The program of a user in the simulator: its clock, its timers, and the things that it waits for. */
import { epochMs, type Application as Outside } from '@synod/runtime/simulation'
import type { VirtualWorld } from './virtual-globals.ts'

export class Program implements VirtualWorld {
  readonly #environment: Outside
  /** Calls to actors that have not ended. */
  #calls = 0
  readonly #watches = new Set<{ isBusy(): boolean }>()
  /** When its timers end. */
  readonly #wakes = new Set<{ readonly atMs: number }>()
  /** Rejects when the program cannot go on. */
  readonly failure: Promise<never>
  readonly failed: (error: unknown) => void

  constructor(environment: Outside) {
    this.#environment = environment
    const { promise, reject } = Promise.withResolvers<never>()
    this.failure = promise
    this.failed = reject
  }

  nowMs(): number {
    return this.#environment.nowMs()
  }

  dateMs(): number {
    return Math.floor(epochMs + this.nowMs())
  }

  random(): number {
    return this.#environment.random()
  }

  async sleep(ms: number): Promise<void> {
    const wake = { atMs: this.nowMs() + ms }
    this.#wakes.add(wake)
    await this.#environment.sleep(ms)
    this.#wakes.delete(wake)
  }

  async calling<T>(call: Promise<T>): Promise<T> {
    this.#calls += 1
    try {
      return await this.#environment.awaiting(call)
    } finally {
      this.#calls -= 1
    }
  }

  /** Awaits a change that others make. It counts as a call while `isBusy` returns true. */
  watching<T>(change: Promise<T>, isBusy?: () => boolean): Promise<T> {
    if (isBusy !== undefined) {
      const watch = { isBusy }
      const end = (): boolean => this.#watches.delete(watch)
      this.#watches.add(watch)
      change.then(end, end)
    }
    return this.#environment.awaiting(change)
  }

  /** How long the program will do nothing by itself. */
  get idleMs(): number {
    if (this.#calls > 0 || [...this.#watches].some(({ isBusy }) => isBusy())) return 0
    return Math.min(...[...this.#wakes].map(({ atMs }) => atMs)) - this.nowMs()
  }
}
