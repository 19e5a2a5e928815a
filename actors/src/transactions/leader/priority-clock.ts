/**
 * [CC8] Orders transactions by age across groups whose clocks differ. It is a Lamport clock (Time, Clocks, and the Ordering
 * of Events in a Distributed System, 1978) that also advances with time, which is fair to transactions that seldom meet.
 */
import type { Turn } from './state.ts'

/** The timestamp of a new transaction: younger than all that this leader has observed. */
export function nextPriority({ state, out }: Turn): number {
  return out.timeMs + state.ageAheadMs
}

/** `timeMs`: a reading of another leader's priority clock. */
export function observePriority({ state, out }: Turn, timeMs: number): void {
  const aheadMs = timeMs - out.timeMs
  if (aheadMs > state.ageAheadMs) state.ageAheadMs = aheadMs
}
