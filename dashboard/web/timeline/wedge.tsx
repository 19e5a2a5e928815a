/** Connects a range of the timeline to the diagram that magnifies it. */
import type { ReactNode } from 'react'
import { createPortal } from 'react-dom'
import { gutter as diagramGutter } from '../marks/figure.tsx'
import { xOf } from './axis.ts'
import { useTimeline } from './context.tsx'
import { gutter } from './layout.ts'
import type { Span } from './spans.ts'

const height = 22
const pageMargin = 24
/** Where the axis of a diagram starts in the window. */
const left = pageMargin + diagramGutter

interface Props extends Span {
  /** The width of the diagram's axis. */
  readonly width: number
}

export function Wedge({ fromMs, toMs, width }: Props): ReactNode {
  const { isFollowing, axis, slot } = useTimeline()
  const isVisible = fromMs >= axis.rightMs - axis.windowMs && toMs <= axis.rightMs
  // A scrolling timeline has no fixed position to point at.
  if (isFollowing || !isVisible || slot === null) return null
  const x = (atMs: number) => gutter + axis.width + xOf(axis, atMs)
  return createPortal(
    <svg width="100%" height={height} className="block" aria-hidden="true">
      <path
        d={`M${left} 1H${left + width}L${x(toMs)} ${height}H${x(fromMs)}Z`}
        fill="var(--wash)"
        stroke="var(--rule2)"
      />
      <path d={`M${left} 1H${left + width}`} stroke="var(--ink)" strokeWidth="1.5" />
    </svg>,
    slot,
  )
}
