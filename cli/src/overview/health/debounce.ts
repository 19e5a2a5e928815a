/** Debounces the headline of the health status. A pure state machine. */
import { type HealthStatus, troubles } from '../overview.ts'

/** The headline changes at most this often. */
const minIntervalMs = 1_000
/** It improves only after this time without the more severe problem. */
const recoveryMs = 2_000

export interface DebouncedStatus {
  readonly shown: HealthStatus
  /** When the headline last changed. */
  readonly changedMs: number
  /** When the actual status was last as severe as the one shown. */
  readonly badMs: number
}

/** `atMs` must be monotonic. */
export function debounceStatus(
  before: DebouncedStatus | undefined,
  newest: HealthStatus,
  atMs: number,
): DebouncedStatus {
  if (before === undefined) return { shown: newest, changedMs: atMs, badMs: atMs }
  const { shown, changedMs } = before
  const badMs = rank(newest) <= rank(shown) ? atMs : before.badMs
  if (newest.headline === shown.headline) return { shown: newest, changedMs, badMs }
  const mayChange = atMs - changedMs >= minIntervalMs && (badMs === atMs || atMs - badMs >= recoveryMs)
  return mayChange ? { shown: newest, changedMs: atMs, badMs: atMs } : { shown, changedMs, badMs }
}

/** 0 is the most severe. */
function rank({ trouble }: HealthStatus): number {
  return troubles.indexOf(trouble)
}
