/** A page's own row above the timeline, on the same axis: requests as dots, commits as bars. */
import type { ReactNode } from 'react'
import { createPortal } from 'react-dom'
import { xOf } from './axis.ts'
import { useTimeline } from './context.tsx'
import { Layer } from './layer.tsx'
import { column, gutter } from './layout.ts'

interface Props {
  readonly height: number
  /** Right of the plot. */
  readonly aside?: ReactNode
  /** SVG content. `x` converts a time to pixels. */
  readonly children: (x: (atMs: number) => number) => ReactNode
}

export function TimelineRow({ height, aside, children }: Props): ReactNode {
  const { axis, slot } = useTimeline()
  if (slot === null) return null
  return createPortal(
    <div className="relative border-rule border-b" style={{ height }}>
      <div className="absolute inset-y-0 overflow-hidden" style={{ left: gutter, right: column }}>
        <Layer>
          <svg width="1" height={height} className="overflow-visible" aria-hidden="true">
            {children(atMs => xOf(axis, atMs))}
          </svg>
        </Layer>
      </div>
      <div className="absolute inset-y-0 right-6" style={{ width: column - 36 }}>
        {aside}
      </div>
    </div>,
    slot,
  )
}
