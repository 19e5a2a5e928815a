/** Handles shares of transactions that other groups coordinate: queued, proposed, prepared, finished. */
import type { Address } from '@synod/runtime/protocol'
import { sameOperations } from '../apply-prepare.ts'
import type { FinishShares, PrepareResult, PrepareShare } from '../commands.ts'
import { limits } from '../limits.ts'
import type { Attempt, Finish, Prepare, TxKey, Vote } from '../messages.ts'
import { assignmentOf, table } from '../rows.ts'
import { refusalInOrder } from './adds-in-order.ts'
import { conflictWithClaim } from './locking/claims.ts'
import { type Entrant, enter, hold, leave, waitAgain } from './locking/lock-queue.ts'
import { ownsAll } from './ownership.ts'
import { nextPriority, observePriority } from './priority-clock.ts'
import { releaseHold } from './read-only/participant.ts'
import { readersMayGo } from './reads.ts'
import { heardFrom, toLeader } from './routes.ts'
import { armTick, type PreparedShare, type ShareState, type Turn, tuning, type VoteAsker } from './state.ts'

export function shareEntrant({ prepare }: ShareState): Entrant {
  const { tx, age, operations } = prepare
  return { tx, age, operations, holds: true }
}

type VoteResult =
  | Pick<Extract<Vote, { vote: 'yes' }>, 'vote' | 'prepared' | 'results'>
  | Pick<Extract<Vote, { vote: 'no' }>, 'vote' | 'reason' | 'operation' | 'detail'>
  | Pick<Extract<Vote, { vote: 'retry' }>, 'vote' | 'why'>

function vote(
  { out, seat }: Turn,
  asker: VoteAsker | undefined,
  { tx, attempt }: Attempt,
  result: VoteResult,
): void {
  if (asker === undefined) return
  const { to, nonce } = asker
  out.send(to, { type: 'vote', tx, attempt, nonce, group: seat.group, ...result } satisfies Vote)
}

/** [TX2] A repeated prepare gets the same vote, because the prepared row is the vote. */
export function onPrepare(turn: Turn, from: Address, message: Prepare): void {
  const { state, seat } = turn
  const { nonce, share: prepare } = message
  const { tx, attempt } = prepare
  const asker = { to: from, nonce }
  heardFrom(turn, from, prepare.coordinator)
  observePriority(turn, prepare.age.timeMs)
  const before = table.prepared(seat.store).get(tx)
  const share = state.shares.get(tx)
  // [TX23] One id has two requests with different coordinators: each keeps its own share.
  const holder = before?.coordinator ?? share?.prepare.coordinator ?? prepare.coordinator
  if (holder !== prepare.coordinator) {
    vote(turn, asker, prepare, { vote: 'retry', why: 'wounded' })
    return
  }
  const planned = before?.attempt === attempt ? before : share?.prepare
  if (planned?.attempt === attempt && !sameOperations(planned.operations, prepare.operations)) {
    vote(turn, asker, prepare, { vote: 'retry', why: 'wounded' })
    return
  }
  if (before?.attempt === attempt) {
    const { prepared, results } = before
    vote(turn, asker, prepare, { vote: 'yes', prepared, results })
    return
  }
  const tombstone = table.tombstones(seat.store).get(tx)
  if ((before?.attempt ?? 0) > attempt || (tombstone?.attempt ?? 0) >= attempt) {
    vote(turn, asker, prepare, { vote: 'retry', why: 'wounded' })
    return
  }
  if (share !== undefined && share.prepare.attempt >= attempt) {
    share.askedAt = state.nowMs
    if (share.prepare.attempt === attempt) askAgain(share, asker, prepare)
    return
  }
  admit(turn, asker, prepare)
}

/** The vote goes to the last leader that asked. A queued share uses the shard map that its coordinator has now. */
function askAgain(share: ShareState, asker: VoteAsker, { epoch }: PrepareShare): void {
  share.asker = asker
  if (share.phase === 'waiting') share.prepare = { ...share.prepare, epoch }
}

function admit(turn: Turn, asker: VoteAsker, prepare: PrepareShare): void {
  const { state, seat } = turn
  const assignment = assignmentOf(seat.store)
  if (assignment?.epoch !== prepare.epoch || !ownsAll(assignment, seat.group, prepare.operations, state)) {
    // [SH12] It may go on when the shard has arrived, so its coordinator tries again.
    const isWaiting = assignment?.moving !== undefined && assignment.epoch === prepare.epoch
    vote(turn, asker, prepare, { vote: 'retry', why: isWaiting ? 'wounded' : 'wrongEpoch' })
    return
  }
  // This group coordinates the same transaction, so the prepare was planned with a different shard map.
  if (state.running.has(prepare.tx) || state.queue.waiters.size >= limits.waiting) {
    vote(turn, asker, prepare, { vote: 'retry', why: 'overloaded' })
    return
  }
  const conflict = conflictWithClaim(turn, prepare.operations)
  if (conflict !== undefined) {
    vote(turn, asker, prepare, { vote: 'no', ...conflict })
    return
  }
  const { nowMs } = state
  const share: ShareState = {
    prepare,
    asker,
    phase: 'waiting',
    askedAt: nowMs,
    inquireAt: 0,
    inquired: false,
  }
  const older = table.prepared(seat.store).get(prepare.tx)
  if (older !== undefined) abortOlder(turn, older)
  leave(turn, prepare.tx)
  state.shares.set(prepare.tx, share)
  releaseHold(turn, prepare.operations)
  if (enter(turn, shareEntrant(share))) goShare(turn, share)
}

