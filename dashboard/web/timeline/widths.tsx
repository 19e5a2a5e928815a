/** Selects the width of the timeline's window. */
import type { ReactNode } from 'react'
import { durationText } from '../components/numbers.ts'
import { useTimeline } from './context.tsx'

const minute = 60_000
const hour = 60 * minute
const widths = [10_000, 30_000, minute, 2 * minute, 5 * minute, 15 * minute, hour, 6 * hour, 24 * hour]

const nameOf = (ms: number) => {
  if (ms < minute) return `${Math.round(ms / 1_000)} s`
  return ms < 2 * hour ? `${Number((ms / minute).toPrecision(2))} min` : durationText(ms)
}

export function Widths(): ReactNode {
  const { axis, zoom } = useTimeline()
  const { windowMs } = axis
  const all = widths.includes(windowMs) ? widths : [...widths, windowMs].sort((one, other) => one - other)
  return (
    <select
      aria-label="Timeline range"
      className="cursor-pointer appearance-none bg-paper text-right text-ink2 text-label hover:text-ink"
      value={windowMs}
      onChange={event => zoom(Number(event.target.value) / windowMs)}
    >
      {all.map(ms => (
        <option key={ms} value={ms}>
          {nameOf(ms)}
        </option>
      ))}
    </select>
  )
}
