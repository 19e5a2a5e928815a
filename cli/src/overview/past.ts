/**
 * The overview at a past time, from the event logs of all nodes and the launcher. It rebuilds the status report of each
 * node, so that the same health rules apply.
 */
import type { FaultOrder } from '@synod/cluster/launcher/faults/fault-requests.ts'
import { type DelayFigures, longDelays } from '@synod/cluster/node/status/health-rules.ts'
import type {
  FaultRuleReport,
  MemberStatusReport,
  NodeStatusReport,
} from '@synod/cluster/node/status/node-status.ts'
import type { ClusterHistory, Downtime, EventLogNote, Fault, Leadership } from '@synod/cluster/recording'
import { type ClusterAnswers, overviewOf, type PolledNode } from './assemble.ts'
import { orderOf } from './faults.ts'
import { healthStatusOf } from './health/status.ts'
import { inPlace } from './majority.ts'
import type { Overview } from './overview.ts'

export interface Recorded {
  /** It knows the nodes and the groups. */
  readonly present: Overview
  readonly past: ClusterHistory
  /** The periods in which two running nodes could not communicate. */
  readonly disconnections?: readonly Disconnection[]
  /** The lines of the nodes' tapes from `linesBeforeMs` before the moment to `linesAfterMs` after it, in order. */
  readonly lines: readonly EventLogNote[]
  /** The tapes have no lines, as those of a simulation: a node runs unless it is known to be down. */
  readonly isLineless?: boolean
}

interface Disconnection {
  readonly pair: readonly string[]
  readonly fromMs: number
  readonly toMs: number
}

/** Every tenth line is complete. */
export const linesBeforeMs = 12_000
/** A line tells the second before it, and a node may be late. */
export const linesAfterMs = 2_000

const unknown = 'Replication lag, message latency and the results of consistency checks are not recorded.'

/** Undefined if nothing is recorded of this moment. */
export function overviewAt({ present: now, ...others }: Recorded, atMs: number): Overview | undefined {
  const recorded = { ...others, present: membersAt(now, others.past, atMs) }
  const { present, past } = recorded
  const downs = past.downs.filter(isAt(atMs))
  const nodes = inPlace(present.nodes).map(([id, { url }]): PolledNode => {
    const now = nodeAt(recorded, id, atMs)
    return { id, url, ...(now === undefined ? { problem: 'no recorded data' } : { now }) }
  })
  if (nodes.every(({ id, now }) => now === undefined && !downs.some(({ node }) => node === id)))
    return undefined
  const launcher = {
    ...present,
    nodes: nodes.map(node => processAt(node, downs)),
    faults: faultsAt(past, Object.keys(present.nodes), atMs),
  }
  const overview = overviewOf({ atMs, nodes, launcher })
  // The remedy for a past problem is of no use now.
  const faults = mapValues(overview.faults, ({ undo, ...fault }) => fault)
  return {
    ...overview,
    groups: mapValues(overview.groups, ({ chosen, ...group }) => group),
    faults,
    verdict: healthStatusOf({ ...overview, faults }),
    unknown,
  }
}

/** With the nodes and the members of groups that the cluster had then. */
function membersAt(present: Overview, past: ClusterHistory, atMs: number): Overview {
  const groups = mapValues(present.groups, (view, group) => {
    const changes = past.members.filter(change => change.group === group)
    const members = changes.findLast(change => change.atMs <= atMs)?.members ?? changes[0]?.former
    return { ...view, members: members ?? view.members }
  })
  // The first that is known of a node that joins is its start.
  const nodes = Object.entries(present.nodes).filter(([id]) => {
    const first = past.downs.find(({ node }) => node === id)
    return first?.kind !== 'starting' || first.fromMs <= atMs
  })
  return { ...present, groups, nodes: Object.fromEntries(nodes) }
}

function isAt(atMs: number) {
  return ({ fromMs, toMs = Number.POSITIVE_INFINITY }: { readonly fromMs: number; readonly toMs?: number }) =>
    fromMs <= atMs && atMs < toMs
}

type Launcher = NonNullable<ClusterAnswers['launcher']>

function processAt({ id, url }: PolledNode, downs: readonly Downtime[]): Launcher['nodes'][number] {
  const down = downs.find(({ node }) => node === id)
  // A node without a report is silent, unless its launcher knows more.
  const state =
    down === undefined || down.kind === 'unreachable' ? 'ready' : down.kind === 'died' ? 'stopped' : down.kind
  const since = down === undefined ? {} : { sinceMs: Math.round(down.fromMs) }
  return { id, url, state, pid: null, restarts: 0, detail: '', ...since }
}

function faultsAt({ faults }: ClusterHistory, nodes: readonly string[], atMs: number): Launcher['faults'] {
  return faults.filter(isAt(atMs)).flatMap(fault => {
    const { text, fromMs } = fault
    const order = orderOfRecorded(fault, nodes)
    const id = [fault.order.id ?? text, ...(fault.node === undefined ? [] : [fault.node])].join(' on ')
    return order === undefined ? [] : [{ id, text, order, sinceMs: Math.round(fromMs) }]
  })
}

/** Undefined for a node's rule that does nothing yet, or nothing on that node. */
export function orderOfRecorded(
  { text, order, node }: Fault,
  nodes: readonly string[],
): FaultOrder | undefined {
  if (order.kind !== undefined) return order as unknown as FaultOrder
  if (node !== undefined)
    return order.action === 'crash' ? undefined : orderOf(order as unknown as FaultRuleReport, node, nodes)
  // The launcher notes the end of a process, and not the order for it.
  const [kind, subject] = text.split(' ')
  return { kind, node: subject } as FaultOrder
}

