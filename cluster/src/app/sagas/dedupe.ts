/** Finds the waiting run of a deduplication ID (../jobs/SPEC.md, JB5 to JB7). */
import { dedupeActor } from '../model/jobs/rows.ts'
import { isUnstarted } from '../model/sagas/journal.ts'
import type { Transaction } from '../model/transaction.ts'
import type { JournalStore } from './journal-store.ts'

/** It leaves space in a key for the type, or for the generated part of a run's key. */
export const maxDedupeIdLength = 800

export function dedupeKey(type: string, id: string): string {
  return `${id}/${type}`
}

/** Handles the timer of the row with this key. */
export async function removeIfUnused(tx: Transaction, store: JournalStore, rowKey: string): Promise<void> {
  if ((await waitingRunOf(tx, store, rowKey)) === undefined) await tx.get(dedupeActor, rowKey).remove()
}

/** Resolves to the key of the run that a new request may join. */
export async function waitingRunOf(
  tx: Transaction,
  store: JournalStore,
  rowKey: string,
): Promise<string | undefined> {
  const run = await tx.get(dedupeActor, rowKey).latest()
  if (run === null) return undefined
  const journal = await tx.get(store.actor(run.type), run.key).read()
  return journal !== undefined && isUnstarted(journal) ? run.key : undefined
}
