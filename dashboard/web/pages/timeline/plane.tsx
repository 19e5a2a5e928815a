/** The diagram's pointer area: the wheel zooms and pans, and dragging selects a range. */
import { type PointerEvent, type ReactNode, useRef, useState } from 'react'
import { useWheel, zoomPerPixel } from '../../hooks/wheel.ts'
import { gutter } from '../../marks/figure.tsx'
import { hoverTime } from '../../time-selection/hover.ts'
import type { Range } from './use-range.ts'

interface Props {
  readonly range: Range
  readonly timeAt: (x: number) => number
  readonly children: ReactNode
}

const clickTolerancePixels = 4

export function Plane({ range, timeAt, children }: Props): ReactNode {
  const place = useRef<HTMLDivElement>(null)
  const [pressed, press] = useState<number>()
  const [dragged, drag] = useState<number>()
  const xIn = (clientX: number) => clientX - (place.current?.getBoundingClientRect().left ?? 0)
  useWheel(place, ({ across, down, clientX }) => {
    const { clientWidth = 1 } = place.current ?? {}
    if (across !== 0) range.move((across * (range.toMs - range.fromMs)) / clientWidth)
    else range.zoom(timeAt(xIn(clientX)), zoomPerPixel ** down)
  })
  const end = ({ clientX }: PointerEvent) => {
    if (pressed !== undefined && Math.abs(xIn(clientX) - pressed) > clickTolerancePixels) {
      const [fromMs = 0, toMs = 0] = [timeAt(pressed), timeAt(xIn(clientX))].sort((one, other) => one - other)
      range.choose({ fromMs, toMs })
    }
    press(undefined)
    drag(undefined)
  }
  return (
    <div
      ref={place}
      className="absolute inset-y-0 right-0 cursor-crosshair touch-none select-none"
      style={{ left: gutter }}
      onPointerDown={({ currentTarget, pointerId, clientX }) => {
        currentTarget.setPointerCapture(pointerId)
        press(xIn(clientX))
      }}
      onPointerMove={({ clientX }) => {
        hoverTime(timeAt(xIn(clientX)))
        if (pressed !== undefined) drag(xIn(clientX))
      }}
      onPointerUp={end}
      onPointerLeave={() => hoverTime(undefined)}
    >
      {children}
      {pressed !== undefined && dragged !== undefined && (
        <div
          className="pointer-events-none absolute inset-y-0 border-ink border-x-[1.5px] bg-ink/5"
          style={{ left: Math.min(pressed, dragged), width: Math.abs(dragged - pressed) }}
        />
      )}
    </div>
  )
}
