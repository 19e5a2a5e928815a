/**
 * [OQ21] Counts the actors that `list` or `find` would return. Each group skips all of its matches, and reports their
 * number. If a group cannot, the matches are read page by page, so that the memory use is bounded.
 */
import { DefiniteError } from '../../client/errors.ts'
import type { Caller } from '../model/environment.ts'
import { beyond, type Skip } from '../replica/seek.ts'
import type { Query } from './query.ts'
import { type Item, leadingItems, type Merged, merge } from './selection.ts'
import { type ListPorts, select } from './sources.ts'

export const countLimits = { pageRows: 1_000 } as const

const skipAll: Skip = { entries: Number.MAX_SAFE_INTEGER, limit: 1 }

interface Step {
  readonly query: Query
  readonly skip: Skip | undefined
}

interface Counted {
  readonly count: number
  /** Undefined if the count is complete. */
  readonly next?: Step
}

/** `call` gives each step its own deadline. */
export async function count(
  query: Query,
  portsFor: (caller: Caller) => ListPorts,
  call: (read: (caller: Caller) => Promise<Counted>) => Promise<Counted>,
): Promise<number> {
  let total = 0
  for (let next: Step | undefined = { query, skip: skipAll }; next !== undefined; ) {
    const step: Step = next
    const counted = await call(caller => countStep(portsFor(caller), step, caller))
    total += counted.count
    next = counted.next
  }
  return total
}

async function countStep(ports: ListPorts, { query, skip }: Step, caller: Caller): Promise<Counted> {
  const limit = countLimits.pageRows
  const { selections } = await select(ports, { query, limit, skip, bound: undefined, caller })
  const merged = merge(selections, query.interval)
  requireKnownValues(query, merged)
  const { items } = merged
  // The replica keeps what it has counted, so the next step continues there.
  if (selections.some(({ skipped }) => skipped === 'pending')) return { count: 0, next: { query, skip } }
  if (selections.every(({ isComplete }) => isComplete))
    return { count: selections.reduce((sum, { skipped = 0 }) => sum + Number(skipped), items.length) }
  // The pages cover all groups, including those that have reported a number.
  if (selections.some(({ skipped }) => skipped !== undefined))
    return { count: 0, next: { query, skip: undefined } }
  const { count, end } = leadingItems(items, limit)
  if (end === 'range') return { count }
  const interval = beyond(query.interval, (items[count - 1] as Item).position)
  return { count, next: { query: { ...query, interval }, skip: undefined } }
}

function requireKnownValues({ actor, index }: Query, { items, unknown }: Merged): void {
  // Only the index function can tell whether a row matches, but a `list` needs no more than its key.
  if (index === undefined) return
  const [first] = [...unknown, ...items.flatMap(({ result }) => ('reason' in result ? [result] : []))]
  if (first === undefined) return
  throw new DefiniteError(
    `the count is unknown, because ${actor.type} ${first.key} cannot be read: ${first.reason}`,
  )
}
