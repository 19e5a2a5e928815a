/** Rounds the history query outwards, so that a small pan or zoom needs no new query. */
import type { QueryOf } from '../../server/views/index.ts'

const second = 1_000
const minute = 60 * second
const hour = 60 * minute
const widths = [minute, 2 * minute, 5 * minute, 10 * minute, 30 * minute, hour, 3 * hour, 8 * hour, 24 * hour]
/** The right edge of a live timeline lags slightly behind the present. */
const slackMs = 10 * second

/** `toMs`: the right edge, unless the timeline follows the present. */
export function historyQueryFor(windowMs: number, toMs?: number): Partial<QueryOf<'past'>> {
  const width = widths.find(width => windowMs <= width) ?? 24 * hour
  if (toMs === undefined) return { win: width + slackMs }
  const from = Math.floor((toMs - windowMs) / (width / 4)) * (width / 4)
  return { from, to: from + 1.25 * width }
}
