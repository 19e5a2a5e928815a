/** Each pair of nodes: what passes between them, and whether they hear each other. */

import type { NodeStatusReport } from '../node/status/node-status.ts'
import type { ClusterAnswers } from './assemble.ts'
import { linkFigures, perSecond } from './figures.ts'
import type { LinkView, NodeView } from './overview.ts'

type Nodes = Readonly<Record<string, NodeView>>
type Pair = readonly [string, string]

export function linksOf(told: ClusterAnswers, nodes: Nodes): Record<string, LinkView> {
  const ids = told.nodes.map(({ id }) => id)
  const pairs = ids.flatMap((one, at) => ids.slice(at + 1).map((other): Pair => [one, other]))
  return Object.fromEntries(pairs.map(pair => [pair.join('-'), linkOf(told, nodes, pair)]))
}

function linkOf(told: ClusterAnswers, nodes: Nodes, between: Pair): LinkView {
  const [one, other] = between
  const [first, second] = between.map(id => told.nodes.find(node => node.id === id)?.now)
  const trouble = cutOf(told, between) ?? silenceOf(told, nodes, between, [first, second])
  const times = [first?.links[other]?.rttMs, second?.links[one]?.rttMs].filter(time => time !== undefined)
  return {
    between,
    ...(trouble === undefined && times.length > 0 ? { rttMs: Math.min(...times) } : {}),
    ...messages(between, [first, second], trouble),
    ...trouble,
  }
}

/** What both ends have sent and the other end hears. If only one answers, also what it has received. */
function messages(
  [one, other]: Pair,
  [first, second]: readonly (NodeStatusReport | undefined)[],
  { cut, silent }: Partial<LinkView> = {},
) {
  const groups: Record<string, number> = {}
  let messagesPerSecond = 0
  if (cut === 'both' || silent === true) return { messagesPerSecond, groups }
  const ends = [
    cut !== 'second' && first !== undefined && { node: first, peer: other },
    cut !== 'first' && second !== undefined && { node: second, peer: one },
  ]
  const isAlone = first === undefined || second === undefined
  for (const { node, peer } of ends.filter(end => end !== false)) {
    const { sent = 0, received = 0, groups: parts = {} } = linkFigures(node, peer)
    messagesPerSecond += perSecond(node, isAlone ? sent + received : sent)
    for (const [group, count] of Object.entries(parts))
      groups[group] = (groups[group] ?? 0) + perSecond(node, count)
  }
  return { messagesPerSecond, groups }
}

type Cut = Pick<LinkView, 'cut' | 'sinceMs'>

function cutOf({ launcher }: ClusterAnswers, [first, second]: Pair): Cut | undefined {
  const deaf = new Set<string>()
  let sinceMs = Number.POSITIVE_INFINITY
  for (const { order, sinceMs: beganMs } of launcher?.faults ?? []) {
    if (order.kind !== 'partition') continue
    const sideOf = (id: string) => order.sides.findIndex(side => side.includes(id))
    const [one, other] = [sideOf(first), sideOf(second)]
    if (one < 0 || other < 0 || one === other) continue
    // One way: the others do not hear the first side.
    if (!order.oneWay || other === 0) deaf.add(first)
    if (!order.oneWay || one === 0) deaf.add(second)
    if (deaf.size > 0) sinceMs = Math.min(sinceMs, beganMs)
  }
  if (deaf.size === 0) return undefined
  return { cut: deaf.size === 2 ? 'both' : deaf.has(first) ? 'first' : 'second', sinceMs }
}

function silenceOf(
  { atMs, before }: ClusterAnswers,
  nodes: Nodes,
  [one, other]: Pair,
  [first, second]: readonly (NodeStatusReport | undefined)[],
): Pick<LinkView, 'silent' | 'sinceMs'> | undefined {
  const stopped = [nodes[one], nodes[other]].filter(
    node => node?.state !== 'ready' && node?.state !== 'silent',
  )
  const times = [first?.links[other]?.silentForMs, second?.links[one]?.silentForMs].filter(
    time => time !== undefined,
  )
  if (stopped.length === 0 && times.length === 0) return undefined
  const known = before?.links[`${one}-${other}`]
  const sinceMs =
    known?.silent === true
      ? (known.sinceMs ?? atMs)
      : Math.min(atMs - Math.max(0, ...times), ...stopped.map(node => node?.sinceMs ?? atMs))
  return { silent: true, sinceMs }
}
