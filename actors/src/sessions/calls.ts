/**
 * A call is one message to the leader of one group. It is sent again until it is answered, wherever the leader is by
 * then. Repeating is harmless: reads change nothing, and transactions carry their id (SPEC.md, EX).
 */

import { exceedsEncodedSize, linkTimeoutMs, type NodeId, nodeOf } from '@synod/runtime/protocol'
import { lastingMark, marked } from '../replicated/cut-mark.ts'
import type { Endorsed } from '../replicated/endorsement.ts'
import { replicaAddress } from '../replicated/group.ts'
import type { NotLeader } from '../replicated/not-leader.ts'
import { sendRouted } from '../replicated/relay-routes.ts'
import {
  expectedResponseMs,
  recordResponse,
  recordTimeout,
  retransmissionMs,
  retryBackoffMs,
} from '../retransmission-timer.ts'
import { directoryGroup } from '../sharding/messages.ts'
import type { Overloaded } from '../transactions/messages.ts'
import { messageOf } from './call-message.ts'
import { requestEndorsement } from './endorsements.ts'
import { sendLocally } from './follower-reads.ts'
import { believedLeader, firstTarget, forgetLeader, learnLeader, nextMember } from './routes.ts'
import { type CallWork, type SessionCall, type SessionContext, type Trouble, takeNumber } from './state.ts'

const tickMs = 50
const patience = { firstMs: 100, maxMs: 1_000 }
const maxHops = 4
const largeSubmitBytes = 16 << 10
/** If less time than this is left, nothing is sent: the answer could not arrive in time. */
const lastSendMs = 50
/**
 * When every send is settled, stop earlier, by the group's usual answer time up to this limit, so that the caller gets
 * a definite answer.
 */
const maxLastSendMs = 1_000

export function openCall(
  context: SessionContext,
  work: CallWork,
  group: string,
  deadlineAt: number,
  maxAgeMs?: number,
): SessionCall {
  const call: SessionCall = {
    number: takeNumber(context.state),
    work,
    group,
    beganAt: context.nowMs,
    deadlineAt,
    phase: 'refused',
    endorsement: undefined,
    target: undefined,
    sends: 0,
    send: 0,
    silent: 0,
    askedAt: context.nowMs,
    sentAt: context.nowMs,
    jitter: 1,
    hops: 0,
    retryAt: Number.POSITIVE_INFINITY,
    trouble: undefined,
  }
  context.state.calls.set(call.number, call)
  const isLocal =
    maxAgeMs === undefined ? requestEndorsement(context, call) : sendLocally(context, call, maxAgeMs)
  if (!isLocal) sendTo(context, call, firstTarget(context.state, group))
  return call
}

/** The tag proves that the log has read its promise after this call began. */
export function onEndorsed(context: SessionContext, call: SessionCall, { endorsement }: Endorsed): void {
  context.state.silentLogs.delete(call.group)
  if (call.phase !== 'endorsing') return
  call.endorsement = endorsement
  sendTo(context, call, firstTarget(context.state, call.group))
}

export function closeCall({ state }: SessionContext, { number, work }: SessionCall): void {
  state.calls.delete(number)
  if (work.kind === 'submit') state.submits.delete(work.tx)
}

/** The only timer of the session, set while anything is open. */
export function keepTicking(context: SessionContext): void {
  const { state, out } = context
  const needed = state.asks.size > 0 || state.calls.size > 0
  if (needed && !state.ticking) out.setTimer('tick', tickMs)
  state.ticking = needed
}

export function sendTo(context: SessionContext, call: SessionCall, to: NodeId | undefined) {
  if (to === undefined) return waitAfter(context, call, `the shard map has no group ${call.group}`)
  call.sends += 1
  call.send = takeNumber(context.state)
  if (call.silent === 0) call.askedAt = context.nowMs
  call.silent += 1
  call.target = to
  call.phase = 'sent'
  if (call.work.kind === 'submit') call.work.unsettled.push(call.send)
  call.sentAt = context.nowMs
  call.jitter = 1 + context.out.random() / 2
  call.retryAt = call.sentAt + retryBackoffMs(call.silent, patience) * call.jitter
  const { state, out } = context
  const message = marked(messageOf(context, call), lastingMark(state.cut, context.nowMs))
  const mayBeDuplicate = call.silent > 1 || state.detours.over.size > 0
  sendRouted(
    state.detours,
    out,
    replicaAddress(to, call.group),
    message,
    mayBeDuplicate ? call.number : undefined,
  )
}

/**
 * [EX5] A refusal (`notLeader`, `wrongEpoch`, `overloaded`) settles only the send that it answers. An earlier send may
 * have reached the same node while it led. A refusal that names no send settles nothing: a deposed leader cannot know
 * the fate of its proposals.
 */
