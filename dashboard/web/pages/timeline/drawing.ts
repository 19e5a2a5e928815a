/** The lanes and the time scale of the diagram. */
import { isAsker, nodeOf, outlineOf, type TimeSlice } from '@synod/cluster/recording'
import type { PastView } from '../../../server/history/past.view.ts'
import { inDisplayOrder } from '../../components/display-order.ts'
import { type PlacedLanes, placeLanes } from '../../marks/lanes.ts'
import { type TimeScale, timeScale } from '../../marks/time-scale.ts'
import { ticksBetween } from '../../timeline/axis.ts'
import type { Span } from '../../timeline/spans.ts'

/** A few lanes spread out, up to this total height. */
const targetHeight = 318
const steps = { min: 25, max: 40 }

/** `groups`: the groups to show, in order. */
export function placedLanes(
  { nodes, groups: known }: Pick<PastView, 'nodes' | 'groups'>,
  { messages }: Pick<TimeSlice, 'messages'>,
  groups: readonly string[],
): PlacedLanes {
  const gateways = new Set(messages.flatMap(({ from, to }) => [from, to].filter(isAtGateway).map(nodeOf)))
  const lanes = inDisplayOrder(nodes).flatMap(node => [
    ...(gateways.has(node) ? [{ id: `${node} gateway`, node }] : []),
    ...groups
      .filter(group => known[group]?.members.includes(node))
      .map(group => ({ id: `${node} ${group}`, node })),
  ])
  return placeLanes(lanes, Math.min(steps.max, Math.max(steps.min, targetHeight / lanes.length)))
}

/** Client sessions, and requests without a session. */
function isAtGateway(address: string): boolean {
  return isAsker(address) || address.endsWith('/kernel/asker')
}

export interface Scale {
  /** Its times are relative to `zeroMs`. */
  readonly scale: TimeScale
  readonly xOf: (atMs: number) => number
}

export function scaleFor(
  outline: readonly number[],
  landmarksMs: readonly number[],
  { fromMs, toMs }: Span,
  zeroMs: number,
  width: number,
): Scale {
  const isInside = (atMs: number) => atMs >= fromMs && atMs <= toMs
  const own = outline.filter(isInside)
  const seen = [fromMs, toMs, ...own, ...landmarksMs.filter(isInside)]
  // Time is only folded between marks.
  if (own.length === 0) seen.push(...ticksBetween(fromMs, toMs, (toMs - fromMs) / 30))
  const scale = timeScale(
    seen.map(atMs => atMs - zeroMs),
    width,
  )
  const foldedMs = scale.folds.reduce((sum, fold) => sum + fold.toMs - fold.fromMs, 0)
  const perMs = width / (toMs - fromMs - foldedMs)
  return {
    scale,
    // Messages in flight at an edge keep their slope.
    xOf(atMs) {
      const beyondMs = Math.min(0, atMs - fromMs) + Math.max(0, atMs - toMs)
      return scale.xOf(atMs - zeroMs) + beyondMs * perMs
    },
  }
}

/** Summarizes the timestamps of a time slice, for `scaleFor`. */
export function outlineIn({
  messages,
  fsyncs,
  choices,
  quorums,
}: Pick<TimeSlice, 'messages' | 'fsyncs' | 'choices' | 'quorums'>): readonly number[] {
  return outlineOf([
    ...messages.flatMap(({ sentMs, arrivedMs = sentMs }) => [sentMs, arrivedMs]),
    ...fsyncs.flatMap(({ fromMs, toMs }) => [fromMs, toMs]),
    ...[...choices, ...quorums].map(({ atMs }) => atMs),
  ])
}
