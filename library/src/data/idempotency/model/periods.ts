/** [IK2] How long a record is kept, and the timer that ends that period. */

import { timerNames } from '../../../runs/journal/journal-format.ts'
import type { Context } from '../../model/actors/definition.ts'
import { defaultPeriodsMs, type Period, type RecordSettings } from './records.ts'

export type PeriodSettings = Pick<RecordSettings, 'retentionMs' | 'hasDefaultRetention'>

/**
 * [IK5] In the state of a record whose timer covers its whole default period. Older releases set a timer of one day.
 */
export interface RetentionMark {
  isRetained?: true
}

export function durationOf(period: Period, { retentionMs, hasDefaultRetention }: PeriodSettings): number {
  if (typeof period === 'number') return period
  return hasDefaultRetention ? defaultPeriodsMs[period] : retentionMs
}

/** Starts the retention period of a record. */
export function retain(
  state: RetentionMark,
  { timer }: Pick<Context, 'timer'>,
  period: Period,
  settings: PeriodSettings,
): void {
  timer(timerNames.expire, durationOf(period, settings))
  if (settings.hasDefaultRetention) state.isRetained = true
}

/** The fields that a new state of the record must take over, unless its timer is set again. */
export function markOf({ isRetained }: RetentionMark): RetentionMark {
  return isRetained ? { isRetained } : {}
}
