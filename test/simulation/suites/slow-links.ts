/**
 * Moves data over links of 16 or 1 Mbit/s, with a round trip of 70 ms. Each scenario must finish, with at most 1.3 times
 * the necessary traffic, and without an unnecessary election. Consecutive seeds cover all combinations.
 */
import {
  allShards,
  initialMap,
  laterActors,
  movingShard,
  nodeActors,
  type Operation,
  type Outcome,
  replicaAddress,
  type ShardMap,
} from '@synod/actors'
import { type Address, address, assert, type NodeId, nodeOf } from '@synod/runtime/protocol'
import { fairWeather, type Simulation } from '@synod/runtime/simulation'
import { leaderOf, statusOn, votes } from '../group-status.ts'
import { slowLinkBugs } from '../planted/slow-links.ts'
import type { Run, Suite } from '../suite.ts'
import { host } from './read-replicas.ts'

const group = 'kv.0'
const deadlineMs = 600_000
const maxOverhead = 1.3
/** Heartbeats, and the headers of requests. */
const idleBytesPerMs = 12

function assertCommitted(response: unknown): void {
  const { outcome } = response as { readonly outcome?: Outcome }
  assert(outcome?.status === 'committed', `a transaction failed: ${JSON.stringify(response).slice(0, 200)}`)
}

class SlowCluster {
  readonly sim: Simulation
  readonly map: ShardMap
  readonly leader: NodeId
  readonly follower: NodeId
  /** It is a member of no group. */
  readonly outsider: NodeId
  readonly #run: Run
  readonly #bytesPerMs: number
  readonly #value: string

  constructor(run: Run, replication: string, bytesPerMs: number) {
    const { sim, nodes } = run.simulate(4, {
      activate: (node, id, first) => laterActors({ node, map, tuning })(id, first),
    })
    const layout = { shards: 1, groups: 1, replicas: 3, replication }
    const quorum = { ...layout, replication: 'registers', read: 2, write: 2 }
    const map: ShardMap = initialMap({
      nodes: nodes.slice(0, 3),
      keyspaces: { kv: layout, other: layout, quorum },
    })
    const bug = slowLinkBugs[run.planted ?? ''] ?? (type => type)
    // The tail is shorter than an outage, so catching up depends on the scaled retention.
    const tuning = { tailSlots: 4, retainedShare: 0.5, subscriptionMs: 3_000, handOverMs: deadlineMs }
    for (const node of nodes) {
      for (const actor of nodeActors({ node, map, tuning }))
        sim.place(node, { ...actor, type: bug(actor.type) })
    }
    sim.run(2_000)
    this.sim = sim
    this.map = map
    this.leader = leaderOf(sim, group) as NodeId
    this.follower = run.random.pick(nodes.slice(0, 3).filter(node => node !== this.leader))
    this.outsider = nodes[3] as NodeId
    this.#run = run
    this.#bytesPerMs = bytesPerMs
    this.#value = 'x'.repeat(run.random.integer(100_000, 200_000))
  }

  ask<Result>(to: Address, request: object): Result {
    let result: unknown
    this.sim.ask(nodeOf(to), to, request, 2 * deadlineMs, answer => {
      result = answer.outcome === 'answered' ? answer.result : answer
    })
    this.sim.run(() => result !== undefined)
    return result as Result
  }

  tell(to: Address, message: object, from: NodeId): void {
    this.sim.place(from, { type: host, name: 'main' })
    this.ask(address(from, host.type, 'main'), { to, message })
  }

  puts(count: number, keyspace = 'kv', putsPerValue = 1): Operation[] {
    return Array.from({ length: count }, (_, key) => ({
      op: 'put',
      keyspace,
      key: `k${key}`,
      value: this.#value.slice(0, this.#value.length / putsPerValue),
    }))
  }

  commit(node: NodeId, operations: readonly Operation[]): void {
    const to = address(node, operations[0]?.keyspace === 'quorum' ? 'coordinator' : 'session', 'main')
    assertCommitted(this.ask(to, { type: 'transact', operations, deadlineMs }))
  }

  /** Writes one value per slot, and waits for the checkpoints. */
  fill(count: number, keyspace = 'kv'): void {
    for (const put of this.puts(count, keyspace)) this.commit(this.leader, [put])
    this.sim.run(this.sim.now + 5_000)
  }

