/** Joins a part of the score to the picture that it became. */
import type { ReactNode } from 'react'
import { createPortal } from 'react-dom'
import { xOf } from './axis.ts'
import { useScore } from './context.tsx'
import { gutter } from './layout.ts'
import type { Span } from './spans.ts'

const height = 22

interface Props extends Span {
  /** Where the picture's axis begins in the window, and how wide it is. */
  readonly left: number
  readonly width: number
}

export function Wedge({ fromMs, toMs, left, width }: Props): ReactNode {
  const { isFollowing, axis, slot } = useScore()
  const isInSight = fromMs >= axis.rightMs - axis.windowMs && toMs <= axis.rightMs
  // A score that moves with time has no fixed place to point at.
  if (isFollowing || !isInSight || slot === null) return null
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
