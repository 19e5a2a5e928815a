/**
 * [EO12] Up to 0.7.0, an `Idempotency-Key` was kept for a day by default. A record does not say whether its retention was configured,
 * so a retention of exactly one day stands for that default.
 */
import type { RecordRow } from '../transactions/rows.ts'

const dayMs = 86_400_000

/** How much longer the leader leaves a record alone. */
export function extraRetentionMs({ retainUntilMs, timeMs }: RecordRow): number {
  return retainUntilMs === timeMs + dayMs ? 6 * dayMs : 0
}

/** The retention to request for a configured one, so that it is not taken for the default of 0.7.0. */
export function explicitRetentionMs(configuredMs: number): number {
  return configuredMs === dayMs ? dayMs + 1 : configuredMs
}
