/** The diagram of a run up to the current step. Messages in flight end at the cursor, where they become choices. */
import type { Lesson, Position } from '@synod/cli/lab'
import { type ReactNode, useLayoutEffect, useRef } from 'react'
import { useSize } from '../../../hooks/size.ts'
import { Cross } from '../../../marks/arrow.tsx'
import { Choices } from '../choices.tsx'
import { barHeight, edgeY, type Geometry, geometryOf } from './geometry.ts'
import { Axis, BarView, Line, Outside, Silence } from './marks.tsx'
import type { Scene } from './scene.ts'

const flag = 'top-0 mt-2 whitespace-nowrap px-2.5 py-1 font-semibold text-paper'
const maxColumnWidth = 60
const minColumnWidth = 40

interface Props extends Position {
  readonly lesson: Lesson
  readonly scene: Scene
  /** The run that the reader is following. */
  readonly whole: Scene | undefined
  /** The choice that leads to the violation. */
  readonly next: number | undefined
  readonly take: (choice: number) => void
  /** The outcome for each machine, shown when the run is over. */
  readonly ends: readonly string[]
}

export function Diagram(props: Props): ReactNode {
  const { lesson, scene, whole, harm, isOver, steps } = props
  const [follow, { width }] = useSize()
  const plot = useRef<HTMLDivElement>(null)
  const isSmall = width < 600
  const names = isSmall ? 62 : 86
  const isDone = isOver || harm !== undefined
  // On a small screen, the choices are a list of their own.
  const side = isDone ? (isSmall ? 104 : 150) : isSmall ? 0 : 226
  const plotWidth = width - names - side
  const column = Math.max(
    minColumnWidth,
    Math.min(maxColumnWidth, plotWidth / (Math.max(scene.columns, 6) + 0.65)),
  )
  const geometry = geometryOf(scene, column, whole)
  const { nowX, height, lanes, axisY } = geometry
  // biome-ignore lint/correctness/useExhaustiveDependencies: the plot appears with the first width
  useLayoutEffect(() => {
    // Longer runs scroll, and the cursor stays in view.
    if (plot.current !== null) plot.current.scrollLeft = nowX
  }, [nowX, width])
  const colour = harm === undefined ? 'var(--ink)' : 'var(--bad)'
  const held = isOver && harm === undefined ? scene.held : undefined
  return (
    <div ref={follow} className="relative flex" style={{ height }}>
      <div className="shrink-0" style={{ width: names }}>
        {scene.lanes.map(({ machine }, place) => (
          <b
            key={machine}
            className="absolute left-0 font-semibold text-figure max-[600px]:text-body"
            style={{ top: (lanes[place]?.y ?? 0) + 1 }}
          >
            {machine}
          </b>
        ))}
      </div>
      {width > 0 && (
        <div
          ref={plot}
          className="relative min-w-0 shrink overflow-x-auto overflow-y-hidden"
          style={{ maxWidth: nowX + 8 }}
        >
          <svg width={nowX + 8} height={height} className="block" aria-hidden="true">
            {lanes.slice(0, -1).map(({ bottom }) => (
              <path key={bottom} d={`M0 ${bottom}H${nowX}`} stroke="var(--rule)" />
            ))}
            {scene.lanes.map((lane, place) => (
              <g key={lane.machine}>
                <path
                  d={`M${column / 2} ${(lanes[place]?.y ?? 0) + barHeight / 2}H${lane.death === undefined ? nowX : lane.death * column}`}
                  stroke="var(--rule2)"
                  strokeWidth="1.25"
                />
                {lane.bars.map(bar => (
                  <BarView key={bar.from} bar={bar} place={place} geometry={geometry} />
                ))}
              </g>
            ))}
            {scene.messages.map(message => (
              <Line key={`${message.flight.hash} ${message.sent}`} {...{ message, scene, geometry }} />
            ))}
            {scene.lanes.map(({ machine, silences, death, answers }, place) => {
              const y = lanes[place]?.y ?? 0
              return (
                <g key={machine}>
                  {silences.map(at => (
                    <Silence key={at} x={at * column} y={y} />
                  ))}
                  {answers.map(({ column: at, name }) => (
                    <Outside
                      key={`${at} ${name}`}
                      x={at * column}
                      y={edgeY(geometry, scene, place, at, place > 0)}
                      isAbove={place === 0}
                      name={name}
                    />
                  ))}
                  {death !== undefined && <Cross at={{ x: death * column, y: y + barHeight / 2 }} />}
                </g>
              )
            })}
            {held && (
              <path d={`M${held.column * column} 46V${axisY}`} stroke="var(--ink)" strokeWidth="1.5" />
            )}
            <path d={`M${nowX} 40V${axisY}`} stroke={colour} strokeWidth="1.75" />
            <path d={`M${nowX - 5} 34h10l-5 7Z`} fill={colour} />
            <Axis {...{ scene, geometry, steps }} />
          </svg>
          {held && (
            <span
              className={`absolute -translate-x-1/2 bg-ink ${flag}`}
              style={{ left: Math.min(held.column * column, nowX - 60) }}
            >
              {held.words}
            </span>
          )}
        </div>
      )}
      {harm !== undefined && (
        // The label ends at the cursor, unless it is too long.
        <div
          className="absolute top-0 left-0 flex w-max justify-end"
          style={{ minWidth: Math.min(names + nowX, width - side) }}
        >
          <span className={`bg-bad ${flag}`}>{harm}</span>
        </div>
      )}
      <div className="relative shrink-0" style={{ width: side }}>
        {isDone && <Outcomes {...props} geometry={geometry} />}
        {!isDone && !isSmall && <Choices {...props} geometry={geometry} />}
      </div>
      <span className="sr-only">{`${lesson.statement} The steps are listed below.`}</span>
    </div>
  )
}

function Outcomes({ scene, geometry, ends, harm }: Props & { readonly geometry: Geometry }): ReactNode {
  return scene.lanes.map(({ machine }, place) => (
    <b
      key={machine}
      className={`absolute left-3 font-semibold text-lead max-[600px]:text-body ${harm === undefined ? '' : 'text-bad'}`}
      style={{ top: (geometry.lanes[place]?.y ?? 0) + 1 }}
    >
      {ends[place]}
    </b>
  ))
}
