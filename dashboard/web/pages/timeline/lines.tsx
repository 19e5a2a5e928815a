/** The lanes behind the messages: thick where the node led the group, hatched where it was down. */
import type { ReactNode } from 'react'
import type { PastView } from '../../../server/history/past.view.ts'
import { lookOf } from '../../components/groups.tsx'
import { Cross } from '../../marks/arrow.tsx'
import type { PlacedLanes } from '../../marks/lanes.ts'
import { hatch } from '../../timeline/hatch.tsx'
import type { OpenSpan, Span } from '../../timeline/spans.ts'

interface Props {
  readonly past: PastView
  readonly placed: PlacedLanes
  readonly range: Span
  /** The nodes whose recordings cover the range. */
  readonly recorded: readonly string[]
  readonly xOf: (atMs: number) => number
}

export function Lines({ past, placed, range, recorded, xOf }: Props): ReactNode {
  const { ys } = placed
  const isRecorded = (lane: string) => recorded.includes(lane.split(' ', 1)[0] ?? '')
  const isVisible = ({ fromMs, toMs = range.toMs }: OpenSpan) => fromMs <= range.toMs && toMs >= range.fromMs
  const place = ({ fromMs, toMs = range.toMs }: OpenSpan) => {
    return [xOf(Math.max(fromMs, range.fromMs)), xOf(Math.min(toMs, range.toMs))] as const
  }
  const leads = Object.values(past.leads).filter(isVisible)
  return (
    <>
      {Object.values(past.downs)
        .filter(isVisible)
        .map(down => {
          const own = Object.entries(ys).flatMap(([id, y]) => (id.startsWith(`${down.node} `) ? [y] : []))
          if (own.length === 0) return null
          const [x, end] = place(down)
          const y = Math.min(...own) - 14
          const height = Math.max(...own) - y + 14
          return (
            <rect
              key={`${down.node} ${down.fromMs}`}
              x={x}
              y={y}
              width={end - x}
              height={height}
              fill={hatch}
            />
          )
        })}
      {Object.entries(ys).map(([id, y]) => (
        <path
          key={id}
          d={`M${xOf(range.fromMs)} ${y}H${xOf(range.toMs)}`}
          stroke="var(--rule2)"
          strokeDasharray={isRecorded(id) ? undefined : '1 4'}
        />
      ))}
      {leads.map(lead => {
        const y = ys[`${lead.node} ${lead.group}`]
        if (y === undefined) return null
        const [x, end] = place(lead)
        const hasDied = lead.end === 'died' && lead.toMs !== undefined && lead.toMs <= range.toMs
        return (
          <g key={`${lead.group} ${lead.fromMs}`}>
            <path
              d={`M${x} ${y}H${end}`}
              stroke={lookOf(past.groups[lead.group]?.place ?? 0).colour}
              strokeWidth="3"
              strokeDasharray={isRecorded(lead.node) ? undefined : '2 4'}
            />
            {hasDied && <Cross at={{ x: end, y }} />}
          </g>
        )
      })}
    </>
  )
}
