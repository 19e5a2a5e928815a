/** Decides from one observation whether a cluster has recovered, and which node leads a group. Pure. */
import type { FaultRequest } from '../../node/admin/faults.ts'
import type { GroupStatusReport, NodeStatusReport } from '../../node/status/node-status.ts'

/** A node whose process runs, and is not paused. */
export interface ObservedNode {
  readonly id: string
  /** Absent if the node did not respond. */
  readonly report?: Pick<NodeStatusReport, 'nodes' | 'groups' | 'links' | 'waits' | 'readReplicas'>
  /** Why it did not respond, or why it is not ready. */
  readonly problem?: string | undefined
}

export interface Observation {
  readonly running: readonly ObservedNode[]
  /** The active rules. One without `from` or `to` applies to every node. */
  readonly rules: readonly FaultRequest[]
}

type RuleFilter = (rule: FaultRequest) => boolean

/** A longer delay can keep a group from electing a leader. */
const harmlessDelayMs = 250

const isCut: RuleFilter = ({ action }) => action === 'cut'
const canBlock: RuleFilter = rule =>
  rule.action !== 'crash' &&
  (isCut(rule) || rule.action === 'drop' || (rule.delayMs ?? 0) + (rule.jitterMs ?? 0) > harmlessDelayMs)

/** Describes what has not recovered yet, although the remaining faults allow it. */
export function pendingRecovery(seen: Observation): string | undefined {
  const members = membersOf(seen)
  const running = seen.running.filter(({ id }) => members === undefined || members.includes(id))
  const replicas = running.flatMap(({ report }) => report?.readReplicas ?? [])
  const voters = members?.filter(id => !replicas.includes(id)) ?? []
  for (const { id, report, problem } of running) {
    if (report === undefined) return `${id} does not respond: ${problem}`
    const peers = running.filter(peer => areLinked(seen, id, peer.id, canBlock))
    const intact = peers.filter(peer => voters.includes(peer.id) && !peer.report?.waits?.hasLostData)
    // Without a majority, the node cannot become ready. The first restart after the loss of all nodes must still return.
    if (intact.length <= voters.length / 2) continue
    if (problem !== undefined) return `${id} is not ready: ${problem}`
    const silent = peers.find(peer => {
      const link = report.links[peer.id]
      return peer.id !== id && (link?.rttMs === undefined || link.silentForMs !== undefined)
    })
    if (silent !== undefined) return `${id} does not hear ${silent.id}`
  }
  return groupsOf(seen)
    .map(group => pendingElection(seen, group, running))
    .find(reason => reason !== undefined)
}

function pendingElection(
  seen: Observation,
  group: GroupStatusReport,
  members: readonly ObservedNode[],
): string | undefined {
  const up = members.filter(({ id, report }) => group.members.includes(id) && !report?.waits)
  const isConnected = up.every(one => up.every(other => areLinked(seen, one.id, other.id, canBlock)))
  if (!isConnected || up.length <= group.members.length / 2) return undefined
  const leader = leaderOf(seen, group)
  if (leader === undefined) return `${group.group} has no leader`
  const straggler = up.find(node => !follows(node, group, leader))
  return straggler && `${straggler.id} does not follow ${leader}, the leader of ${group.group}`
}

/** Until the failure detectors react, nodes still name a dead or isolated leader. So the leader itself must confirm its role. */
export function leaderOf(seen: Observation, group: GroupStatusReport): string | undefined {
  return seen.running.find(node => {
    const followers = reachableMembers(seen, group, node.id).filter(peer => follows(peer, group, node.id))
    return replicaOf(node, group)?.role === 'leader' && followers.length > group.members.length / 2
  })?.id
}

/** Whether a running member can reach a majority of the group. */
export function canElect(seen: Observation, group: GroupStatusReport): boolean {
  return seen.running.some(
    ({ id }) =>
      group.members.includes(id) && reachableMembers(seen, group, id).length > group.members.length / 2,
  )
}

/** As a ready node knows them, because a node that starts may have an outdated map. */
export function groupsOf({ running }: Observation): readonly GroupStatusReport[] {
  const reporting = running.filter(({ report }) => report !== undefined)
  return (reporting.find(({ problem }) => problem === undefined) ?? reporting[0])?.report?.groups ?? []
}

/** Without the decommissioned nodes, whose processes may still run. Undefined if no node has responded. */
function membersOf({ running }: Observation): readonly string[] | undefined {
  const known = running.flatMap(({ report }) => report?.nodes ?? [])
  if (known.length === 0) return undefined
  const ids = new Set(known.map(({ id }) => id))
  return [...ids].filter(id => !known.some(node => node.id === id && node.leaves))
}

function reachableMembers(seen: Observation, { members }: GroupStatusReport, from: string): ObservedNode[] {
  return seen.running.filter(({ id }) => members.includes(id) && areLinked(seen, from, id, isCut))
}

function replicaOf({ report }: ObservedNode, { group }: GroupStatusReport): GroupStatusReport['member'] {
  return report?.groups.find(one => one.group === group)?.member
}

function follows(node: ObservedNode, group: GroupStatusReport, leader: string): boolean {
  const replica = replicaOf(node, group)
  return replica?.leader === leader && replica.leaderlessForMs === undefined
}

function areLinked({ rules }: Observation, one: string, other: string, breaks: RuleFilter): boolean {
  const applies = (rule: FaultRequest, sender: string, receiver: string): boolean => {
    const { from = sender, to = receiver } = rule as { readonly from?: string; readonly to?: string }
    return from === sender && to === receiver
  }
  return (
    one === other ||
    !rules.some(rule => breaks(rule) && (applies(rule, one, other) || applies(rule, other, one)))
  )
}
