/**
 * The believed leaders of other groups. They are learned from answers, corrected by `notLeader`, and changed after
 * silence.
 */
import { type Address, linkTimeoutMs, type NodeId, nodeOf } from '@synod/runtime/protocol'
import { replicaAddress } from '../../replicated/group.ts'
import { assignmentOf } from '../rows.ts'
import type { Turn } from './state.ts'

/** The group of the actor that sent a message: the actor has the name of its group. */
export function groupOf(from: Address): string {
  return from.slice(from.lastIndexOf('/') + 1)
}

export function leaderOf({ state, seat }: Turn, group: string): NodeId | undefined {
  return state.routes.get(group) ?? assignmentOf(seat.store)?.groups[group]?.preferred
}

/** [TX38] Each group that this one has dealt with was in its assignment once. */
export function hasEnded({ seat }: Turn, group: string): boolean {
  const groups = assignmentOf(seat.store)?.groups
  return groups !== undefined && !(group in groups)
}

export function toLeader(turn: Turn, group: string, message: unknown, dedupKey?: string): void {
  const node = leaderOf(turn, group)
  if (node !== undefined) turn.out.send(replicaAddress(node, group), message, dedupKey)
}

/** [MS50] For how long busy links can explain a group's silence. A leader on this node waits for its replicas. */
export function transitTimeoutMs(turn: Turn, group: string): number {
  const { seat, out } = turn
  const leader = group === seat.group ? seat.node : leaderOf(turn, group)
  if (leader !== seat.node) return linkTimeoutMs(out, leader)
  const members = assignmentOf(seat.store)?.groups[group]?.members ?? []
  return Math.max(0, ...members.map(node => linkTimeoutMs(out, node)))
}

/** A group answered, so its leader is on the node that the answer came from. */
export function heardFrom({ state }: Turn, from: Address, group: string): void {
  state.routes.set(group, nodeOf(from))
  state.heardAt.set(group, state.nowMs)
  state.redirects.delete(group)
  state.silent.delete(group)
}

/** Whether the group's leader has been silent since then. A leader that answers other messages is busy, not away. */
export function isSilentSince({ state }: Turn, group: string, ms: number): boolean {
  return (state.heardAt.get(group) ?? Number.NEGATIVE_INFINITY) < ms
}

/** [EX17] Whether the believed leader is only a member that is tried, and has not answered as the leader yet. */
export function isTried(turn: Turn, group: string): boolean {
  return isSilentSince(turn, group, turn.state.turnedAt.get(group) ?? 0)
}

/**
 * No answer came: try another member that is not away. This happens once at a time, however many transactions wait for
 * the group.
 */
export function turnTo(turn: Turn, group: string): void {
  const { state, seat } = turn
  if (state.turnedAt.get(group) === state.nowMs) return
  state.turnedAt.set(group, state.nowMs)
  const members = assignmentOf(seat.store)?.groups[group]?.members ?? []
  const believed = leaderOf(turn, group)
  const at = believed === undefined ? -1 : members.indexOf(believed)
  const others = [...members.slice(at + 1), ...members.slice(0, at + 1)]
  const next = others.find(member => !state.down.has(member)) ?? others[0]
  if (next !== undefined) state.routes.set(group, next)
  state.redirects.delete(group)
}

/**
 * True if it is worth sending again at once. The number of redirects is bounded, because two members with old beliefs
 * could send us back and forth forever.
 */
export function redirected(turn: Turn, from: Address, group: string, leader: string | null): boolean {
  const { state, seat } = turn
  if (nodeOf(from) !== leaderOf(turn, group)) return false
  const members = assignmentOf(seat.store)?.groups[group]?.members ?? []
  const named = members.find(member => member === leader && member !== nodeOf(from))
  if (named === undefined || state.down.has(named)) return false
  state.routes.set(group, named)
  state.silent.delete(group)
  const times = (state.redirects.get(group) ?? 0) + 1
  state.redirects.set(group, times)
  return times <= members.length
}
