/**
 * Coordinates read-only transactions without log entries (../../SPEC.md, TX50 to TX54). Across groups, all shares are
 * evaluated, and then all are validated. The results were therefore current together between the two phases.
 */
import { clusterVersionOf } from '../../../replicated/machine-host.ts'
import { retransmissionMs } from '../../../retransmission-timer.ts'
import { resultsTooLarge, roomFor } from '../../limits.ts'
import type { ReadShare, ReleaseShare, Share, ShareRead, Submit, TxKey } from '../../messages.ts'
import type { Outcome } from '../../operations.ts'
import { assignmentOf } from '../../rows.ts'
import { attach, rejectAll, respondToAll } from '../callers.ts'
import { ageOf, holdMs } from '../locking/holds.ts'
import { reportedEpoch } from '../ownership.ts'
import { isSilentSince, toLeader, transitTimeoutMs, turnTo } from '../routes.ts'
import { armTick, type Caller, type Turn, tuning } from '../state.ts'
import { onReadShare, onReleaseShare, ownsShare, readAlone } from './participant.ts'
import { rememberOutcome } from './recent-outcomes.ts'
import type { ReadOnlyTransaction } from './state.ts'

/** [TX53] A lease grows with the age of its transaction, so that a retry succeeds on a slow link. */
const leaseLimitsMs = { min: 1_000, max: 30_000 } as const
const maxBackoffSteps = 8

export function beginReadOnly(turn: Turn, caller: Caller, tx: TxKey, submit: Submit): void {
  const { nowMs, readOnly } = turn.state
  const transaction: ReadOnlyTransaction = {
    tx,
    submit,
    age: ageOf(turn, tx, submit.shares[0]?.operations ?? []),
    beganAt: nowMs,
    deadlineAt: nowMs + submit.patienceMs,
    askers: [],
    attempt: 0,
    reader: '',
    phase: 'backoff',
    evaluations: new Map(),
    awaited: new Set(),
    sends: 0,
    sentAt: nowMs,
  }
  attach(transaction, caller)
  readOnly.transactions.set(tx, transaction)
  armTick(turn)
  beginAttempt(turn, transaction)
}

function beginAttempt(turn: Turn, transaction: ReadOnlyTransaction): void {
  const { state } = turn
  transaction.attempt += 1
  transaction.reader = `${transaction.tx}@${state.nonce}.${state.nextToken++}`
  transaction.evaluations.clear()
  beginPhase(turn, transaction, 'reading')
}

function beginPhase(turn: Turn, transaction: ReadOnlyTransaction, phase: 'reading' | 'validating'): void {
  const { shares } = transaction.submit
  transaction.phase = phase
  transaction.awaited = new Set(shares.map(({ group }) => group))
  transaction.sends = 1
  transaction.sentAt = turn.state.nowMs
  for (const share of shares) sendRequest(turn, transaction, share)
}

function sendRequest(turn: Turn, transaction: ReadOnlyTransaction, { group, operations }: Share): void {
  const { tx, reader, age, submit, beganAt, evaluations } = transaction
  const stamp = evaluations.get(group)?.stamp
  if (stamp !== undefined) {
    sendRelease(turn, group, { type: 'releaseShare', tx, reader, stamp })
    return
  }
  const leaseMs =
    holdMs(operations) || Math.min(leaseLimitsMs.min + turn.state.nowMs - beganAt, leaseLimitsMs.max)
  const request: ReadShare = { type: 'readShare', tx, reader, age, epoch: submit.epoch, operations, leaseMs }
  if (submit.shares.length === 1 && !isHold(submit)) readAlone(turn, request, submit.endorsement)
  else if (group === turn.seat.group) onReadShare(turn, undefined, request)
  else toLeader(turn, group, request)
}

/** [TX60] It has no results, so it needs no read point. Its locks stay until they are released or expire. */
function isHold({ shares }: Submit): boolean {
  return holdMs(shares[0]?.operations ?? []) > 0
}

function sendRelease(turn: Turn, group: string, message: ReleaseShare): void {
  if (group === turn.seat.group) onReleaseShare(turn, undefined, message)
  else toLeader(turn, group, message)
}