  /** Returns the slot that the node has missed. Meanwhile, the other voters restart. */
  outage(node: NodeId): number {
    const { sim } = this
    this.fill(40)
    sim.crash(node)
    this.fill(12)
    for (const voter of sim.nodes.filter(other => other !== node && other !== this.outsider)) {
      sim.crash(voter)
      sim.restart(voter)
      sim.run(() => sim.status(voter) === 'running')
    }
    this.fill(4)
    return this.applied(this.leader)
  }

  applied(node: NodeId): number {
    return statusOn(this.sim, node, group)?.applied ?? 0
  }

  count(note: string): number {
    return this.#run.goals.get(note) ?? 0
  }

  /** `values`: how many values must cross a link. */
  measure(values: number, work: () => void, maxElections = 0): void {
    const { sim } = this
    sim.network.weather = { ...fairWeather, minDelayMs: 35, maxDelayMs: 36, bytesPerMs: this.#bytesPerMs }
    const before = { ms: sim.now, bytes: sim.network.sentBytes(), leads: this.count('leads') }
    const dataBytes = values * this.#value.length
    const check = (): void => {
      const bytes = sim.network.sentBytes() - before.bytes - (sim.now - before.ms) * idleBytesPerMs
      this.#run.setup.overhead = bytes / dataBytes
      assert(
        bytes <= maxOverhead * dataBytes,
        `${Math.round(bytes)} bytes of traffic for ${dataBytes} bytes of data`,
      )
      assert(this.count('leads') - before.leads <= maxElections, 'a busy link caused an election')
      assert(sim.now - before.ms <= 10_000 + (2 * dataBytes) / this.#bytesPerMs, 'the transfer is stalled')
      sim.after(100, check)
    }
    check()
    work()
    sim.run(sim.now + 1_000)
  }
}

const scenarios: Readonly<Record<string, (cluster: SlowCluster) => void>> = {
  'large transaction': cluster =>
    cluster.measure(3 * 16, () => cluster.commit(cluster.outsider, cluster.puts(16))),

  'two-phase commit': cluster =>
    cluster.measure(3 + 4 * 12, () =>
      cluster.commit(cluster.outsider, [...cluster.puts(1), ...cluster.puts(12, 'other')]),
    ),

  'large response'(cluster) {
    cluster.fill(12)
    const gets = cluster.puts(12).map(({ keyspace, key }) => ({ op: 'get' as const, keyspace, key }))
    cluster.measure(12, () => cluster.commit(cluster.outsider, gets))
  },

  detour(cluster) {
    const { sim, outsider, leader } = cluster
    sim.cut(outsider, leader)
    sim.cut(leader, outsider)
    sim.run(sim.now + 2_000)
    cluster.commit(outsider, cluster.puts(1))
    cluster.measure(4 * 12, () => cluster.commit(outsider, cluster.puts(12)))
  },

  outage(cluster) {
    const { sim, follower } = cluster
    const slot = cluster.outage(follower)
    cluster.measure(16, () => {
      sim.restart(follower)
      sim.run(() => cluster.applied(follower) >= slot)
    })
  },

  'interrupted catch-up'(cluster) {
    const { sim, follower } = cluster
    const slot = cluster.outage(follower)
    // The chunk that is in transit is lost.
    cluster.measure(16 + 6, () => {
      sim.restart(follower)
      sim.run(() => cluster.applied(follower) >= slot - 12)
      sim.run(sim.now + 100)
      sim.crash(follower)
      sim.restart(follower)
      sim.run(() => cluster.applied(follower) >= slot)
    })
  },

  'read replica outage'(cluster) {
    const { sim, outsider, map } = cluster
    const message = { type: 'replica.track', voters: map.groups[group]?.members }
    cluster.tell(replicaAddress(outsider, group), message, outsider)
    const slot = cluster.outage(outsider)
    cluster.measure(16, () => {
      sim.restart(outsider)
      sim.run(() => cluster.applied(outsider) >= slot)
    })
  },

  'log recovery'(cluster) {
    const { sim, follower, leader } = cluster
    cluster.fill(16)
    sim.crash(follower, { wipe: true })
    sim.run(sim.now + 2_000)
    cluster.measure(16, () => {
      sim.restart(follower)
      sim.run(() => votes(sim, follower, group) && cluster.applied(follower) >= cluster.applied(leader))
    })
  },

  failover(cluster) {
    const { sim, follower, leader } = cluster
    sim.crash(follower)
    cluster.commit(leader, cluster.puts(12))
    sim.crash(leader)
    for (const node of sim.nodes) if (node !== leader) sim.cut(node, leader)
    // A new leader may learn the value from the other member, and must then propose it again.
    cluster.measure(
      2 * 12 + 2,
      () => {
        sim.restart(follower)
        sim.run(() => sim.status(follower) === 'running')
        cluster.commit(follower, cluster.puts(1))
      },
      Object.keys(cluster.map.groups).length + 1,
    )
  },

  'shard move'(cluster) {
    const { sim, map } = cluster
    cluster.fill(16)
    const directory = replicaAddress(leaderOf(sim, 'directory') as NodeId, 'directory')
    const piece = { shard: allShards(map).find(shard => shard.group === group)?.shard, group: 'other.0' }
    cluster.measure(3 * 16, () => {
      assert(
        cluster.ask<{ isDone: boolean }>(directory, { type: 'change', epoch: map.epoch, piece }).isDone,
        'the move was rejected',
      )
      while (movingShard(cluster.ask<{ map: ShardMap }>(directory, { type: 'getMap' }).map))
        sim.run(sim.now + 1_000)
    })
  },

  'local leader': cluster => cluster.measure(2 * 16, () => cluster.commit(cluster.leader, cluster.puts(16))),

  'local participant'(cluster) {
    const { sim, leader } = cluster
    // This message requests a leadership transfer.
    cluster.tell(
      replicaAddress(leaderOf(sim, 'other.0') as NodeId, 'other.0'),
      { type: 'replica.rebuilt' },
      leader,
    )
    sim.run(() => leaderOf(sim, 'other.0') === leader)
    cluster.commit(leader, [...cluster.puts(1), ...cluster.puts(1, 'other')])
    cluster.measure(2 * 13, () => cluster.commit(leader, [...cluster.puts(1), ...cluster.puts(12, 'other')]))
  },

  'concurrent writes'(cluster) {
    const { sim, follower } = cluster
    const parts = 20
    let pending = 8 * parts
    cluster.measure(3 * 8, () => {
      for (const put of cluster.puts(pending, 'kv', parts))
        sim.ask(
          follower,
          address(follower, 'session', 'main'),
          { type: 'transact', operations: [put], deadlineMs },
          deadlineMs,
          answer => {
            assertCommitted(answer.outcome === 'answered' ? answer.result : answer)
            pending--
          },
        )
      sim.run(() => pending === 0)
    })
  },

  'quorum write': cluster =>
    cluster.measure(3, () => cluster.commit(cluster.outsider, cluster.puts(1, 'quorum'))),

  'quorum recovery'(cluster) {
    const { sim, follower } = cluster
    cluster.fill(48, 'quorum')
    sim.crash(follower, { wipe: true })
    sim.run(sim.now + 2_000)
    cluster.measure(48, () => {
      sim.restart(follower)
      sim.run(() => cluster.count('replica has recovered') > 0)
    })
  },
}

const combinations = [2_000, 125].flatMap(bytesPerMs =>
  ['paxos', 'vr'].flatMap(replication =>
    Object.entries(scenarios).map(([scenario, play]) => ({ scenario, replication, bytesPerMs, play })),
  ),
)

export function seedOf(scenario: string, replication: string, bytesPerMs: number): number {
  const index = combinations.findIndex(
    one => one.scenario === scenario && one.replication === replication && one.bytesPerMs === bytesPerMs,
  )
  assert(index >= 0, 'the suite has no such scenario')
  return index + 1
}

function runSlowLinks(run: Run): void {
  const combination = combinations.at((run.seed - 1) % combinations.length)
  assert(combination !== undefined, 'a seed is an integer')
  const { play, ...setup } = combination
  Object.assign(run.setup, setup)
  play(new SlowCluster(run, setup.replication, setup.bytesPerMs))
  run.reached('finished')
}

export const slowLinks: Suite = {
  name: 'slow-links',
  about: 'large messages and catching up on slow links: at most 1.3 times the data, and no election',
  maxSeeds: combinations.length,
  goals: ['finished'],
  planted: Object.keys(slowLinkBugs),
  run: runSlowLinks,
}
