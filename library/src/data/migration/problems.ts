/** [MG2] The problems that `check` and `migrate` report, grouped by their kind and subject. */

import { errorMessage } from '@synod/runtime/errors'
import { getOrCreate } from '@synod/runtime/protocol'

/** What is wrong. docs/reference/migrations.md describes each kind. Later releases may add kinds. */
export type DataProblemKind =
  | 'definition'
  | 'migration'
  | 'newer'
  | 'index'
  | 'state'
  | 'fieldType'
  | 'renamed'
  | 'undeclared'
  | 'step'
  | 'entry'
  | 'duplicate'
  | 'run'
  | 'write'
  | 'oldWriter'
  | 'constraint'

/** All occurrences of one kind of problem in one type, field, index or collection. */
export interface DataProblem {
  /** What is wrong. */
  readonly kind: DataProblemKind
  /** Of the actors or runs. */
  readonly type: string
  /** The field, index, collection or version of a step, if the problem concerns one. */
  readonly name?: string
  /** The number of actors, entries, runs or duplicate values. */
  readonly count: number
  /** The first 10 occurrences. A duplicate value has several keys, and a problem of a whole type has none. */
  readonly examples: readonly { readonly keys: readonly string[]; readonly message: string }[]
}

export type Subject = Pick<DataProblem, 'kind' | 'type' | 'name'>

interface Tally extends Subject {
  count: number
  readonly examples: DataProblem['examples'][number][]
}

export const maxExamples = 10
/** An error of the application can quote a whole state. */
const maxMessageLength = 500

export class Problems {
  readonly #tallies = new Map<string, Tally>()

  get all(): DataProblem[] {
    return [...this.#tallies.values()]
  }

  /** `cause` is an error or a message. */
  add(subject: Subject, keys: readonly string[], cause: unknown): void {
    const tally = this.#tallyOf(subject)
    tally.count += 1
    if (tally.examples.length < maxExamples)
      tally.examples.push({ keys, message: errorMessage(cause).slice(0, maxMessageLength).toWellFormed() })
  }

  /** Counts occurrences without examples. */
  addCount(subject: Subject, count: number): void {
    if (count > 0) this.#tallyOf(subject).count += count
  }

  #tallyOf(subject: Subject): Tally {
    const id = `${subject.kind} ${subject.type} ${subject.name ?? ''}`
    return getOrCreate(this.#tallies, id, () => ({ ...subject, count: 0, examples: [] }))
  }
}
