/**
 * Searches for a strict serial order of transactions with queries, by replaying them on a map (Wing and Gong, 1993). The
 * checkers of `verify/` cannot do this, because they infer dependencies from single keys.
 */
import {
  type Code,
  type Item,
  initialItem,
  isFound,
  type Observation,
  type Source,
  type Step,
} from './query-plans.fixture.ts'

export type Outcome = 'committed' | 'declined' | 'duplicate'

export interface Recorded {
  readonly code: Code
  readonly steps: readonly Step[]
  /** The results of the attempts that may have ended it. Undefined for a call whose result is unknown. */
  readonly attempts: readonly (readonly Observation[])[] | undefined
  /** `unknown`: it has committed at any time after its call, or never. */
  readonly outcome: Outcome | 'unknown'
  readonly calledAt: number
  readonly returnedAt: number
}

type Items = ReadonlyMap<string, Item>

const maxSearchedStates = 300_000

/** Throws if there is no order, or if the search is too long to tell. */
export function requireSerialOrder(seed: number, history: readonly Recorded[]): void {
  const visited = new Set<string>()
  let stuck = history
  const isKnown = ({ outcome }: Recorded): boolean => outcome !== 'unknown'
  const search = (rest: readonly Recorded[], items: Items): boolean => {
    const known = rest.filter(isKnown)
    if (known.length === 0) return true
    if (known.length < stuck.length) stuck = known
    const state = JSON.stringify([rest.map(({ calledAt }) => calledAt), [...items].sort()])
    if (visited.has(state)) return false
    if (visited.add(state).size > maxSearchedStates)
      throw new Error(`seed ${seed}: the search for an order is too long`)
    const firstReturn = Math.min(...known.map(({ returnedAt }) => returnedAt))
    const moves = [...known, ...rest.filter(one => !isKnown(one))]
      .filter(({ calledAt }) => calledAt < firstReturn)
      .flatMap(one => statesAfter(one, items).map(after => ({ one, after })))
    // A transaction without an effect can take the first place at which it fits.
    const reader = moves.find(({ one }) => isKnown(one) && !mayWrite(one))
    return (reader ? [reader] : moves).some(({ one, after }) =>
      search(
        rest.filter(other => other !== one),
        after,
      ),
    )
  }
  if (search(history, new Map())) return
  const [first] = stuck.toSorted((a, b) => a.returnedAt - b.returnedAt)
  throw new Error(`seed ${seed}: no serial order explains ${JSON.stringify(first)}`)
}

function mayWrite({ outcome, steps }: Recorded): boolean {
  return outcome === 'committed' && steps.some(({ op }) => ['put', 'update', 'delete', 'take'].includes(op))
}

function statesAfter({ code, steps, attempts, outcome }: Recorded, items: Items): Items[] {
  return (attempts ?? [undefined]).flatMap(seen => {
    const after = new Map(items)
    const replayed = replay(code, steps, seen, after)
    const actual =
      replayed === 'committed' && code !== 'old' && addsDuplicate(items, after) ? 'duplicate' : replayed
    if (actual !== (outcome === 'unknown' ? 'committed' : outcome)) return []
    return [actual === 'committed' ? after : items]
  })
}

function addsDuplicate(before: Items, after: Items): boolean {
  return [...after].some(
    ([key, { serial }]) =>
      serial !== 0 &&
      serial !== before.get(key)?.serial &&
      [...after].some(([other, item]) => other !== key && item.serial === serial),
  )
}

/** Changes `items`. Returns undefined if a step has another result than the one that was seen. */
function replay(
  code: Code,
  steps: readonly Step[],
  seen: readonly Observation[] | undefined,
  items: Map<string, Item>,
): Outcome | undefined {
  const taken = new Set<string>()
  const put = (key: string, fields: Partial<Item>): unknown =>
    items.set(key, { ...initialItem, ...items.get(key), ...fields })
  const resultOf = (step: Step, observed: Observation | undefined): Observation | undefined => {
    if (step.op === 'throwIf') return null
    if (step.op === 'count') return entriesOf(code, step.source, items).length
    if (step.op === 'page') {
      const { limit, offset, reverse } = step.options
      const all = entriesOf(code, step.source, items)
      const page = (reverse ? all.reverse() : all).slice(offset, offset + step.pages * limit)
      return page.map(key => `${key} ${items.get(key)?.note}`)
    }
    if (step.op === 'take') {
      const free = entriesOf(code, { index: 'rank', match: step.rank }, items).filter(key => !taken.has(key))
      const key = free.find(one => one === observed)
      if (key === undefined) return free.length === 0 ? null : 'any match'
      taken.add(key)
      put(key, step.fields)
      return key
    }
    if (step.op === 'delete') return items.delete(step.key)
    const before = items.get(step.key)?.note ?? null
    if (step.op === 'put') put(step.key, step.fields)
    if (step.op !== 'update') return before
    if (before !== null) put(step.key, step.fields)
    return before !== null
  }
  for (const [at, step] of steps.entries()) {
    if (step.op === 'throwIf' && isFound(seen?.[at - 1]) === step.isFound) return 'declined'
    const result = resultOf(step, seen?.[at])
    if (seen !== undefined && JSON.stringify(result) !== JSON.stringify(seen[at])) return undefined
  }
  return 'committed'
}

/** The key of each matching entry, in the order of the index. */
function entriesOf(code: Code, source: Source, items: Items): string[] {
  const sorted = [...items].sort(([a], [b]) => (a < b ? -1 : 1))
  if ('prefix' in source) return sorted.map(([key]) => key).filter(key => key.startsWith(source.prefix))
  const { index, match } = source
  const { gte, lt } = typeof match === 'number' ? { gte: match, lt: match + 1 } : match
  const valuesOf = ({ rank, tags, serial }: Item): readonly number[] =>
    ({ rank: [code === 'other' ? 5 - rank : rank], tag: tags, serial: serial === 0 ? [] : [serial] })[index]
  return sorted
    .flatMap(([key, item]) => valuesOf(item).map(value => ({ key, value })))
    .filter(({ value }) => value >= gte && value < lt)
    .sort((a, b) => a.value - b.value)
    .map(({ key }) => key)
}
