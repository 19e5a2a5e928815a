/** What is drawn of a run: bars, messages, silences and the axis of steps. */
import type { ReactNode } from 'react'
import { lookOf } from '../../../components/groups.tsx'
import { barHeight, edgeY, type Geometry, lineOf, outsideHeight } from './geometry.ts'
import { type Bar, isOpen, type Message, type Scene } from './scene.ts'

/** An answer stands beside its question. */
const answerShift = 12

interface BarProps {
  readonly bar: Bar
  readonly place: number
  readonly geometry: Geometry
}

export function BarView({ bar: { from, to, step, phase, isSaved }, place, geometry }: BarProps): ReactNode {
  const { colour } = lookOf(place)
  const { column, nowX, lanes } = geometry
  const y = lanes[place]?.y ?? 0
  const [left, right] = [from * column, to === undefined ? nowX : to * column]
  const hasRoom = right - left > step.length * 7 + 8
  return (
    <g>
      <rect
        x={left}
        y={y}
        width={right - left}
        height={barHeight}
        fill={phase === 'done' ? colour : 'var(--paper)'}
        stroke={colour}
        strokeWidth="1.5"
        strokeDasharray={phase === 'held' ? '4 2.5' : undefined}
      />
      {isSaved && <path d={`M${left} ${y - 4}v${barHeight + 8}`} stroke={colour} strokeWidth="2.5" />}
      {hasRoom && (
        <text
          x={left + 9}
          y={y + 16.5}
          className={`font-semibold text-[13px] ${phase === 'undone' ? 'line-through' : ''}`}
          fill={phase === 'done' ? 'var(--paper)' : colour}
        >
          {step}
        </text>
      )}
    </g>
  )
}

interface LineProps {
  readonly message: Message
  readonly scene: Scene
  readonly geometry: Geometry
}

export function Line({ message, scene, geometry }: LineProps): ReactNode {
  const { from, to, name, sent, arrived } = message
  const { column } = geometry
  if (from < 0)
    return (
      <Outside
        x={sent * column}
        y={edgeY(geometry, scene, to, sent, to > 0)}
        isAbove={to === 0}
        name={name}
        isQuestion
      />
    )
  const points = lineOf(geometry, scene, message)
  const hasArrived = arrived !== undefined
  const [start, second] = points
  const isStraight = points.length === 2
  const label = isStraight
    ? { x: (start?.[0] ?? 0) + 12, y: (start?.[1] ?? 0) + (from < to ? 15 : -8) }
    : { x: (second?.[0] ?? 0) + 5, y: (second?.[1] ?? 0) - 5 }
  return (
    <>
      <path
        d={`M${points.map(([x, y]) => `${x.toFixed(1)} ${y.toFixed(1)}`).join('L')}`}
        fill="none"
        stroke={hasArrived ? 'var(--ink)' : 'var(--ink3)'}
        strokeWidth={hasArrived ? 1.75 : 1.25}
        strokeLinejoin="round"
        markerEnd={hasArrived ? 'url(#lab-head)' : isOpen(message) ? 'url(#lab-open-head)' : undefined}
      />
      {hasArrived && (
        <text {...label} className="fill-ink2 text-[12px]" {...outlined}>
          {name}
        </text>
      )}
    </>
  )
}

/** Words on a line stay readable. */
const outlined = { stroke: 'var(--paper)', strokeWidth: 3, paintOrder: 'stroke' } as const

interface OutsideProps {
  readonly x: number
  /** Where it touches the machine's lane. */
  readonly y: number
  readonly isAbove: boolean
  readonly name: string
  /** From somebody outside; otherwise the answer. */
  readonly isQuestion?: boolean
}

/** What people outside ask, and what they are told. Those of the first machine stand above it. */
export function Outside({ x, y, isAbove, name, isQuestion = false }: OutsideProps): ReactNode {
  const far = isAbove ? y - outsideHeight : y + outsideHeight
  const shift = isQuestion ? 0 : answerShift
  return (
    <>
      <path
        d={isQuestion ? `M${x} ${far}V${y}` : `M${x + shift} ${y}V${far}`}
        stroke="var(--ink)"
        strokeWidth="1.75"
        markerEnd="url(#lab-head)"
      />
      <text
        x={isQuestion ? x - 5 : x + shift + 5}
        y={isAbove ? far + 9 : far - 2}
        textAnchor={isQuestion ? 'end' : 'start'}
        className={isQuestion ? 'fill-ink2 text-[12px]' : 'fill-ink font-semibold text-[12px]'}
        {...outlined}
      >
        {name}
      </text>
    </>
  )
}

/** Waited as long as it may, for nothing. */
export function Silence({ x, y }: { readonly x: number; readonly y: number }): ReactNode {
  return (
    <>
      <path d={`M${x - 25} ${y - 7}h22`} stroke="var(--ink)" strokeWidth="2.5" strokeDasharray="2.5 4" />
      <path d={`M${x} ${y - 12}v12`} stroke="var(--ink)" strokeWidth="2" />
    </>
  )
}

interface AxisProps {
  readonly scene: Scene
  readonly geometry: Geometry
  readonly steps: number
}

export function Axis({ scene, geometry: { column, axisY, nowX }, steps }: AxisProps): ReactNode {
  const x = steps * column
  const label = Math.min(x, nowX - 18)
  return (
    <>
      <path d={`M${column / 2} ${axisY}H${nowX}`} stroke="var(--rule2)" strokeWidth="1.25" />
      {Array.from({ length: scene.columns }, (_, at) => at + 1).map(at => (
        <g key={at}>
          <path d={`M${at * column} ${axisY}v5`} stroke="var(--rule2)" />
          {at < steps && (
            <text x={at * column} y={axisY + 18} textAnchor="middle" className="fill-ink2 text-[12px]">
              {at}
            </text>
          )}
        </g>
      ))}
      {steps > 0 && (
        <>
          <rect x={label - 26} y={axisY} width="52" height="20" fill="var(--ink)" />
          <text x={label} y={axisY + 14} textAnchor="middle" className="fill-paper font-semibold text-[12px]">
            step {steps}
          </text>
        </>
      )}
    </>
  )
}
