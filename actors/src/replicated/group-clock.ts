/**
 * The group's clock, as one member reads it (RM11): the time of the last command that the member applied, plus the time
 * since then by its own monotonic clock. The leader stamps commands with it. Wall clocks take no part, so a wrong one
 * harms nobody. They only measure for how long the clock has stood still (RM25).
 */
import type { NodeId, Now } from '@synod/runtime/protocol'

/** Only durations count, so any beginning would do. */
const beginningMs = 1

export interface GroupClock {
  /** The time of the event that the member handles. */
  now: Now
  /** How far the group's time is ahead of this node's monotonic clock, at least. Undefined until the group has a time. */
  aheadMs: number | undefined
  /**
   * The clocks of the other members: reached and asked, as ignorant as this one, or read. Members that were not reached
   * are not there.
   */
  readonly others: Map<NodeId, 'asked' | 'unsure' | Reading>
  /** False after a start, until another member has told the time. Nothing else says how long this one was away. */
  isRight: boolean
  /** Undefined until a leader has started it, and for a machine without `clockJumpsMs`. */
  steady: SteadyClock | undefined
  /** How far the wall clock of each member within reach is ahead of this node's monotonic clock. */
  readonly walls: Map<NodeId, number>
}

/** [RM25] A clock that advances with the group's clock, and also counts the time for which that has stood still. */
export interface SteadyClock {
  /** How far it is ahead of the group's clock. */
  readonly offsetMs: number
  /** The group's time when a leader determined the offset. */
  readonly sinceMs: number
}

/** What the clock of another member can show at most, as its answer may have taken long. */
export interface Reading {
  /** How far it is ahead of this node's monotonic clock. */
  readonly aheadMs: number
  /** When it was asked, by this node's monotonic clock. */
  readonly askedMs: number
}

export function newGroupClock(now: Now): GroupClock {
  return { now, aheadMs: undefined, others: new Map(), isRight: false, steady: undefined, walls: new Map() }
}

/** The applied state has now reached this group time; 0 before the first command. */
export function follow(clock: GroupClock, timeMs: number): void {
  if (timeMs === 0) return
  // A stamp is always a little old when it is applied. The stamp that travelled fastest is the closest to the truth.
  const aheadMs = timeMs - clock.now.monotonicMs
  if (clock.aheadMs === undefined || aheadMs > clock.aheadMs) clock.aheadMs = aheadMs
}

/** For another member. 0: the group has no time yet. */
export function timeToTell({ now, aheadMs }: GroupClock): number {
  return aheadMs === undefined ? 0 : now.monotonicMs + aheadMs
}

/** The clocks of machines drift apart by some milliseconds in this time. */
const freshMs = 60_000
const exactMs = 10

/** Another member's clock showed `timeMs` at some time after `askedMs`. */
export function noteReading(
  { others, now }: GroupClock,
  node: NodeId,
  timeMs: number,
  askedMs: number,
): void {
  const known = others.get(node)
  const reading: Reading = { aheadMs: timeMs - askedMs, askedMs }
  const isBetter = typeof known === 'object' && known.aheadMs < reading.aheadMs
  if (!isBetter || now.monotonicMs >= known.askedMs + freshMs) others.set(node, reading)
}

/** How far the clock of any member is ahead of this node's monotonic clock, at most. */
export function maxAheadMs({ aheadMs = 0, others }: GroupClock): number {
  let most = aheadMs
  for (const other of others.values()) if (typeof other === 'object') most = Math.max(most, other.aheadMs)
  return most
}

/** Whether this member can tell the time: it is right, and so is `maxAheadMs`. */
export function isKnown({ isRight, others }: GroupClock): boolean {
  if (isRight) for (const other of others.values()) if (other === 'asked') return false
  return isRight
}

/** Whether another answer of this member could say more. */
export function isVague({ aheadMs = 0, others, now }: GroupClock, node: NodeId): boolean {
  const other = others.get(node)
  if (typeof other !== 'object') return true
  return other.aheadMs > aheadMs + exactMs || now.monotonicMs >= other.askedMs + freshMs
}

export function groupTime({ now, aheadMs }: GroupClock): number {
  // The first leader's wall clock would not do: a second leader that applied nothing yet would begin at its own.
  return aheadMs === undefined ? beginningMs : Math.floor(now.monotonicMs + aheadMs)
}
