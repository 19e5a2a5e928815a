/** [WF9] Passes the outcome of a child to its parent. */
import { sizeOf } from '@synod/actors'
import { type Json, withoutUndefined } from '@synod/runtime/protocol'
import type { Parent } from '../model/sagas/journal.ts'
import type { Applied } from '../model/sagas/journal-actor.ts'
import type { StoredJournal } from '../model/sagas/journal-format.ts'
import { resultsOf } from '../model/sagas/results.ts'
import type { Transaction } from '../model/transaction.ts'
import { type ChildEnded, workflowLimits } from '../model/workflows/state.ts'
import { awaitedChild } from '../model/workflows/transitions.ts'
import type { JournalStore } from './journal-store.ts'

/** Resolves to the parent's journal. The outcome also counts as accepted if the parent no longer waits for it. */
export async function notifyParent(
  store: JournalStore,
  tx: Transaction,
  key: string,
  child: StoredJournal,
): Promise<Applied> {
  const parent = child.parent as Parent
  const suffix = key.slice(parent.key.length)
  const events = [{ type: 'childEnded', suffix, ...outcomeOf(child) }] as const
  const { journal } = await store.apply(parent, { id: parent.id, events }, tx)
  return { journal, isAccepted: journal === undefined || awaitedChild(journal, suffix) === undefined }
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
