/** [WF9] Passes the outcome of a child to its parent, and restarts it with its parent. */
import { sizeOf } from '@synod/actors'
import { type Json, withoutUndefined } from '@synod/runtime/protocol'
import { Unavailable } from '../../client/errors.ts'
import type { Parent } from '../model/sagas/journal.ts'
import type { StoredJournal } from '../model/sagas/journal-format.ts'
import { resultsOf } from '../model/sagas/results.ts'
import type { Transaction } from '../model/transaction.ts'
import { type ChildEnded, workflowLimits } from '../model/workflows/state.ts'
import type { SagaTarget } from '../transactions/drafts.ts'
import type { JournalStore } from './journal-store.ts'

/** Resolves to false if the parent cannot take the outcome yet. */
export function notifyParent(
  store: JournalStore,
  tx: Transaction,
  key: string,
  child: StoredJournal,
): Promise<boolean> {
  const parent = child.parent as Parent
  const notice = {
    type: 'childEnded',
    id: parent.id,
    suffix: key.slice(parent.key.length),
    ...outcomeOf(child),
  } as const
  return tx.get(store.actor(parent.type), parent.key).notify(notice)
}

function outcomeOf(child: StoredJournal): Omit<ChildEnded, 'type' | 'suffix'> {
  if (child.failure !== null) return { isCompleted: false, error: child.failure.message }
  const result =
    child.workflow === undefined
      ? (withoutUndefined({ ...resultsOf(child) }) as Json)
      : child.steps[0]?.result
  if (sizeOf(result ?? null) <= workflowLimits.payloadBytes) return { isCompleted: true, result }
  return {
    isCompleted: true,
    error: `the child completed, but its result exceeds ${workflowLimits.payloadBytes} bytes`,
  }
}

/** [WF14] Resolves to false if the failed child has expired. */
export async function restartChild(
  store: JournalStore,
  { tx, saga: { type }, key }: SagaTarget,
  args: Json,
): Promise<boolean> {
  const child = await tx.get(store.actor(type), key).read()
  if (child === undefined) return false
  if (
    (await store.apply({ type, key }, { id: child.id, events: [{ type: 'restart', args }] }, tx)).isAccepted
  )
    return true
  throw new Unavailable(`its child ${type} ${key} cannot restart until its failure has been reported`)
}
