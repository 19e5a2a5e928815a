/** A node in the score: a line for each group, thick where the node leads it. */
import type { ReactNode } from 'react'
import type { PastView } from '../../server/history/past.view.ts'
import { lookOf } from '../components/groups.tsx'
import { curveOf, heardIn, pointsOf } from './figures.ts'
import { badHatch, hatch } from './hatch.tsx'
import type { Lane as Place } from './layout.ts'
import type { Lead } from './leads.ts'
import { inside, type Span, without } from './spans.ts'

export interface Drawing {
  readonly past: PastView
  readonly nowMs: number
  /** The part that is drawn. */
  readonly drawn: Span
  readonly xOf: (atMs: number) => number
}

interface Props extends Drawing {
  readonly node: string
  readonly lane: Place
  /** How thick a lead is. */
  readonly thick: number
  readonly leads: readonly Lead[]
  /** For the requests behind the lines. Left out: they are not drawn. */
  readonly mostRequests?: number | undefined
}

/** The last line before an end, and the first after it, are not from the very moment. */
const aroundDownMs = 3_000
const loadShare = 0.6

export function Lane(props: Props): ReactNode {
  const { past, node, lane, thick, leads, mostRequests, nowMs, drawn, xOf } = props
  const spanOf = ({
    fromMs,
    toMs = drawn.toMs,
  }: {
    readonly fromMs: number
    readonly toMs?: number
  }): Span => {
    return { fromMs: Math.max(fromMs, drawn.fromMs), toMs: Math.min(toMs, drawn.toMs) }
  }
  const points = pointsOf(past, { node })
  const heard = heardIn(points, past.stepMs, nowMs, drawn.toMs)
  const downs = Object.values(past.downs).filter(down => down.node === node)
  const off = downs.map(spanOf)
  const gaps = heard.gaps.flatMap(gap =>
    without(
      gap,
      off.map(({ fromMs, toMs }) => ({ fromMs: fromMs - aroundDownMs, toMs: toMs + aroundDownMs })),
    ),
  )
  const known = heard.span === undefined ? [] : without(spanOf(heard.span), [...off, ...gaps])
  const lines = Object.entries(lane.lines).filter(([group]) => past.groups[group]?.members.includes(node))
  const follows = (spans: readonly Span[]) =>
    spans.flatMap(({ fromMs, toMs }) => lines.map(([, y]) => `M${xOf(fromMs)} ${y}H${xOf(toMs)}`)).join('')
  const bottom = lane.y + lane.height
  return (
    <g>
      {mostRequests !== undefined && (
        <path
          d={
            curveOf(points, past.stepMs, nowMs, {
              xOf,
              yOf: value => bottom - (value / mostRequests) * lane.height * loadShare,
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
          thick={thick}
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
  readonly thick: number
  readonly span: Span
  readonly gaps: readonly Span[]
  readonly xOf: (atMs: number) => number
}

function LeadLine({ lead, place, y, thick, span, gaps, xOf }: LeadProps): ReactNode {
  const { colour, isStriped } = lookOf(place)
  const path = (spans: readonly Span[]) =>
    spans.map(({ fromMs, toMs }) => `M${xOf(fromMs)} ${y}H${xOf(toMs)}`).join('')
  const solid = path(without(span, gaps))
  const end = xOf(lead.toMs ?? span.toMs)
  const size = thick === 3 ? 2.5 : 3
  return (
    <>
      <path d={solid} stroke={colour} strokeWidth={thick} />
      {isStriped && <path d={solid} stroke="var(--paper)" strokeWidth={thick / 3} />}
      <path d={path(inside(span, gaps))} stroke={colour} strokeWidth={thick} strokeDasharray="2 4" />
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
