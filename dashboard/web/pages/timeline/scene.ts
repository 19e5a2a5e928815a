/** Positions the marks of a time slice. */
import type { ChosenSlot, Fsync, SliceMessage, TimeSlice } from '@synod/cluster/recording'
import { laneOf } from '../../../shared/request-trace/marks.ts'
import type { Point } from '../../marks/arrow.tsx'
import type { PlacedLanes } from '../../marks/lanes.ts'
import type { Span } from '../../timeline/spans.ts'

export interface ArrowMark {
  readonly from: Point
  readonly to: Point
  readonly message: SliceMessage
  /** Absent between groups. */
  readonly group?: string
}

export interface Block {
  readonly fromX: number
  readonly toX: number
  readonly y: number
  readonly group: string
}

export interface Diamond extends Point {
  readonly group: string
}

export interface Scene {
  readonly arrows: readonly ArrowMark[]
  readonly blocks: readonly Block[]
  readonly diamonds: readonly Diamond[]
}

/** Marks on their lanes, without a time scale, so that zooming and panning can reuse them. */
export interface LaneMarks {
  readonly messages: readonly {
    readonly message: SliceMessage
    readonly fromY: number
    readonly toY: number
    readonly group?: string
  }[]
  readonly fsyncs: readonly (Fsync & { readonly y: number })[]
  /** Includes completed quorums. */
  readonly choices: readonly Pick<Diamond & ChosenSlot, 'atMs' | 'y' | 'group'>[]
}

/** Omits marks that have no lane. */
export function laneMarksOf(
  { messages, fsyncs, choices, quorums }: TimeSlice,
  { ys }: PlacedLanes,
): LaneMarks {
  const lineOf = (address: string) => ys[laneOf(address)] ?? ys[`${address.split('/', 1)[0]} gateway`]
  const placed = <Mark extends { readonly node: string }>(mark: Mark, lane: string) => {
    const y = ys[`${mark.node} ${lane}`]
    return y === undefined ? [] : [{ ...mark, y }]
  }
  return {
    messages: messages.flatMap(message => {
      const [fromY, toY] = [lineOf(message.from), lineOf(message.to)]
      if (fromY === undefined || toY === undefined) return []
      const group = groupOf(message)
      return [{ message, fromY, toY, ...(group !== undefined && { group }) }]
    }),
    fsyncs: fsyncs.flatMap(fsync => placed(fsync, fsync.group)),
    choices: [
      ...choices.flatMap(choice => placed(choice, choice.group)),
      // The node that asks for votes also counts them.
      ...quorums.flatMap(quorum => placed(quorum, 'gateway')),
    ],
  }
}

/** The visible marks. */
export function sceneOf(
  { messages, fsyncs, choices }: LaneMarks,
  xOf: (atMs: number) => number,
  { fromMs, toMs }: Span,
): Scene {
  // Marks extend slightly beyond their position.
  const marginMs = (toMs - fromMs) / 100
  const isVisible = (beginMs: number, endMs: number) =>
    beginMs <= toMs + marginMs && endMs >= fromMs - marginMs
  const arrows: ArrowMark[] = []
  for (const { message, fromY, toY, group } of messages) {
    const { sentMs, arrivedMs = sentMs } = message
    if (!isVisible(sentMs, arrivedMs)) continue
    const [from, to] = [
      { x: xOf(sentMs), y: fromY },
      { x: xOf(arrivedMs), y: toY },
    ]
    arrows.push(group === undefined ? { from, to, message } : { from, to, message, group })
  }
  return {
    arrows,
    blocks: fsyncs
      .filter(fsync => isVisible(fsync.fromMs, fsync.toMs))
      .map(fsync => ({ fromX: xOf(fsync.fromMs), toX: xOf(fsync.toMs), y: fsync.y, group: fsync.group })),
    diamonds: choices
      .filter(({ atMs }) => isVisible(atMs, atMs))
      .map(({ atMs, y, group }) => ({ x: xOf(atMs), y, group })),
  }
}

/** Undefined between groups. In a quorum keyspace, the gateway replicates, because there is no leader. */
function groupOf({ from, to, kind }: SliceMessage): string | undefined {
  const ends = [groupIn(from), groupIn(to)].filter(group => group !== 'main')
  return kind === 'replication' || (ends.length === 2 && ends[0] === ends[1]) ? ends[0] : undefined
}

/** More lanes would not fit on the screen. */
const maxLanesPerNode = 6

/** The groups to show without a filter: if there are too many, only the active ones. */
export function defaultLanes(
  { messages, fsyncs, choices }: TimeSlice,
  groups: readonly string[],
): readonly string[] {
  if (groups.length <= maxLanesPerNode) return groups
  const busy = new Set([
    ...messages.flatMap(({ from, to }) => [groupIn(from), groupIn(to)]),
    ...[...fsyncs, ...choices].map(({ group }) => group),
  ])
  const shown = groups.filter(group => busy.has(group))
  return shown.length === 0 ? groups.slice(0, maxLanesPerNode) : shown
}

function groupIn(address: string): string {
  return address.slice(address.lastIndexOf('/') + 1)
}

const hitTolerancePixels = 8

/** The arrow under the pointer, if there is one. */
export function arrowAt(arrows: readonly ArrowMark[], at: Point): ArrowMark | undefined {
  let best: ArrowMark | undefined
  let minDistance = hitTolerancePixels
  for (const arrow of arrows) {
    const distance = distanceTo(arrow, at)
    if (distance < minDistance) {
      minDistance = distance
      best = arrow
    }
  }
  return best
}

function distanceTo({ from, to }: Pick<ArrowMark, 'from' | 'to'>, { x, y }: Point): number {
  const [dx, dy] = [to.x - from.x, to.y - from.y]
  const length = dx * dx + dy * dy
  const share = length === 0 ? 0 : ((x - from.x) * dx + (y - from.y) * dy) / length
  const near = Math.min(1, Math.max(0, share))
  return Math.hypot(x - from.x - near * dx, y - from.y - near * dy)
}
