/** The balancer, with the real directory's rules and groups that follow at once. */
import { dataGroups, type Mark } from '@synod/actors'
import fc from 'fast-check'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { lookEveryMs } from '../members/planner.ts'
import { type Balance, switchBalance, tellBalance } from './balance.ts'
import { balancing } from './balancer.ts'
import { Mover } from './mover.ts'
import { FakeCluster, nodesUpTo, spread } from './shards.fixture.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

async function pass(cluster: FakeCluster, ms: number, isDone = () => false): Promise<void> {
  const mover = new Mover(cluster.ports)
  for (let left = ms; left > 0 && !isDone(); left -= lookEveryMs) {
    await vi.advanceTimersByTimeAsync(lookEveryMs)
    cluster.follow()
  }
  mover.stop()
}

const told = async (cluster: FakeCluster) => (await cluster.order(tellBalance))[1] as Balance

async function balanced(cluster: FakeCluster): Promise<Balance> {
  await cluster.order(switchBalance, { mode: 'now' })
  await pass(cluster, 3_600_000, () => cluster.map.balance === undefined)
  expect(cluster.notes.filter(note => note.startsWith('failed'))).toEqual([])
  return told(cluster)
}

const shifts = ({ notes }: FakeCluster) => notes.filter(note => note.startsWith('balances'))
const grown = (nodes: number, situation: Partial<FakeCluster>, cluster = new FakeCluster()) =>
  Object.assign(cluster, { nodes: nodesUpTo(nodes) }, situation)

test('[BL1] a node has the bytes and the work of its groups, and little does not count', async () => {
  const cluster = grown(4, { bytes: spread('kv', 30e6), heat: spread('kv', 200) })
  const { nodes, next, says } = await told(cluster)
  expect(nodes.map(({ work, bytes }) => [work, bytes])).toEqual([
    [400, 30e6],
    [200, 30e6],
    [200, 30e6],
    [0, 0],
  ])
  expect([next, says]).toEqual([null, 'The nodes are balanced.'])
  cluster.heat = spread('kv', 300)
  expect(await told(cluster)).toMatchObject({
    next: expect.stringContaining('to a new group on n4'),
    says: 'The nodes differ in work.',
  })
})

test.each([4, 5, 7])('[BL2, BL3] %i nodes share the bytes and the work of one keyspace', async count => {
  const cluster = grown(count, { bytes: spread('kv', 120e6), heat: spread('kv', 3_000) })
  const { nodes } = await balanced(cluster)
  expect(Math.max(...nodes.map(({ bytes }) => bytes))).toBeLessThan(1.25 * ((3 * 120e6) / count))
  expect(Math.max(...nodes.map(({ work }) => work))).toBeLessThan(1.25 * ((4 * 3_000) / count))
  expect(dataGroups(cluster.map).length).toBeLessThanOrEqual(count)
})

test('[BL2] wherever bytes and work lie, shifts come to an end, and the nodes are no less equal', async () => {
  const mark = fc.tuple(fc.constant('kv'), fc.nat(2 ** 32 - 1), fc.integer({ min: 1, max: 1_000 }))
  const marks = fc.array(mark, { maxLength: 60, size: 'max' })
  const cost = ({ nodes }: Balance) =>
    (['work', 'bytes'] as const).reduce((sum, kind) => {
      const all = nodes.reduce((total, node) => total + node[kind], 0) || 1
      return sum + nodes.reduce((total, node) => total + (node[kind] / all) ** 2, 0)
    }, 0)
  const property = fc.asyncProperty(
    fc.integer({ min: 3, max: 8 }),
    marks,
    marks,
    async (count, heat, sizes) => {
      const bytes = sizes.map(([keyspace, at, amount]): Mark => [keyspace, at, 1e5 + amount * 1e3])
      const cluster = grown(count, {
        bytes,
        heat: heat.map(([keyspace, at, amount]): Mark => [keyspace, at, 10 + amount]),
      })
      const before = cost(await told(cluster))
      expect(cost(await balanced(cluster))).toBeLessThanOrEqual(before)
      expect(shifts(cluster).length).toBeLessThan(30)
    },
  )
  await fc.assert(property, { numRuns: 25 })
})

