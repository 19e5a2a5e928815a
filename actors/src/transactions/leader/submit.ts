/**
 * Handles a submit of a session: the answer is already recorded, the transaction is already running, or it starts now.
 */

import type { Address, Request } from '@synod/runtime/protocol'
import { clusterVersionOf } from '../../replicated/machine-host.ts'
import { capacityMessage, isFull } from '../dedup/capacity.ts'
import { known, recordOf } from '../dedup/exactly-once.ts'
import { firstUnfit, limits } from '../limits.ts'
import type { Share, Submit, TxKey } from '../messages.ts'
import type { Outcome } from '../operations.ts'
import { assignmentOf, type RecordRow, txKey } from '../rows.ts'
import { scanAfterAdd, withAddsInOrder } from './adds-in-order.ts'
import { attach, callerOf, echo, respond, sendOutcome, unusableIdOutcome } from './callers.ts'
import { begin } from './coordinator.ts'
import { ownsAll, reportedEpoch } from './ownership.ts'
import { planned } from './planned.ts'
import { beginReadOnly } from './read-only/coordinator.ts'
import { recentOutcome } from './read-only/recent-outcomes.ts'
import type { ReadOnlyTransaction } from './read-only/state.ts'
import type { Running, Turn } from './state.ts'

export function onSubmit(turn: Turn, from: Address | Request, message: Submit): void {
  const { state, seat } = turn
  const { id } = message
  const tx = txKey(id)
  const record = recordOf(seat.store, id)
  const before = known(seat.store, id, tx, record ?? recentOutcome(state.readOnly, tx), message.fingerprint)
  const running = state.running.get(tx) ?? state.readOnly.transactions.get(tx)
  if (before?.status === 'decided') sendOutcome(turn, callerOf(from, message), id, before.outcome)
  else if (before !== undefined)
    sendOutcome(turn, callerOf(from, message), id, unusableIdOutcome(before.status))
  else if (running !== undefined) join(turn, running, from, message)
  else start(turn, from, tx, record, message)
}

/** [EO1] The transaction is already running: this caller waits for the same answer. */
function join(
  turn: Turn,
  running: Running | ReadOnlyTransaction,
  from: Address | Request,
  message: Submit,
): void {
  const { fingerprint } = running.submit
  if (fingerprint !== undefined && message.fingerprint !== undefined && fingerprint !== message.fingerprint) {
    sendOutcome(turn, callerOf(from, message), message.id, unusableIdOutcome('conflictingRequest'))
    return
  }
  attach(running, callerOf(from, message))
  running.deadlineAt = Math.max(running.deadlineAt, turn.state.nowMs + message.patienceMs)
}

function start(
  turn: Turn,
  from: Address | Request,
  tx: TxKey,
  record: RecordRow | undefined,
  asked: Submit,
): void {
  const { state, seat } = turn
  const message = planned(turn, asked)
  const { group } = seat
  const unfit = unfitness(message, group)
  if (unfit !== undefined) {
    sendOutcome(turn, callerOf(from, message), message.id, unfit)
    return
  }
  const closed = record?.closed ?? 0
  if (message.after !== undefined && message.after < closed) {
    // The message was sent before an attempt was closed. The sender may already have been told that nothing happens.
    const outcome = { status: 'unavailable', detail: 'an earlier attempt was closed' } as const
    sendOutcome(turn, callerOf(from, message), message.id, outcome, closed)
    return
  }
  const assignment = assignmentOf(seat.store)
  const own = message.shares[0]
  if (
    assignment?.epoch !== message.epoch ||
    own === undefined ||
    !ownsAll(assignment, group, own.operations, state)
  ) {
    const epoch = reportedEpoch(assignment)
    respond(turn, from, { type: 'wrongEpoch', group, epoch, tx, ...echo(message) })
    return
  }
  // A share of this transaction is here, so another group coordinated it with a different shard map.
  const elsewhere = state.shares.has(tx)
  const runningCount = state.running.size + state.readOnly.transactions.size
  if (elsewhere || runningCount >= limits.running || state.queue.waiters.size >= limits.waiting) {
    respond(turn, from, { type: 'overloaded', group, tx, ...echo(message) })
    return
  }
  if (message.isReadOnly) {
    beginReadOnly(turn, callerOf(from, message), tx, message)
    return
  }
  if (message.retainMs !== undefined && isFull(seat.store, clusterVersionOf(turn.out))) {
    state.idempotency.rejections += 1
    respond(turn, from, {
      type: 'overloaded',
      group,
      tx,
      detail: capacityMessage(group, clusterVersionOf(turn.out)),
      ...echo(message),
    })
    return
  }
  begin(turn, from, tx, withAddsInOrder(message), record)
}

/** [TX19] The reason why the request can never run. It depends on the request alone. */
function unfitness({ shares }: Submit, group: string): Outcome | undefined {
  if (!areDistinct(shares, group)) {
    const detail =
      'the first share is the coordinating group, each group has one share, and there are operations'
    return { status: 'refused', reason: 'invalid', operation: 0, detail }
  }
  const unfit = firstUnfit(shares) ?? scanAfterAdd(shares)
  return unfit === undefined ? undefined : { status: 'refused', ...unfit }
}

function areDistinct(shares: readonly Share[], group: string): boolean {
  if (shares[0]?.group !== group || shares.every(share => share.operations.length === 0)) return false
  return shares.length === 1 || new Set(shares.map(share => share.group)).size === shares.length
}
