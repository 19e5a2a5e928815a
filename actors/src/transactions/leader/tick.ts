/**
 * Everything that happens with time: deadlines pass, messages are repeated, victims are chosen, participants in doubt
 * ask.
 */

import { recordTimeout, retransmissionMs, retryBackoffMs } from '../../retransmission-timer.ts'
import { close, sendPrepares, tryToGo } from './coordinator.ts'
import { flushFinishes, forgetPaid, sendOwedAgain } from './decisions.ts'
import { endOldClaims } from './locking/claims.ts'
import { leave, retryPuzzled } from './locking/lock-queue.ts'
import { woundAll } from './locking/wound-wait.ts'
import { moveOn } from './moves.ts'
import { dropShare } from './participant.ts'
import { tickReadOnly } from './read-only/coordinator.ts'
import { expireReaders } from './read-only/participant.ts'
import { dropOldReads } from './reads.ts'
import { isSilentSince, isTried, transitTimeoutMs, turnTo } from './routes.ts'
import { armTick, type Running, type Turn, tuning } from './state.ts'
import { inquireAll } from './termination.ts'

export function onFlush(turn: Turn): void {
  turn.state.armed.flush = false
  flushFinishes(turn)
}

export function onTick(turn: Turn): void {
  const { state } = turn
  state.armed.tick = false
  for (const running of [...state.running.values()]) advance(turn, running)
  dropAbandoned(turn)
  expireReaders(turn)
  tickReadOnly(turn)
  retryPuzzled(turn)
  woundAll(turn)
  inquireAll(turn)
  sendOwedAgain(turn)
  forgetPaid(turn)
  dropOldReads(turn)
  endOldClaims(turn)
  moveOn(turn)
  const { running, shares, owed, paid, reads, claims, readOnly } = state
  const busy = running.size + shares.size + owed.size + paid.length + reads.size + claims.all.size
  if (busy + readOnly.transactions.size + readOnly.readers.size > 0) armTick(turn)
}

function advance(turn: Turn, running: Running): void {
  const { nowMs } = turn.state
  const { phase } = running
  if (phase.at === 'proposed' || phase.at === 'closing') return
  if (nowMs >= running.deadlineAt) {
    leave(turn, running.tx)
    close(turn, running, 'unavailable')
    return
  }
  if (phase.at === 'backoff' && nowMs >= phase.endsAt) {
    tryToGo(turn, running)
    return
  }
  if (phase.at !== 'preparing') return
  if (nowMs < phase.sentAt + votePatienceMs(turn, running, phase.sends)) return
  for (const group of silent(running)) {
    // A vote may wait for a lock, or be late because many are waiting. So look for another leader only if nothing at
    // all has been heard from this one.
    if (!isSilentSince(turn, group, phase.sentAt)) continue
    if (!isTried(turn, group)) recordTimeout(turn.state.answerTimes, group, nowMs - phase.askedAt)
    if (phase.sends > 1) turnTo(turn, group)
  }
  phase.sentAt = nowMs
  phase.sends += 1
  sendPrepares(turn, running)
}

/** All missing votes are awaited together, so the slowest group counts. */
function votePatienceMs(turn: Turn, running: Running, sends: number): number {
  const patience = { firstMs: tuning.resendMs, maxMs: tuning.resendMaxMs }
  const forGroup = (group: string) =>
    isTried(turn, group)
      ? retryBackoffMs(sends, patience)
      : retransmissionMs(turn.state.answerTimes, group, sends, patience)
  // [MS50] A prepare or a vote may still be in transit.
  return Math.max(...silent(running).map(group => Math.max(forGroup(group), transitTimeoutMs(turn, group))))
}

function silent({ submit, phase }: Running): string[] {
  if (phase.at !== 'preparing') return []
  return submit.shares.slice(1).flatMap(({ group }) => (phase.votes.has(group) ? [] : [group]))
}

/** Drops queued shares whose coordinator no longer asks. Nothing has been promised for them, so nothing is lost. */
function dropAbandoned(turn: Turn): void {
  const { state } = turn
  for (const [tx, share] of state.shares) {
    // Taken over by this leader as it began.
    if (share.askedAt === 0) share.askedAt = state.nowMs
    if (share.phase === 'waiting' && share.askedAt + tuning.abandonedMs <= state.nowMs) dropShare(turn, tx)
  }
}
