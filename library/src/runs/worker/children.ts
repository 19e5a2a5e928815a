import { Unavailable } from '@synod/cluster/client/errors.ts'
import type { Json } from '@synod/runtime/protocol'
import type { Transaction } from '../../data/model/transaction.ts'
import { storedSizeOf } from '../../data/model/values/tags.ts'
import { copyValue } from '../../data/model/values/value.ts'
import type { Parent } from '../journal/journal.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { resultsOf } from '../journal/results.ts'
import { type ChildEnded, workflowLimits } from '../workflows/model/state.ts'
import type { JournalStore, RunName } from './journal-store.ts'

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
  const { isJob, resultError } = child.steps[0] ?? {}
  if (isJob && resultError !== undefined)
    return { isCompleted: true, error: `the child completed, but ${resultError}` }
  const result =
    child.workflow === undefined && !isJob
      ? (copyValue({ ...resultsOf(child) }) as Json)
      : child.steps[0]?.result
  if (storedSizeOf(result ?? null) <= workflowLimits.payloadBytes) return { isCompleted: true, result }
  return {
    isCompleted: true,
    error: `the child completed, but its result exceeds ${workflowLimits.payloadBytes} bytes`,
  }
}

/** [WF14] A new run in place of an expired one would repeat its effects. */
export async function restartChild(
  store: JournalStore,
  tx: Transaction,
  name: RunName,
  args: Json,
): Promise<void> {
  const subject = `its failed child ${name.type} ${name.key}`
  const child = await tx.get(store.actor(name.type), name.key).read()
  if (child === undefined)
    throw new Error(
      `${subject} has expired: cancel the run, or rename the child in the code to run all of it again`,
    )
  const events = [{ type: 'restart', args }] as const
  if ((await store.apply(name, { id: child.id, events }, tx)).isAccepted) return
  throw new Unavailable(`${subject} cannot restart until its failure has been reported`)
}
