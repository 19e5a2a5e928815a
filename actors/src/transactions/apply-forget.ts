/**
 * Applies `forget`, which removes rows that nobody needs any longer. The proposer only names candidates; the store and
 * the group's clock decide.
 */
import type { ApplyContext, Store } from '../replicated/state-machine.ts'
import type { AssignShards, Forget, ForgetResult } from './commands.ts'
import { reloadGuards } from './constraints.ts'
import { dropRecord, expireResult, mayExpireResult } from './dedup/capacity.ts'
import { defaultRetentionMs, isExpired, mayExpire } from './dedup/exactly-once.ts'
import { recordExpiredId } from './dedup/expired-ids.ts'
import { reloadFeeds } from './feed-marks.ts'
import { clearWindow, dropLabels, indexedKeyspace, windowLimits } from './label-window.ts'
import { assignmentOf, rowKey, table, txId, type UnfinishedRow } from './rows.ts'

/**
 * A late copy of an aborted prepare that arrives after this time is prepared again. It then asks its coordinator, and
 * is aborted again.
 */
export const tombstoneMs = 60_000

export function applyForget(store: Store, command: Forget, context: ApplyContext): ForgetResult {
  for (const { tx, attempt, group } of command.finished) {
    const unfinished = table.unfinished(store).get(tx)
    if (unfinished?.attempt === attempt) paid(store, tx, unfinished, group)
  }
  if (command.cursor === '') store.delete(rowKey.sweep)
  else if (command.cursor !== undefined) store.put(rowKey.sweep, command.cursor)
  dropLabels(store, context.timeMs - windowLimits.ageMs)
  let forgotten = 0
  for (const tx of command.records) {
    const record = table.records(store).get(tx)
    if (record === undefined || !mayExpire(store, tx, record, context)) continue
    dropRecord(store, txId(tx), record)
    if (!isExpired(store, txId(tx), tx)) recordExpiredId(store, tx)
    forgotten += 1
  }
  for (const tx of command.tombstones) {
    const tombstone = table.tombstones(store).get(tx)
    if (tombstone !== undefined && tombstone.timeMs + tombstoneMs <= context.timeMs) {
      table.tombstones(store).delete(tx)
      forgotten += 1
    }
  }
  for (const session of command.sessions) forgotten += closeSession(store, session, context)
  let expiredResults = 0
  for (const tx of command.results ?? []) {
    const record = table.records(store).get(tx)
    if (record === undefined || !mayExpireResult(store, record, context)) continue
    expireResult(store, tx, record)
    expiredResults += 1
  }
  return expiredResults === 0 ? { forgotten } : { forgotten, expiredResults }
}

/** [TX8] A participant is forgotten only once its finish is replicated; otherwise presumed abort could undo a commit. */
function paid(store: Store, tx: string, unfinished: UnfinishedRow, group: string): void {
  const { [group]: _, ...owing } = unfinished.owing
  if (Object.keys(owing).length === 0) table.unfinished(store).delete(tx)
  else table.unfinished(store).put(tx, { ...unfinished, owing })
}

function closeSession(store: Store, session: string, context: ApplyContext): number {
  const known = table.sessions(store).get(session)
  if (known === undefined || known.timeMs + defaultRetentionMs > context.timeMs) return 0
  table.sessions(store).delete(session)
  recordExpiredId(store, session)
  return 1
}

/** [TX11] An older assignment changes nothing. */
export function applyAssign(store: Store, command: AssignShards, { index }: ApplyContext): null {
  const { assignment } = command
  if (assignment.epoch <= (assignmentOf(store)?.epoch ?? 0)) return null
  store.put(rowKey.assignment, assignment)
  // [TX58] Shard moves and restores change rows without writing them, and both end with an assignment.
  clearWindow(store, index)
  if (assignment.shards.some(({ keyspace }) => keyspace === indexedKeyspace)) {
    reloadGuards(store)
    reloadFeeds(store)
  }
  if (assignment.moving === undefined) store.delete(rowKey.arrival)
  return null
}
