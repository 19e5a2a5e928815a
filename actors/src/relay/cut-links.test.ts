/** Clusters in which some nodes do not hear each other, though all are up and a third node hears both. */
import { address, type NodeId, nodeId } from '@synod/runtime/protocol'
import { type Random, Simulation, seededRandom } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { nodeActors } from '../placement.ts'
import type { SessionAnswer, SessionRequest } from '../sessions/messages.ts'
import { initialMap } from '../sharding/initial-map.ts'
import { placement, type ShardMap } from '../sharding/shard-map.ts'
import { relay } from './relay.ts'

type Direction = readonly [from: NodeId, to: NodeId]

/** Each node leads one group. `old`: nodes of a release without relays. */
class Cluster {
  readonly sim: Simulation
  readonly map: ShardMap
  readonly nodes: readonly NodeId[]

  constructor(size: number, { replicas = size, seed = 1, old = [] as readonly string[] } = {}) {
    this.nodes = Array.from({ length: size }, (_, at) => nodeId(`n${at + 1}`))
    this.map = initialMap({ nodes: this.nodes, keyspaces: { kv: { shards: size, replicas } } })
    this.sim = new Simulation({ seed, nodes: this.nodes })
    for (const node of this.nodes) {
      for (const actor of nodeActors({ node, map: this.map })) {
        if (actor.type !== relay || !old.includes(node)) this.sim.place(node, actor)
      }
    }
    this.sim.run(() => this.nodes.every(node => this.sim.status(node) === 'running'))
    this.finish([this.begin('n1', this.adds(...this.nodes))])
  }

  /** A key of the group that this node prefers to lead. */
  key(leader: string): { readonly keyspace: 'kv'; readonly key: string } {
    const groups = this.map.groups
    const shard = this.map.keyspaces.kv?.shards.find(({ group }) => groups[group]?.preferred === leader)
    for (let at = 0; ; at++) {
      const place = placement(`k${at}`)
      if (shard !== undefined && place >= shard.from && place < shard.to) {
        return { keyspace: 'kv', key: `k${at}` }
      }
    }
  }

  /** One transaction over the groups of these nodes. The first one coordinates. */
  adds(...leaders: readonly string[]): SessionRequest {
    const operations = leaders.map(leader => {
      return { op: 'add', ...this.key(leader), amount: 1, initial: 0 } as const
    })
    return { type: 'transact', operations, deadlineMs: 10_000 }
  }

  begin(node: string, request: SessionRequest): { answer: SessionAnswer | undefined } {
    const asked: { answer: SessionAnswer | undefined } = { answer: undefined }
    this.sim.ask(node, address(nodeId(node), 'session', 'main'), request, 12_000, answer => {
      asked.answer = answer.outcome === 'answered' ? (answer.result as SessionAnswer) : undefined
    })
    return asked
  }

  finish(requests: readonly { answer: SessionAnswer | undefined }[]): void {
    this.sim.run(() => requests.every(({ answer }) => answer !== undefined), { maxMs: 12_000 })
    for (const { answer } of requests) expect(answer).toMatchObject(done)
  }

  cut(directions: readonly Direction[]): void {
    for (const [from, to] of directions) this.sim.cut(from, to)
  }

  /** From every node: a transaction in each group, and one over each two groups. */
  everything(): { answer: SessionAnswer | undefined }[] {
    const { nodes } = this
    const pairs = nodes.flatMap(one => nodes.map(other => (one === other ? [one] : [one, other])))
    return nodes.flatMap(node => pairs.map(pair => this.begin(node, this.adds(...pair))))
  }
}

const done = { type: 'transacted', outcome: { status: 'committed' } }
const [n1, n2, n3, n4, n5] = ['n1', 'n2', 'n3', 'n4', 'n5'].map(nodeId) as [
  NodeId,
  NodeId,
  NodeId,
  NodeId,
  NodeId,
]
const between = (...links: readonly Direction[]): Direction[] => {
  return links.flatMap(([one, other]): Direction[] => [
    [one, other],
    [other, one],
  ])
}
const ring = between([n1, n3], [n2, n4], [n3, n5], [n4, n1], [n5, n2])

test.each<[string, number, number, readonly Direction[]]>([
  ['two of three nodes do not hear each other', 3, 3, between([n1, n3])],
  ['a node hears a leader that does not hear it', 3, 3, [[n1, n3]]],
  ['a leader hears a node that does not hear it', 3, 3, [[n3, n1]]],
  ['each of five nodes hears two others', 5, 5, ring],
  ['the same, with groups of three', 5, 3, ring],
])('[DT1] no request waits for its deadline: %s', (_, size, replicas, cuts) => {
  const cluster = new Cluster(size, { replicas })
  const before = cluster.everything()
  cluster.cut(cuts)
  cluster.finish(before)
  cluster.finish(cluster.everything())
  cluster.sim.run(cluster.sim.now + 10_000)
  cluster.finish(cluster.everything())
})