/** The locks are held in memory; the log makes them durable. */
export function goShare(turn: Turn, share: ShareState): void {
  share.phase = 'proposed'
  const { tx, attempt, age, coordinator, participants, operations } = share.prepare
  const epoch = share.prepare.epoch ?? 0
  turn.out.propose({ type: 'prepare', tx, attempt, age, epoch, coordinator, participants, operations })
}

/** A prepare was applied: our own, or one that a deposed leader had proposed. */
export function onPrepared(turn: Turn, command: PrepareShare, result: PrepareResult): void {
  const { state } = turn
  if (result.vote === 'yes') {
    stay(turn, command, result)
    return
  }
  const share = state.shares.get(command.tx)
  // [TX24] The result of a different prepare says nothing about this one.
  if (share?.phase !== 'proposed' || !isSame(share, command)) return
  if (result.vote === 'locked') {
    share.phase = 'waiting'
    leave(turn, command.tx)
    waitAgain(turn, shareEntrant(share))
    return
  }
  const refused =
    result.vote === 'no' ? refusalInOrder(turn.seat.store, turn.out, command.operations) : undefined
  vote(turn, share.asker, command, refused === undefined ? result : { vote: 'no', ...refused })
  dropShare(turn, command.tx)
}

/** The command threw on every member, and would throw again. */
export function onPrepareFailed(turn: Turn, command: PrepareShare, failed: string): void {
  const operation = command.operations[0]?.index ?? 0
  onPrepared(turn, command, { vote: 'no', reason: 'invalid', operation, detail: `it failed: ${failed}` })
}

function stay(turn: Turn, command: PrepareShare, result: Extract<PrepareResult, { vote: 'yes' }>): void {
  const { state } = turn
  const { tx, attempt, operations } = command
  const { vote: yes, prepared, results } = result
  const before = state.shares.get(tx)
  const ours = isSame(before, command) && before?.phase === 'proposed' && state.table.held.has(tx)
  if (!ours) takeIn(turn, command)
  const share = state.shares.get(tx)
  if (share === undefined || share.prepare.attempt !== attempt) {
    abortOlder(turn, command)
    return
  }
  share.phase = 'prepared'
  share.inquireAt = state.nowMs + tuning.inDoubtMs * (1 + turn.out.random() / 4)
  armTick(turn)
  vote(turn, share.asker, { tx, attempt }, { vote: yes, prepared, results })
  // Transactions that lost their locks in memory to this share are refused by the log, and try again.
  if (!ours) hold(turn, tx, operations)
}

/**
 * [TX13] A later attempt is here, so this one is closed. It may hold prepared locks that this leader's memory does not
 * show: release them.
 */
function abortOlder(
  { out }: Turn,
  { tx, attempt, coordinator }: Pick<PrepareShare, 'tx' | 'attempt' | 'coordinator'>,
) {
  out.propose({ type: 'finish', coordinator, commit: [], abort: [{ tx, attempt }] })
}

/** [TX2, TX23] Attempts of two coordinators are unrelated, and so are two plans for the same attempt. */
function isSame(share: ShareState | undefined, { attempt, coordinator, operations }: PreparedShare): boolean {
  if (share?.prepare.attempt !== attempt || share.prepare.coordinator !== coordinator) return false
  return sameOperations(share.prepare.operations, operations)
}

/** Takes over a share that was prepared by another leader's command. */
function takeIn(turn: Turn, command: PrepareShare): void {
  const before = turn.state.shares.get(command.tx)
  const isLater = before !== undefined && before.prepare.attempt > command.attempt
  if (isLater && before.prepare.coordinator === command.coordinator) return
  const asker = isSame(before, command) ? before?.asker : undefined
  leave(turn, command.tx)
  const askedAt = turn.state.nowMs
  turn.state.shares.set(command.tx, {
    prepare: command,
    asker,
    phase: 'prepared',
    askedAt,
    inquireAt: 0,
    inquired: false,
  })
}

/** A new leader takes over the prepared shares, and soon asks for their decisions. */
export function adopt(turn: Turn, prepare: PreparedShare): void {
  hold(turn, prepare.tx, prepare.operations)
  observePriority(turn, prepare.age.timeMs)
  const inquireAt = turn.out.random() * tuning.resendMs
  const share: ShareState = {
    prepare,
    asker: undefined,
    phase: 'prepared',
    askedAt: 0,
    inquireAt,
    inquired: false,
  }
  turn.state.shares.set(prepare.tx, share)
}

export function dropShare(turn: Turn, tx: TxKey): void {
  turn.state.shares.delete(tx)
  leave(turn, tx)
  readersMayGo(turn, tx)
}

/** Decisions go into the log first; then `finished` is sent. */
export function onFinish(turn: Turn, from: Address, { coordinator, commit, abort }: Finish): void {
  heardFrom(turn, from, coordinator)
  turn.state.finishers.set(coordinator, from)
  turn.out.propose({ type: 'finish', coordinator, commit, abort })
}

export function onFinishApplied(turn: Turn, { coordinator, commit, abort }: FinishShares): void {
  const { state, seat } = turn
  for (const { tx, attempt } of [...commit, ...abort]) {
    const share = state.shares.get(tx)
    if (share?.prepare.coordinator !== coordinator) continue
    const prepared = table.prepared(seat.store).get(tx)
    if (prepared === undefined) readersMayGo(turn, tx)
    // Queued or proposed attempts that are now closed get no vote, because the log would refuse them.
    const over = share.phase === 'prepared' ? prepared === undefined : share.prepare.attempt <= attempt
    if (over) dropShare(turn, tx)
  }
  const attempts = [...commit, ...abort].map(({ tx, attempt }) => ({ tx, attempt }))
  const message = { type: 'finished', group: seat.group, attempts, ageMs: nextPriority(turn) }
  const to = state.finishers.get(coordinator)
  if (to === undefined) toLeader(turn, coordinator, message)
  else turn.out.send(to, message)
}