test('[BL2] another leader comes before a move, and one hot key is named instead of moved around', async () => {
  const one = { shards: 3, groups: 1, replicas: 3 }
  const heat: Mark[] = [...spread('a', 1_000), ['b', 7, 950], ...spread('b', 50)]
  const cluster = grown(3, { heat }, new FakeCluster({ a: one, b: one }))
  for (const group of ['a.0', 'b.0']) cluster.leaders.set(group, nodesUpTo(1)[0] as never)
  const { says, hot } = await balanced(cluster)
  expect(shifts(cluster)).toEqual(['balances n2 leads a.0'])
  expect(says).toBe('The nodes differ in work, and no move helps: every node hosts every group.')
  expect(hot).toEqual([
    'One key or prefix in shard b.0 receives 95% of the writes to its group: moving shards cannot spread that load.',
  ])
})

test('[BL3] when the nodes are three again, the later groups give their shards back, and end', async () => {
  const cluster = grown(5, { bytes: spread('kv', 60e6) })
  await balanced(cluster)
  cluster.nodes = nodesUpTo(3)
  const groups = Object.values(cluster.map.groups).map(one => [
    one.group,
    { ...one, members: cluster.nodes, preferred: cluster.nodes[0] },
  ])
  cluster.leaders.clear()
  cluster.map = { ...cluster.map, groups: Object.fromEntries(groups) }
  expect((await told(cluster)).says).toBe('There are more groups than the nodes need.')
  await balanced(cluster)
  expect(Object.keys(cluster.map.groups)).toEqual(['kv.0', 'directory'])
})

test('[BL4] keyspaces that share a group move together, whatever their shards, and many shards are merged', async () => {
  const keyspaces = {
    orders: { shards: 40, groups: 1, replicas: 3 },
    payment: { shards: 2, groups: 'orders', replicas: 3 },
  }
  const cluster = grown(
    5,
    { bytes: spread('orders', 60e6), heat: spread('payment', 900) },
    new FakeCluster(keyspaces),
  )
  await balanced(cluster)
  const groupsOf = (keyspace: string) =>
    spread(keyspace, 0, 5_000).map(
      ([, at]) => cluster.map.keyspaces[keyspace]?.shards.find(({ to }) => at < to)?.group,
    )
  expect(groupsOf('payment')).toEqual(groupsOf('orders'))
  expect(new Set(groupsOf('orders')).size).toBeGreaterThan(2)
  expect(cluster.map.keyspaces.orders?.shards.length).toBeLessThan(32)
})

test.each<[string, Partial<FakeCluster>, 'on' | 'off', boolean]>([
  ['moves after ten minutes', {}, 'on', true],
  ['does nothing when it is off', {}, 'off', false],
  ['waits for a node that is away', { away: ['n5'] }, 'on', false],
  ['moves nothing to nodes without room', { room: 0 }, 'on', false],
])('[BL5] the balancer %s', async (_, situation, mode, moves) => {
  const cluster = grown(5, { bytes: spread('kv', 60e6), ...situation })
  await cluster.order(switchBalance, { mode })
  const mover = new Mover(cluster.ports)
  await vi.advanceTimersByTimeAsync(balancing.patienceMs)
  expect(shifts(cluster)).toEqual([])
  await vi.advanceTimersByTimeAsync(3 * balancing.lookEveryMs)
  mover.stop()
  expect(shifts(cluster).length > 0).toBe(moves)
})

test('[BL5] a calm minute begins the ten again, and sizes are not measured for each reader', async () => {
  const cluster = grown(5, { heat: spread('kv', 900) })
  const mover = new Mover(cluster.ports)
  for (const amount of [900, 0, 900]) {
    cluster.heat = spread('kv', amount)
    await vi.advanceTimersByTimeAsync(amount === 0 ? balancing.lookEveryMs : 0.9 * balancing.patienceMs)
  }
  mover.stop()
  expect(shifts(cluster)).toEqual([])
  const before = cluster.measured
  await Promise.all([told(cluster), told(cluster), told(cluster)])
  expect(cluster.measured - before).toBeLessThanOrEqual(1)
})

test('[BL5] three nodes measure no sizes', async () => {
  const cluster = grown(3, { bytes: spread('kv', 60e6) })
  await pass(cluster, 3 * balancing.lookEveryMs)
  expect(cluster.measured).toBe(0)
})