export function settle({ state }: SessionContext, call: SessionCall, echoed: number | undefined): void {
  const send = echoed === undefined ? undefined : echoed - state.firstTag
  // The answer to the last send may still be on its way.
  if (send === undefined || send === call.send) call.silent = 0
  if (call.work.kind !== 'submit' || send === undefined) return
  const { unsettled } = call.work
  const at = unsettled.indexOf(send)
  if (at >= 0) unsettled.splice(at, 1)
}

/**
 * [EX5] The log has closed the attempts up to `closed`. Every send so far knew of fewer closed attempts. So none of
 * them can start anything, however late or often it arrives. Returns true if this is news.
 */
export function closedUpTo(call: SessionCall, closed: number | undefined): boolean {
  if (call.work.kind !== 'submit' || closed === undefined || closed <= call.work.after) return false
  call.work.after = closed
  call.work.unsettled.length = 0
  return true
}

/** The group answered the call, through this node. */
export function answered(context: SessionContext, call: SessionCall, by: NodeId): void {
  recordResponse(context.state.answerTimes, call.group, context.nowMs - call.askedAt, call.silent)
  if (call.target !== by) return
  const { confirmedLeaders } = context.state
  const previous = confirmedLeaders.get(call.group)
  if (previous === undefined) confirmedLeaders.set(call.group, by)
  else if (previous !== by) onLeaderElected(context, call.group, by)
  heardBy(context, call, by)
}

/** [EX41] Open calls go to the new leader at once, because a frozen leader would never reject them. */
export function onLeaderElected(context: SessionContext, group: string, leader: NodeId): void {
  const { state, nowMs } = context
  state.confirmedLeaders.set(group, leader)
  learnLeader(state, group, leader)
  for (const call of state.calls.values()) {
    if (call.group !== group || call.target === leader || isTooLate(context, call)) continue
    if (call.phase !== 'sent' && call.phase !== 'refused') continue
    call.askedAt = nowMs
    sendTo(context, call, leader)
  }
}

/** The same for an answer that is not final. It shows the leader, but says nothing about answer times. */
export function heardBy(context: SessionContext, call: SessionCall, by: NodeId): void {
  // A late answer from a member that was asked earlier may be outdated.
  if (call.target !== by) return
  context.state.heardAt.set(call.group, context.nowMs)
  ledBy(context, call.group, by)
}

/** The group answered through this node, so this node leads. Calls that waited to learn this continue. */
export function ledBy(context: SessionContext, group: string, node: NodeId): void {
  if (!learnLeader(context.state, group, node)) return
  for (const call of context.state.calls.values()) {
    if (call.group !== group || call.phase !== 'refused' || call.hops >= maxHops) continue
    if (isTooLate(context, call) || call.target === node) continue
    call.hops += 1
    sendTo(context, call, node)
  }
}

export function onNotLeader(context: SessionContext, call: SessionCall, from: NodeId, message: NotLeader) {
  const { state } = context
  if (call.phase === 'local') return sendTo(context, call, firstTarget(state, call.group))
  settle(context, call, message.send)
  // This answers an earlier send, so its hint is older than our latest step.
  if (call.phase !== 'sent' || call.target !== from) return
  // [EX42] A member that names itself has won the election and is applying its log, so it is asked again.
  if (message.leader !== from) forgetLeader(state, call.group, from)
  const hinted = state.map.groups[call.group]?.members.find(member => member === message.leader)
  if (hinted === undefined || hinted === from || state.down.has(hinted) || call.hops >= maxHops) {
    return waitAfter(context, call, `${call.group} has no leader at the moment`)
  }
  call.hops += 1
  sendTo(context, call, hinted)
  ledBy(context, call.group, hinted)
}

/** True if asking again would not help, and no send can have an effect any longer. */
export function onOverloaded(context: SessionContext, call: SessionCall, message: Overloaded): boolean {
  const { send, closed, detail } = message
  settle(context, call, send)
  closedUpTo(call, closed)
  waitAfter(context, call, detail ?? `too many requests are queued at ${call.group}`, 'overloaded')
  return detail !== undefined && call.work.kind === 'submit' && call.work.unsettled.length === 0
}

/** The reason why a call was not done by its deadline. */
export function troubleOf({ trouble, group }: SessionCall): Trouble {
  return trouble ?? { status: 'unavailable', detail: `the leader of ${group} did not respond in time` }
}

/** Handles a definite answer that is not final: nothing runs, and the call is sent again a little later. */
export function waitAfter(
  context: SessionContext,
  call: SessionCall,
  detail: string,
  status: 'unavailable' | 'overloaded' = 'unavailable',
): void {
  call.phase = 'refused'
  call.trouble = { status, detail }
  const { firstMs, maxMs } = patience
  const waitMs = status === 'overloaded' ? Math.min(maxMs, firstMs * 2 ** Math.min(call.sends, 4)) : tickMs
  call.retryAt = context.nowMs + waitMs * jitter(context)
}

