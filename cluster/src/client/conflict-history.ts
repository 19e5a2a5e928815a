/** [TQ9] The conflicts of a transaction's attempts, so that its timeout can name the last one. */
import type { Operation } from '@synod/actors'
import { IndefiniteError, Unavailable } from './errors.ts'

export class ConflictHistory {
  #count = 0
  #last = ''

  get isEmpty(): boolean {
    return this.#count === 0
  }

  /** `detail`: of the refusal, which tells a changed range from one whose changes are unknown. */
  add(failed: Operation, detail?: string): void {
    const key = `${failed.keyspace}/${failed.key}`
    const types = new Set((failed.op === 'check' ? (failed.ranges ?? []) : []).map(({ type }) => type))
    // The key of a range check only selects a group, so it would confuse the reader.
    const cause = detail === undefined ? '' : `: ${detail.replace(`${key}: `, '')}`
    this.#last = types.size > 0 ? `last on a query of ${[...types].join(' or ')}${cause}` : `last key: ${key}`
    this.#count += 1
  }

  /** For a transaction that has no time for another attempt. */
  aborted(): Unavailable {
    return new Unavailable(`transaction aborted after ${this.#summary}; no changes were applied`)
  }

  /** Other calls may share the error, so a timeout is copied. Any other error is returned as it is. */
  addTo(error: unknown): unknown {
    const ErrorClass = [Unavailable, IndefiniteError].find(one => Object(error).constructor === one)
    if (this.isEmpty || ErrorClass === undefined) return error
    const { message, trace } = error as Unavailable
    return new ErrorClass(`${message}. Before that, it had ${this.#summary}`, trace)
  }

  get #summary(): string {
    return `${this.#count} ${this.#count === 1 ? 'conflict' : 'conflicts'} (${this.#last})`
  }
}
