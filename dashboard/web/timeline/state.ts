/** A short label for a node's state at a given time. */
import type { PastView } from '../../server/history/past.view.ts'
import type { OpenSpan } from './spans.ts'

export interface NodeLabel {
  /** Empty if the node leads a group. */
  readonly word: string
  readonly isBad: boolean
  /** The groups that it led. */
  readonly leads: readonly string[]
}

const contains = ({ fromMs, toMs = Number.POSITIVE_INFINITY }: OpenSpan, atMs: number) => {
  return fromMs <= atMs && atMs < toMs
}
const downLabels = {
  killed: 'killed',
  paused: 'paused',
  stopped: 'stopped',
  died: 'exited',
  starting: 'starting',
  unreachable: 'down',
} as const
const orderly: ReadonlySet<string> = new Set(['stopped', 'starting'])

export function nodeLabelAt(past: PastView, node: string, atMs: number): NodeLabel {
  const { nodes, groups, leads, downs, cuts, unavailable } = past
  const own = Object.values(leads).filter(lead => lead.node === node)
  const led = own.filter(lead => contains(lead, atMs)).map(({ group }) => group)
  const down = Object.values(downs).find(one => one.node === node && contains(one, atMs))
  if (down !== undefined) return { word: downLabels[down.kind], isBad: !orderly.has(down.kind), leads: [] }
  if (Object.values(cuts).some(cut => cut.node === node && contains(cut, atMs))) {
    return { word: 'isolated', isBad: true, leads: led }
  }
  if (led.length > 0) return { word: '', isBad: false, leads: led }
  const isUnavailable = Object.values(unavailable).some(
    outage => contains(outage, atMs) && groups[outage.group]?.members.includes(node),
  )
  if (isUnavailable) return { word: 'no leader', isBad: true, leads: [] }
  return { word: nodes[node]?.isReadReplica ? 'read replica' : 'follower', isBad: false, leads: [] }
}
