/** The messages, fsyncs and chosen slots of a request trace, on a lane for each node and group. */

import { type ReactNode, useMemo } from 'react'
import type { MessageMark } from '../../../shared/request-trace/marks.ts'
import { Arrow } from '../../marks/arrow.tsx'
import { Chosen, Fsync } from '../../marks/disk.tsx'
import { Figure, Plot } from '../../marks/figure.tsx'
import { LaneNames } from '../../marks/lane-names.tsx'
import { type PlacedLanes, placeLanes } from '../../marks/lanes.ts'
import type { HoveredMessage } from './hint.tsx'
import { Lanes } from './lanes.tsx'
import { labelsOf } from './message-labels.ts'
import { OfGroup, useColours } from './of-group.tsx'
import type { PartProps } from './part-props.ts'
import { withUnit } from './times.ts'

interface Props extends PartProps {
  readonly setHint: (hint: HoveredMessage | undefined) => void
}

export function Messages({ trace, scale, setHint }: Props): ReactNode {
  const { lanes, messages, moreMessages, fsyncs } = trace
  const placed = useMemo(() => placeLanes(lanes), [lanes])
  const leading = new Set(lanes.filter(({ leads }) => leads).map(({ id }) => id))
  const { height } = placed
  const lost = messages.filter(message => message.lost !== undefined).length
  return (
    <Figure
      caption={`${messages.length} messages (${lost} lost) and ${fsyncs.length} fsyncs`}
      height={height}
      rows={messages}
      columns={[
        {
          head: 'sent',
          cell: ({ sentMs }) => withUnit(sentMs),
          by: ({ sentMs }) => sentMs,
          align: 'right',
          className: 'w-20',
        },
        { head: 'latency', cell: latencyOf, align: 'right', className: 'w-20' },
        { head: 'message', cell: ({ words }) => words, className: 'pl-6' },
        { head: 'critical path', cell: ({ isCritical }) => (isCritical ? 'yes' : 'no') },
      ]}
    >
      <LaneNames placed={placed} size="text-lead" colourOf={useColours()} leading={leading} />
      <Plot width={scale.width} height={height}>
        <Lanes trace={trace} placed={placed} scale={scale} />
        <Marks trace={trace} placed={placed} scale={scale} setHint={setHint} />
      </Plot>
      {moreMessages > 0 && (
        <p className="absolute right-0 bottom-0 bg-paper text-ink3 text-label">
          {moreMessages} messages off the critical path are omitted
        </p>
      )}
    </Figure>
  )
}

function latencyOf({ sentMs, arrivedMs, lost }: MessageMark): string {
  if (arrivedMs !== undefined) return withUnit(arrivedMs - sentMs)
  return lost === undefined ? 'unknown' : 'lost'
}

function Marks({ trace, placed, scale, setHint }: Props & { readonly placed: PlacedLanes }): ReactNode {
  const { messages, fsyncs, choices } = trace
  const colourOf = useColours()
  const yOf = (lane: string) => placed.ys[lane] ?? 0
  const ends = ({ from, to, sentMs, arrivedMs }: MessageMark) => ({
    from: { x: scale.xOf(sentMs), y: yOf(from) },
    to: { x: scale.xOf(arrivedMs ?? sentMs + (scale.toMs - scale.fromMs) / 50), y: yOf(to) },
  })
  const labels = useMemo(() => labelsOf(trace, placed, scale), [trace, placed, scale])
  const sorted = messages.toSorted((one, other) => Number(one.isCritical) - Number(other.isCritical))
  return (
    <>
      {fsyncs.map(({ lane, group, slot, fromMs, toMs, isCritical }) => (
        <OfGroup key={`${lane} ${slot}`} group={group}>
          <Fsync
            fromX={scale.xOf(fromMs)}
            toX={scale.xOf(toMs)}
            y={yOf(lane)}
            colour={colourOf(group)}
            isFaint={!isCritical}
          />
        </OfGroup>
      ))}
      {sorted.map(message => {
        const { from, to } = ends(message)
        const { id, group, isCritical, arrivedMs, lost } = message
        return (
          <OfGroup key={id} group={group}>
            <Arrow
              from={from}
              to={to}
              colour={colourOf(group)}
              isFaint={!isCritical}
              end={arrivedMs !== undefined ? 'arrived' : lost === undefined ? 'unheard' : 'lost'}
            />
            <path
              d={`M${from.x} ${from.y}L${to.x} ${to.y}`}
              stroke="transparent"
              strokeWidth="10"
              onPointerEnter={() => setHint({ x: (from.x + to.x) / 2, y: Math.max(from.y, to.y), message })}
              onPointerLeave={() => setHint(undefined)}
            />
          </OfGroup>
        )
      })}
      {choices.map(({ lane, group, slot, atMs }) => (
        <OfGroup key={`${group} ${slot}`} group={group}>
          <Chosen x={scale.xOf(atMs)} y={yOf(lane)} colour={colourOf(group)} />
        </OfGroup>
      ))}
      {labels.map(({ text, x, y, anchor, isStrong }) => (
        <text
          key={`${text} ${x}`}
          x={x}
          y={y}
          textAnchor={anchor}
          fontSize="11.5"
          className={
            isStrong ? 'pointer-events-none fill-ink font-semibold' : 'pointer-events-none fill-ink2'
          }
        >
          {text}
        </text>
      ))}
    </>
  )
}
