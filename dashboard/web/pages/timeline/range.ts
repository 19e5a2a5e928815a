/** The time range that the timeline page shows. */
import type { TimeSelection } from '../../time-selection/selection.ts'
import { type Chunked, pointsOf, valueAt } from '../../timeline/figures.ts'
import type { Span } from '../../timeline/spans.ts'

/** The server accepts twice as much (history/time-slice.view.ts). */
export const maxRangeMs = 10_000
const minRangeMs = 0.5
/** On each side of a selected time. */
const marginMs = 60
/** A live page shows a recent range that the nodes have already reported. */
const live = { widthMs: 400, everyMs: 8_000, agoMs: 1_500 }

/** `presentMs`: the right edge of the timeline. */
export function rangeOf(
  { at, from, to }: Pick<TimeSelection, 'at' | 'from' | 'to'>,
  presentMs: number,
): Span {
  if (from !== undefined && to !== undefined) return { fromMs: from, toMs: to }
  if (at !== undefined) return { fromMs: at - marginMs, toMs: at + marginMs }
  const toMs = Math.floor(presentMs / live.everyMs) * live.everyMs - live.agoMs
  return { fromMs: toMs - live.widthMs, toMs }
}

/** For an idle cluster: the last checkout in the timeline, or else the last requests. Undefined if `range` has any. */
export function idleRange(past: Chunked, range: Span): Span | undefined {
  const requests = pointsOf(past, 'requests')
  if ((valueAt(requests, past.stepMs, range.fromMs) ?? 0) > 0) return undefined
  const [last] = [pointsOf(past, 'checkouts'), requests].flatMap(
    points => points.findLast(({ value }) => value > 0) ?? [],
  )
  // Longer steps would have too many messages.
  if (last === undefined || past.stepMs > maxRangeMs / 2) return range
  return { fromMs: last.atMs - past.stepMs, toMs: last.atMs + past.stepMs }
}

export function zoomedRange({ fromMs, toMs }: Span, atMs: number, factor: number): Span {
  const width = toMs - fromMs
  const next = Math.min(Math.max(width * factor, minRangeMs), maxRangeMs)
  const start = atMs - ((atMs - fromMs) / width) * next
  return { fromMs: start, toMs: start + next }
}

export type RangeQuery = Readonly<Record<'from' | 'to', number>>

/** Rounds the range outwards, so that a small zoom needs no new query. Undefined if the range is too long. */
export function sliceQueryFor({ fromMs, toMs }: Span): RangeQuery | undefined {
  const width = toMs - fromMs
  if (width > maxRangeMs) return undefined
  const tile = Math.max(50, 2 ** Math.ceil(Math.log2(width)) / 4)
  const from = Math.floor(fromMs / tile) * tile
  return { from, to: Math.ceil(toMs / tile) * tile }
}
