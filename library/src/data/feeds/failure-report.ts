/** [CF22] What the jobs of a feed report about its failures. It contains keys and can quote states, so only a job keeps it (CF10). */
import { supports } from '@synod/runtime/protocol'
import { messageOf } from '../../runs/journal/errors.ts'
import { isTerminal, type Journal } from '../../runs/journal/journal.ts'
import type { MarkedActor } from '../replica/feed-marks.ts'
import type { FeedFailures } from './model/format.ts'
import type { SetAside } from './set-aside.ts'

export const maxNamedActors = 10

export class FailureReport {
  /** The errors, by key. */
  readonly #rejected: Map<string, string>
  #error: string | undefined
  readonly #inherited: string

  constructor({ rejected = [], error }: FeedFailures) {
    this.#rejected = new Map(rejected.map(one => [one.key, one.error]))
    this.#error = error
    this.#inherited = this.#subjects()
  }

  get isChanged(): boolean {
    return this.#subjects() !== this.#inherited
  }

  /** It omits the messages, which may differ in every call. */
  #subjects(): string {
    return JSON.stringify([this.#error !== undefined, ...this.#rejected.keys()])
  }

  onFailed(batch: readonly MarkedActor[], error: unknown): void {
    this.#error = batch.length > 1 ? messageOf(error) : undefined
    const { key } = batch[0] as MarkedActor
    if (batch.length === 1 && (this.#rejected.has(key) || this.#rejected.size < maxNamedActors))
      this.#rejected.set(key, messageOf(error))
  }

  onDelivered(batch: readonly MarkedActor[]): void {
    this.#error = undefined
    for (const { key } of batch) this.#rejected.delete(key)
  }

  /** Another worker may have delivered the others. */
  retain(aside: SetAside): void {
    for (const key of this.#rejected.keys()) if (!aside.has(key)) this.#rejected.delete(key)
    if (aside.isEmpty) this.#error = undefined
  }

  stored(clusterVersion: number): FeedFailures {
    const rejected = [...this.#rejected].map(([key, error]) => ({ key, error }))
    if (rejected.length === 0 && this.#error === undefined) return {}
    if (!supports(clusterVersion, 'feedReports'))
      return { error: 'a delivery has failed: see the log of the worker' }
    return { rejected, ...(this.#error !== undefined && { error: this.#error }) }
  }
}

/** The latest report that a job has stored. */
export function failuresIn(journal: Journal | undefined): FeedFailures {
  return Object(journal && (isTerminal(journal) ? journal.steps[0]?.result : journal.args))
}

/** Whether a job may store a key or a state of the tenant. `prefix` is like `acme/`. */
export function mayQuote({ args, steps: [step] }: Journal, prefix: string): boolean {
  const quotes = ({ error, rejected = [] }: FeedFailures): boolean =>
    error !== undefined || rejected.some(({ key }) => `${key}/`.startsWith(prefix))
  return step?.error !== undefined || quotes(Object(args)) || quotes(Object(step?.result))
}
