/** [VD3–VD5] Validates an empty `take` below cluster version 6, where groups track predicates instead of ranges. */
import { hash32, type Operation, type Predicate, transactionLimits } from '@synod/actors'
import { IndefiniteError, Unavailable } from '../../../client/errors.ts'
import { type PrefetchedRows, qualifiedKey } from '../../../client/optimistic-retry.ts'
import { type Group, type Groups, nowhereIn } from '../../groups/groups.ts'
import type { Actor } from '../../model/actors/definition.ts'
import { keyspace } from '../../model/actors/keys.ts'
import type { Row } from '../../model/actors/row.ts'
import type { Caller } from '../../model/environment.ts'
import { encode, type IndexedValue } from '../../model/indexes/encoding.ts'
import { keyOf, positionIn } from '../../model/indexes/index-values.ts'
import { indexIds } from '../../model/indexes/labels.ts'
import type { Store } from '../../store/store.ts'

function hashOf(text: string): number {
  return hash32(text) || 1
}

export function predicateOf(actor: Actor, index: string, value: IndexedValue): Predicate {
  return { type: actor.type, index: indexIds(actor).get(index) as number, value: hashOf(encode(value)) }
}

/** This row never exists. It selects a group, and can be locked and claimed. */
function predicateRow(groups: Groups, group: Group, { type, index, value }: Predicate): string {
  return `${nowhereIn(group, groups).key}/index of ${type}/${index}/${value}`
}

/** [TX43] Makes every group track the predicate. Returns checks that fail if an actor may have satisfied it since. */
export async function trackPredicate(
  store: Store,
  groups: Groups,
  predicate: Predicate,
  caller: Caller,
): Promise<readonly Operation[]> {
  const trackIn = async (group: Group): Promise<Operation> => {
    const key = predicateRow(groups, group, predicate)
    const [result] = await store.commitAlone([{ op: 'get', keyspace, key, predicate }], caller, false)
    return {
      op: 'check',
      keyspace,
      key,
      predicate,
      version: (result as { readonly version: number }).version,
    }
  }
  try {
    return await Promise.all(groups.all.map(trackIn))
  } catch (error) {
    if (!(error instanceof IndefiniteError)) throw error
    throw new Unavailable('take could not reach every group in time; no changes were applied', error.trace)
  }
}

/** [VD4] Adds the hashes of a row's index values to its write. */
export function withValueLabels(actor: Actor, write: Operation): Operation {
  if (write.op !== 'put' || actor.definition.index === undefined) return write
  return { labels: labelsOf(actor, write.key, write.value as unknown as Row), ...write }
}

function labelsOf(actor: Actor, row: string, kept: Row): number[] {
  const labels: number[] = []
  for (const [name, index] of indexIds(actor)) {
    if (labels.length === 2 * transactionLimits.labels) break
    const position = positionIn(actor, name, { row, kept })
    if (position === null) continue
    labels.push(index, position === undefined ? 0 : hashOf(position.slice(0, -keyOf(row).length)))
  }
  return labels
}

/**
 * [VD5] Checks that validate a read-only attempt at the time of `snapshot`, however its rows have changed since. Undefined
 * if there are none. `previous`: the attempt whose rows the snapshot holds. It found no other matches, so there were none
 * at the time of the snapshot if its predicate checks still hold.
 */
export function checksAtSnapshot(
  operations: readonly Operation[],
  previous: readonly Operation[],
  snapshot: PrefetchedRows,
): readonly Operation[] | undefined {
  if (previous.some(({ op }) => op !== 'check')) return undefined
  const checks: Operation[] = []
  for (const check of operations) {
    const found = snapshot.get(qualifiedKey(check))
    if (check.op !== 'check' || check.ranges !== undefined || found === undefined) return undefined
    const earlier = check.predicate && previous.find(({ key }) => key === check.key)
    if (earlier !== undefined) checks.push(earlier)
    else if (found.version !== check.version) return undefined
  }
  return checks.length > 0 ? checks : undefined
}
