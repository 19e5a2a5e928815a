/** [RT12] The drains of queues on this member. A drain can take longer than a proxy keeps a request open. */
import { nanoid } from 'nanoid'
import { HttpProblem } from '../gateway/problem.ts'
import type { Log } from '../logging/log.ts'
import type { DrainStatus } from './saga-messages.ts'

type Outcome = { readonly cancelled: number } | { readonly error: unknown }

interface Drain {
  readonly queue: string
  readonly waiters: Set<() => void>
  outcome?: Outcome
}

const maxWaitMs = 5_000
const maxOutcomes = 100

export class QueueDrains {
  readonly #log: Log
  /** By ID. The finished ones are in the order of their end. */
  readonly #drains = new Map<string, Drain>()

  constructor(log: Log) {
    this.#log = log
  }

  /** Returns the ID of the drain. */
  start(queue: string, run: () => Promise<{ readonly cancelled: number }>): string {
    if ([...this.#drains.values()].some(other => other.queue === queue && other.outcome === undefined))
      throw new HttpProblem(
        `queue ${queue} is already being drained; wait until that drain ends`,
        409,
        'refused',
      )
    const id = nanoid()
    const drain: Drain = { queue, waiters: new Set() }
    run().then(
      result => this.#finish(id, drain, result),
      (error: unknown) => this.#finish(id, drain, { error }),
    )
    this.#drains.set(id, drain)
    return id
  }

  /** Waits a few seconds for the outcome. Throws the error of a drain that has failed. */
  async status(id: string): Promise<DrainStatus> {
    const drain = this.#drains.get(id)
    if (drain === undefined)
      throw new HttpProblem('this member does not know the drain; it may have restarted', 404, 'not-found')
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
    return { id, ...outcome }
  }

  #finish(id: string, drain: Drain, outcome: Outcome): void {
    const { queue, waiters } = drain
    drain.outcome = outcome
    for (const wake of waiters) wake()
    this.#drains.delete(id)
    this.#drains.set(id, drain)
    const finished = [...this.#drains].filter(([, other]) => other.outcome !== undefined)
    for (const [oldId] of finished.slice(0, -maxOutcomes)) this.#drains.delete(oldId)
    if ('error' in outcome) this.#log('warn', 'a queue drain failed', { queue, error: String(outcome.error) })
    else this.#log('info', 'a queue drain finished', { queue, ...outcome })
  }
}
