/** Connects a range of the timeline to the diagram that magnifies it. */
import type { ReactNode } from 'react'
import { createPortal } from 'react-dom'
import { xOf } from './axis.ts'
import { useTimeline } from './context.tsx'
import { gutter } from './layout.ts'
import type { Span } from './spans.ts'

const height = 22

interface Props extends Span {
  /** The position and width of the diagram's axis in the window. */
  readonly left: number
  readonly width: number
}

export function Wedge({ fromMs, toMs, left, width }: Props): ReactNode {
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
