/**
 * Derives when nodes, links and groups were unavailable. The timeline, the map of a past time and the incidents all show
 * this result, so that they agree. It is deterministic: `evidence.ts` reads its input.
 */
import { blocks, orderOfRecorded } from '@synod/cli/overview'
import type { ClusterHistory, Downtime, Leadership } from '@synod/cluster/recording'
import { maxRecordGapMs } from './activity.ts'
import type { Evidence } from './evidence.ts'
import {
  atLeast,
  forever,
  intersect,
  lengthOf,
  openPeriodOf,
  type Period,
  periodOf,
  subtract,
  union,
} from './periods.ts'

export interface Availability {
  readonly nodes: Nodes
  /** The recorded history, completed with the downtime that no record explains. */
  readonly history: ClusterHistory
  readonly links: readonly Disconnection[]
  readonly isolations: readonly Isolation[]
  /** By group. */
  readonly outages: ReadonlyMap<string, readonly Period[]>
}

export interface NodeAvailability {
  /** When it belonged to the cluster. */
  readonly member: Period
  readonly recorded: readonly Period[]
  /** For any reason, including planned stops. */
  readonly down: readonly Period[]
  /** The part of `down` that began with a recorded crash or stall. */
  readonly failed: readonly Period[]
  /** The part of `down` that no record explains. */
  readonly silent: readonly Period[]
}
export type Nodes = ReadonlyMap<string, NodeAvailability>

export interface Disconnection extends Period {
  readonly pair: readonly [string, string]
}

export interface Isolation extends Period {
  readonly node: string
}

/** A node may have run this long after the last record that was read: until its next sample, and until the next poll. */
const unreadMs = 4_000

export function availabilityOf(evidence: Evidence): Availability {
  const ids = new Set([...Object.keys(evidence.nodes), ...evidence.activity.keys()])
  const nodes = new Map([...ids].map(id => [id, nodeAvailability(id, evidence)]))
  return {
    nodes,
    history: completed(evidence.past, nodes),
    links: disconnections(nodes, evidence),
    isolations: isolations(nodes, evidence),
    outages: new Map(
      Object.keys(evidence.groups).map(group => [group, groupOutages(group, nodes, evidence)]),
    ),
  }
}

function nodeAvailability(id: string, evidence: Evidence): NodeAvailability {
  const { past, activity, nodes, nowMs, isLineless } = evidence
  const member = membershipOf(id, evidence)
  const running = activity.get(id)?.running ?? []
  const lastMs = running.at(-1)?.toMs ?? -forever
  const missed = [...activity.keys()].flatMap(peer => unreachable(peer, id, evidence))
  const isConfirmed = !evidence.unconfirmed?.includes(id) || missed.some(({ toMs }) => toMs > lastMs)
  // A later record shows that the node has returned since the overview was taken.
  const isDown = nodes[id] === false && isConfirmed && lastMs <= nowMs
  const recorded = isLineless ? [member] : running.map(run => (isDown ? { ...run } : extended(run, nowMs)))
  const downs = past.downs.filter(({ node }) => node === id)
  const known = union(downs.map(periodOf))
  const failures = downs.filter(({ kind }) => kind !== 'stopped' && kind !== 'starting')
  const failed = known.flatMap(({ fromMs, toMs }) => {
    const first = failures.find(down => down.fromMs >= fromMs && down.fromMs < toMs)
    return first === undefined ? [] : [{ fromMs: first.fromMs, toMs }]
  })
  if (isDown) {
    // The node may have run for seconds after its last record. Starting there would report a failover as an outage.
    const noticed = missed.filter(({ toMs }) => toMs > lastMs).map(({ fromMs }) => fromMs)
    // Without any record of the node, its peers' earlier reports may be about an earlier failure.
    const fromMs =
      running.length === 0
        ? Math.max(...noticed)
        : noticed.length > 0
          ? Math.min(...noticed)
          : lastMs + unreadMs
    if (Number.isFinite(fromMs) && fromMs <= nowMs) missed.push({ fromMs, toMs: forever })
  }
  const silent = intersect(subtract(missed, [...known, ...recorded]), [member]).filter(
    period => (isDown && period.toMs === forever) || isLasting(period, nowMs),
  )
  return { member, recorded, silent, down: union([...known, ...silent]), failed: intersect(failed, [member]) }
}

function completed(past: ClusterHistory, nodes: Nodes): ClusterHistory {
  const unexplained = [...nodes].flatMap(([node, { silent }]) =>
    silent.map((period): Downtime => ({ node, kind: 'unreachable', ...openPeriodOf(period) })),
  )
  const leads = past.leads.map((lead): Leadership => {
    const { fromMs, toMs } = periodOf(lead)
    const down = nodes
      .get(lead.node)
      ?.silent.find(one => one.fromMs > fromMs && one.fromMs < toMs && one.toMs >= toMs)
    return down === undefined ? lead : { ...lead, toMs: down.fromMs, end: 'died' }
  })
  const downs = [...past.downs, ...unexplained].sort((one, other) => one.fromMs - other.fromMs)
  const pauses = past.downs.filter(({ kind }) => kind === 'paused')
  return { ...past, leads: leads.flatMap(lead => unpaused(lead, pauses)), downs }
}

/** A paused node cannot record the end of its leadership, and may continue it after a short pause. */
function unpaused(lead: Leadership, pauses: readonly Downtime[]): Leadership[] {
  const { toMs, end, ...term } = lead
  const own = pauses.filter(({ node }) => node === lead.node).map(periodOf)
  if (own.length === 0) return [lead]
  return subtract([periodOf(lead)], own).map(part =>
    part.toMs === (toMs ?? forever) ? { ...lead, fromMs: part.fromMs } : { ...term, ...part },
  )
}

