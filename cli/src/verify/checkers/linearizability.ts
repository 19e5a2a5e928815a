/**
 * Decides whether a history of registers (get, put, cas) is linearizable. Linearizability is local (Herlihy and Wing,
 * 1990), so each key is checked alone. `register-search.ts` finds an order, and `register-counterexample.ts` proves
 * that there is none.
 */
import type { RegisterOperation, Value } from './history.ts'
import { type Counterexample, countReturnedBefore, findCounterexample } from './register-counterexample.ts'
import { RegisterHistory } from './register-history.ts'
import { searchOrder } from './register-search.ts'

export type Linearizability =
  | { readonly verdict: 'ok'; readonly operations: number; readonly keys: number }
  | Violation
  /** The budget ran out before an answer was found. This proves nothing, so treat it as a failure. */
  | {
      readonly verdict: 'unknown'
      readonly key: string
      readonly operations: number
      readonly reason: string
    }

export interface Violation extends Counterexample {
  readonly verdict: 'violated'
  readonly key: string
}

export interface LinearizabilityOptions {
  /** The value of a key before the first operation; default null. */
  readonly initial?: (key: string) => Value
  /** How many operations one search of one key may place, including undone ones. */
  readonly budget?: number
}

const minBudget = 5_000_000
const budgetPerOperation = 10

export function checkLinearizability(
  history: readonly RegisterOperation[],
  options: LinearizabilityOptions = {},
): Linearizability {
  const keys = Map.groupBy(history, operation => operation.key)
  let unknown: Linearizability | undefined
  for (const [key, operations] of keys) {
    const result = checkKey(key, operations, options)
    if (result?.verdict === 'violated') return result
    unknown ??= result
  }
  return unknown ?? { verdict: 'ok', operations: history.length, keys: keys.size }
}

/** A read with `ageMs` may take effect up to that long before its call. */
function backdated(operation: RegisterOperation): RegisterOperation {
  if (operation.op !== 'get' || operation.ageMs === undefined) return operation
  return { ...operation, call: Math.max(0, operation.call - operation.ageMs * 1e6) }
}

/** Returns undefined if the key's history is linearizable. */
function checkKey(
  key: string,
  operations: readonly RegisterOperation[],
  options: LinearizabilityOptions,
): Linearizability | undefined {
  const history = new RegisterHistory(operations.map(backdated), options.initial?.(key) ?? null)
  const budget = options.budget ?? Math.max(minBudget, budgetPerOperation * operations.length)
  const whole = searchOrder(history.steps(-Infinity, Infinity), history.initial, history.values, budget)
  if (whole.verdict === 'ok') return undefined
  const found = findCounterexample(history, countReturnedBefore(history, whole.reached), budget)
  if (found) return { verdict: 'violated', key, ...found }
  const reason = `the search was inconclusive within its budget of ${budget} operations`
  return { verdict: 'unknown', key, operations: operations.length, reason }
}