/** Rebuilds the status report of a node. Undefined if it recorded nothing in that second. */
function nodeAt(recorded: Recorded, id: string, atMs: number): NodeStatusReport | undefined {
  const { present, past, lines, isLineless } = recorded
  const own = lines.filter(({ node }) => node === id)
  const next = own.find(line => line.name === 'second' && line.atMs >= atMs)
  const down = past.downs.find(one => one.node === id && isAt(atMs)(one))
  if (down?.kind === 'unreachable' || (next === undefined && (isLineless !== true || down !== undefined)))
    return undefined
  const lineMs = next?.atMs ?? atMs
  const second = sectionsOf(own.filter(({ atMs }) => atMs >= lineMs && atMs < lineMs + sameLineMs))
  const before = own.filter(line => line.atMs <= lineMs)
  const groups = inPlace(present.groups).map(([group, { members }]) => {
    const member = members.includes(id) ? { member: memberAt(past, id, group, second, atMs) } : {}
    return { group, members, ...member }
  })
  return {
    cluster: present.cluster,
    node: id,
    ready: true,
    faultsAllowed: present.faultsAllowed,
    nodes: leftAt(present),
    readReplicas: Object.keys(present.nodes).filter(node => present.nodes[node]?.readReplica),
    groups,
    replicaSets: setsIn(present),
    links: linksAt(recorded, id, atMs),
    second,
    ...slowIn(before, atMs),
  }
}

/** A node that has no group any more had been told to leave, if it did not have one then. */
function leftAt({ nodes, groups }: Overview): NodeStatusReport['nodes'] {
  const isFree = (id: string) => !Object.values(groups).some(({ members }) => members.includes(id))
  return Object.entries(nodes)
    .filter(([id, { change }]) => change === 'left' && isFree(id))
    .map(([id, { url }]) => ({ id, url, leaves: true }))
}

/** Only their votes are known of the past. */
function setsIn({ replicaSets = {} }: Overview): NonNullable<NodeStatusReport['replicaSets']> {
  return Object.entries(replicaSets).map(([set, { members, place: _, ...needed }]) => {
    return { set, votes: mapValues(members, ({ votes }) => votes), ...needed }
  })
}

/** What did not fit into a line follows at once. */
const sameLineMs = 500

function sectionsOf(lines: readonly EventLogNote[]): NodeStatusReport['second'] {
  const sections: Record<string, NodeStatusReport['second'][string]> = {}
  for (const { attributes } of lines) {
    for (const [name, entries] of Object.entries(attributes as NodeStatusReport['second']))
      sections[name] = { ...sections[name], ...entries }
  }
  return sections
}

function memberAt(
  past: ClusterHistory,
  node: string,
  group: string,
  second: NodeStatusReport['second'],
  atMs: number,
): MemberStatusReport {
  const leads = past.leads.filter(lead => lead.group === group && lead.fromMs <= atMs)
  const lead = leads.find(isAt(atMs))
  const figures = (second.groups?.[group] ?? {}) as Partial<Record<'inDoubt' | 'longestDoubtMs', number>>
  return {
    role: lead?.node === node ? 'leader' : 'follower',
    leader: (lead?.node ?? null) as MemberStatusReport['leader'],
    ballot: lead?.ballot ?? '',
    chosen: 0,
    applied: 0,
    commands: 0,
    keys: 0,
    digests: {},
    inDoubt: figures.inDoubt ?? 0,
    oldestDoubtMs: figures.longestDoubtMs ?? 0,
    ...(lead === undefined &&
      leads.length > 0 && { leaderlessForMs: Math.round(atMs - lastEnd(leads, atMs)) }),
  }
}

/** Before the first lead on the tapes, nobody knows. */
function lastEnd(leads: readonly Leadership[], atMs: number): number {
  return leads.length === 0 ? atMs : Math.max(...leads.map(({ toMs = atMs }) => toMs))
}

function linksAt(
  { past, disconnections = [] }: Recorded,
  id: string,
  atMs: number,
): NodeStatusReport['links'] {
  const lost = [
    ...past.downs.map(down => ({ ...down, pair: [id, down.node] })),
    ...disconnections.filter(({ pair }) => pair.includes(id)),
  ].filter(isAt(atMs))
  return Object.fromEntries(
    lost.flatMap(({ pair, fromMs }) =>
      pair.filter(peer => peer !== id).map(peer => [peer, { silentForMs: Math.round(atMs - fromMs) }]),
    ),
  )
}

/** For how long a delay had been long, as far as the lines reach. */
function slowIn(lines: readonly EventLogNote[], atMs: number): Pick<NodeStatusReport, 'slowForMs'> {
  const seconds = lines.filter(({ name }) => name === 'second')
  const fine = seconds.findLastIndex(
    ({ attributes }) => longDelays(attributes.node as DelayFigures | undefined).length === 0,
  )
  const first = seconds[fine + 1]
  return first === undefined ? {} : { slowForMs: Math.max(0, Math.round(atMs - first.atMs + 1_000)) }
}

export function mapValues<From, To>(
  record: Readonly<Record<string, From>>,
  map: (entry: From, name: string) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([name, entry]) => [name, map(entry, name)]))
}