function membershipOf(id: string, { past, nodes, groups, activity }: Evidence): Period {
  const changes = past.members.filter(({ former, members }) => former.includes(id) !== members.includes(id))
  const isOriginal = Object.entries(groups).some(([group, members]) =>
    (past.members.find(change => change.group === group)?.former ?? members).includes(id),
  )
  const own = activity.get(id)
  return {
    fromMs: isOriginal ? 0 : Math.min(own?.sinceMs ?? forever, changes[0]?.atMs ?? forever),
    toMs: id in nodes ? forever : (changes.at(-1)?.atMs ?? own?.lastMs ?? 0),
  }
}

/** The periods in which two running nodes could not communicate, in at least one direction. */
function disconnections(nodes: Nodes, evidence: Evidence): Disconnection[] {
  const ids = [...nodes.keys()]
  return ids.flatMap((one, index) =>
    ids.slice(index + 1).flatMap(other => {
      const periods = union([
        ...missedWhileRunning(one, other, nodes, evidence),
        ...missedWhileRunning(other, one, nodes, evidence),
      ])
      return periods.map((period): Disconnection => ({ ...period, pair: [one, other] }))
    }),
  )
}

/** When `receiver` reported that it could not reach `sender`, although both were running. */
function missedWhileRunning(receiver: string, sender: string, nodes: Nodes, evidence: Evidence): Period[] {
  const running = [receiver, sender].map(id => {
    const node = nodes.get(id)
    return node === undefined ? [] : subtract(intersect(node.recorded, [node.member]), node.down)
  })
  const missed = intersect(unreachable(receiver, sender, evidence), ...running)
  return missed.filter(period => isLasting(period, evidence.nowMs))
}

function isolations(nodes: Nodes, evidence: Evidence): Isolation[] {
  const ids = Object.keys(evidence.nodes)
  const voters = [...new Set(Object.values(evidence.groups).flat())]
  const faults = evidence.past.faults.map(fault => ({
    ...periodOf(fault),
    order: orderOfRecorded(fault, ids),
  }))
  return ids.flatMap(node => {
    const peers = voters.filter(id => id !== node)
    const broken = peers.map(peer => [
      ...faults.filter(({ order }) => order !== undefined && blocks(order, peer, node)),
      ...missedWhileRunning(node, peer, nodes, evidence),
    ])
    const absent = peers.map((peer, index) => [...(broken[index] ?? []), ...(nodes.get(peer)?.down ?? [])])
    const withoutMajority = atLeast(Math.max(1, Math.ceil(voters.length / 2)), absent)
    const periods = subtract(intersect(withoutMajority, broken.flat()), nodes.get(node)?.down ?? [])
    return periods.map(period => ({ node, ...period }))
  })
}

/** The successive member lists of a group. */
export function configurations(
  group: string,
  { past, groups }: Evidence,
): (Period & { readonly members: readonly string[] })[] {
  const changes = past.members.filter(change => change.group === group)
  const first = { atMs: 0, members: changes[0]?.former ?? groups[group] ?? [] }
  return [first, ...changes].map(({ atMs, members }, index) => ({
    members,
    fromMs: atMs,
    toMs: changes[index]?.atMs ?? forever,
  }))
}

function groupOutages(group: string, nodes: Nodes, evidence: Evidence): Period[] {
  const leads = evidence.past.leads.filter(lead => lead.group === group)
  const downOf = (id: string): readonly Period[] => nodes.get(id)?.down ?? []
  // A leader that steps down has not committed anything since it last heard from a majority.
  const stalls = evidence.past.events.flatMap(({ node, atMs, attributes: { why, group: of, silentMs } }) =>
    why === 'no majority' && of === group ? [{ node, fromMs: atMs - Number(silentMs ?? 0), toMs: atMs }] : [],
  )
  const led = [...Map.groupBy(leads, ({ node }) => node)].flatMap(([id, own]) =>
    subtract(own.map(periodOf), [...downOf(id), ...stalls.filter(({ node }) => node === id)]),
  )
  const existed = [{ fromMs: leads[0]?.fromMs ?? forever, toMs: forever }]
  const leaderless = subtract(existed, led)
  return union(
    configurations(group, evidence).flatMap(({ members, ...period }) => {
      // Missing records do not show that a group had no leader, because the node without records may have been the leader.
      const accounted = members.map(id => [...downOf(id), ...(nodes.get(id)?.recorded ?? [])])
      const withoutQuorum = atLeast(Math.ceil(members.length / 2), members.map(downOf))
      return intersect(
        [...withoutQuorum, ...intersect(leaderless, ...accounted.map(set => union(set, maxRecordGapMs)))],
        existed,
        [period],
      )
    }),
  )
}

function unreachable(from: string, to: string, { activity, nowMs }: Evidence): Period[] {
  const periods = activity.get(from)?.unreachable.filter(({ peer }) => peer === to) ?? []
  return union(periods, maxRecordGapMs).map(period => extended(period, nowMs))
}

/** A period that reaches the latest records has not ended. */
function extended({ fromMs, toMs }: Period, nowMs: number): Period {
  return { fromMs, toMs: nowMs - toMs < maxRecordGapMs ? forever : toMs }
}

function isLasting(period: Period, nowMs: number): boolean {
  return lengthOf([period], nowMs) > maxRecordGapMs
}
