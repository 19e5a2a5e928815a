/** The diagram of a time slice: a lane for each node and group, and the messages between them. */

import type { SliceMessage, TimeSlice } from '@synod/cluster/recording'
import { type ReactNode, useMemo } from 'react'
import type { PastView } from '../../../server/history/past.view.ts'
import { coloursOf } from '../../components/groups.tsx'
import { counted, digits, durationText, exactTime } from '../../components/numbers.ts'
import type { Column } from '../../components/table.tsx'
import { useSize } from '../../hooks/size.ts'
import { Figure, gutter } from '../../marks/figure.tsx'
import { LaneNames } from '../../marks/lane-names.tsx'
import { Wedge } from '../../timeline/wedge.tsx'
import { Axis, axisHeight } from './axis.tsx'
import { HoverCursor, LandmarkCursors } from './cursors.tsx'
import { outlineIn, placedLanes, scaleFor } from './drawing.ts'
import { landmarksIn } from './landmarks.ts'
import { Lines } from './lines.tsx'
import { Marks } from './marks.tsx'
import { Plane } from './plane.tsx'
import { maxRangeMs } from './range.ts'
import { laneMarksOf, sceneOf } from './scene.ts'
import type { Range } from './use-range.ts'

interface Props {
  readonly past: PastView
  readonly slice: TimeSlice
  readonly range: Range
  /** The groups to show, in order. */
  readonly groups: readonly string[]
}

const top = 46
/** The durations of gaps are written between the last lane and the axis. */
const gapLabelHeight = 12

export function Picture(props: Props): ReactNode {
  const { past, slice, range } = props
  const [ref, size] = useSize()
  const width = Math.max(1, size.width - gutter)
  const { zeroMs, placed, landmarks, scale, xOf, scene, colourOf } = useDrawing(props, width)
  const height = placed.height + gapLabelHeight
  const { messages, fsyncs, oneIn, leftOut, unsent, errorMs, recorded } = slice
  const written = fsyncs.reduce((sum, { count }) => sum + count, 0)
  const lacking = lackingIn(past, recorded, range)
  const isLong = range.toMs - range.fromMs > maxRangeMs
  const hasPeers = Object.keys(past.nodes).length > 1
  return (
    <div ref={ref}>
      {size.width > 0 && (
        <>
          <Figure
            caption={`${messages.length} messages and ${written} fsyncs in ${durationText(range.toMs - range.fromMs)}`}
            height={top + height + axisHeight}
            rows={messages}
            columns={columns}
          >
            <div className="absolute inset-x-0" style={{ top, height }}>
              <div className="absolute inset-x-0 top-0 -bottom-px border-rule border-y" />
              <LaneNames placed={placed} size="text-figure" colourOf={colourOf} />
              <Plane range={range} timeAt={x => zeroMs + scale.timeAt(x)}>
                <svg width={width} height={height} className="absolute" aria-hidden="true" fill="none">
                  <Lines past={past} placed={placed} range={range} recorded={recorded} xOf={xOf} />
                </svg>
                <Marks scene={scene} colourOf={colourOf} width={width} height={height} />
                {scene.arrows.length === 0 && (isLong || hasPeers) && <EmptyNotice isLong={isLong} />}
              </Plane>
            </div>
            <div className="pointer-events-none absolute inset-y-0" style={{ left: gutter, width }}>
              <LandmarkCursors landmarks={landmarks} xOf={xOf} width={width} height={top + height} />
              <Axis scale={scale} zeroMs={zeroMs} top={top + height} errorMs={errorMs} />
              <HoverCursor range={range} xOf={xOf} top={top} height={height} />
            </div>
          </Figure>
          {(oneIn > 1 || unsent > 0 || lacking.length > 0) && (
            <p className="text-ink2 text-label">
              {oneIn > 1 && `Showing 1 in ${counted(oneIn, 'message')}; ${digits(leftOut)} omitted. `}
              {unsent > 0 &&
                `${counted(unsent, 'more message')} arrived with no recorded send in this range. `}
              {lacking.length > 0 && `The recording of ${lacking.join(' and ')} no longer covers this range.`}
            </p>
          )}
          <Wedge fromMs={range.fromMs} toMs={range.toMs} width={width} />
        </>
      )}
    </div>
  )
}

/** Nodes that were running, but whose records of this range have been overwritten. */
function lackingIn({ nodes, downs }: PastView, recorded: readonly string[], { fromMs }: Range): string[] {
  return Object.keys(nodes).filter(node => {
    const isDown = Object.values(downs).some(down => {
      return down.node === node && down.fromMs <= fromMs && (down.toMs ?? fromMs) >= fromMs
    })
    return !isDown && !recorded.includes(node)
  })
}

function useDrawing({ past, slice, range, groups }: Props, width: number) {
  const { fromMs, toMs } = range
  const { nodes, groups: known, events } = past
  const placed = useMemo(
    () => placedLanes({ nodes, groups: known }, slice, groups),
    [nodes, known, slice, groups],
  )
  const landmarks = useMemo(
    () => landmarksIn({ events }, slice, { fromMs, toMs }),
    [events, slice, fromMs, toMs],
  )
  const zeroMs = landmarks[0]?.atMs ?? fromMs
  const outline = useMemo(() => outlineIn(slice), [slice])
  const { scale, xOf } = useMemo(() => {
    return scaleFor(
      outline,
      landmarks.map(({ atMs }) => atMs),
      { fromMs, toMs },
      zeroMs,
      width,
    )
  }, [outline, landmarks, fromMs, toMs, zeroMs, width])
  const notation = useMemo(() => laneMarksOf(slice, placed), [slice, placed])
  const scene = useMemo(() => sceneOf(notation, xOf, { fromMs, toMs }), [notation, xOf, fromMs, toMs])
  const colourOf = useMemo(() => coloursOf(known), [known])
  return { zeroMs, placed, landmarks, scale, xOf, scene, colourOf }
}

function EmptyNotice({ isLong }: { readonly isLong: boolean }): ReactNode {
  return (
    <p className="pointer-events-none absolute inset-x-0 top-1/2 text-center text-ink3">
      <span className="bg-paper px-2">
        {isLong
          ? `Messages are shown for ranges of up to ${durationText(maxRangeMs)}. Scroll to zoom in, or drag to select a shorter range.`
          : 'No matching messages. Heartbeats are hidden by default.'}
      </span>
    </p>
  )
}

const columns: readonly Column<SliceMessage>[] = [
  { head: 'sent', cell: ({ sentMs }) => exactTime(sentMs), by: ({ sentMs }) => sentMs, className: 'w-28' },
  { head: 'message', cell: ({ type }) => type },
  { head: 'from', cell: ({ from }) => from },
  { head: 'to', cell: ({ to }) => to },
  {
    head: 'latency',
    cell: ({ sentMs, arrivedMs, lost }) =>
      arrivedMs === undefined ? (lost ?? 'unknown') : durationText(arrivedMs - sentMs),
    align: 'right',
  },
]
