/** The part of time that the page shows closely. */
import type { Moment } from '../../time-selection/selection.ts'
import { type Chunked, pointsOf, valueAt } from '../../timeline/figures.ts'
import type { Span } from '../../timeline/spans.ts'

/** The server takes twice as much (history/time-slice.view.ts). */
export const longestMs = 10_000
const shortestMs = 0.5
/** Around a moment. */
const aroundMs = 60
/** Of a live page, from its last seconds: the nodes have told them. */
const live = { widthMs: 400, everyMs: 8_000, agoMs: 1_500 }

/** `presentMs`: the right edge of the score. */
export function rangeOf({ at, from, to }: Pick<Moment, 'at' | 'from' | 'to'>, presentMs: number): Span {
  if (from !== undefined && to !== undefined) return { fromMs: from, toMs: to }
  if (at !== undefined) return { fromMs: at - aroundMs, toMs: at + aroundMs }
  const toMs = Math.floor(presentMs / live.everyMs) * live.everyMs - live.agoMs
  return { fromMs: toMs - live.widthMs, toMs }
}

/**
 * What a live page shows while no request is served: the last checkout, or else the last requests, if the score still
 * knows them. Undefined if there is something to see in `range`.
 */
export function quietRange(past: Chunked, range: Span): Span | undefined {
  const requests = pointsOf(past, 'requests')
  if ((valueAt(requests, past.stepMs, range.fromMs) ?? 0) > 0) return undefined
  const [last] = [pointsOf(past, 'checkouts'), requests].flatMap(
    points => points.findLast(({ value }) => value > 0) ?? [],
  )
  // Of longer steps, the messages would be too many.
  if (last === undefined || past.stepMs > longestMs / 2) return range
  return { fromMs: last.atMs - past.stepMs, toMs: last.atMs + past.stepMs }
}

export function zoomedRange({ fromMs, toMs }: Span, atMs: number, factor: number): Span {
  const width = toMs - fromMs
  const next = Math.min(Math.max(width * factor, shortestMs), longestMs)
  const begin = atMs - ((atMs - fromMs) / width) * next
  return { fromMs: begin, toMs: begin + next }
}

/** What to ask for, so that a small zoom needs nothing else. Undefined if the range is too long. */
export function askedAround({
  fromMs,
  toMs,
}: Span): { readonly from: number; readonly to: number } | undefined {
  const width = toMs - fromMs
  if (width > longestMs) return undefined
  const tile = Math.max(50, 2 ** Math.ceil(Math.log2(width)) / 4)
  const from = Math.floor(fromMs / tile) * tile
  return { from, to: Math.ceil(toMs / tile) * tile }
}
