/** [LQ22] Reads a run through the rows of a snapshot. */
import type { Found, OnKey } from '../../client/optimistic-retry.ts'
import { checkKey, keyspace } from '../model/actors/keys.ts'
import { isRow, type Row } from '../model/actors/row.ts'
import { decodeRow } from '../model/actors/row-encoding.ts'
import { chunkedJournal, rowsOfRun } from '../model/jobs/chunks.ts'
import { typeOf } from '../model/jobs/definition.ts'
import { slotsRow, stateIn } from '../model/queues/queue-actor.ts'
import { decodeJournal, type StoredJournal } from '../model/sagas/journal-format.ts'
import { type RunSnapshot, snapshotOf } from '../model/sagas/run-outcome.ts'
import { preview } from '../model/sagas/transitions.ts'
import { leasedClaim, leasingQueue } from '../upgrade/queue-leases.ts'

export async function readRunStatus(
  rows: (keys: readonly OnKey[]) => Promise<readonly Found[]>,
  definition: { readonly type: string },
  key: string,
): Promise<RunSnapshot | undefined> {
  const type = typeOf('runStatus', definition)
  checkKey(type, key, `the key of a run of ${type}`)
  const read = async (keys: readonly string[]): Promise<(Row | undefined)[]> =>
    (await rows(keys.map(row => ({ keyspace, key: row })))).map(({ value }) =>
      isRow(value) ? value : undefined,
    )
  // Keys can be used again, so the successors can form a cycle.
  const keys = new Set([key])
  let journal: StoredJournal | undefined
  for (const next of keys) {
    const [own, head, args] = await read(rowsOfRun(type, next))
    journal =
      (own ? decodeJournal(decodeRow(own).state as object) : chunkedJournal(type, next, head, args)) ??
      journal
    if (journal?.failure && journal.supersededBy !== undefined) keys.add(journal.supersededBy)
  }
  if (journal === undefined) return undefined
  const queue = leasingQueue(journal)
  const claim = queue === undefined ? [] : leasedClaim(journal, stateIn((await read([slotsRow(queue)]))[0]))
  return snapshotOf(preview(journal, ...claim) ?? journal)
}
