/** From the answers of the nodes and of their launcher to one overview. Pure. */
import type { ClusterView } from '@synod/cluster/launcher/http.ts'
import type { NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'
import { faultsOf } from './faults.ts'
import { clientsOf, figuresOf, perSecond, requestsOf, waitOf } from './figures.ts'
import { groupsOf } from './groups.ts'
import { alertsOf, backupOf } from './health/alerts.ts'
import { slownessOf } from './health/slow.ts'
import { healthStatusOf } from './health/status.ts'
import { proofOf } from './health/violations.ts'
import { linksOf } from './links.ts'
import type { ChecksView, HealthInput, LinkView, NodeState, NodeView, Overview } from './overview.ts'
import { progressOf } from './progress.ts'
import { replicaSetsOf } from './replica-sets.ts'
import { unlistedOf } from './unlisted.ts'

/** In the order of the configuration. */
export interface PolledNode {
  readonly id: string
  readonly url: string
  /** Absent if the node does not answer. */
  readonly now?: NodeStatusReport
  readonly problem?: string
  readonly rejects?: NodeView['rejects']
}

export interface ClusterAnswers {
  readonly atMs: number
  readonly nodes: readonly PolledNode[]
  /** Absent if the nodes have no common launcher, or if it does not answer. */
  readonly launcher?: Pick<ClusterView, 'cluster' | 'faultsAllowed' | 'faults' | 'nodes'>
  readonly proof?: ChecksView
  /** The previous overview of the same reader: it knows what nobody answers for now. */
  readonly before?: Overview
}

/** Replication to a read replica is asynchronous, so it always lags a little. */
const normalLagMs = 1_000

export function overviewOf(poll: ClusterAnswers): Overview {
  const { atMs, launcher, proof, before } = poll
  const answers = poll.nodes.flatMap(({ now }) => (now === undefined ? [] : [now]))
  const states = Object.fromEntries(poll.nodes.map((node, place) => [node.id, stateOf(poll, node, place)]))
  const faults = faultsOf(poll)
  const links = linksOf(poll, states, faults)
  const groups = groupsOf(poll, states, answers)
  const nodes = Object.fromEntries(
    Object.entries(states).map(([id, node]) => {
      const role = readReplicaOf(id, groups, answers, before) ?? changeOf(id, node, groups, answers)
      return [id, { ...node, ...role, hears: heardBy(id, links) }]
    }),
  )
  const replicaSets =
    answers.length === 0 ? before?.replicaSets : replicaSetsOf(answers, Object.keys(groups).length)
  const judged: HealthInput = {
    cluster: launcher?.cluster ?? answers[0]?.cluster ?? before?.cluster ?? 'unknown',
    atMs,
    nodes,
    groups,
    ...(replicaSets && { replicaSets }),
    links,
    faults,
    faultsAllowed: launcher?.faultsAllowed ?? answers.some(({ faultsAllowed }) => faultsAllowed),
    figures: figuresOf(answers, groups),
    ...proofOf(answers, proof),
    ...unlistedOf(answers),
    ...backupOf(answers, atMs),
    ...alertsOf(answers),
    ...(answers.some(({ level }) => level?.next !== undefined) && { canRollBack: true }),
    ...fullnessOf(answers),
  }
  // A former leader of the directory may still tell an old one.
  const { plan, move } = answers.find(({ node }) => node === groups.directory?.leader) ?? {}
  const progress = progressOf(judged, plan, move)
  return { ...judged, ...(progress !== '' && { progress }), verdict: healthStatusOf(judged) }
}

/** Undefined unless the node is a read replica. */
function readReplicaOf(
  id: string,
  groups: Overview['groups'],
  answers: readonly NodeStatusReport[],
  before: Overview | undefined,
): Pick<NodeView, 'readReplica'> | undefined {
  // A node that is starting may not have the current map.
  const source = answers.find(({ ready }) => ready) ?? answers[0]
  if (!(source ? source.readReplicas?.includes(id) : before?.nodes[id]?.readReplica)) return undefined
  const lags =
    answers.find(({ node }) => node === id)?.groups.flatMap(({ member }) => member?.behindForMs ?? []) ?? []
  if (lags.length === 0) return { readReplica: {} }
  const lagSlots = Object.values(groups).reduce((sum, { behind }) => sum + (behind[id] ?? 0), 0)
  return { readReplica: { lagMs: Math.max(...lags), lagSlots } }
}

/** Whether the node joins or leaves. Unknown until a node has reported the groups. */
function changeOf(
  id: string,
  { state }: NodeView,
  groups: Overview['groups'],
  answers: readonly NodeStatusReport[],
): Pick<NodeView, 'change'> {
  const all = Object.values(groups)
  const hasGroup = all.length === 0 || all.some(({ members }) => members.includes(id))
  const listings = answers.flatMap(({ nodes }) => nodes.filter(node => node.id === id))
  if (listings.some(({ leaves }) => leaves)) return { change: hasGroup ? 'leaves' : 'left' }
  if (hasGroup) return {}
  if (state === 'starting') return { change: 'joins' }
  // The others forget one that has left and is away. Only its launcher still knows it.
  return answers.length > 0 && listings.length === 0 ? { change: 'left' } : {}
}

/** All nodes say the same, up to a second apart. */
function fullnessOf(answers: readonly NodeStatusReport[]): Pick<Overview, 'full'> {
  const [full] = answers.flatMap(answer => answer.full ?? [])
  return full === undefined ? {} : { full }
}

function stateOf(
  { atMs, nodes, launcher, before }: ClusterAnswers,
  response: PolledNode,
  place: number,
): NodeView {
  const { id, url, now, problem, rejects } = response
  const launched = launcher?.nodes.find(node => node.id === id)
  const state = inWord(launched?.state, now)
  const detail = launched?.detail || (state === 'silent' ? problem : now?.waits?.why)
  const known = before?.nodes[id]
  const isLaunched = state !== 'silent' && state !== 'starting'
  const sinceMs =
    (isLaunched ? launched?.sinceMs : undefined) ??
    (known?.state === state ? known.sinceMs : undefined) ??
    (known === undefined ? silentSince(id, nodes, atMs) : atMs)
  const others = nodes.flatMap(other => (other.id === id ? [] : (other.now ?? [])))
  const behindForMs = Math.max(0, ...(now?.groups ?? []).map(({ member }) => member?.behindForMs ?? 0))
  return {
    place,
    url,
    ...(now?.release === undefined ? {} : { release: now.release }),
    state,
    ...(sinceMs === undefined || state === 'ready' ? {} : { sinceMs }),
    ...(detail === undefined ? {} : { detail }),
    ...(state === 'silent' && rejects !== undefined && { rejects }),
    ...(now?.waits?.hasLostData ? { hasLostData: true as const } : {}),
    ...(now?.waits?.isFenced && { isFenced: true, detail: now.waits.why }),
    requestsPerSecond: now === undefined ? 0 : perSecond(now, requestsOf(now)),
    ...(now && { clients: clientsOf(now) }),
    waitMs: now === undefined ? 0 : waitOf(now),
    hears: 0,
    ...(now && slownessOf(now, others, atMs)),
    ...(behindForMs > (now?.readReplicas?.includes(id) ? normalLagMs : 0)
      ? { behindSinceMs: atMs - behindForMs }
      : {}),
  }
}

/** A launcher knows the process, and the node itself whether it takes part. */
function inWord(
  launched: ClusterView['nodes'][number]['state'] | undefined,
  now: NodeStatusReport | undefined,
): NodeState {
  switch (launched) {
    case 'killed':
    case 'paused':
    case 'refused':
    case 'stopped':
      return launched
    case 'waiting':
      return 'stopped'
    case 'starting':
      return now?.ready === true ? 'ready' : 'starting'
    default:
      return now === undefined ? 'silent' : now.ready ? 'ready' : 'starting'
  }
}

/** As the node's peers say. */
function silentSince(id: string, nodes: readonly PolledNode[], atMs: number): number | undefined {
  const times = nodes.flatMap(({ now }) => now?.links[id]?.silentForMs ?? [])
  return times.length === 0 ? undefined : atMs - Math.max(...times)
}

function heardBy(id: string, links: Readonly<Record<string, LinkView>>): number {
  return Object.values(links).filter(({ between, cut, silent, loss }) => {
    if (!between.includes(id) || silent === true || loss?.[id] === 1) return false
    return cut === undefined || (cut !== 'both' && between[cut === 'first' ? 0 : 1] !== id)
  }).length
}
