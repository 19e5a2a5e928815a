/**
 * Looks for an order of a register's operations that respects real time and explains every answer. This is the search
 * of Wing and Gong ("Testing and verifying concurrent objects", 1993) with Lowe's memory of failed configurations
 * ("Testing for linearizability", 2017). For registers, most of the search can be skipped without losing an answer:
 *
 * 1. A read (or a refused swap) that fits the state is placed at once. It changes nothing, so placing it later gains
 *    nothing.
 * 2. The state must not change while a step still has to see it and no remaining step can restore it.
 * 3. An operation that may never have happened (optional) is placed only if a possible next operation waits for its
 *    value. Otherwise the order without it explains as much.
 * 4. Of several writes of the same value, the one that returns first goes first. Of several optional ones, the first
 *    called.
 * 5. A write that no step has to see is placed at once if no step has to see the present state either. This requires
 *    that no refused swap is left, which might need the written value as a state other than its own.
 *
 * A configuration is exact, not a hash: the state, the open operations, and the optional operations that were used.
 * Everything that returned before the first open return is placed, and nothing that was called after it is.
 */
import type { RegisterStep } from './register-model.ts'
import { SearchState } from './register-search-state.ts'

/** `placements` is the cost of the search: all placed operations, including undone ones. */
export type SearchResult =
  | { readonly verdict: 'ok'; readonly order: readonly RegisterStep[]; readonly placements: number }
  /**
   * No order was found: there is none, or the budget ran out. For everything that returned before `reached`, there is
   * one.
   */
  | { readonly verdict: 'violated' | 'unknown'; readonly reached: number; readonly placements: number }

interface Choice {
  readonly trail: number
  readonly candidates: readonly number[]
  next: number
}

/** `budget` is in placed operations. The same input always needs the same budget. */
export function searchOrder(
  steps: readonly RegisterStep[],
  initial: number,
  values: number,
  budget: number,
): SearchResult {
  const state = new SearchState(steps, initial, values)
  const choices: Choice[] = []
  const failed = new Set<string>()
  let reached = -Infinity
  while (!state.settle()) {
    reached = Math.max(reached, state.mustReturnBy)
    if (state.placements > budget) return { verdict: 'unknown', reached, placements: state.placements }
    const candidates = failed.size > 0 && failed.has(state.configuration()) ? [] : state.candidates()
    const [only] = candidates
    if (candidates.length === 1 && only !== undefined) {
      state.place(only)
      continue
    }
    if (candidates.length > 1) choices.push({ trail: state.trailLength, candidates, next: 0 })
    if (!takeNext(state, choices, failed))
      return { verdict: 'violated', reached, placements: state.placements }
  }
  return { verdict: 'ok', order: state.order(), placements: state.placements }
}

/** Returns to the last choice that has a candidate left. */
function takeNext(state: SearchState, choices: Choice[], failed: Set<string>): boolean {
  for (;;) {
    const choice = choices.at(-1)
    if (!choice) return false
    state.undoTo(choice.trail)
    const candidate = choice.candidates[choice.next++]
    if (candidate !== undefined) {
      state.place(candidate)
      return true
    }
    failed.add(state.configuration())
    choices.pop()
  }
}