test('[DT1] reads, scans and lookups use detours, too', () => {
  const cluster = new Cluster(3)
  cluster.cut(between([n1, n3]))
  const id = { session: 'client', sequence: 1 }
  cluster.finish([cluster.begin(n1, { ...cluster.adds(n3), id } as SessionRequest)])
  const { key, keyspace } = cluster.key(n3)
  const asked = [
    cluster.begin(n1, { type: 'read', keys: [{ key, keyspace }], deadlineMs: 5_000 }),
    cluster.begin(n1, { type: 'scan', keyspace, prefix: '', limit: 10, deadlineMs: 5_000 }),
    cluster.begin(n1, { type: 'lookup', id, keyspace, key, deadlineMs: 5_000 }),
  ]
  cluster.sim.run(() => asked.every(({ answer }) => answer !== undefined))
  expect(asked.map(({ answer }) => answer)).toEqual([
    expect.objectContaining({ status: 'ok', values: [expect.objectContaining({ value: 2 })] }),
    expect.objectContaining({ status: 'ok', more: false }),
    expect.objectContaining({ outcome: expect.objectContaining({ status: 'committed' }) }),
  ])
})

/** Cuts links at random, in one direction or both, so that a third node hears both ends of each broken link. */
function drawCuts(random: Random, nodes: readonly NodeId[]): Direction[] {
  const cuts: Direction[] = []
  const isWhole = (one: NodeId, other: NodeId) =>
    !cuts.some(([from, to]) => (from === one && to === other) || (from === other && to === one))
  const pairs = nodes.flatMap((one, at) => nodes.slice(at + 1).map(other => [one, other] as const))
  for (const [one, other] of random.shuffle(pairs)) {
    const length = cuts.length
    cuts.push(...random.pick([between([one, other]), [[one, other]], [[other, one]]] as Direction[][]))
    const allMeet = pairs.every(
      ([a, b]) => isWhole(a, b) || nodes.some(c => c !== a && c !== b && isWhole(a, c) && isWhole(c, b)),
    )
    if (!allMeet) cuts.length = length
  }
  return cuts
}

test('[DT1] no request waits for its deadline while a way over one other node exists', () => {
  for (let seed = 1; seed <= 12; seed++) {
    const random = seededRandom(seed)
    const cluster = new Cluster(random.pick([3, 5]), { seed })
    const cuts = drawCuts(random, cluster.nodes)
    cluster.cut(cuts)
    cluster.sim.run(cluster.sim.now + random.between(0, 3_000))
    cluster.finish(cluster.everything())
  }
})

test('[DT2] over a detour, each transaction still happens once', () => {
  const cluster = new Cluster(3)
  cluster.cut(between([n1, n3]))
  const requests = Array.from({ length: 50 }, () => cluster.begin(n1, cluster.adds(n3, n1)))
  cluster.finish(requests)
  const read = cluster.begin(n2, {
    type: 'read',
    keys: [cluster.key(n1), cluster.key(n3)],
    deadlineMs: 5_000,
  })
  cluster.sim.run(() => read.answer !== undefined)
  expect(read.answer).toMatchObject({ values: [{ value: 51 }, { value: 51 }] })
})

test('[DT3] mended links are used again', () => {
  const cluster = new Cluster(3)
  const { sim } = cluster
  const detours = () => (sim.state(address(n1, 'relay', 'main')) as { detours: Map<NodeId, unknown> }).detours
  cluster.cut(between([n1, n3]))
  sim.run(() => detours().size === 1)
  sim.mend(n1, n3)
  sim.mend(n3, n1)
  sim.run(() => detours().size === 0, { maxMs: 10_000 })
  cluster.finish(cluster.everything())
})

test('[DT3] a mended link is used at once if the node between goes away', () => {
  const cluster = new Cluster(3)
  const { sim } = cluster
  cluster.cut(between([n1, n3]))
  sim.run(sim.now + 2_000)
  for (const [from, to] of between([n1, n3])) sim.mend(from, to)
  sim.run(sim.now + 1_000)
  sim.crash(n2)
  const beganAt = sim.now
  cluster.finish([cluster.begin(n1, cluster.adds(n3)), cluster.begin(n3, cluster.adds(n1))])
  expect(sim.now - beganAt).toBeLessThan(1_000)
})

test.each([['n2'], ['n3']])('a cluster with %s from a release without relays is as before', old => {
  const cluster = new Cluster(3, { old: [old] })
  cluster.cut(between([n1, n3]))
  cluster.sim.run(cluster.sim.now + 2_000)
  const far = cluster.begin(n1, cluster.adds(n3))
  cluster.finish([n1, n2].map(leader => cluster.begin(n2, cluster.adds(leader))))
  cluster.sim.run(() => far.answer !== undefined)
  expect(far.answer).toMatchObject({ outcome: { status: 'unavailable' } })
  cluster.sim.mend(n1, n3)
  cluster.sim.mend(n3, n1)
  cluster.sim.run(cluster.sim.now + 2_000)
  cluster.finish(cluster.everything())
})
