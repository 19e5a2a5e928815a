/**
 * Coordinates the transactions that were submitted to this leader. A transaction within one group is a single command.
 * For the others, the leader locks its own share in memory, sends prepares in parallel, logs the decision, and answers.
 * Nobody waits for the steps after that (finish, forget).
 */
import type { Address, Request } from '@synod/runtime/protocol'
import { clusterVersionOf } from '../../replicated/machine-host.ts'
import { recordResponse } from '../../retransmission-timer.ts'
import type { Decide, Decision, Execute, RefusedOperation, Retention, YesVote } from '../commands.ts'
import { capacityMessage } from '../dedup/capacity.ts'
import { retained } from '../dedup/exactly-once.ts'
import { readSources, refusalSources } from '../dedup/redaction.ts'
import { evaluate, outsideLog } from '../evaluate.ts'
import { resultsTooLarge, roomFor } from '../limits.ts'
import type { Attempt, Numbered, Prepare, Share, Submit, TxKey, Vote } from '../messages.ts'
import { assignmentOf, ownText, type RecordRow, table } from '../rows.ts'
import { placeOf } from '../shares.ts'
import { workOf } from '../work.ts'
import { refusalInOrder } from './adds-in-order.ts'
import { callerKey, rejectAll, respondToAll, unusableIdOutcome } from './callers.ts'
import { queueAbort } from './decisions.ts'
import { conflictWithClaim } from './locking/claims.ts'
import { ageOf } from './locking/holds.ts'
import { type Entrant, enter, leave, waitAgain } from './locking/lock-queue.ts'
import { observePriority } from './priority-clock.ts'
import { releaseHold } from './read-only/participant.ts'
import { heardFrom, toLeader } from './routes.ts'
import { type AfterClosing, armTick, type Running, type Turn, tuning } from './state.ts'

/** `record`: what the log knows about attempts that were closed earlier. */
export function begin(
  turn: Turn,
  from: Address | Request,
  tx: TxKey,
  submit: Submit,
  record: RecordRow | undefined,
): void {
  const { state } = turn
  // The age was set by an earlier leader, whose clock may have been ahead.
  if (record?.age !== undefined) observePriority(turn, record.age.timeMs)
  const running: Running = {
    tx,
    submit,
    age: record?.age ?? ageOf(turn, tx, submit.shares[0]?.operations ?? []),
    beganAt: state.nowMs,
    askers: [{ to: from, send: submit.send, tag: undefined, who: callerKey(from, undefined) }],
    attempt: (record?.closed ?? 0) + 1,
    deadlineAt: state.nowMs + submit.patienceMs,
    asked: false,
    phase: { at: 'waiting' },
  }
  state.running.set(tx, running)
  armTick(turn)
  releaseHold(turn, ownOperations(running))
  tryToGo(turn, running)
}

export function tryToGo(turn: Turn, running: Running): void {
  running.phase = { at: 'waiting' }
  if (enter(turn, entrantOf(running))) onLocksGranted(turn, running)
}

/** The locks of the own share are free. If other groups take part, they are held in memory. */
export function onLocksGranted(turn: Turn, running: Running): void {
  const operations = ownOperations(running)
  const refused = refusalInOrder(turn.seat.store, turn.out, operations) ?? conflictWithClaim(turn, operations)
  if (refused !== undefined) {
    refuse(turn, running, refused)
    return
  }
  if (isSingle(running)) {
    running.phase = { at: 'proposed' }
    turn.out.propose(executeOf(running))
    return
  }
  const own = evaluate(turn.seat.store, workOf(operations), outsideLog(turn.out))
  if (own.verdict === 'refused') propose(turn, running, 'probe')
  else prepareAll(turn, running)
}

function propose(turn: Turn, running: Running, as: 'decision' | 'probe'): void {
  const votes = running.phase.at === 'preparing' ? [...running.phase.votes.values()] : []
  running.phase = { at: 'proposed' }
  const probe = as === 'probe' ? { probe: true as const } : {}
  const operations = ownOperations(running)
  const sources = readSources(participantShares(running).flatMap(share => share.operations))
  turn.out.propose({
    type: 'decide',
    ...common(running),
    operations,
    votes,
    ...probe,
    ...sourcesFor(sources),
  })
}

function prepareAll(turn: Turn, running: Running): void {
  const { nowMs } = turn.state
  running.asked = true
  running.phase = {
    at: 'preparing',
    votes: new Map(),
    askedAt: nowMs,
    sentAt: nowMs,
    sends: 1,
  }
  sendPrepares(turn, running)
}

