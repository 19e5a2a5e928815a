import { type ReactNode, useState } from 'react'
import { clickTolerancePixels } from './layout.ts'

interface Props {
  readonly isOpen: boolean
  readonly open: (isOpen: boolean) => void
}

/** The timeline's upper edge. Dragging it shows or hides the metric rows. */
export function Edge({ isOpen, open }: Props): ReactNode {
  const [fromY, setFromY] = useState<number>()
  return (
    <button
      type="button"
      aria-label={isOpen ? 'Collapse the timeline' : 'Expand the timeline'}
      aria-expanded={isOpen}
      className="group absolute inset-x-0 -top-3 h-6 cursor-row-resize"
      onPointerDown={event => {
        event.stopPropagation()
        event.currentTarget.setPointerCapture(event.pointerId)
        setFromY(event.clientY)
      }}
      onPointerMove={event => {
        event.stopPropagation()
        if (fromY !== undefined && Math.abs(event.clientY - fromY) > 2 * clickTolerancePixels)
          open(event.clientY < fromY)
      }}
      onPointerUp={event => {
        event.stopPropagation()
        if (fromY !== undefined && Math.abs(event.clientY - fromY) <= clickTolerancePixels) open(!isOpen)
        setFromY(undefined)
      }}
      onKeyDown={event => {
        if (event.key === 'Enter') open(!isOpen)
      }}
    >
      <span className="absolute inset-x-0 top-2.5 h-1 group-hover:bg-rule2" />
    </button>
  )
}
