/** The lines that messages travel between: thick and coloured where a node led the group. */
import type { ReactNode } from 'react'
import type { Lane } from '../../../shared/request-trace/marks.ts'
import type { Story } from '../../../shared/request-trace/request-trace.ts'
import { Arrow, Cross } from '../../marks/arrow.tsx'
import type { PlacedLanes } from '../../marks/lanes.ts'
import type { TimeScale } from '../../marks/time-scale.ts'
import { useScore } from '../../timeline/context.tsx'
import { hatch } from '../../timeline/hatch.tsx'
import { downsIn, ledIn } from './leadership.ts'
import { clientLength } from './message-labels.ts'
import { OfGroup, useColours } from './of-group.tsx'

interface Props {
  readonly story: Story
  readonly placed: PlacedLanes
  readonly scale: TimeScale
}

export function Lanes({ story, placed, scale }: Props): ReactNode {
  const { past } = useScore()
  const colourOf = useColours()
  const yOf = ({ id }: Lane) => placed.ys[id] ?? 0
  return (
    <>
      {story.lanes.map(lane => (
        <OfGroup key={lane.id} group={lane.group}>
          <path d={`M0 ${yOf(lane)}H${scale.width}`} stroke="var(--rule2)" />
          {ledIn(past, story, lane).map(({ fromMs, toMs }) => (
            <path
              key={fromMs}
              d={`M${scale.xOf(fromMs)} ${yOf(lane)}H${scale.xOf(toMs)}`}
              stroke={colourOf(lane.group)}
              strokeWidth="2"
            />
          ))}
        </OfGroup>
      ))}
      {downsIn(past, story).map(({ node, fromMs, toMs }) => {
        const own = story.lanes.filter(lane => lane.node === node).map(yOf)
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
      <Client story={story} y={placed.ys[`${story.edge} gateway`] ?? 0} scale={scale} />
    </>
  )
}

const halfHead = 3.5

/** The request arrives at a gateway, and its answer leaves there. */
function Client({ story, y, scale }: Omit<Props, 'placed'> & { readonly y: number }): ReactNode {
  const { ending, tookMs } = story
  const answeredX = scale.xOf(tookMs)
  return (
    <>
      <Arrow from={{ x: halfHead, y: y - clientLength }} to={{ x: halfHead, y }} colour="var(--ink)" />
      {ending !== 'running' && (
        <Arrow from={{ x: answeredX, y }} to={{ x: answeredX, y: y - clientLength }} colour="var(--ink)" />
      )}
    </>
  )
}
