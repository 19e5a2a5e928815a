/** [UQ1] A write that adds a value to a unique index makes a validated query for that value. */

import { DefiniteError } from '@synod/cluster/client/errors.ts'
import type { UniqueLookup } from '../calls/actor-batch.ts'
import { NewerState } from '../model/actors/row.ts'
import { fieldIndexOf } from '../model/indexes/field-index.ts'
import { isIndexFailure } from '../model/indexes/index-values.ts'
import { constraintName } from '../model/indexes/recorded-indexes.ts'
import type { UniqueEntry } from '../model/indexes/uniqueness.ts'
import { valueQuery } from '../queries/query.ts'
import { causeOf } from '../queries/readable.ts'
import type { ListPorts } from '../queries/sources.ts'
import { maxUnknown } from '../replica/seek.ts'
import { OwnWrites } from './own-writes.ts'
import { RangeReader } from './range-reader.ts'

class UncheckedValue extends DefiniteError {}

/** For method calls. The stored entry of their own actor is no duplicate, so they need no view of their writes. */
export function uniqueLookup(lists: ListPorts): UniqueLookup {
  const lookUp: UniqueLookup = async (entries, caller, mode) => {
    const ranges = new RangeReader({ lists, caller, ...mode })
    if (ranges.probe(entries)) return { checks: ranges.checks, duplicates: [] }
    const distinct = new Map(entries.map(entry => [`${entry.index} ${entry.value}${entry.key}`, entry]))
    try {
      const duplicates = await duplicatesAmong(ranges, new OwnWrites(), [...distinct.values()])
      return { checks: ranges.checks, duplicates }
    } catch (error) {
      // No commit validates this error, and the actor may have been deleted since.
      if (mode.mayBeStale && (error instanceof NewerState || error instanceof UncheckedValue))
        return lookUp(entries, caller, { ...mode, mayBeStale: false })
      throw error
    }
  }
  return lookUp
}

/**
 * The entries whose value another actor has. An actor for which the index function fails has no value, and `enforce` reports it.
 * One whose state cannot be read may have any.
 */
export async function duplicatesAmong(
  ranges: RangeReader,
  own: OwnWrites,
  entries: readonly UniqueEntry[],
): Promise<UniqueEntry[]> {
  const isDuplicate = async ({ actor, key, index, value }: UniqueEntry): Promise<boolean> => {
    const exact = valueQuery(actor, index, value)
    // Stored fields are unknown to all code alike. As a range, the query reports only the first of such actors, instead of reading all.
    const isStored = fieldIndexOf(actor, index)?.isComputed === false
    const query = isStored ? { ...exact, interval: { ...exact.interval, exact: undefined } } : exact
    const { listing } = await ranges.page(query, 2, 0, own.within(query), true)
    const causes = listing.unreadable.map(causeOf)
    const hasOther = listing.some(other => other.key !== key)
    // A constraint that has been dropped must not fail a write.
    if (hasOther || causes.length > 0) await actor.recorded?.confirm(ranges.caller)
    const name = constraintName(actor, index)
    const problem = `${actor.type} ${key} cannot be checked against the unique index ${name}, and no changes were applied`
    if (causes.some(cause => cause instanceof NewerState))
      throw new NewerState(`${problem}: newer code has written other ${actor.type}, so update this process`)
    // A page reports only so many, and any further one may be readable by other code.
    if ((causes.length >= maxUnknown && !isStored) || !causes.every(isIndexFailure))
      throw new UncheckedValue(
        `${problem}: other ${actor.type} cannot be read. To find them, run: synod app enforce ${actor.type} ${name} --module FILE`,
      )
    return hasOther
  }
  const results = await Promise.all(entries.map(isDuplicate))
  return entries.filter((_, at) => results[at])
}
