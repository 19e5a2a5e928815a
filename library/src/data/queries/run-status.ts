/** [LQ22] Reads a run through the rows of a snapshot. */
import type { Found, OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import { chunkedJournal, rowsOfRun } from '../../runs/jobs/model/chunks.ts'
import { typeOf } from '../../runs/jobs/model/definition.ts'
import { decodeJournal, type StoredJournal } from '../../runs/journal/journal-format.ts'
import { type RunSnapshot, snapshotOf } from '../../runs/journal/run-outcome.ts'
import { checkKey, keyspace } from '../model/actors/keys.ts'
import { isRow, type Row } from '../model/actors/row.ts'
import { decodeRow } from '../model/actors/row-encoding.ts'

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
  return journal && snapshotOf(journal)
}
