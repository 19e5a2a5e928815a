/** The history of one key, and the steps that an order of a stretch must explain. */
import type { RegisterOperation, Value } from './history.ts'
import { type RegisterStep, stepOf, ValueNumbers } from './register-model.ts'

const endOf = (operation: RegisterOperation): number =>
  operation.outcome === 'ok' ? (operation.return ?? Infinity) : Infinity

export class RegisterHistory {
  readonly operations: readonly RegisterOperation[]
  /** Operations whose answer is known, ordered by return. */
  readonly ended: readonly RegisterOperation[]
  readonly initial: number
  readonly #numbers = new ValueNumbers()
  /** A value that no operation names. */
  readonly #other: number

  constructor(operations: readonly RegisterOperation[], initial: Value) {
    this.operations = operations.filter(operation => operation.outcome !== 'fail')
    this.ended = this.operations
      .filter(operation => endOf(operation) !== Infinity)
      .sort((a, b) => endOf(a) - endOf(b))
    this.initial = this.#numbers.of(initial)
    for (const operation of this.operations) stepOf(operation, this.#numbers)
    this.#other = this.#numbers.of({ 'no such': 'value' })
  }

  /** How many values there are. Each has a number below this. */
  get values(): number {
    return this.#numbers.count
  }

  /**
   * The operations called by `until`. An answer counts if it came by then and its operation was called at `from` or
   * later. Without its answer, an operation may happen or not. Operations that ended before `from` are left out.
   */
  steps(from: number, until: number): RegisterStep[] {
    const steps: RegisterStep[] = []
    for (const operation of this.operations) {
      const end = endOf(operation)
      if (operation.call > until || end < from) continue
      const step = stepOf(
        operation,
        this.#numbers,
        operation.call >= from && end <= until && end !== Infinity,
      )
      if (step) steps.push(step)
    }
    return steps
  }

  /** The possible states of the register at `from`, as far as they make a difference to these steps. */
  statesAt(from: number, steps: readonly RegisterStep[]): number[] {
    const seen = new Set<number>()
    for (const step of steps) if (step.effect !== 'write') seen.add(step.from)
    const possible = new Set([this.initial])
    for (const operation of this.operations) {
      if (operation.call <= from && operation.op !== 'get') possible.add(this.#numbers.of(operation.value))
    }
    return [this.#other, ...[...seen].filter(value => possible.has(value))]
  }

  /** The operations that had been called by this time and had not ended. */
  openAt(time: number): RegisterOperation[] {
    return this.operations.filter(operation => operation.call <= time && endOf(operation) > time)
  }
}