/**
 * [EX5] If every send is settled, the outcome stays definite. One more send could remain unanswered until the deadline.
 */
function isTooLate({ state, nowMs }: SessionContext, { deadlineAt, group, work }: SessionCall): boolean {
  const isSettled = work.kind === 'submit' && work.unsettled.length === 0
  const usual = isSettled ? Math.min(expectedResponseMs(state.answerTimes, group), maxLastSendMs) : 0
  return deadlineAt - nowMs < Math.max(lastSendMs, usual)
}

/** Sends every call again whose time has come. */
export function retryCalls(context: SessionContext): void {
  for (const call of context.state.calls.values()) {
    if (call.retryAt > context.nowMs || isTooLate(context, call)) continue
    if (call.phase === 'sent' && (isInTransit(context, call) || isSlow(context, call))) continue
    call.hops = 0
    if (call.group in context.state.map.groups) sendTo(context, call, retryTarget(context, call))
    else {
      // [SH16] Its keys are in other groups.
      waitAfter(context, call, `the shard map has no group ${call.group}`)
      call.phase = 'stale'
      fetchMap(context)
    }
  }
}

/** [EX40] Whether a busy link explains the missing response. */
function isInTransit(
  { state, out, nowMs }: SessionContext,
  { target, sentAt, work, group }: SessionCall,
): boolean {
  const { over, self } = state.detours
  const timeoutMs = (node: NodeId): number => linkTimeoutMs(out, over.get(node) ?? node)
  const waitedMs = nowMs - sentAt
  if (target !== undefined && waitedMs < timeoutMs(target)) return true
  // A transaction crosses further links: to the participants, and to the replicas of each group.
  const shares = work.kind === 'submit' ? work.shares : [{ group }]
  const isBusy = shares.some(share =>
    state.map.groups[share.group]?.members.some(node => waitedMs < 2 * timeoutMs(node)),
  )
  return isBusy && (target === nodeOf(self) || exceedsEncodedSize(largeSubmitBytes, shares))
}

/** [EX17] Whether the call is with the leader, which may just be slow. Its answer times change while the call waits. */
function isSlow({ state, nowMs }: SessionContext, call: SessionCall): boolean {
  const { group, silent, sentAt, askedAt, jitter } = call
  if (call.target !== state.leaders.get(group)) return false
  if (sentAt + retransmissionMs(state.answerTimes, group, silent, patience) * jitter > nowMs) return true
  recordTimeout(state.answerTimes, group, nowMs - askedAt)
  return false
}

/**
 * Chooses the believed leader. After every second silence, and if no leader is known, it chooses another member, which
 * may know better.
 */
function retryTarget(context: SessionContext, call: SessionCall): NodeId | undefined {
  const { state } = context
  if (call.phase === 'local' || call.phase === 'endorsing') return firstTarget(state, call.group)
  const leader = call.phase === 'sent' ? believedLeader(state, call.group) : state.leaders.get(call.group)
  if (leader === undefined) return nextMember(state, call.group, call.target)
  if (state.down.has(leader)) {
    // Hints about nodes may be wrong, so now and then the leader is asked although it seems to be away.
    return call.sends % 6 === 5 ? leader : nextMember(state, call.group, call.target)
  }
  if (call.phase !== 'sent' || call.silent % 2 === 1 || call.target !== leader) return leader
  const other = nextMember(state, call.group, leader)
  return call.silent % 4 === 0 ? nextMember(state, call.group, other) : other
}

/** A node went away, or seems to be away. Calls that wait for it are sent elsewhere at once. */
export function onPeer(context: SessionContext, node: NodeId, reachable: boolean): void {
  const { state } = context
  if (reachable) {
    state.down.delete(node)
    return
  }
  state.down.add(node)
  for (const [group, leader] of state.leaders) if (leader === node) state.leaders.delete(group)
  for (const call of state.calls.values()) {
    if (call.target !== node || call.phase !== 'sent') continue
    if (isTooLate(context, call)) continue
    const next = nextMember(state, call.group, node)
    if (next === undefined || next === node) continue
    call.askedAt = context.nowMs
    sendTo(context, call, next)
  }
}

/** Runs one fetch at a time, until it succeeds. */
export function fetchMap(context: SessionContext): void {
  if (context.state.mapCall !== undefined) return
  const call = openCall(context, { kind: 'map' }, directoryGroup, Number.POSITIVE_INFINITY)
  context.state.mapCall = call.number
}

function jitter(context: SessionContext): number {
  return 0.75 + context.out.random() / 2
}
