/** What a writer adds to the operations of a draft, so that other transactions can validate their reads. */
import type { Operation } from '@synod/actors'
import type { OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import type { Draft } from '../model/actors/draft.ts'
import { actorIn, keyspace, rowKey } from '../model/actors/keys.ts'
import { countersOf } from '../model/actors/stored-actor.ts'
import type { RowWrite } from '../model/indexes/entry-changes.ts'
import { labelsOf } from '../model/indexes/labels.ts'

/**
 * The operations of a draft, with index labels (TQ3) and adds that yield to validated readers (VD2). `isClaimed`: the
 * caller has claimed the actor's row.
 */
export function commitOperations(
  draft: RowWrite & Pick<Draft, 'rowKey' | 'operations'>,
  isClaimed: boolean,
): readonly Operation[] {
  const { actor } = draft
  const operations = draft.operations()
  // No query reads the library's own records, so only their counters matter.
  const isLabelled = !actor.isInternal || actor.isOutbox === true
  if (!isLabelled && countersOf(actor).length === 0) return operations
  return operations.map((operation): Operation => {
    if (operation.op === 'add' && !isClaimed) return { yields: true, ...operation }
    if ((operation.op !== 'put' && operation.op !== 'delete') || operation.key !== draft.rowKey)
      return operation
    return isLabelled ? { ...operation, indexLabels: labelsOf(draft) } : operation
  })
}

/** [VD2] The rows that a retry claims for the check of a counter: the actor's own, and the counter's. */
export function counterClaims(check: Operation): readonly OnKey[] {
  const { type = '', key = '' } = actorIn(check.key) ?? {}
  const end = type.indexOf('#')
  if (check.op !== 'check' || end < 0) return []
  return [rowKey(type.slice(0, end), key), check.key].map(row => ({ keyspace, key: row }))
}
