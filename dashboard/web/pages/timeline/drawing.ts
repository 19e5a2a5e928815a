/** The lanes and the time scale of the picture. */
import { type Closeup, isAsker, nodeOf, outlineOf } from '@synod/cluster/recording'
import type { PastView } from '../../../server/history/past.view.ts'
import { type PlacedLanes, placeLanes } from '../../marks/lanes.ts'
import { type TimeScale, timeScale } from '../../marks/time-scale.ts'
import { ticksBetween } from '../../timeline/axis.ts'
import type { Span } from '../../timeline/spans.ts'

/** A few lanes get more room, up to this height in all. */
const usualHeight = 330
const steps = { least: 26, most: 40 }

/** `groups`: whose lanes are shown, in their order. */
export function placedLanes(
  { nodes, groups: known }: Pick<PastView, 'nodes' | 'groups'>,
  { messages }: Pick<Closeup, 'messages'>,
  groups: readonly string[],
): PlacedLanes {
  const places = Object.keys(nodes).sort(
    (one, other) => (nodes[one]?.place ?? 0) - (nodes[other]?.place ?? 0),
  )
  const askers = new Set(messages.flatMap(({ from, to }) => [from, to].filter(isAtGateway).map(nodeOf)))
  const lanes = places.flatMap(node => [
    ...(askers.has(node) ? [{ id: `${node} gateway`, node }] : []),
    ...groups
      .filter(group => known[group]?.members.includes(node))
      .map(group => ({ id: `${node} ${group}`, node })),
  ])
  return placeLanes(lanes, Math.min(steps.most, Math.max(steps.least, usualHeight / lanes.length)))
}

/** Sessions of clients, and requests that ask a node without one. */
function isAtGateway(address: string): boolean {
  return isAsker(address) || address.endsWith('/kernel/asker')
}

export interface Scale {
  /** Its moments are counted from `zeroMs`. */
  readonly scale: TimeScale
  readonly xOf: (atMs: number) => number
}

/** `moments`: an outline of the closeup's. `named`: those that are in the picture besides. */
export function scaleFor(
  moments: readonly number[],
  named: readonly number[],
  { fromMs, toMs }: Span,
  zeroMs: number,
  width: number,
): Scale {
  const isInside = (atMs: number) => atMs >= fromMs && atMs <= toMs
  const own = moments.filter(isInside)
  const seen = [fromMs, toMs, ...own, ...named.filter(isInside)]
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
    // Messages that are on their way at an edge keep their slope.
    xOf(atMs) {
      const beyondMs = Math.min(0, atMs - fromMs) + Math.max(0, atMs - toMs)
      return scale.xOf(atMs - zeroMs) + beyondMs * perMs
    },
  }
}

/** Of everything in the closeup. */
export function outlineIn({
  messages,
  fsyncs,
  choices,
  quorums,
}: Pick<Closeup, 'messages' | 'fsyncs' | 'choices' | 'quorums'>): readonly number[] {
  return outlineOf([
    ...messages.flatMap(({ sentMs, arrivedMs = sentMs }) => [sentMs, arrivedMs]),
    ...fsyncs.flatMap(({ fromMs, toMs }) => [fromMs, toMs]),
    ...[...choices, ...quorums].map(({ atMs }) => atMs),
  ])
}
