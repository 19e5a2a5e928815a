/**
 * Reacts when a group has another leader, or its node goes away: waiting messages are sent to another member, without
 * waiting for a time-out.
 */
import { type Address, type NodeId, nodeOf } from '@synod/runtime/protocol'
import type { NotLeader } from '../../replicated/not-leader.ts'
import { assignmentOf } from '../rows.ts'
import { sendPrepares } from './coordinator.ts'
import { sendOwedTo } from './decisions.ts'
import { endClaimsOf } from './locking/claims.ts'
import { askForRows, comingShard } from './moves.ts'
import { resendReadOnly } from './read-only/coordinator.ts'
import { leaderOf, redirected, turnTo } from './routes.ts'
import { type Turn, tuning } from './state.ts'
import { inquireAgain, inquireSoon } from './termination.ts'

/** [TX16] Another member is asked at once, without waiting for a timeout. */
export function onNotLeader(turn: Turn, from: Address, { group, leader }: NotLeader): void {
  if (redirected(turn, from, group, leader)) {
    sendWaiting(turn, group)
    inquireAgain(turn, group)
    return
  }
  if (nodeOf(from) !== leaderOf(turn, group)) return
  // The member knows no leader, or names one that is away. Another member may know more, or the election is not over
  // yet.
  turnTo(turn, group)
  turn.state.silent.delete(group)
  inquireSoon(turn, group)
  prepareSoon(turn, group)
}

/** Asks for the missing votes of this group again, without waiting as long as for an answer. */
function prepareSoon({ state }: Turn, group: string): void {
  for (const { phase, submit } of state.running.values()) {
    // Later on, an election takes so long that patience is better.
    if (phase.at !== 'preparing' || phase.sends > 3 || phase.votes.has(group)) continue
    if (submit.shares.some(share => share.group === group)) {
      phase.sentAt = Math.min(phase.sentAt, state.nowMs + tuning.tickMs - tuning.resendMs)
    }
  }
}

/** [TX16] A lead often begins because a node went away, and that node may have led other groups, too. */
export function avoidAway(turn: Turn): void {
  const { away = [] } = turn.seat
  for (const node of away) turn.state.down.add(node)
  for (const node of away) onPeer(turn, node, false)
}

/** [TX16] Only a hint: a node that seems to be away may still answer. */
export function onPeer(turn: Turn, node: NodeId, reachable: boolean): void {
  const { state, seat } = turn
  if (reachable) {
    state.down.delete(node)
    return
  }
  state.down.add(node)
  endClaimsOf(turn, node)
  for (const group of Object.keys(assignmentOf(seat.store)?.groups ?? {})) {
    if (group === seat.group || leaderOf(turn, group) !== node) continue
    turnTo(turn, group)
    sendWaiting(turn, group)
    inquireSoon(turn, group)
  }
}

function sendWaiting(turn: Turn, group: string): void {
  for (const running of turn.state.running.values()) sendPrepares(turn, running, group)
  resendReadOnly(turn, group)
  sendOwedTo(turn, group)
  if (comingShard(turn)?.source.group === group) askForRows(turn)
}
