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
} as const
const orderly: ReadonlySet<string> = new Set(['stopped', 'starting'])

export function nodeLabelAt({ nodes, leads, downs, cuts }: PastView, node: string, atMs: number): NodeLabel {
  const own = Object.values(leads).filter(lead => lead.node === node)
  const led = own.filter(lead => contains(lead, atMs)).map(({ group }) => group)
  const down = Object.values(downs).find(one => one.node === node && contains(one, atMs))
  if (down !== undefined) return { word: downLabels[down.kind], isBad: !orderly.has(down.kind), leads: [] }
  if (Object.values(cuts).some(cut => cut.node === node && contains(cut, atMs))) {
    return { word: 'isolated', isBad: true, leads: led }
  }
  if (led.length > 0) return { word: '', isBad: false, leads: led }
  const gaveUp = own.some(({ group, end, toMs = 0 }) => {
    return end === 'no majority' && toMs <= atMs && !isLed(leads, group, toMs, atMs)
  })
  return gaveUp
    ? { word: 'no quorum', isBad: true, leads: [] }
    : { word: nodes[node]?.isReadReplica ? 'read replica' : 'follower', isBad: false, leads: [] }
}

/** Whether the group got a leader in this range. */
function isLed(leads: PastView['leads'], group: string, fromMs: number, toMs: number): boolean {
  return Object.values(leads).some(
    lead => lead.group === group && lead.fromMs >= fromMs && lead.fromMs <= toMs,
  )
}
