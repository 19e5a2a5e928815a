/** A node's lane in the timeline: a line for each group, thick where the node is the leader. */
import type { ReactNode } from 'react'
import type { PastView } from '../../server/history/past.view.ts'
import { lookOf } from '../components/groups.tsx'
import { coverageOf, curveOf, pointsOf } from './figures.ts'
import { badHatch, hatch } from './hatch.tsx'
import type { Lane as Place } from './layout.ts'
import type { Lead } from './leads.ts'
import { clip, inside, type OpenSpan, type Span, without } from './spans.ts'

export interface Drawing {
  readonly past: PastView
  readonly nowMs: number
  readonly drawn: Span
  readonly xOf: (atMs: number) => number
}

interface Props extends Drawing {
  readonly node: string
  readonly lane: Place
  readonly leaderThickness: number
  readonly leads: readonly Lead[]
  /** The scale of the request rate behind the lines, which is not drawn without it. */
  readonly maxRequests?: number | undefined
}

/** Samples stop slightly before downtime, and resume slightly after it. */
const downtimeMarginMs = 3_000
const loadShare = 0.6

export function Lane(props: Props): ReactNode {
  const { past, node, lane, leaderThickness, leads, maxRequests, nowMs, drawn, xOf } = props
  const spanOf = (span: OpenSpan) => clip(drawn, span)
  const points = pointsOf(past, { node })
  const coverage = coverageOf(points, past.stepMs, nowMs, drawn.toMs)
  const downs = Object.values(past.downs).filter(down => down.node === node)
  const off = downs.map(spanOf)
  const gaps = coverage.gaps.flatMap(gap =>
    without(
      gap,
      off.map(({ fromMs, toMs }) => ({ fromMs: fromMs - downtimeMarginMs, toMs: toMs + downtimeMarginMs })),
    ),
  )
  const known = coverage.span === undefined ? [] : without(spanOf(coverage.span), [...off, ...gaps])
  const lines = Object.entries(lane.lines).filter(([group]) => past.groups[group]?.members.includes(node))
  const follows = (spans: readonly Span[]) =>
    spans.flatMap(({ fromMs, toMs }) => lines.map(([, y]) => `M${xOf(fromMs)} ${y}H${xOf(toMs)}`)).join('')
  const bottom = lane.y + lane.height
  return (
    <g>
      {maxRequests !== undefined && (
        <path
          d={
            curveOf(points, past.stepMs, nowMs, {
              xOf,
              yOf: value => bottom - (value / maxRequests) * lane.height * loadShare,
            }).area
          }
          fill="var(--load)"
        />
      )}
      {downs.map(down => {
        const { fromMs, toMs } = spanOf(down)
        const isNow = down.toMs === undefined && down.kind !== 'stopped' && down.kind !== 'starting'
        return (
          <rect
            key={`${down.kind} ${down.fromMs}`}
            x={xOf(fromMs)}
            y={lane.y + 1}
            width={Math.max(0, xOf(toMs) - xOf(fromMs))}
            height={lane.height - 2}
            fill={isNow ? badHatch : hatch}
          />
        )
      })}
      <path d={follows(known)} stroke="var(--rule2)" />
      <path d={follows(gaps)} stroke="var(--rule2)" strokeDasharray="1 4" />
      {leads.map(lead => (
        <LeadLine
          key={`${lead.group} ${lead.fromMs}`}
          lead={lead}
          place={past.groups[lead.group]?.place ?? 0}
          y={lane.lines[lead.group] ?? lane.y}
          leaderThickness={leaderThickness}
          span={spanOf(lead)}
          gaps={gaps}
          xOf={xOf}
        />
      ))}
    </g>
  )
}

interface LeadProps {
  readonly lead: Lead
  readonly place: number
  readonly y: number
  readonly leaderThickness: number
  readonly span: Span
  readonly gaps: readonly Span[]
  readonly xOf: (atMs: number) => number
}

function LeadLine({ lead, place, y, leaderThickness, span, gaps, xOf }: LeadProps): ReactNode {
  const { colour, isStriped } = lookOf(place)
  const path = (spans: readonly Span[]) =>
    spans.map(({ fromMs, toMs }) => `M${xOf(fromMs)} ${y}H${xOf(toMs)}`).join('')
  const solid = path(without(span, gaps))
  const end = xOf(lead.toMs ?? span.toMs)
  const size = leaderThickness === 3 ? 2.5 : 3
  return (
    <>
      <path d={solid} stroke={colour} strokeWidth={leaderThickness} />
      {isStriped && <path d={solid} stroke="var(--paper)" strokeWidth={leaderThickness / 3} />}
      <path
        d={path(inside(span, gaps))}
        stroke={colour}
        strokeWidth={leaderThickness}
        strokeDasharray="2 4"
      />
      {lead.end === 'died' && (
        <path
          d={`M${end - size} ${y - size}l${2 * size} ${2 * size}m0 ${-2 * size}l${-2 * size} ${2 * size}`}
          stroke="var(--bad)"
          strokeWidth="1.75"
        />
      )}
      {lead.end === 'no majority' && (
        <path d={`M${end} ${y - size - 1}v${2 * size + 2}`} stroke="var(--bad)" strokeWidth="2" />
      )}
    </>
  )
}
