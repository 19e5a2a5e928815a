/** When nodes, links and groups were unavailable, according to the records (SPEC.md, IC2). */
import type { ClusterHistory } from '@synod/cluster/recording'
import { maxRecordGapMs, type NodeActivity } from './activity.ts'
import { atLeast, forever, intersect, lengthOf, type Period, periodOf, subtract, union } from './periods.ts'

export interface Evidence {
  /** The logs were read after this time. */
  readonly nowMs: number
  readonly past: ClusterHistory
  /** Earlier events have been dropped from `past`. */
  readonly horizonMs: number
  readonly activity: ReadonlyMap<string, NodeActivity>
  /** The current members of each group. */
  readonly groups: Readonly<Record<string, readonly string[]>>
  /** The current nodes, without decommissioned ones, and whether each responds to the dashboard. */
  readonly nodes: Readonly<Record<string, boolean>>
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

/** An idle node records the state of its links this often. */
const linkReportMs = 10_000

export function nodeAvailability(evidence: Evidence): Nodes {
  const ids = new Set([...Object.keys(evidence.nodes), ...evidence.activity.keys()])
  return new Map([...ids].map(id => [id, availabilityOf(id, evidence)]))
}

function availabilityOf(id: string, evidence: Evidence): NodeAvailability {
  const { past, activity, nodes, nowMs } = evidence
  const member = membershipOf(id, evidence)
  const recorded = (activity.get(id)?.running ?? []).map(run => extended(run, nowMs))
  const downs = past.downs.filter(({ node }) => node === id)
  const known = union(downs.map(periodOf))
  const failures = downs.filter(({ kind }) => kind !== 'stopped' && kind !== 'starting')
  const failed = known.flatMap(({ fromMs, toMs }) => {
    const first = failures.find(down => down.fromMs >= fromMs && down.fromMs < toMs)
    return first === undefined ? [] : [{ fromMs: first.fromMs, toMs }]
  })
  const missed = [...activity.keys()].flatMap(peer => unreachable(peer, id, evidence))
  const lastMs = recorded.at(-1)?.toMs ?? forever
  // While a peer still reaches it, only the dashboard has lost contact.
  const isConfirmed =
    missed.some(({ fromMs, toMs }) => toMs === forever && fromMs - lastMs < linkReportMs) ||
    !Object.values(nodes).includes(true)
  if (nodes[id] === false && isConfirmed) missed.push({ fromMs: lastMs, toMs: forever })
  const silent = lasting(intersect(subtract(missed, [...known, ...recorded]), [member]), nowMs)
  return { member, recorded, silent, down: union([...known, ...silent]), failed: intersect(failed, [member]) }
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
export function disconnections(nodes: Nodes, evidence: Evidence): Disconnection[] {
  const running = [...nodes].map(([id, { recorded, member, down }]) => ({
    id,
    periods: subtract(intersect(recorded, [member]), down),
  }))
  return running.flatMap((one, index) =>
    running.slice(index + 1).flatMap(other => {
      const lost = [...unreachable(one.id, other.id, evidence), ...unreachable(other.id, one.id, evidence)]
      const periods = lasting(intersect(lost, one.periods, other.periods), evidence.nowMs)
      return periods.map((period): Disconnection => ({ ...period, pair: [one.id, other.id] }))
    }),
  )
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

export function groupOutages(group: string, nodes: Nodes, evidence: Evidence): Period[] {
  const leads = evidence.past.leads.filter(lead => lead.group === group)
  const downOf = (id: string): readonly Period[] => nodes.get(id)?.down ?? []
  const led = [...Map.groupBy(leads, ({ node }) => node)].flatMap(([id, own]) =>
    subtract(own.map(periodOf), downOf(id)),
  )
  const existed = [{ fromMs: leads[0]?.fromMs ?? forever, toMs: forever }]
  const leaderless = subtract(existed, led)
  return union(
    configurations(group, evidence).flatMap(({ members, ...period }) => {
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

function lasting(periods: readonly Period[], nowMs: number): Period[] {
  return periods.filter(period => lengthOf([period], nowMs) > maxRecordGapMs)
}