export function onShareRead(turn: Turn, { tx, reader, group, result }: ShareRead): void {
  const { readOnly } = turn.state
  const transaction = readOnly.transactions.get(tx)
  if (transaction?.reader !== reader || transaction.phase === 'backoff') {
    // A late request has taken locks that no attempt needs.
    if (result.status === 'evaluated') sendRelease(turn, group, { type: 'releaseShare', tx, reader })
    return
  }
  const { phase, awaited, evaluations, submit } = transaction
  if (result.status === 'lost') {
    if (phase === 'reading' || awaited.has(group)) abortAttempt(turn, transaction)
    return
  }
  if (result.status !== (phase === 'reading' ? 'evaluated' : 'validated') || !awaited.delete(group)) return
  if (result.status === 'evaluated') evaluations.set(group, result)
  if (awaited.size > 0) return
  if (phase === 'reading' && submit.shares.length > 1 && !isHold(submit)) {
    beginPhase(turn, transaction, 'validating')
    return
  }
  const outcome = outcomeOf(turn, transaction)
  readOnly.transactions.delete(tx)
  rememberOutcome(readOnly, transaction, outcome)
  respondToAll(turn, transaction, outcome)
}

function outcomeOf({ out }: Turn, { submit, evaluations }: ReadOnlyTransaction): Outcome {
  const shares = submit.shares.flatMap(({ group }) => evaluations.get(group) ?? [])
  const refused = shares.find(share => share.refused !== undefined)?.refused
  if (refused !== undefined) return { status: 'refused', ...refused }
  if (shares.length > 1 && roomFor({ clusterVersion: clusterVersionOf(out) }, shares) < 0)
    return { status: 'refused', ...resultsTooLarge, operation: 0 }
  const numbered = shares.flatMap(({ results }) => results).sort((a, b) => a.index - b.index)
  return { status: 'committed', results: numbered.map(({ result }) => result) }
}

function abortAttempt(turn: Turn, transaction: ReadOnlyTransaction): void {
  const { tx, reader, submit } = transaction
  transaction.phase = 'backoff'
  transaction.sentAt = turn.state.nowMs
  transaction.awaited.clear()
  for (const { group } of submit.shares) sendRelease(turn, group, { type: 'releaseShare', tx, reader })
}

export function tickReadOnly(turn: Turn): void {
  const { readOnly, nowMs } = turn.state
  for (const transaction of readOnly.transactions.values()) {
    const { tx, phase, deadlineAt, sentAt, attempt } = transaction
    if (nowMs >= deadlineAt) {
      // The session reports the timeout, which is definite for a read.
      abortAttempt(turn, transaction)
      readOnly.transactions.delete(tx)
    } else if (phase !== 'backoff') resendIfDue(turn, transaction)
    else if (nowMs >= sentAt + tuning.backoffMs * Math.min(attempt, maxBackoffSteps)) retry(turn, transaction)
  }
}

function retry(turn: Turn, transaction: ReadOnlyTransaction): void {
  const { epoch, shares } = transaction.submit
  if (ownsShare(turn, { epoch, operations: shares[0]?.operations ?? [] })) {
    beginAttempt(turn, transaction)
    return
  }
  turn.state.readOnly.transactions.delete(transaction.tx)
  rejectAll(turn, transaction, { type: 'wrongEpoch', epoch: reportedEpoch(assignmentOf(turn.seat.store)) })
}

function resendIfDue(turn: Turn, transaction: ReadOnlyTransaction): void {
  const { nowMs, answerTimes } = turn.state
  const { sends, sentAt } = transaction
  const silent = awaitedShares(transaction)
  const limitsMs = { firstMs: tuning.resendMs, maxMs: tuning.resendMaxMs }
  const timeoutMs = (group: string): number =>
    Math.max(retransmissionMs(answerTimes, group, sends, limitsMs), transitTimeoutMs(turn, group))
  if (silent.some(({ group }) => nowMs < sentAt + timeoutMs(group))) return
  transaction.sends += 1
  transaction.sentAt = nowMs
  for (const share of silent) {
    if (sends > 1 && isSilentSince(turn, share.group, sentAt)) turnTo(turn, share.group)
    sendRequest(turn, transaction, share)
  }
}

/** Called when the group may have another leader. */
export function resendReadOnly(turn: Turn, group: string): void {
  for (const transaction of turn.state.readOnly.transactions.values()) {
    for (const share of awaitedShares(transaction))
      if (share.group === group) sendRequest(turn, transaction, share)
  }
}

/** The shares of other groups whose response is missing. */
function awaitedShares({ submit, awaited }: ReadOnlyTransaction): Share[] {
  return submit.shares.slice(1).filter(({ group }) => awaited.has(group))
}
