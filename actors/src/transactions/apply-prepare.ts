/** Applies `prepare` and `finish`: a participant's share is locked and reserved until its coordinator has decided. */
import { assert, type Json, sameJson } from '@synod/runtime/protocol'
import type { ApplyContext, Store } from '../replicated/state-machine.ts'
import { applyWrites, type Measures } from './changes.ts'
import type { FinishShares, PrepareResult, PrepareShare } from './commands.ts'
import { evaluate } from './evaluate.ts'
import { roomFor } from './limits.ts'
import type { Attempt, Commitment, Numbered } from './messages.ts'
import { isLocked, lockRows, unlockRows } from './prepared-locks.ts'
import { assignmentOf, ownText, type PreparedRow, table } from './rows.ts'
import { type TransactionPlan, workOf } from './work.ts'

/**
 * [TX2, TX23] The vote when this id already has a prepared share of another coordinator, or of another plan for the
 * same attempt. That share stays as it is. Only its own coordinator can release the first kind; closing the attempt
 * releases the second.
 */
const tryAgain: PrepareResult = { vote: 'retry', why: 'wounded' }

/** [TX2, TX3] A repeated prepare gets the same vote, which names the position of the prepare in this history. */
export function applyPrepare(store: Store, command: PrepareShare, context: ApplyContext): PrepareResult {
  const { attempt } = command
  const tx = ownText(command.tx)
  const before = table.prepared(store).get(tx)
  if (before !== undefined && before.coordinator !== command.coordinator) return tryAgain
  if (before?.attempt === attempt) {
    if (!sameOperations(before.operations, command.operations)) return tryAgain
    return { vote: 'yes', prepared: before.prepared, results: before.results }
  }
  if (isClosedHere(store, command, before)) return { vote: 'retry', why: 'wounded' }
  // A later attempt starts only after the coordinator's log has closed all earlier ones.
  if (before !== undefined) releaseShare(store, before, workOf(before.operations))
  if (assignmentOf(store)?.epoch !== command.epoch) return { vote: 'retry', why: 'wrongEpoch' }
  const work = workOf(command.operations)
  if (isLocked(store, work)) return { vote: 'locked' }
  const room = roomFor(context)
  const { index: version, clusterVersion } = context
  const evaluation = evaluate(store, work, { version, clusterVersion, decides: false, room })
  if (evaluation.verdict === 'wait') return { vote: 'locked' }
  if (evaluation.verdict === 'refused') {
    const { reason, operation, detail } = evaluation
    return { vote: 'no', reason, operation, detail }
  }
  const { age, coordinator, participants, operations } = command
  const { results } = evaluation
  const prepared = context.index
  const { timeMs } = context
  const share = { tx, attempt, age, coordinator, participants, operations, results, prepared, timeMs }
  table.prepared(store).put(tx, share)
  lockRows(store, tx, work)
  return { vote: 'yes', prepared, results }
}

/**
 * Under the same id, a session may plan again from the current data. If the leader that coordinated the first plan is
 * gone and closed nothing, the next leader uses the same attempt number. So compare the operations.
 */
export function sameOperations(a: readonly Numbered[], b: readonly Numbered[]): boolean {
  return sameJson(a as unknown as Json, b as unknown as Json)
}

/** [TX7] No vote for an attempt that is known to be closed. */
function isClosedHere(store: Store, { tx, attempt }: Attempt, before: PreparedRow | undefined): boolean {
  return (before?.attempt ?? 0) > attempt || (table.tombstones(store).get(tx)?.attempt ?? 0) >= attempt
}

function releaseShare(store: Store, { tx }: PreparedRow, work: TransactionPlan): void {
  unlockRows(store, tx, work)
  table.prepared(store).delete(tx)
}

/** [TX7] Takes any number of commits and aborts. Each may have been applied before. */
export function applyFinish(
  store: Store,
  command: FinishShares,
  context: ApplyContext,
  measures: Measures,
): null {
  const { coordinator } = command
  for (const commitment of command.commit) commitShare(store, coordinator, commitment, context, measures)
  for (const attempt of command.abort) abortShare(store, coordinator, attempt, context)
  return null
}

function commitShare(
  store: Store,
  coordinator: string,
  { tx, attempt, prepared }: Commitment,
  context: ApplyContext,
  measures: Measures,
): void {
  const share = table.prepared(store).get(tx)
  // Nothing is prepared, so the share was committed before: the coordinator decides only on votes for replicated
  // prepares.
  if (share === undefined || share.coordinator !== coordinator) return
  const work = workOf(share.operations)
  releaseShare(store, share, work)
  // This is not the committed prepare but a late copy of its message. A transaction commits only once, so the copy
  // never will.
  if (share.attempt !== attempt || share.prepared !== prepared) return
  assert(context.index > prepared, 'a commit follows its prepare')
  applyWrites(store, work.steps, { tx, context, locked: prepared, added: context.index }, measures)
}

function abortShare(
  store: Store,
  coordinator: string,
  { tx, attempt }: Attempt,
  context: ApplyContext,
): void {
  const share = table.prepared(store).get(tx)
  const ours = share?.coordinator === coordinator
  // A later attempt stays prepared. The tombstone is still needed for the time after that attempt has committed.
  if (ours && share.attempt <= attempt) releaseShare(store, share, workOf(share.operations))
  const tombstones = table.tombstones(store)
  if ((tombstones.get(tx)?.attempt ?? 0) >= attempt) return
  tombstones.put(ownText(tx), { attempt, timeMs: context.timeMs })
}
