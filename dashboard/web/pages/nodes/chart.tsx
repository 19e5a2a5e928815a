/** One metric of a node over time. Time without records is hatched, and no line crosses it. */
import { type ReactNode, useState } from 'react'
import type { Metric } from '../../../server/nodes/history.ts'
import type { NodeHistory } from '../../../server/nodes/nodes.view.ts'
import { timeOfDay } from '../../components/numbers.ts'
import { useSize } from '../../hooks/size.ts'
import { stepOf, ticksBetween } from '../../timeline/axis.ts'

interface Props {
  readonly title: string
  readonly metric: Metric
  readonly format: (value: number) => string
  readonly history: NodeHistory
}

const height = 80
const minTickSpacing = 56
/** The newest records take this long to arrive. */
const delayMs = 4_000

export function Chart({ title, metric, format, history }: Props): ReactNode {
  const [plot, { width }] = useSize()
  const [pointerX, setPointerX] = useState<number>()
  const { fromMs, toMs } = history
  const windowMs = toMs - fromMs
  const xOf = (atMs: number): number => ((atMs - fromMs) * width) / windowMs
  const points = Object.values(history.samples)
    .flatMap(({ atMs, periodMs, [metric]: value }) =>
      value === undefined ? [] : [{ atMs, periodMs, value, x: xOf(atMs) }],
    )
    .sort((one, other) => one.atMs - other.atMs)
  const top = axisMaximum(Math.max(0, ...points.map(({ value }) => value)))
  const yOf = (value: number): number => height * (1 - value / top)
  const [hovered] =
    pointerX === undefined
      ? []
      : points.toSorted((one, other) => Math.abs(one.x - pointerX) - Math.abs(other.x - pointerX))
  const shown = hovered ?? points.at(-1)
  const tickMs = Math.max(60_000, stepOf({ windowMs, width }, minTickSpacing))
  const ticks = ticksBetween(fromMs, toMs, tickMs, -60_000 * new Date(toMs).getTimezoneOffset())
  return (
    <figure aria-label={title} className="min-w-0">
      <figcaption className="flex justify-between gap-2">
        <span className="font-medium">{title}</span>
        <span className="text-ink2">
          {shown ? `${format(shown.value)} at ${timeOfDay(shown.atMs)}` : 'not recorded'}
        </span>
      </figcaption>
      <div
        ref={plot}
        className="relative mt-3 mb-5 ml-14"
        style={{ height }}
        onPointerMove={event => setPointerX(event.clientX - event.currentTarget.getBoundingClientRect().left)}
        onPointerLeave={() => setPointerX(undefined)}
      >
        {(points.length === 0 ? [[fromMs, toMs] as const] : gapsIn(history)).map(([from, to]) => (
          <div
            key={from}
            className="hatched absolute inset-y-0 min-w-px opacity-50"
            style={{ left: xOf(from), width: xOf(to) - xOf(from) }}
          />
        ))}
        <svg aria-hidden="true" className="absolute inset-0 size-full overflow-visible fill-ink2 text-label">
          {(points.length === 0 ? [0] : [0, top / 2, top]).map(value => (
            <g key={value} transform={`translate(0 ${yOf(value)})`}>
              <line x2={width} className={value === 0 ? 'stroke-edge' : 'stroke-rule'} />
              <text x="-6" textAnchor="end" dominantBaseline="middle">
                {format(value)}
              </text>
            </g>
          ))}
          {ticks.map(atMs => (
            <g key={atMs} transform={`translate(${xOf(atMs)} ${height})`}>
              <line y2="4" className="stroke-edge" />
              <text y="16" textAnchor="middle">
                {timeOfDay(atMs).slice(0, 5)}
              </text>
            </g>
          ))}
          {[...Map.groupBy(points, ({ periodMs }) => periodMs)].map(([periodMs, own]) => (
            // `h0` draws a single sample as a dot.
            <path
              key={periodMs}
              d={`M${own.map(({ x, value }) => `${x} ${yOf(value)}`).join('L')}h0`}
              className="fill-none stroke-ink"
              strokeWidth={own.length === 1 ? 3 : 1.5}
              strokeLinecap="round"
              strokeLinejoin="round"
            />
          ))}
          {hovered && <circle cx={hovered.x} cy={yOf(hovered.value)} r="3" className="fill-ink" />}
        </svg>
      </div>
    </figure>
  )
}

/** A round number whose half is round, too. */
function axisMaximum(value: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, value)))
  return ([2, 4, 6, 8].find(factor => factor * power >= value) ?? 10) * power
}

function gapsIn({ samples, fromMs, toMs }: NodeHistory): (readonly [number, number])[] {
  const gaps: (readonly [number, number])[] = []
  let coveredMs = fromMs
  for (const { atMs, periodMs } of Object.values(samples).sort((one, other) => one.atMs - other.atMs)) {
    if (periodMs > coveredMs) gaps.push([coveredMs, periodMs])
    coveredMs = atMs
  }
  return toMs - coveredMs > delayMs ? [...gaps, [coveredMs, toMs]] : gaps
}
