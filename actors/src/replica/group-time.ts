/**
 * Members tell each other the group's time (RM11). After a start, nobody else knows how long a member was away. And who
 * knows how far any clock can be ahead can set dates that no clock reaches too early.
 */
import type { NodeId, Outbox } from '@synod/runtime/protocol'
import { follow, isVague, noteReading, timeToTell } from '../replicated/group-clock.ts'
import type { Of } from './messages.ts'
import { type ReplicaState, toOtherReplica } from './state.ts'

function ask(state: ReplicaState, node: NodeId, out: Outbox): void {
  toOtherReplica(state, node, { type: 'replica.timeAsked', askedMs: state.clock.now.monotonicMs }, out)
}

export function askAgain(state: ReplicaState, out: Outbox): void {
  const { clock, place } = state
  for (const { node } of place.others) {
    // A member that hangs keeps nobody waiting.
    if (clock.others.get(node) === 'asked') clock.others.delete(node)
    if (isVague(clock, node)) ask(state, node, out)
  }
}

export function onPeer(state: ReplicaState, node: NodeId, isReachable: boolean, out: Outbox): void {
  const { others } = state.clock
  const isRead = typeof others.get(node) === 'object'
  if (!isReachable) {
    if (!isRead) others.delete(node)
  } else if (state.place.others.some(other => other.node === node)) {
    if (!isRead) others.set(node, 'asked')
    ask(state, node, out)
  }
}

export function onTimeAsked(
  state: ReplicaState,
  node: NodeId,
  { askedMs }: Of<'replica.timeAsked'>,
  out: Outbox,
): void {
  const { isRight } = state.clock
  const timeMs = timeToTell(state.clock)
  toOtherReplica(state, node, { type: 'replica.time', timeMs, isRight, askedMs }, out)
}

/** Of several clocks that are right, the one that is ahead counts: the others have slept. */
export function onTime(
  state: ReplicaState,
  node: NodeId,
  { timeMs, askedMs, isRight }: Of<'replica.time'>,
  out: Outbox,
): void {
  const { clock, host } = state
  const isFirst = typeof clock.others.get(node) !== 'object'
  if (!isRight || timeMs === 0) {
    if (isFirst) clock.others.set(node, 'unsure')
    settleTime(state, out)
    return
  }
  if (!clock.isRight) {
    // It went on from the last command that was known at the start, and others may have begun later.
    clock.aheadMs = undefined
    follow(clock, host.timeMs)
    clock.isRight = true
  }
  follow(clock, timeMs)
  if (askedMs !== undefined) noteReading(clock, node, timeMs, askedMs)
  // The first answer often comes late, because the process is still starting.
  if (isFirst && isVague(clock, node)) ask(state, node, out)
}

/**
 * If nobody within reach knows the time, all members were stopped, and the clock stood still. The leader has applied all
 * commands, so it goes on from the last one, and tells the others that it does.
 */
export function settleTime(state: ReplicaState, out: Outbox): void {
  const { clock, place, side } = state
  if (clock.isRight || side === undefined || clock.aheadMs === undefined || clock.others.size === 0) return
  for (const other of clock.others.values()) if (other !== 'unsure') return
  clock.isRight = true
  const told = { type: 'replica.time', timeMs: timeToTell(clock), isRight: true } as const
  for (const { node } of place.others) toOtherReplica(state, node, told, out)
}
