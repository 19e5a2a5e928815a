/** How long requests wait, in virtual time, while nodes restart in turn, groups get other members, and shards move. */
import {
  type Change,
  directoryGroup,
  type GroupConfig,
  initialMap,
  laterActors,
  movingShard,
  nodeActors,
  replicaAddress,
  type SessionRequest,
  type ShardMap,
  session,
  sessionMap,
  successorOf,
} from '@synod/actors'
import { newestClusterVersion } from '@synod/runtime/host'
import { address, type NodeId, nodeId } from '@synod/runtime/protocol'
import { Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { leaderOf, statusOn } from '../simulation/group-status.ts'

const nodes = ['n1', 'n2', 'n3'].map(nodeId)
const guest = nodeId('n4')
const map = initialMap({ nodes, keyspaces: { kv: { shards: 3, replicas: 3 } } })
const groups = Object.keys(map.groups)
const clients = 8
const downMs = 1_000

interface Cluster {
  readonly sim: Simulation
  /** Clients no longer ask it: it refuses them, and nothing has happened. */
  stopping?: NodeId
}

/** Transactions of two keys, one after the other, for each client. Returns the longest wait in milliseconds. */
function longestWait(seed: number, all: readonly NodeId[], change: (cluster: Cluster) => void): number {
  const sim = new Simulation({
    seed,
    nodes: all,
    activate: (node, id, first) => laterActors({ node, map })(id, first),
  })
  const cluster: Cluster = { sim }
  for (const node of all) for (const actor of nodeActors({ node, map })) sim.place(node, actor)
  sim.run(() => groups.every(group => leaderOf(sim, group) !== undefined))
  let longestMs = 0
  let writes = 0
  const write = (client: number) => {
    const node = nodes.filter(one => one !== cluster.stopping)[client % 2] as NodeId
    const put = (key: number) => ({ op: 'put', keyspace: 'kv', key: `k${key}`, value: client }) as const
    const operations = [put(client), put(clients + (writes % 50))]
    const request: SessionRequest = { type: 'transact', operations, deadlineMs: 10_000 }
    const beganMs = sim.now
    sim.ask(node, address(node, session.type, 'main'), request, 12_000, answer => {
      expect(answer).toMatchObject({ outcome: 'answered', result: { outcome: { status: 'committed' } } })
      longestMs = Math.max(longestMs, sim.now - beganMs)
      writes += 1
      sim.after(20, () => write(client))
    })
  }
  for (let client = 0; client < clients; client++) write(client)
  sim.run(sim.now + 1_000)
  longestMs = 0
  change(cluster)
  expect(writes).toBeGreaterThan(300)
  return Math.round(longestMs)
}

function restartInTurn(cluster: Cluster): void {
  const { sim } = cluster
  for (const node of nodes) {
    cluster.stopping = node
    for (const group of groups.filter(one => leaderOf(sim, one) === node)) {
      const heir = nodes.find(one => one !== node)
      sim.ask(node, replicaAddress(node, group), { type: 'group.handOver', to: heir }, 1_000, () => {})
      sim.run(() => ![undefined, node].includes(leaderOf(sim, group)))
    }
    // Requests that it took before it refused any.
    sim.run(sim.now + 500)
    sim.crash(node)
    sim.run(sim.now + downMs)
    sim.restart(node)
    sim.run(() => groups.every(group => statusOn(sim, node, group)?.votes === true))
    sim.run(sim.now + 500)
  }
}

const mapIn = (sim: Simulation): ShardMap =>
  sessionMap(sim.state(address(nodeId('n1'), session.type, 'main')))

function order(sim: Simulation, change: Omit<Change, 'type' | 'epoch'>): void {
  const { epoch } = mapIn(sim)
  const leader = leaderOf(sim, directoryGroup) as NodeId
  for (const node of sim.nodes) sim.setClusterVersion(node, newestClusterVersion)
  sim.ask(
    leader,
    replicaAddress(leader, directoryGroup),
    { type: 'change', epoch, ...change },
    1_000,
    () => {},
  )
  sim.run(() => mapIn(sim).epoch > epoch && movingShard(mapIn(sim)) === undefined)
  sim.run(sim.now + 500)
}

/** In each group, a fourth node takes the place of the leader. */
function replaceLeaders({ sim }: Cluster): void {
  for (const group of groups) {
    const config = map.groups[group] as GroupConfig
    const members = config.members.map(node => (node === leaderOf(sim, group) ? guest : node))
    order(sim, { groups: { [group]: successorOf(config, members, {}) } })
  }
}

function moveShards({ sim }: Cluster): void {
  for (const at of [0, 1, 2]) order(sim, { piece: { shard: `kv.${at}`, group: `kv.${(at + 1) % 3}` } })
}

test.each([
  ['[PX29] nodes restart in turn', 400, nodes, restartInTurn],
  ['[RP11] [RP19] groups get other members', 280, [...nodes, guest], replaceLeaders],
  ['[SH11] shards move', 200, nodes, moveShards],
])('%s: no request waits %i ms', (_, maxMs, all, change) => {
  const waits = Array.from({ length: 8 }, (_, seed) => longestWait(seed + 1, all, change))
  expect(Math.max(...waits), waits.join(', ')).toBeLessThan(maxMs)
})
