/** [UQ1] A write that adds a value to a unique index makes a validated query for that value. */
import type { UniqueLookup } from '../calls/actor-calls.ts'
import { keyAt } from '../model/indexes/encoding.ts'
import { type UniqueEntry, UniqueViolation } from '../model/indexes/uniqueness.ts'
import type { Query } from '../queries/query.ts'
import type { ListPorts } from '../queries/sources.ts'
import { OwnWrites } from './own-writes.ts'
import { RangeReader } from './range-reader.ts'

/** For method calls. The stored entry of their own actor is no duplicate, so they need no view of their writes. */
export function uniqueLookup(lists: ListPorts): UniqueLookup {
  return async (entries, caller, mayBeStale) => {
    const ranges = new RangeReader({ lists, caller, mayBeStale })
    const distinct = new Map(entries.map(entry => [`${entry.index} ${entry.value}`, entry]))
    const violation = await firstViolation(ranges, new OwnWrites(), [...distinct.values()])
    return { checks: ranges.checks, violation }
  }
}

export async function firstViolation(
  ranges: RangeReader,
  own: OwnWrites,
  entries: readonly UniqueEntry[],
): Promise<UniqueViolation | undefined> {
  const isDuplicate = async ({ actor, key, index, value }: UniqueEntry): Promise<boolean> => {
    const interval = { from: value, to: `${value.slice(0, -1)}\x01`, reverse: false, exact: value }
    const query: Query = { actor, prefix: '', index, interval, cursorAt: keyAt }
    const { listing } = await ranges.page(query, 2, 0, own.within(query))
    return listing.some(other => other.key !== key)
  }
  const duplicate = entries[(await Promise.all(entries.map(isDuplicate))).indexOf(true)]
  return duplicate && new UniqueViolation(duplicate.actor.type, duplicate.index, duplicate.key)
}
