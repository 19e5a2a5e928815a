/**
 * Decides which transaction began first, over groups whose clocks differ (CC8). It is Lamport's clock (Time, Clocks,
 * and the Ordering of Events in a Distributed System, 1978), but it also advances with time, which is fair to
 * transactions that seldom meet.
 */
import type { Turn } from './state.ts'

/** The age of a transaction that begins now: younger than all that this leader has heard of. */
export function youngest({ state, out }: Turn): number {
  return out.timeMs + state.ageAheadMs
}

/** Another leader's age clock showed this time. */
export function hearAge({ state, out }: Turn, timeMs: number): void {
  const aheadMs = timeMs - out.timeMs
  if (aheadMs > state.ageAheadMs) state.ageAheadMs = aheadMs
}