/** Sends prepares to the participants that have not voted yet. */
export function sendPrepares(turn: Turn, running: Running, only?: string): void {
  const { phase, submit, tx, attempt, age } = running
  if (phase.at !== 'preparing') return
  const participants = submit.shares.map(share => share.group)
  const coordinator = turn.seat.group
  for (const { group, operations } of participantShares(running)) {
    if (phase.votes.has(group) || (only !== undefined && group !== only)) continue
    const share = { tx, attempt, age, epoch: submit.epoch, coordinator, participants, operations }
    const prepare: Prepare = {
      type: 'prepare',
      nonce: turn.state.nonce,
      share: { type: 'prepare', ...share },
    }
    toLeader(turn, group, prepare, phase.sends > 1 ? `${prepare.nonce} ${tx} ${attempt}` : undefined)
  }
}

export function onVote(turn: Turn, from: Address, vote: Vote): void {
  heardFrom(turn, from, vote.group)
  const running = turn.state.running.get(vote.tx)
  // Votes for older attempts or leaders, and votes after the decision, change nothing.
  if (vote.nonce !== turn.state.nonce || running?.attempt !== vote.attempt) return
  if (running.phase.at !== 'preparing') return
  const { votes } = running.phase
  switch (vote.vote) {
    case 'yes': {
      const { group, prepared, results } = vote
      const { askedAt, sends } = running.phase
      if (!votes.has(group)) recordResponse(turn.state.answerTimes, group, turn.state.nowMs - askedAt, sends)
      votes.set(group, { group, prepared, results })
      if (participantShares(running).every(share => votes.has(share.group))) onAllVotes(turn, running, votes)
      return
    }
    case 'no': {
      const { reason, operation, detail } = vote
      refuse(turn, running, { reason, operation, detail })
      return
    }
    case 'retry':
      close(turn, running, vote.why === 'wounded' ? 'retry' : vote.why)
  }
}

/** [TX25] All values read by the participants must fit into the log, the record and the answer. */
function onAllVotes(turn: Turn, running: Running, votes: ReadonlyMap<string, YesVote>): void {
  if (roomFor({ clusterVersion: clusterVersionOf(turn.out) }, [...votes.values()]) >= 0)
    propose(turn, running, 'decision')
  else refuse(turn, running, { ...resultsTooLarge, operation: 0 })
}

function refuse(turn: Turn, running: Running, refused: RefusedOperation): void {
  running.phase = { at: 'proposed' }
  const operations = running.submit.shares.flatMap(share => share.operations)
  const sources = sourcesFor(refusalSources(operations, refused.operation))
  turn.out.propose({ type: 'refuse', ...common(running), ...placeFor(running), refused, ...sources })
}

/** [PG2] A command does not have the operations of other groups. */
function sourcesFor(sources: readonly number[] | undefined): Pick<Decide, 'sources'> {
  return sources === undefined ? {} : { sources }
}

/** [TX13, TX14] The next step begins only after the log has closed this attempt. */
export function close(turn: Turn, running: Running, then: AfterClosing): void {
  const { tx, attempt, age } = running
  running.phase = { at: 'closing', then }
  const closing = retained({ tx, attempt, age, ...placeFor(running) }, { retainMs: running.submit.retainMs })
  turn.out.propose({ type: 'abort', attempts: [closing] })
}

/** The log has decided about a transaction that runs here, by our command or by another leader's. */
export function onDecision(turn: Turn, command: Attempt, decision: Decision): void {
  const running = turn.state.running.get(ownText(command.tx))
  if (running === undefined) return
  switch (decision.status) {
    case 'decided':
      if (decision.outcome.status === 'refused') abortShares(turn, running)
      drop(turn, running)
      respondToAll(turn, running, decision.outcome)
      return
    case 'expired':
    case 'conflictingRequest':
      abortShares(turn, running)
      drop(turn, running)
      respondToAll(turn, running, unusableIdOutcome(decision.status))
      return
    case 'closed':
      onClosed(turn, running.tx, decision.closed)
      return
    case 'possible':
      if (isOurs(running, command)) prepareAll(turn, running)
      return
    case 'overloaded':
      // Without a key, capacity returns as soon as sessions acknowledge their results, so the session retries.
      if (isOurs(running, command))
        close(turn, running, running.submit.retainMs === undefined ? 'overloaded' : 'atCapacity')
      return
    case 'wrongEpoch':
      if (isOurs(running, command)) close(turn, running, decision.status)
      return
    case 'locked':
      if (isOurs(running, command)) onLocked(turn, running)
  }
}

