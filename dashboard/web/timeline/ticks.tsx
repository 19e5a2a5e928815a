import type { ReactNode } from 'react'
import { timeOfDay } from '../components/numbers.ts'
import { useHoveredTime } from '../time-selection/hover.ts'
import { labelXOf, stepOf, ticksBetween, xOf } from './axis.ts'
import { useTimeline } from './context.tsx'
import { labelHalfWidths } from './cursors.tsx'

const halfLabelWidth = 28

/** Round times below the lanes. */
export function Ticks({ y }: { readonly y: number }): ReactNode {
  const { axis, edgeMs, selection } = useTimeline()
  const hovered = useHoveredTime()
  const { windowMs, width } = axis
  const toMs = edgeMs()
  const offsetMs = -60_000 * new Date(toMs).getTimezoneOffset()
  // A label must not reach into the column at the right.
  const lastMs = toMs - (halfLabelWidth * windowMs) / width
  // The cursors have their own labels.
  const named = [
    { atMs: hovered, half: labelHalfWidths.hovered },
    { atMs: selection.from ?? selection.at, half: labelHalfWidths.shown },
  ].flatMap(({ atMs, half }) => (atMs === undefined ? [] : [{ x: labelXOf(axis, toMs, atMs, half), half }]))
  const isFree = (atMs: number) =>
    named.every(one => Math.abs(one.x - xOf(axis, atMs)) > one.half + halfLabelWidth)
  return ticksBetween(toMs - windowMs, lastMs, stepOf(axis), offsetMs).map(atMs => (
    <div
      key={atMs}
      className="pointer-events-none absolute flex w-16 -translate-x-1/2 flex-col items-center text-ink2 text-label"
      style={{ left: xOf(axis, atMs), top: y }}
    >
      <span className="h-1 border-rule2 border-l" />
      {isFree(atMs) && (windowMs >= 12 * 3_600_000 ? timeOfDay(atMs).slice(0, 5) : timeOfDay(atMs))}
    </div>
  ))
}
