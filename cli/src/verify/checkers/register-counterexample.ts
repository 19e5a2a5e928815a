/**
 * Proves that a register's history is not linearizable, without searching all of it. A search that got stuck says how
 * far an order reaches, and the obstacle is near that point. So a stretch of the history around it is searched alone,
 * from every state that the register can have had at its beginning. Operations that were open at that time count as
 * optional. This allows more than the whole history does, so if no start leads through the stretch, the whole history
 * has no order.
 *
 * The stretch is widened until it proves a violation or covers the whole history. Then the earliest return that still
 * proves it belongs to the impossible operation. A stretch that ends later proves it as well, so a binary search
 * finds that return.
 */
import { partitionPoint } from '@synod/runtime/lookup'
import type { RegisterOperation } from './history.ts'
import type { RegisterHistory } from './register-history.ts'
import type { RegisterStep } from './register-model.ts'
import { type SearchResult, searchOrder } from './register-search.ts'
import { contradictedAt } from './register-zones.ts'

export interface Counterexample {
  /** The operation whose answer no order explains. */
  readonly impossible: RegisterOperation
  /**
   * An order of everything that returned before, ending with the last operation. If none was found, an order of some
   * of it.
   */
  readonly prefix: readonly RegisterOperation[]
  /** Operations that were called before `impossible` returned, and had not returned by then. */
  readonly open: readonly RegisterOperation[]
}

const firstWidth = 64
const widenBy = 4

/** The limit of one search, in placed operations. So a stretch that is too hard leaves some for a wider one. */
const minSearch = 20_000
const placementsPerStep = 20

type Verdict = SearchResult['verdict']

interface Hunt {
  readonly history: RegisterHistory
  /** The remaining placements for all searches together. */
  left: number
}

/**
 * `explained`: how many operations of `history.ended` have a known order. Returns undefined if nothing was found
 * before `budget`, counted in placed operations, ran out.
 */
export function findCounterexample(
  history: RegisterHistory,
  explained: number,
  budget: number,
): Counterexample | undefined {
  const { ended } = history
  const hunt: Hunt = { history, left: budget }
  let known = explained
  let upper = ended.length
  const contradicted = contradictedAt(history.steps(-Infinity, Infinity), history.initial, history.values)
  for (let width = firstWidth; hunt.left > 0; width *= widenBy) {
    const whole = width >= ended.length
    const first = whole ? 0 : Math.max(0, known - width)
    const last = whole ? upper : Math.min(upper, known + width)
    // The plain contradiction replaces the first stretch: it proves a violation wherever it is.
    const plain = width === firstWidth && contradicted !== Infinity
    if (plain || convicts(hunt, first, last) === 'violated') {
      const culprit = plain
        ? countReturnedBefore(history, contradicted) + 1
        : earliest(hunt, first, known, last)
      const before = explain(hunt, culprit - 1)
      if (before.order || whole) return report(history, culprit, before.order ?? [])
      // An earlier answer is impossible as well, so look there, in a wider stretch.
      upper = culprit - 1
      known = Math.max(known, before.reached)
    }
    if (whole) return undefined
  }
  return undefined
}

/** The smallest number of returns above `known` that still proves the violation. `last` is known to prove it. */
function earliest(hunt: Hunt, first: number, known: number, last: number): number {
  let innocent = known
  let guilty = last
  while (guilty - innocent > 1) {
    const middle = (innocent + guilty) >>> 1
    if (convicts(hunt, first, middle) === 'violated') guilty = middle
    else innocent = middle
  }
  return guilty
}

/** Searches from the call of the `first` ended operation to the return of the `last`, which is counted from 1. */
function convicts(hunt: Hunt, first: number, last: number): Verdict {
  const { history } = hunt
  const from = first === 0 ? -Infinity : (history.ended[first]?.call ?? 0)
  const until = history.ended[last - 1]?.return ?? 0
  const steps = history.steps(from, until)
  const states = first === 0 ? [history.initial] : history.statesAt(from, steps)
  for (const state of states) {
    if (contradictedAt(steps, state, history.values) !== Infinity) continue
    const { verdict } = search(hunt, steps, state)
    if (verdict !== 'violated') return verdict
  }
  return 'violated'
}

function explain(hunt: Hunt, returns: number) {
  const { history } = hunt
  const until = returns === 0 ? -Infinity : (history.ended[returns - 1]?.return ?? 0)
  const result = search(hunt, history.steps(-Infinity, until), history.initial)
  if (result.verdict === 'ok') return { order: result.order.map(step => step.operation), reached: returns }
  return { order: undefined, reached: countReturnedBefore(history, result.reached) }
}

/** The whole history may use all that is left, a stretch only its share. */
function search(hunt: Hunt, steps: readonly RegisterStep[], initial: number): SearchResult {
  const { history } = hunt
  const whole = steps.length >= history.ended.length
  const budget = whole ? hunt.left : Math.min(hunt.left, minSearch + placementsPerStep * steps.length)
  const result = searchOrder(steps, initial, history.values, budget)
  hunt.left -= result.placements
  return result
}

/** How many operations returned before the time. */
export function countReturnedBefore({ ended }: RegisterHistory, time: number): number {
  return partitionPoint(ended.length, at => (ended[at]?.return ?? 0) < time)
}

function report(
  history: RegisterHistory,
  culprit: number,
  prefix: readonly RegisterOperation[],
): Counterexample {
  const impossible = history.ended[culprit - 1] as RegisterOperation
  return { impossible, prefix, open: history.openAt(impossible.return ?? Infinity) }
}
