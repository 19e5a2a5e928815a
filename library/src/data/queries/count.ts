/**
 * [OQ21] Counts the actors that `list` or `find` would return. Each group skips all of its matches, and reports their
 * number. If a group cannot, the matches are read page by page, so that the memory use is bounded.
 */

import { DefiniteError } from '@synod/cluster/client/errors.ts'
import { addRowsRead, type CallUsage } from '../model/environment.ts'
import { beyond, type Skip } from '../replica/seek.ts'
import type { Aggregation } from './aggregate.ts'
import type { OffsetPorts } from './offset.ts'
import type { Query } from './query.ts'
import { causedBy } from './readable.ts'
import { type Item, leadingItems, type Merged, merge } from './selection.ts'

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

/** With `aggregation`, each entry that counts is also added to that. */
export async function count(
  query: Query,
  read: OffsetPorts['read'],
  usage?: CallUsage,
  aggregation?: Aggregation,
): Promise<number> {
  let total = 0
  for (let next: Step | undefined = { query, skip: aggregation?.skip ?? skipAll }; next !== undefined; ) {
    const counted = await countStep(read, next, usage, aggregation)
    total += counted.count
    aggregation?.requireSize(total)
    next = counted.next
  }
  return total
}

async function countStep(
  read: OffsetPorts['read'],
  { query, skip }: Step,
  usage: CallUsage | undefined,
  aggregation: Aggregation | undefined,
): Promise<Counted> {
  const limit = countLimits.pageRows
  const selections = await read(query, limit, skip)
  const merged = merge(selections, query.interval)
  requireKnownValues(query, merged)
  const { items } = merged
  addRowsRead(usage, items.length)
  // The replica keeps what it has counted, so the next step continues there.
  if (selections.some(({ skipped }) => skipped === 'pending')) return { count: 0, next: { query, skip } }
  const skippedEntries = selections.reduce((sum, { skipped = 0 }) => sum + Number(skipped), 0)
  aggregation?.requireSize(skippedEntries)
  if (selections.every(({ isComplete }) => isComplete)) {
    if (aggregation !== undefined) {
      addRowsRead(usage, skippedEntries)
      await aggregation.add(selections, items)
    }
    return { count: skippedEntries + items.length }
  }
  // The pages cover all groups, including those that have reported a number.
  if (selections.some(({ skipped }) => skipped !== undefined))
    return { count: 0, next: { query, skip: undefined } }
  const { count, end } = leadingItems(items, limit)
  await aggregation?.add([], items.slice(0, count))
  if (end === 'range') return { count }
  const interval = beyond(query.interval, (items[count - 1] as Item).position)
  return { count, next: { query: { ...query, interval }, skip: undefined } }
}

function requireKnownValues({ actor, index }: Query, { items, unknown }: Merged): void {
  // Only the index function can tell whether a row matches, but a `list` needs no more than its key.
  if (index === undefined) return
  const unreadable = [...unknown, ...items.flatMap(({ result }) => ('reason' in result ? [result] : []))]
  const [first] = unreadable
  if (first === undefined) return
  const subject = first.key === '' ? '' : `${actor.type} ${first.key} cannot be read: `
  throw causedBy(new DefiniteError(`the count is unknown, because ${subject}${first.reason}`), unreadable)
}
