/** The lanes of a request trace: thick and coloured where a node led the group. */

import type { ReactNode } from 'react'
import type { Lane } from '../../../shared/request-trace/marks.ts'
import { Arrow, Cross } from '../../marks/arrow.tsx'
import type { PlacedLanes } from '../../marks/lanes.ts'
import { useTimeline } from '../../timeline/context.tsx'
import { hatch } from '../../timeline/hatch.tsx'
import { downtimeIn, leadershipIn } from './leadership.ts'
import { clientLength } from './message-labels.ts'
import { OfGroup, useColours } from './of-group.tsx'
import type { PartProps } from './part-props.ts'

interface Props extends PartProps {
  readonly placed: PlacedLanes
}

export function Lanes({ trace, placed, scale }: Props): ReactNode {
  const { past } = useTimeline()
  const colourOf = useColours()
  const yOf = ({ id }: Lane) => placed.ys[id] ?? 0
  return (
    <>
      {trace.lanes.map(lane => (
        <OfGroup key={lane.id} group={lane.group}>
          <path d={`M0 ${yOf(lane)}H${scale.width}`} stroke="var(--rule2)" />
          {leadershipIn(past, trace, lane).map(({ fromMs, toMs }) => (
            <path
              key={fromMs}
              d={`M${scale.xOf(fromMs)} ${yOf(lane)}H${scale.xOf(toMs)}`}
              stroke={colourOf(lane.group)}
              strokeWidth="2"
            />
          ))}
        </OfGroup>
      ))}
      {downtimeIn(past, trace).map(({ node, fromMs, toMs }) => {
        const own = trace.lanes.filter(lane => lane.node === node).map(yOf)
        if (own.length === 0) return null
        const [x, y] = [scale.xOf(fromMs), Math.min(...own)]
        return (
          <g key={`${node} ${fromMs}`}>
            <rect
              x={x}
              y={y - 9}
              width={Math.max(0, scale.xOf(toMs) - x)}
              height={Math.max(...own) - y + 18}
              fill={hatch}
            />
            {fromMs > 0 && own.map(at => <Cross key={at} at={{ x, y: at }} />)}
          </g>
        )
      })}
      <Client trace={trace} y={placed.ys[`${trace.edge} gateway`] ?? 0} scale={scale} />
    </>
  )
}

const halfHead = 3.5

/** The request and response arrows at the gateway. */
function Client({ trace, y, scale }: Omit<Props, 'placed'> & { readonly y: number }): ReactNode {
  const { ending, tookMs } = trace
  const responseX = scale.xOf(tookMs)
  return (
    <>
      <Arrow from={{ x: halfHead, y: y - clientLength }} to={{ x: halfHead, y }} colour="var(--ink)" />
      {ending !== 'running' && (
        <Arrow from={{ x: responseX, y }} to={{ x: responseX, y: y - clientLength }} colour="var(--ink)" />
      )}
    </>
  )
}
