/** The drains or the purges of queues on this member. They can take longer than a proxy keeps a request open. */
import { nanoid } from 'nanoid'
import { notFound, refused } from '../gateway/problem.ts'
import type { Log } from '../logging/log.ts'

type Outcome<Result> = { readonly result: Result } | { readonly error: unknown }

interface Drain<Result> {
  readonly queue: string
  readonly waiters: Set<() => void>
  outcome?: Outcome<Result>
}

const maxWaitMs = 5_000
const maxOutcomes = 100

export class QueueDrains<Result extends object> {
  readonly #command: 'drain' | 'purge'
  readonly #log: Log
  /** By ID. The finished ones are in the order of their end. */
  readonly #drains = new Map<string, Drain<Result>>()

  constructor(log: Log, command: 'drain' | 'purge' = 'drain') {
    this.#command = command
    this.#log = log
  }

  /** Returns the ID of the drain. */
  start(queue: string, run: () => Promise<Result>): string {
    if ([...this.#drains.values()].some(other => other.queue === queue && other.outcome === undefined))
      throw refused(
        `queue ${queue} is already being ${this.#command === 'drain' ? 'drained' : 'purged'}; wait until that ${this.#command} ends`,
      )
    const id = nanoid()
    const drain: Drain<Result> = { queue, waiters: new Set() }
    run().then(
      result => this.#finish(id, drain, { result }),
      (error: unknown) => this.#finish(id, drain, { error }),
    )
    this.#drains.set(id, drain)
    return id
  }

  /** Waits a few seconds for the outcome. Throws the error of a drain that has failed. */
  async status(id: string): Promise<{ readonly id: string } & Partial<Result>> {
    const drain = this.#drains.get(id)
    if (drain === undefined)
      throw notFound(`this member does not know the ${this.#command}; it may have restarted`)
    if (drain.outcome === undefined) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const timer = setTimeout(resolve, maxWaitMs)
      drain.waiters.add(resolve)
      await promise
      drain.waiters.delete(resolve)
      clearTimeout(timer)
    }
    const { outcome } = drain
    if (outcome !== undefined && 'error' in outcome) throw outcome.error
    const counts: Partial<Result> = outcome?.result ?? {}
    return { id, ...counts }
  }

  #finish(id: string, drain: Drain<Result>, outcome: Outcome<Result>): void {
    const { queue, waiters } = drain
    drain.outcome = outcome
    for (const wake of waiters) wake()
    this.#drains.delete(id)
    this.#drains.set(id, drain)
    const finished = [...this.#drains].filter(([, other]) => other.outcome !== undefined)
    for (const [oldId] of finished.slice(0, -maxOutcomes)) this.#drains.delete(oldId)
    if ('error' in outcome)
      this.#log('warn', `a queue ${this.#command} failed`, { queue, error: String(outcome.error) })
    else this.#log('info', `a queue ${this.#command} finished`, { queue, ...outcome.result })
  }
}
