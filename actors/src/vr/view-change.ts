/** Failure detection, and leaving one view for the next (VR Revisited §4.2). */

import { linkTimeoutMs, type NodeId, type Now, type Outbox } from '@synod/runtime/protocol'
import { electionDiskMs } from '../replicated/slow-leader.ts'
import { type LogState, saveView, summaryOf } from './log-state.ts'
import { initialView, nextView, primaryOf, toLog, toPrimary } from './member.ts'
import type { Cause } from './messages.ts'

/** A `startViewChange` is repeated at every tick, and expires after this many. */
const suspicionTicks = 3
/** Each view that fails to start lengthens the timeout, up to this factor, so that slow networks converge. */
const maxBackoff = 8

export function resetTimeout(state: LogState): void {
  const { electionMinMs, heartbeatMs } = state.member.tuning
  const factor = Math.min(Math.max(1, state.failedViews), maxBackoff)
  state.timeoutTick = state.ticks + 1 + Math.ceil((factor * electionMinMs) / heartbeatMs)
  state.progressTick = state.ticks
}

/** [VR20] Postpones the timeout by a tick while a busy link explains it. A new primary waits for the log that it copies. */
export function extendTimeout(state: LogState, out: Outbox): void {
  const { member, ticks } = state
  const awaited = state.transfer?.node ?? primaryOf(member, state.view)
  // [VR32] A view change allows for slow disks.
  const diskMs = state.leader === undefined ? electionDiskMs(out) : 0
  if ((ticks - state.progressTick) * member.tuning.heartbeatMs < linkTimeoutMs(out, awaited) + diskMs)
    state.timeoutTick = ticks + 1
}

/** Tells the primary actor that it does not lead. It informs the replica. */
export function reportFollowing({ member, view, leader, votes, hasLed }: LogState, out: Outbox): void {
  toPrimary(
    member,
    member.node,
    { type: 'follow', view, votes, ...(leader && { leader }), ...(hasLed && { hasLed }) },
    out,
  )
}

/** [VR3] From now on, this member rejects the messages of earlier views. */
export function enterView(state: LogState, view: number, out: Outbox): void {
  state.view = view
  saveView(state, out)
  state.leader = undefined
  state.matched = state.commit
  state.announced = 0
  state.transfer = undefined
  state.summaries = undefined
  state.early.clear()
  state.suspicions.clear()
  state.failedViews++
  resetTimeout(state)
  reportFollowing(state, out)
}

export function changeView(state: LogState, view: number, out: Outbox): void {
  enterView(state, view, out)
  // [VR1] This is the only way to become a candidate, and it does not survive a restart.
  if (primaryOf(state.member, view) === state.member.node) state.summaries = new Map()
  sendDoViewChange(state, state.member.config.members, out)
}

/** Starts the next view whose primary is `node`, without waiting for a timeout. */
export function nominate(state: LogState, node: NodeId, out: Outbox): void {
  changeView(state, nextView(state.member, state.view, [node]), out)
}

/** A vote for the new primary. To other members, it only announces the view. */
export function sendDoViewChange(state: LogState, nodes: readonly NodeId[], out: Outbox): void {
  for (const node of nodes) toLog(state.member, node, { type: 'doViewChange', ...summaryOf(state) }, out)
}

/** Brings whichever of this member and the sender is behind to the later view. Returns false for a stale message. */
export function alignViews(state: LogState, from: NodeId, view: number, out: Outbox): boolean {
  if (!state.votes) return false
  if (view > state.view) changeView(state, view, out)
  if (view < state.view) sendDoViewChange(state, [from], out)
  return view === state.view
}

/** [VR4] Requests a view change, until a primary is heard again. */
export function suspect(state: LogState, out: Outbox): void {
  const { member, view } = state
  if (!state.votes) return
  state.timeoutTick = state.ticks
  for (const node of member.others) toLog(member, node, { type: 'startViewChange', view }, out)
  changeViewIfAgreed(state, out)
}

export function onStartViewChange(state: LogState, from: NodeId, view: number, out: Outbox): void {
  if (!alignViews(state, from, view, out)) return
  state.suspicions.set(from, state.ticks)
  if (state.ticks >= state.timeoutTick) changeViewIfAgreed(state, out)
}

function changeViewIfAgreed(state: LogState, out: Outbox): void {
  const { member, suspicions, ticks } = state
  for (const [node, tick] of suspicions) if (ticks - tick > suspicionTicks) suspicions.delete(node)
  const agreed = [member.node, ...suspicions.keys()]
  if (agreed.length >= member.quorum) changeView(state, nextView(member, state.view, agreed), out)
}

/** This member is the primary of its view, but cannot continue. */
export function resign(state: LogState, out: Outbox): void {
  state.leader = undefined
  reportFollowing(state, out)
  suspect(state, out)
}

export function onPrimaryStarted(state: LogState, out: Outbox): void {
  const { member, view, votes } = state
  const isFirst =
    view === initialView(member) && (member.after?.heir ?? member.config.preferred) === member.node
  if (state.leader === member.node) resign(state, out)
  else if (votes && (isFirst || member.others.length === 0)) nominate(state, member.node, out)
  else reportFollowing(state, out)
}

/** For the event history only. */
export function causeOf({ cause, previousLeader: from, member, op, heardMs }: LogState, now: Now): Cause {
  if (from === undefined && op > 0 && member.after?.slot === op) return { why: 'other members' }
  if (member.others.length === 0) return { why: 'only member' }
  if (from === undefined || from === member.node) return { why: op === 0 ? 'first leader' : 'no leader' }
  return { from, ...(cause ?? { why: 'silence', silentMs: Math.round(now.monotonicMs - heardMs) }) }
}
