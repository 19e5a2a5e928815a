/** Each pair of nodes: what passes between them, and whether they hear each other. */

import type { FaultOrder } from '@synod/cluster/launcher/faults/fault-requests.ts'
import type { NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'
import type { ClusterAnswers } from './assemble.ts'
import { type ActiveFaults, blocks, impairmentOf } from './faults.ts'
import { linkFigures, perSecond } from './figures.ts'
import type { LinkView, NodeView } from './overview.ts'

type Nodes = Readonly<Record<string, NodeView>>
type Pair = readonly [string, string]
type Ends = readonly (NodeStatusReport | undefined)[]

/**
 * A round trip is measured at least once a second, so this takes several slow ones in a row. Nodes compare each with the
 * link's own minimum, because a fixed threshold would make every cluster that spans continents unhealthy.
 */
const minSlowMs = 3_000

export function linksOf(poll: ClusterAnswers, nodes: Nodes, faults: ActiveFaults): Record<string, LinkView> {
  const ids = poll.nodes.map(({ id }) => id)
  const pairs = ids.flatMap((one, at) => ids.slice(at + 1).map((other): Pair => [one, other]))
  return Object.fromEntries(pairs.map(pair => [pair.join('-'), linkOf(poll, nodes, faults, pair)]))
}

function linkOf(poll: ClusterAnswers, nodes: Nodes, faults: ActiveFaults, between: Pair): LinkView {
  const ends = between.map(id => poll.nodes.find(node => node.id === id)?.now)
  const orders = Object.values(faults).map(({ order }) => order)
  const state =
    cutOf(faults, between) ?? silenceOf(poll, nodes, between, ends) ?? qualityOf(orders, between, ends)
  return { between, ...messages(between, ends, state), ...state }
}

type Quality = Pick<LinkView, 'rttMs' | 'isDelayed' | 'loss' | 'faultyTypes'>

/** For a link whose heartbeats arrive. */
function qualityOf(orders: readonly FaultOrder[], [one, other]: Pair, [first, second]: Ends): Quality {
  const [forth, back] = [impairmentOf(orders, one, other), impairmentOf(orders, other, one)]
  const reports = [first?.links[other], second?.links[one]].filter(report => report !== undefined)
  const times = reports.flatMap(({ rttMs }) => rttMs ?? [])
  const injectedMs = forth.delayMs + back.delayMs
  const hasRoundTrip = times.length > 0 && forth.loss < 1 && back.loss < 1
  const isSlow = reports.length > 0 && reports.every(({ slowForMs = 0 }) => slowForMs >= minSlowMs)
  const loss = { ...(back.loss > 0 && { [one]: back.loss }), ...(forth.loss > 0 && { [other]: forth.loss }) }
  const faultyTypes = [...new Set([...forth.messageTypes, ...back.messageTypes])]
  return {
    ...(hasRoundTrip && { rttMs: Math.min(...times) + injectedMs }),
    ...((injectedMs > 0 || isSlow) && { isDelayed: true }),
    ...(forth.loss + back.loss > 0 && { loss }),
    ...(faultyTypes.length > 0 && { faultyTypes }),
  }
}

/** What both ends have sent and the other end hears. If only one answers, also what it has received. */
function messages([one, other]: Pair, [first, second]: Ends, { cut, silent, loss = {} }: Partial<LinkView>) {
  const groups: Record<string, number> = {}
  let messagesPerSecond = 0
  if (cut === 'both' || silent === true) return { messagesPerSecond, groups }
  const ends = [
    cut !== 'second' && first !== undefined && { node: first, peer: other },
    cut !== 'first' && second !== undefined && { node: second, peer: one },
  ]
  const isAlone = first === undefined || second === undefined
  const delivered = (count: number, receiver: string): number => count * (1 - (loss[receiver] ?? 0))
  for (const { node, peer } of ends.filter(end => end !== false)) {
    const { sent = 0, received = 0, groups: parts = {} } = linkFigures(node, peer)
    messagesPerSecond += perSecond(
      node,
      delivered(sent, peer) + (isAlone ? delivered(received, node.node) : 0),
    )
    for (const [group, count] of Object.entries(parts))
      groups[group] = (groups[group] ?? 0) + perSecond(node, delivered(count, peer))
  }
  return { messagesPerSecond, groups }
}

function cutOf(faults: ActiveFaults, [first, second]: Pair): Pick<LinkView, 'cut' | 'sinceMs'> | undefined {
  const partitions = Object.values(faults).filter(({ kind }) => kind === 'partition')
  const toFirst = partitions.filter(({ order }) => blocks(order, second, first))
  const toSecond = partitions.filter(({ order }) => blocks(order, first, second))
  if (toFirst.length + toSecond.length === 0) return undefined
  return {
    cut: toFirst.length === 0 ? 'second' : toSecond.length === 0 ? 'first' : 'both',
    sinceMs: Math.min(...[...toFirst, ...toSecond].map(({ sinceMs }) => sinceMs)),
  }
}

function silenceOf(
  { atMs, before }: ClusterAnswers,
  nodes: Nodes,
  [one, other]: Pair,
  [first, second]: Ends,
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
