/** The canvas of messages, fsyncs and chosen slots, and the tooltip of the hovered message. */
import { termLabel } from '@synod/cluster/recording'
import { type ReactNode, useEffect, useMemo, useRef, useState } from 'react'
import { messageText } from '../../../shared/request-trace/message-text.ts'
import { durationText } from '../../components/numbers.ts'
import { Arrow } from '../../marks/arrow.tsx'
import { paint, resolvedColours } from './paint.ts'
import { type ArrowMark, arrowAt, type Scene } from './scene.ts'

interface Props {
  readonly scene: Scene
  /** Returns a CSS colour, such as `var(--g1)`. */
  readonly colourOf: (group: string | undefined) => string
  readonly width: number
  readonly height: number
}

export function Marks({ scene, colourOf, width, height }: Props): ReactNode {
  const canvas = useRef<HTMLCanvasElement>(null)
  const [hovered, setHovered] = useState<ArrowMark>()
  const [isDark, setDark] = useState(false)
  useEffect(() => {
    const dark = matchMedia('(prefers-color-scheme: dark)')
    const update = () => setDark(dark.matches)
    update()
    dark.addEventListener('change', update)
    return () => dark.removeEventListener('change', update)
  }, [])
  // biome-ignore lint/correctness/useExhaustiveDependencies: the colours depend on the scheme
  const palette = useMemo(() => resolvedColours(colourOf), [colourOf, isDark])
  // biome-ignore lint/correctness/useExhaustiveDependencies: the canvas has the size of its place
  useEffect(() => {
    if (canvas.current !== null) paint(canvas.current, scene, palette)
  }, [scene, palette, width, height])
  const isVisible = hovered !== undefined && scene.arrows.includes(hovered)
  return (
    <div
      className="absolute inset-0"
      onPointerMove={event => {
        const { left, top } = event.currentTarget.getBoundingClientRect()
        setHovered(arrowAt(scene.arrows, { x: event.clientX - left, y: event.clientY - top }))
      }}
      onPointerLeave={() => setHovered(undefined)}
    >
      <canvas ref={canvas} className="absolute inset-0 size-full" />
      {isVisible && (
        <>
          <svg
            className="pointer-events-none absolute inset-0"
            width={width}
            height={height}
            aria-hidden="true"
          >
            <Arrow
              from={hovered.from}
              to={hovered.to}
              colour={colourOf(hovered.group)}
              end={hovered.message.arrivedMs === undefined ? 'lost' : 'arrived'}
            />
            <circle
              cx={(hovered.from.x + hovered.to.x) / 2}
              cy={(hovered.from.y + hovered.to.y) / 2}
              r="4.5"
              fill="var(--paper)"
              stroke="var(--ink)"
              strokeWidth="2"
            />
          </svg>
          <Hint arrow={hovered} within={width} />
        </>
      )}
    </div>
  )
}

const hintWidth = 280

function Hint({ arrow, within }: { readonly arrow: ArrowMark; readonly within: number }): ReactNode {
  const { from, to, message } = arrow
  const { type, sentMs, arrivedMs, slot, term } = message
  const left = Math.min(Math.max(0, (from.x + to.x) / 2 + 16), within - hintWidth)
  const ballot = term === undefined ? undefined : termLabel(term)
  const about = [slot === undefined ? undefined : `slot ${slot}`, ballot].filter(Boolean).join(', ')
  return (
    <div
      role="tooltip"
      className="pointer-events-none absolute z-20 rounded-node border border-ink bg-paper px-3 py-2"
      style={{ left, top: (from.y + to.y) / 2 + 12, width: hintWidth }}
    >
      {messageText(message)}
      <div className="mt-1 flex justify-between gap-3 text-ink2 text-label">
        <span>{arrivedMs === undefined ? 'never arrived' : `took ${durationText(arrivedMs - sentMs)}`}</span>
        <span>{about}</span>
        <code className="font-code">{type}</code>
      </div>
    </div>
  )
}
