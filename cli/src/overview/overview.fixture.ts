/** Overviews to judge: a cluster that is fine, and what can be wrong with it. */
import { describeFault } from '@synod/cluster/launcher/faults/describe-fault.ts'
import type { FaultOrder } from '@synod/cluster/launcher/faults/fault-requests.ts'
import type { ReplicaSetView, ReplicaView } from '@synod/cluster/node/status/node-status.ts'
import { undoOf } from './health/remedies.ts'
import { linkName } from './majority.ts'
import type {
  ChecksView,
  FaultView,
  GroupView,
  HealthInput,
  LinkView,
  NodeState,
  NodeView,
} from './overview.ts'

export const nowMs = 1_000_000
const groupNames = ['orders.0', 'stock.0', 'kv.0', 'directory']

type Change = (overview: HealthInput) => HealthInput

/** A cluster of this many nodes that has all these troubles. */
export function overviewWith(count: number, ...changes: readonly Change[]): HealthInput {
  return changes.reduce((overview, change) => change(overview), fineCluster(count))
}

function fineCluster(count: number): HealthInput {
  const ids = Array.from({ length: count }, (_, at) => `n${at + 1}`)
  const node = (place: number): NodeView => ({
    place,
    url: `http://127.0.0.1:${8_001 + place}`,
    state: 'ready',
    requestsPerSecond: 0,
    waitMs: 0.1,
    hears: count - 1,
  })
  const group = (place: number): GroupView => ({
    place,
    members: ids,
    leader: ids[place % count] ?? '',
    chosen: 100,
    behind: {},
    slotsPerSecond: 0,
    inDoubt: 0,
  })
  const pairs = ids.flatMap((one, at) => ids.slice(at + 1).map((other): [string, string] => [one, other]))
  return {
    cluster: '74c2dc20',
    atMs: nowMs,
    nodes: Object.fromEntries(ids.map((id, at) => [id, node(at)])),
    groups: Object.fromEntries(groupNames.map((name, at) => [name, group(at)])),
    links: Object.fromEntries(
      pairs.map((between): [string, LinkView] => [
        between.join('-'),
        { between, messagesPerSecond: 0, groups: {} },
      ]),
    ),
    faults: {},
    faultsAllowed: true,
    figures: {
      checkoutsPerSecond: 0,
      requestsPerSecond: 0,
      refusedPerSecond: 0,
      mailboxWaitMs: 0.1,
      inDoubt: 0,
    },
  }
}

export function node(id: string, change: Partial<NodeView>): Change {
  return overview => {
    const before = overview.nodes[id] as NodeView
    return { ...overview, nodes: { ...overview.nodes, [id]: { ...before, ...change } } }
  }
}

export function group(name: string, change: Partial<GroupView>): Change {
  return overview => {
    const before = overview.groups[name] as GroupView
    return { ...overview, groups: { ...overview.groups, [name]: { ...before, ...change } } }
  }
}

export function leaderless(name: string, sinceMs: number): Change {
  return overview => {
    const { leader, ...rest } = overview.groups[name] as GroupView
    return { ...overview, groups: { ...overview.groups, [name]: { ...rest, leaderlessSinceMs: sinceMs } } }
  }
}

/** `change`: of the members n1, n2 and n3, which have a vote each. */
export function replicaSet(
  name: string,
  needed: Pick<ReplicaSetView, 'read' | 'write' | 'eventual'> = { read: 2, write: 2 },
  change: Readonly<Record<string, Partial<ReplicaView>>> = {},
): Change {
  return overview => {
    const members = ['n1', 'n2', 'n3'].map(id => [id, { votes: 1, keys: 5, ...change[id] }] as const)
    const view: ReplicaSetView = { place: 4, members: Object.fromEntries(members), ...needed }
    return { ...overview, replicaSets: { ...overview.replicaSets, [name]: view } }
  }
}

export function proved(proof: ChecksView): Change {
  return overview => ({ ...overview, proof })
}

/** The state of a node after a fault, and after anything else. */
export function down(id: string, state: NodeState = 'killed'): Change {
  return overview => {
    const silenced = Object.keys(overview.nodes).reduce(
      (seen, other) => (other === id ? seen : silent(id, other)(seen)),
      node(id, { state, sinceMs: nowMs - 9_000 })(overview),
    )
    if (state !== 'killed' && state !== 'paused') return silenced
    return withFault(silenced, { kind: state === 'killed' ? 'kill' : 'pause', node: id })
  }
}

export function silent(one: string, other: string): Change {
  return linkChange(one, other, { silent: true, sinceMs: nowMs - 9_000 })
}

export function partition(...sides: readonly (readonly string[])[]): Change {
  return overview => {
    const pairs = sides.flatMap((side, at) =>
      sides.slice(at + 1).flatMap(others => side.flatMap(one => others.map(other => [one, other] as const))),
    )
    const cut = pairs.reduce(
      (seen, [one, other]) => linkChange(one, other, { cut: 'both', sinceMs: nowMs - 41_000 })(seen),
      overview,
    )
    return withFault(cut, { kind: 'partition', sides: sides.map(side => [...side]), oneWay: false })
  }
}

function linkChange(one: string, other: string, change: Partial<LinkView>): Change {
  return overview => {
    const name = linkName(overview.nodes, one, other)
    const link = { ...(overview.links[name] as LinkView), ...change }
    return { ...overview, links: { ...overview.links, [name]: link } }
  }
}

function withFault(overview: HealthInput, order: FaultOrder): HealthInput {
  const text = describeFault(order)
  const fault: FaultView = {
    text,
    kind: order.kind,
    order,
    sinceMs: nowMs - 9_000,
    undo: undoOf(text, order),
  }
  return { ...overview, faults: { ...overview.faults, [text]: fault } }
}