/** The command threw on every member, and would throw again. So the refusal is the final answer. */
export function onFailed(turn: Turn, command: Execute | Decide, failed: string): void {
  const running = turn.state.running.get(command.tx)
  if (running === undefined || !isOurs(running, command)) return
  const operation = command.operations[0]?.index ?? 0
  const refused = { reason: 'invalid', operation, detail: `it failed: ${failed}` } as const
  turn.out.propose({ type: 'refuse', ...common(running), ...placeFor(running), refused })
}

function isOurs(running: Running, { attempt }: Attempt): boolean {
  return running.phase.at === 'proposed' && running.attempt === attempt
}

/**
 * A prepared transaction came first, or pending adds leave the result open. A single-group transaction waits in the
 * queue. One with other participants releases them, and tries again.
 */
function onLocked(turn: Turn, running: Running): void {
  if (!isSingle(running)) {
    close(turn, running, 'retry')
    return
  }
  running.phase = { at: 'waiting' }
  waitAgain(turn, entrantOf(running))
}

/** [TX13] Attempts up to `closed` can no longer commit. */
export function onClosed(turn: Turn, tx: TxKey, closed: number): void {
  const running = turn.state.running.get(tx)
  if (running === undefined || running.attempt > closed) return
  abortShares(turn, running)
  const then = running.phase.at === 'closing' ? running.phase.then : 'retry'
  const late = turn.state.nowMs >= running.deadlineAt
  if (then !== 'retry' || late) {
    end(turn, running, then === 'retry' ? 'unavailable' : then)
    return
  }
  leave(turn, tx)
  running.attempt = closed + 1
  running.asked = false
  const rounds = Math.min(running.attempt, 8)
  const waitMs = tuning.backoffMs * rounds * turn.out.random()
  running.phase = { at: 'backoff', endsAt: turn.state.nowMs + waitMs }
}

/** Ends the transaction with a definite answer: nothing happened, and nothing of this attempt will. */
function end(turn: Turn, running: Running, how: Exclude<AfterClosing, 'retry'>): void {
  drop(turn, running)
  const closed = table.records(turn.seat.store).get(running.tx)?.closed ?? 0
  if (how === 'unavailable') {
    const outcome = {
      status: 'unavailable',
      detail: 'the transaction timed out before its commit decision; no changes were applied',
    } as const
    respondToAll(turn, running, outcome, closed)
    return
  }
  if (how === 'atCapacity') {
    turn.state.idempotency.rejections += 1
    rejectAll(turn, running, {
      type: 'overloaded',
      closed,
      detail: capacityMessage(turn.seat.group, clusterVersionOf(turn.out)),
    })
    return
  }
  const epoch = assignmentOf(turn.seat.store)?.epoch ?? 0
  rejectAll(turn, running, how === 'wrongEpoch' ? { type: how, epoch, closed } : { type: how, closed })
}

function drop(turn: Turn, running: Running): void {
  turn.state.running.delete(running.tx)
  leave(turn, running.tx)
}

/** Participants may have prepared this attempt. Tell them now, so that they need not ask. */
function abortShares(turn: Turn, running: Running): void {
  const { tx, attempt } = running
  if (!running.asked) return
  queueAbort(
    turn,
    { tx, attempt },
    participantShares(running).map(share => share.group),
  )
}

function isSingle({ submit }: Running): boolean {
  return submit.shares.length === 1
}

function ownOperations({ submit }: Running): readonly Numbered[] {
  return submit.shares[0]?.operations ?? []
}

export function entrantOf(running: Running): Entrant {
  const { tx, age } = running
  return { tx, age, operations: ownOperations(running), holds: !isSingle(running) }
}

/** [EO8] For commands that do not have the operations themselves. */
function placeFor(running: Running): { readonly at?: number } {
  const at = placeOf(ownOperations(running))
  return at === undefined ? {} : { at }
}

/** The fields that every command about the transaction needs. */
function common({ tx, attempt, submit }: Running): Attempt & Retention & { readonly epoch: number } {
  const { epoch, firstIncomplete } = submit
  return retained({ tx, attempt, epoch, firstIncomplete }, submit)
}

/** Without `common`: spreading an object takes several times as long as writing it out. */
function executeOf(running: Running): Execute {
  const { tx, attempt, submit } = running
  const { epoch, firstIncomplete } = submit
  const operations = ownOperations(running)
  return retained({ type: 'execute', tx, attempt, epoch, firstIncomplete, operations }, submit)
}

function participantShares({ submit }: Running): readonly Share[] {
  return submit.shares.slice(1)
}
