/** [IK5] Up to 0.7.0, the default retention of every record was a day. Such a record is extended when its timer fires. */

import {
  durationOf,
  type PeriodSettings,
  type RetentionMark,
  retain,
} from '../data/idempotency/model/periods.ts'
import { mutationKeyInfix, type Period } from '../data/idempotency/model/records.ts'
import type { Context } from '../data/model/actors/definition.ts'

/** How much earlier than its period the timer of a record ends. */
export function missingRetentionMs(state: RetentionMark, period: Period, settings: PeriodSettings): number {
  if (state.isRetained || typeof period === 'number') return 0
  return durationOf(period, settings) - settings.retentionMs
}

/** For a record whose timer is due. Returns whether it must stay. */
export function extendRetention(
  state: RetentionMark,
  context: Pick<Context, 'timer'>,
  period: Period,
  settings: PeriodSettings,
): boolean {
  const missingMs = missingRetentionMs(state, period, settings)
  if (missingMs > 0) retain(state, context, missingMs, settings)
  return missingMs > 0
}

/** The period of a record of `once` that 0.7.0 has stored. */
export function periodOfOnce(key: string, state: object): Period {
  return 'isRecordedWithRun' in state || key.includes(mutationKeyInfix) ? 'generatedKey' : 'chosenKey'
}
