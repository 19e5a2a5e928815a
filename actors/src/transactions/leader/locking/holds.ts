/**
 * [TX60, TX61] Shared locks that outlast a read-only transaction, so that the next attempt of a client's transaction finds
 * its ranges unchanged. They are only in memory. Losing them costs a retry, because the commit validates its reads anyway.
 */
import type { Age } from '../../../concurrency/waiting.ts'
import { holdLimits } from '../../limits.ts'
import type { Numbered, TxKey } from '../../messages.ts'
import type { Hold } from '../../operations.ts'
import { nextPriority } from '../priority-clock.ts'
import type { Turn } from '../state.ts'

/** The first operation of each share carries it. */
export function holdIn([first]: readonly Numbered[]): Hold | undefined {
  return first?.operation.hold
}

/** How long the locks of this share are kept. Zero for any share that does not request a hold. */
export function holdMs(operations: readonly Numbered[]): number {
  return Math.min(holdIn(operations)?.ms ?? 0, holdLimits.ms)
}

/** A retry is as old as its first attempt, so it precedes the writers that wait for its hold. */
export function ageOf(turn: Turn, tx: TxKey, operations: readonly Numbered[]): Age {
  return { timeMs: nextPriority(turn) - Math.min(holdIn(operations)?.triedMs ?? 0, holdLimits.triedMs), tx }
}
