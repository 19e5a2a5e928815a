/** The timeline's pointer area: a click selects a time, dragging selects a range, and the wheel zooms and pans. */
import { type PointerEvent, type ReactNode, useEffect, useRef, useState } from 'react'
import { timeOfDay } from '../components/numbers.ts'
import { useWheel, zoomPerPixel } from '../hooks/wheel.ts'
import { hoverTime } from '../time-selection/hover.ts'
import { useTimeline } from './context.tsx'
import { Edge } from './edge.tsx'
import { clickTolerancePixels, column, gutter } from './layout.ts'

interface Props {
  readonly height: number
  readonly isOpen: boolean
  readonly open: (isOpen: boolean) => void
  readonly children: ReactNode
}

export function Plot({ height, isOpen, open, children }: Props): ReactNode {
  const { axis, setWidth, edgeMs, selection, zoom, move } = useTimeline()
  const place = useRef<HTMLDivElement>(null)
  const [pressedMs, press] = useState<number>()
  const [draggedMs, drag] = useState<number>()
  const timeAt = (clientX: number) => {
    const { right = 0 } = place.current?.getBoundingClientRect() ?? {}
    return edgeMs() - ((right - clientX) * axis.windowMs) / axis.width
  }
  useEffect(() => {
    const element = place.current
    if (element === null) return
    const observer = new ResizeObserver(() => setWidth(Math.max(1, Math.round(element.clientWidth))))
    observer.observe(element)
    return () => observer.disconnect()
  }, [setWidth])
  useWheel(place, ({ across, down, clientX }) => {
    if (across !== 0) move((across * axis.windowMs) / axis.width)
    else zoom(zoomPerPixel ** down, timeAt(clientX))
  })
  const end = (event: PointerEvent) => {
    const atMs = timeAt(event.clientX)
    if (pressedMs !== undefined) {
      const from = Math.round(Math.min(pressedMs, atMs))
      const to = Math.round(Math.max(pressedMs, atMs))
      const isClick = ((to - from) * axis.width) / axis.windowMs <= clickTolerancePixels
      selection.show(isClick ? { at: Math.round(pressedMs) } : { from, to })
    }
    press(undefined)
    drag(undefined)
  }
  return (
    <div className="absolute top-0" style={{ left: gutter, right: column, height }}>
      <div
        ref={place}
        role="slider"
        aria-label="Timeline position"
        aria-valuetext={selection.isLive ? 'now' : timeOfDay(selection.query.at ?? 0)}
        aria-valuenow={selection.query.at ?? 0}
        tabIndex={0}
        className="absolute inset-0 cursor-crosshair touch-none select-none"
        onPointerDown={event => {
          if (event.button !== 0) return
          event.currentTarget.setPointerCapture(event.pointerId)
          press(timeAt(event.clientX))
        }}
        onPointerMove={event => {
          hoverTime(timeAt(event.clientX))
          if (pressedMs !== undefined) drag(timeAt(event.clientX))
        }}
        onPointerUp={end}
        onPointerCancel={() => press(undefined)}
        onPointerLeave={() => hoverTime(undefined)}
      >
        {children}
        {pressedMs !== undefined && draggedMs !== undefined && (
          <Dragged
            from={((Math.min(pressedMs, draggedMs) - edgeMs()) * axis.width) / axis.windowMs}
            width={(Math.abs(draggedMs - pressedMs) * axis.width) / axis.windowMs}
          />
        )}
      </div>
      <Edge isOpen={isOpen} open={open} />
    </div>
  )
}

/** `from`: pixels from the right edge. */
function Dragged({ from, width }: { readonly from: number; readonly width: number }): ReactNode {
  return (
    <div
      className="pointer-events-none absolute inset-y-0 border-ink border-x-[1.5px] bg-ink/5"
      style={{ left: `calc(100% + ${from}px)`, width }}
    />
  )
}
