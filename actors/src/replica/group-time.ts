/**
 * Members tell each other the group's time (RM11). After a start, nobody else knows how long a member was away. And who
 * knows how far any clock can be ahead can set dates that no clock reaches too early.
 */
import type { NodeId, Outbox } from '@synod/runtime/protocol'
import {
  follow,
  type GroupClock,
  isKnown,
  isVague,
  noteReading,
  type SteadyClock,
  timeToTell,
} from '../replicated/group-clock.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { StoreReader } from '../replicated/store/store.ts'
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
  const { others, walls } = state.clock
  const isRead = typeof others.get(node) === 'object'
  if (!isReachable) {
    if (!isRead) others.delete(node)
    walls.delete(node)
  } else if (state.place.others.some(other => other.node === node)) {
    if (!isRead) others.set(node, 'asked')
    ask(state, node, out)
  }
}

export function onTimeAsked(
  state: ReplicaState,
  machine: StateMachine,
  node: NodeId,
  { askedMs }: Of<'replica.timeAsked'>,
  out: Outbox,
): void {
  const { clock } = state
  const wall = machine.clockJumpsMs && { wallMs: clock.now.wallMs }
  toOtherReplica(state, node, { ...timeMessage(clock), askedMs, ...wall }, out)
}

function timeMessage(clock: GroupClock): Of<'replica.time'> {
  const { isRight, steady } = clock
  return { type: 'replica.time', timeMs: timeToTell(clock), isRight, ...(steady && { steady }) }
}

/** Of several clocks that are right, the one that is ahead counts: the others have slept. */
export function onTime(
  state: ReplicaState,
  machine: StateMachine,
  node: NodeId,
  { timeMs, askedMs, isRight, wallMs, steady }: Of<'replica.time'>,
  out: Outbox,
): void {
  const { clock, host } = state
  if (wallMs !== undefined && askedMs !== undefined) noteWall(clock, node, wallMs, askedMs)
  const isFirst = typeof clock.others.get(node) !== 'object'
  if (!isRight || timeMs === 0) {
    if (isFirst) clock.others.set(node, 'unsure')
    settleTime(state, machine, out)
    return
  }
  if (!clock.isRight) {
    // It went on from the last command that was known at the start, and others may have begun later.
    clock.aheadMs = undefined
    follow(clock, host.timeMs)
    clock.isRight = true
  }
  follow(clock, timeMs)
  if (steady !== undefined && precedes(steady, clock.steady)) clock.steady = steady
  if (askedMs !== undefined) noteReading(clock, node, timeMs, askedMs)
  // The first answer often comes late, because the process is still starting.
  if (isFirst && isVague(clock, node)) ask(state, node, out)
  settleTime(state, machine, out)
}

/** The wall clock was read between the request and now. Within that interval, it is taken to agree with the local one. */
function noteWall({ walls, now }: GroupClock, node: NodeId, wallMs: number, askedMs: number): void {
  const ownMs = now.wallMs - now.monotonicMs
  walls.set(node, Math.min(Math.max(ownMs, wallMs - now.monotonicMs), wallMs - askedMs))
}

/** If a member was cut off while the others restarted, its group clock prevails, and that has already counted their downtime. */
function precedes(one: SteadyClock, other: SteadyClock | undefined): boolean {
  return other === undefined || (one.sinceMs - other.sinceMs || one.offsetMs - other.offsetMs) < 0
}

/**
 * If nobody within reach knows the time, all members were stopped, and the clock stood still. The leader has applied all
 * commands, so it goes on from the last one, and tells the others that it does.
 */
export function settleTime(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { clock, place, side } = state
  if (side === undefined || clock.aheadMs === undefined) return
  const { isRight, steady } = clock
  if (!isRight) {
    if (clock.others.size === 0 && place.others.length > 0) return
    for (const other of clock.others.values()) if (other !== 'unsure') return
    clock.isRight = true
  }
  clock.steady ??= startSteadyClock(state, machine)
  if (isRight && clock.steady === steady) return
  for (const { node } of place.others) toOtherReplica(state, node, timeMessage(clock), out)
}

/** [RM25] Undefined while the leader could consult only its own wall clock, as beside members that do not report theirs. */
function startSteadyClock(
  { clock, place, host }: ReplicaState,
  machine: StateMachine,
): SteadyClock | undefined {
  const { now, walls } = clock
  if (machine.clockJumpsMs === undefined || !isKnown(clock)) return undefined
  if (walls.size === 0 && place.others.length > 0) return undefined
  const sorted = [now.wallMs - now.monotonicMs, ...walls.values()].sort((a, b) => a - b)
  const wallMs = now.monotonicMs + (sorted[Math.floor(walls.size / 2)] as number)
  const offsetMs = wallMs - machine.clockJumpsMs(new StoreReader(host.store)) - timeToTell(clock)
  return { offsetMs: Math.floor(offsetMs), sinceMs: host.timeMs }
}
