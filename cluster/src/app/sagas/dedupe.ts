/** Finds the waiting run of a deduplication ID (../jobs/SPEC.md, JB5 to JB7). */
import { dedupeActor } from '../model/jobs/rows.ts'
import { isUnstarted } from '../model/sagas/journal.ts'
import type { Transaction } from '../model/transaction.ts'
import type { JournalStore } from './journal-store.ts'

const latestStarts = new WeakMap<Transaction, Map<string, Promise<string>>>()

/** `start` gets the key of the waiting run, if there is one, and resolves to the key of the run that serves the request. */
export function deduplicated(
  tx: Transaction,
  store: JournalStore,
  { type, id }: { readonly type: string; readonly id: string },
  start: (waitingKey: string | undefined) => Promise<string>,
): Promise<string> {
  const rowKey = `${id}/${type}`
  const run = async (): Promise<string> => {
    const waitingKey = await waitingRunOf(tx, store, rowKey)
    const key = await start(waitingKey)
    if (key !== waitingKey) await tx.get(dedupeActor, rowKey).set({ type, key })
    return key
  }
  // Concurrent starts in one transaction would each find no run, so they take turns.
  const starts = latestStarts.get(tx) ?? new Map<string, Promise<string>>()
  const result = starts.get(rowKey)?.then(run, run) ?? run()
  latestStarts.set(tx, starts.set(rowKey, result))
  return result
}

/** Handles the timer of the row with this key. */
export async function removeIfUnused(tx: Transaction, store: JournalStore, rowKey: string): Promise<void> {
  if ((await waitingRunOf(tx, store, rowKey)) === undefined) await tx.get(dedupeActor, rowKey).remove()
}

async function waitingRunOf(
  tx: Transaction,
  store: JournalStore,
  rowKey: string,
): Promise<string | undefined> {
  const run = await tx.get(dedupeActor, rowKey).latest()
  if (run === null) return undefined
  const journal = await tx.get(store.actor(run.type), run.key).read()
  return journal !== undefined && isUnstarted(journal) ? run.key : undefined
}
