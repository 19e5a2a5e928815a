/** Converts times to pixels, and chooses the ticks of an axis. */
import type { Span } from './spans.ts'

/** Pixel 0 is at the time `rightMs`, so that a scrolling chart need not be redrawn. */
export interface Axis {
  readonly rightMs: number
  readonly windowMs: number
  readonly width: number
}

export function xOf({ rightMs, windowMs, width }: Axis, atMs: number): number {
  return ((atMs - rightMs) * width) / windowMs
}

/** The centre of a time label, which stays left of the plot's right edge. */
export function labelXOf(axis: Axis, edgeMs: number, atMs: number, halfWidth: number): number {
  return Math.min(xOf(axis, atMs), xOf(axis, edgeMs) - halfWidth)
}

const second = 1_000
const minute = 60 * second
const hour = 60 * minute
const steps = [
  ...[0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100, 200, 500],
  ...[1, 2, 5, 15, 30].map(seconds => seconds * second),
  ...[1, 2, 5, 15, 30].map(minutes => minutes * minute),
  ...[1, 2, 6, 12, 24].map(hours => hours * hour),
]
const minTickSpacing = 150

export function stepOf(
  { windowMs, width }: Pick<Axis, 'windowMs' | 'width'>,
  spacing = minTickSpacing,
): number {
  return steps.find(step => (step * width) / windowMs >= spacing) ?? 24 * hour
}

/** Round times in the user's time zone, which is `offsetMs` ahead of UTC. */
export function ticksBetween(fromMs: number, toMs: number, stepMs: number, offsetMs = 0): number[] {
  const first = Math.ceil((fromMs + offsetMs) / stepMs)
  const last = Math.floor((toMs + offsetMs) / stepMs)
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, index) => {
    return (first + index) * stepMs - offsetMs
  })
}

/** The visible range after zooming to `windowMs` around `atMs`. */
export function zoomed({ fromMs, toMs }: Span, atMs: number, windowMs: number): Span {
  const share = (toMs - atMs) / (toMs - fromMs)
  const end = atMs + share * windowMs
  return { fromMs: end - windowMs, toMs: end }
}
