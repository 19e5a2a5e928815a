/** [VD1–VD5] The operations that validate counter reads and empty takes, and what writers add for their sake. */
import { hash32, type Operation, type Predicate, transactionLimits } from '@synod/actors'
import { supports } from '@synod/runtime/protocol'
import { IndefiniteError, Unavailable } from '../../client/errors.ts'
import { type OnKey, type PrefetchedRows, qualifiedKey } from '../../client/optimistic-retry.ts'
import { type Group, type Groups, nowhereIn } from '../groups/groups.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { Draft } from '../model/actors/draft.ts'
import { actorIn, keyspace, rowKey } from '../model/actors/keys.ts'
import type { Row } from '../model/actors/row.ts'
import { countersOf } from '../model/actors/stored-actor.ts'
import type { Caller } from '../model/environment.ts'
import { identityOf } from '../model/index-identity/identity.ts'
import { encode, type IndexResult } from '../model/indexes/encoding.ts'
import { keyOf, positionIn } from '../model/indexes/index-values.ts'
import type { Store } from '../store/store.ts'

const hashesByActor = new WeakMap<Actor, ReadonlyMap<string, number>>()

/** By index name. */
function indexHashes(actor: Actor): ReadonlyMap<string, number> {
  const known = hashesByActor.get(actor)
  if (known !== undefined) return known
  const names = Object.keys(actor.definition.index ?? {})
  const hashes = new Map(
    names.map(name => [name, hashOf(`${actor.type} ${name} ${identityOf(actor, name).key}`)]),
  )
  hashesByActor.set(actor, hashes)
  return hashes
}

function hashOf(text: string): number {
  return hash32(text) || 1
}

export function predicateOf(actor: Actor, index: string, value: IndexResult): Predicate {
  return { type: actor.type, index: indexHashes(actor).get(index) as number, value: hashOf(encode(value)) }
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

/**
 * The operations of a draft, with index labels (VD4) and adds that yield to validated readers (VD2). `isClaimed`: the
 * caller has claimed the actor's row.
 */
export function commitOperations(draft: Draft, level: number, isClaimed: boolean): readonly Operation[] {
  const { actor } = draft
  const operations = draft.operations()
  const isIndexed = actor.definition.index !== undefined
  if (!supports(level, 'validatedReads') || !(isIndexed || countersOf(actor).length > 0)) return operations
  return operations.map((operation): Operation => {
    if (operation.op === 'add' && !isClaimed) return { yields: true, ...operation }
    if (operation.op !== 'put' || operation.key !== draft.rowKey || !isIndexed) return operation
    return { labels: labelsOf(actor, operation.key, operation.value as unknown as Row), ...operation }
  })
}

function labelsOf(actor: Actor, row: string, kept: Row): number[] {
  const labels: number[] = []
  for (const [name, index] of indexHashes(actor)) {
    if (labels.length === 2 * transactionLimits.labels) break
    const position = positionIn(actor, name, { row, kept })
    if (position === null) continue
    labels.push(index, position === undefined ? 0 : hashOf(position.slice(0, -keyOf(row).length)))
  }
  return labels
}

/** [VD2] The rows that a retry claims for the check of a counter: the actor's own, and the counter's. */
export function counterClaims(check: Operation): readonly OnKey[] {
  const { type = '', key = '' } = actorIn(check.key) ?? {}
  const end = type.indexOf('#')
  if (check.op !== 'check' || end < 0) return []
  return [rowKey(type.slice(0, end), key), check.key].map(row => ({ keyspace, key: row }))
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
    if (check.op !== 'check' || found === undefined) return undefined
    const earlier = check.predicate && previous.find(({ key }) => key === check.key)
    if (earlier !== undefined) checks.push(earlier)
    else if (found.version !== check.version) return undefined
  }
  return checks.length > 0 ? checks : undefined
}
