/**
 * A register's operations in the form that the search uses. Values are small numbers, and operations that neither
 * change nor prove anything are left out.
 */
import { getOrCreate } from '@synod/runtime/lookup'
import type { RegisterOperation, Value } from './history.ts'

/** The effect of an operation on a register whose state is one value. */
export type Effect =
  /** Requires the state `from`, and leaves it. */
  | 'read'
  /** Requires any state except `from`, and leaves it: a compare-and-set that did not swap. */
  | 'refuse'
  /** Changes any state to `to`. */
  | 'write'
  /** Requires the state `from`, and changes it to `to`. */
  | 'swap'

export interface RegisterStep {
  readonly effect: Effect
  readonly from: number
  readonly to: number
  readonly call: number
  /** Infinity for an operation that may happen at any time after its call, or never. */
  readonly return: number
  readonly operation: RegisterOperation
}

/** Gives each value a number. Equal JSON values get the same number. */
export class ValueNumbers {
  readonly #numbers = new Map<string, number>()

  of(value: Value): number {
    const text = canonical(value)
    return getOrCreate(this.#numbers, text, () => this.#numbers.size)
  }

  get count(): number {
    return this.#numbers.size
  }
}

function canonical(value: Value): string {
  if (value === null || typeof value !== 'object') return JSON.stringify(value)
  if (Array.isArray(value)) return `[${value.map(canonical).join()}]`
  const fields = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))
  return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${canonical(field)}`).join()}}`
}

/**
 * Returns undefined for operations without information: failed ones, and those that neither report nor change
 * anything. `ended` is false if the operation's answer must not be used.
 */
export function stepOf(
  operation: RegisterOperation,
  numbers: ValueNumbers,
  ended = operation.outcome === 'ok',
): RegisterStep | undefined {
  if (operation.outcome === 'fail') return undefined
  const times = { call: operation.call, return: ended ? (operation.return ?? Infinity) : Infinity, operation }
  switch (operation.op) {
    case 'get': {
      if (!ended) return undefined
      const read = numbers.of(operation.output ?? null)
      return { effect: 'read', from: read, to: read, ...times }
    }
    case 'put': {
      const to = numbers.of(operation.value)
      return { effect: 'write', from: to, to, ...times }
    }
    case 'cas': {
      const from = numbers.of(operation.from)
      const to = numbers.of(operation.value)
      if (ended && operation.swapped === false) return { effect: 'refuse', from, to: from, ...times }
      if (from !== to) return { effect: 'swap', from, to, ...times }
      return ended ? { effect: 'read', from, to, ...times } : undefined
    }
  }
}
