/** The scrolling content of the timeline: lanes, leader changes, partitions, faults and metric rows. */
import type { ReactNode } from 'react'
import { lookOf } from '../components/groups.tsx'
import { xOf as placeOf } from './axis.ts'
import { useTimeline } from './context.tsx'
import { curveOf, pointsOf, type RowName } from './figures.ts'
import { type Drawing, Lane } from './lane.tsx'
import { reach } from './layer.tsx'
import type { TimelineLayout } from './layout.ts'
import { groupsInTimeline, leadsIn, movesOf } from './leads.ts'

interface Props {
  readonly layout: TimelineLayout
  readonly rows: readonly RowName[]
}

const outageMs = 1_000

export function Marks({ layout, rows }: Props): ReactNode {
  const { axis, past, nowMs, edgeMs } = useTimeline()
  if (past === undefined) return null
  const { rightMs, windowMs } = axis
  const drawing: Drawing = {
    past,
    nowMs: nowMs(),
    drawn: { fromMs: rightMs - 1.1 * windowMs, toMs: rightMs + reach * windowMs },
    xOf: atMs => Math.round(placeOf(axis, atMs) * 10) / 10,
  }
  const shown = groupsInTimeline(past)
  const leads = leadsIn(past).filter(({ group }) => shown.includes(group))
  const loads = Object.keys(past.nodes).flatMap(node => pointsOf(past, { node }).map(({ value }) => value))
  const maxRequests = layout.isTall ? Math.max(5, ...loads) : undefined
  return (
    <svg
      width="1"
      height={layout.height}
      className="absolute top-0 left-0 overflow-visible"
      fill="none"
      aria-hidden="true"
    >
      <FaultMarks {...drawing} layout={layout} endX={drawing.xOf(edgeMs())} />
      {Object.entries(layout.lanes).map(([node, lane]) => (
        <Lane
          key={node}
          {...drawing}
          node={node}
          lane={lane}
          leaderThickness={layout.lead}
          leads={leads.filter(lead => lead.node === node)}
          maxRequests={maxRequests}
        />
      ))}
      {movesOf(leads).map(({ group, from, to }) => (
        <path
          key={`${group} ${to.atMs}`}
          d={`M${drawing.xOf(from.atMs)} ${layout.lanes[from.node]?.lines[group]}L${drawing.xOf(to.atMs)} ${layout.lanes[to.node]?.lines[group]}`}
          stroke={lookOf(past.groups[group]?.place ?? 0).colour}
          strokeWidth="1.25"
          // An unbroken line would look like a leader during an outage.
          strokeDasharray={to.atMs - from.atMs >= outageMs ? '1 4' : undefined}
        />
      ))}
      <CutMarks {...drawing} layout={layout} />
      {layout.rows.map(({ y, height }, place) => {
        const name = rows[place]
        return name === undefined ? null : (
          <Row key={name} {...drawing} name={name} top={y + 5} bottom={y + height} />
        )
      })}
    </svg>
  )
}

interface MarkProps extends Drawing {
  readonly layout: TimelineLayout
}

function CutMarks({ past, layout, drawn, xOf }: MarkProps): ReactNode {
  return Object.values(past.cuts).map(({ node, fromMs, toMs }) => {
    const lane = layout.lanes[node]
    if (lane === undefined) return null
    const line = (y: number) => `M${xOf(Math.max(fromMs, drawn.fromMs))} ${y}H${xOf(toMs ?? drawn.toMs)}`
    return (
      <path
        key={`${node} ${fromMs}`}
        d={line(lane.y + 1) + line(lane.y + lane.height - 1)}
        stroke={toMs === undefined ? 'var(--bad)' : 'var(--ink2)'}
        strokeWidth="2"
        strokeDasharray="6 3"
      />
    )
  })
}

/** Above the lanes: a bar while a fault is active, and a bracket for one that is over. */
const barY = 19.5
const letterWidth = 5.2

interface FaultProps extends MarkProps {
  /** The right edge of the chart, which no label crosses. */
  readonly endX: number
}

function FaultMarks({ past, layout, drawn, xOf, endX }: FaultProps): ReactNode {
  const labels: { readonly left: number; readonly right: number }[] = []
  // Active faults get their labels first, and then the newest.
  const faults = Object.entries(past.faults).sort(
    ([, one], [, other]) =>
      Number(other.toMs === undefined) - Number(one.toMs === undefined) || other.fromMs - one.fromMs,
  )
  const marks = faults.map(([id, { text, fromMs, toMs }]) => {
    const isNow = toMs === undefined
    const from = xOf(Math.max(fromMs, drawn.fromMs))
    const to = xOf(toMs ?? drawn.toMs)
    const label = text.replaceAll('|', ' | ')
    // Overlapping labels are omitted; the event history still lists their faults.
    const width = label.length * letterWidth + 8
    const left = Math.min(from, endX - width)
    const fits = labels.every(other => left >= other.right || left + width <= other.left)
    if (fits) labels.push({ left, right: left + width })
    return (
      <g key={id}>
        <path
          d={`M${from} ${barY}H${Math.max(to, from + 2)}`}
          stroke={isNow ? 'var(--bad)' : 'var(--ink3)'}
          strokeWidth={isNow ? 2 : 1.5}
        />
        {!isNow && (
          <path
            d={`M${from} ${barY}V${layout.axisY}M${to} ${barY}V${layout.axisY}`}
            stroke="var(--rule2)"
            strokeDasharray="1 3"
          />
        )}
        {fits && (
          <text
            x={left + 1}
            y="13.5"
            className="font-medium text-[10.5px] [font-stretch:85%]"
            fill={isNow ? 'var(--bad)' : 'var(--ink2)'}
          >
            {label}
          </text>
        )}
      </g>
    )
  })
  const oldest = faults.findLast(([, { toMs }]) => toMs === undefined)?.[1]
  if (oldest === undefined) return marks
  // The background is opaque, so it is drawn once, below all labels.
  const x = xOf(Math.max(oldest.fromMs, drawn.fromMs))
  return (
    <>
      <rect x={x} y="0" width={xOf(drawn.toMs) - x} height={layout.axisY} fill="var(--badwash)" />
      {marks}
    </>
  )
}

interface RowProps extends Drawing {
  readonly name: RowName
  readonly top: number
  readonly bottom: number
}

/** Makes small values look small. */
const minScale: Readonly<Record<RowName, number>> = {
  requests: 10,
  checkouts: 5,
  refused: 5,
  p99Ms: 20,
  waitMs: 2,
  inDoubt: 4,
}

function Row({ past, name, top, bottom, nowMs, xOf }: RowProps): ReactNode {
  const points = pointsOf(past, name)
  const max = Math.max(minScale[name], ...points.map(({ value }) => value))
  const { line, area } = curveOf(points, past.stepMs, nowMs, {
    xOf,
    yOf: value => bottom - 1 - (value / max) * (bottom - top - 1),
  })
  return (
    <>
      <path d={area} fill="var(--load)" />
      <path d={line} stroke="var(--ink2)" strokeWidth="1.25" strokeLinejoin="round" />
    </>
  )
}
