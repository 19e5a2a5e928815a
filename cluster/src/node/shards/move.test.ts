/** Orders for shards: what they make of the map, and how they are refused. */
import { once } from 'node:events'
import { type AddressInfo, connect } from 'node:net'
import { type HttpBindings, serve } from '@hono/node-server'
import { movingShard, partsOf } from '@synod/actors'
import { Hono } from 'hono'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { lookEveryMs } from '../members/planner.ts'
import { moveShard } from './move.ts'
import { Mover } from './mover.ts'
import { FakeCluster, nodesUpTo, spread } from './shards.fixture.ts'
import { mergeShards, splitShard } from './split-merge.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const twoGroups = () => new FakeCluster({ kv: { shards: 3, groups: 2, replicas: 3 } })
const move = { shard: 'kv.0', group: 'kv.1' }

/** Lets a mover take so many steps. Returns the pieces, each with its bytes. */
async function steps(cluster: FakeCluster, count: number): Promise<number[]> {
  const mover = new Mover(cluster.ports)
  onTestFinished(() => mover.stop())
  const pieces: number[] = []
  for (let step = 0; step < count; step++) {
    await vi.advanceTimersByTimeAsync(lookEveryMs)
    const { from = 0, to = 0 } = movingShard(cluster.map) ?? {}
    const own = cluster.bytes.filter(([, at]) => at >= from && at < to)
    if (to > 0) pieces.push(own.reduce((sum, [, , bytes]) => sum + bytes, 0))
    cluster.follow()
  }
  mover.stop()
  return pieces
}

test('[MV1] a large shard moves in pieces, another leader goes on, and later moves wait for their turn', async () => {
  const cluster = twoGroups()
  cluster.bytes = spread('kv', 75e6)
  expect(await cluster.order(moveShard, move)).toEqual([200, { ...move, bytes: 25e6, after: 0 }])
  expect(await cluster.order(moveShard, { shard: 'kv.2', group: 'kv.0' })).toMatchObject([200, { after: 1 }])
  const pieces = [...(await steps(cluster, 2)), ...(await steps(cluster, 9))]
  expect(pieces).toEqual([8e6, 8e6, 8e6, 1e6, 8e6, 8e6, 8e6, 1e6])
  expect(cluster.map.keyspaces.kv?.shards.map(({ group }) => group)).toEqual(['kv.1', 'kv.0', 'kv.0'])
  expect(cluster.map.moves).toBeUndefined()
})

test('[MV1] a new group begins on the nodes with the fewest, and ends when its shard has gone back', async () => {
  const cluster = new FakeCluster()
  cluster.nodes = nodesUpTo(6)
  cluster.away = ['n4']
  cluster.bytes = spread('kv', 75e6)
  expect(await cluster.order(moveShard, { shard: 'kv.2', group: 'new' })).toMatchObject([
    200,
    { group: 'kv.1' },
  ])
  expect(cluster.map.groups['kv.1']?.members).toEqual(['n5', 'n6', 'n1'])
  await steps(cluster, 3)
  expect(partsOf(cluster.map, 'kv.2').map(({ group }) => group)).toEqual(['kv.1', 'kv.0'])
  await cluster.order(moveShard, { shard: 'kv.2', group: 'kv.0' })
  await steps(cluster, 5)
  expect(cluster.map).toMatchObject({ keyspaces: new FakeCluster().map.keyspaces, ended: { number: 1 } })
  expect(cluster.notes.at(-1)).toBe('group ends kv.1')
})

test('[MV1] an order for a shard that is there changes nothing', async () => {
  const cluster = twoGroups()
  expect(await cluster.order(moveShard, { shard: 'kv.0', group: 'kv.0' })).toMatchObject([200, { bytes: 0 }])
  expect(cluster.map.epoch).toBe(1)
})

test.each<[string, number, Partial<FakeCluster>]>([
  [
    'shard kv.0 has more than 64 MB under one prefix, so a move would block those keys for too long',
    409,
    { bytes: [['kv', 5, 65e6]] },
  ],
  ['shard kv.0 has a value that is too large to move', 409, { tooLarge: [['kv', 5, 9e6]] }],
  [
    'n4 needs 12 MB more capacity for shard kv.0',
    507,
    { bytes: [['kv', 5, 7e6]], room: 2e6, nodes: nodesUpTo(4) },
  ],
  ['a new group needs 3 reachable nodes', 503, { away: ['n2'] }],
])('[MV2] %s', async (detail, status, situation) => {
  const cluster = Object.assign(twoGroups(), situation)
  expect(await cluster.order(moveShard, { ...move, group: 'new' })).toMatchObject([status, { detail }])
  expect(cluster.map.epoch).toBe(1)
})

test('[MV2] the rest of a shard stays when a new holder runs out of room, and an event says so', async () => {
  const cluster = Object.assign(new FakeCluster(), { nodes: nodesUpTo(4), bytes: spread('kv', 75e6) })
  await cluster.order(moveShard, { ...move, group: 'new' })
  await steps(cluster, 2)
  cluster.room = 0
  expect(await steps(cluster, 2)).toEqual([])
  expect([cluster.map.moves, cluster.notes.at(-1)]).toEqual([
    undefined,
    'shard stays kv.0 kv.1 n4 needs 16 MB more capacity for shard kv.0',
  ])
})

test('[MV3] a split follows keys that choose their places, or the key that is named, and a merge undoes it', async () => {
  const cluster = new FakeCluster()
  const before = cluster.map.keyspaces
  cluster.bytes = [1, 2, 3, 4].map(day => ['kv', 0x20261220 + day, 100])
  const halves = [{ shard: 'kv.0', to: 0x20261223 }, { shard: 'kv.3' }]
  expect(await cluster.order(splitShard, { shard: 'kv.0' })).toMatchObject([200, { shards: halves }])
  expect(await cluster.order(splitShard, { shard: 'kv.3', at: '20261225~' })).toMatchObject([
    200,
    { shards: [{ shard: 'kv.3' }, { shard: 'kv.4', from: 0x20261225 }] },
  ])
  for (const other of ['kv.3', 'kv.4']) await cluster.order(mergeShards, { shard: other, with: 'kv.0' })
  expect(cluster.map.keyspaces).toEqual(before)
})

test.each([
  [
    splitShard,
    { shard: 'kv.1', at: '00000001~' },
    'shard kv.1 cannot be split at 00000001: choose a key between 55555555 and aaaaaaaa',
  ],
  [
    splitShard,
    { shard: 'kv.0' },
    'shard kv.0 is moving between groups: wait for the move to finish, or move it to one of them',
  ],
  [mergeShards, { shard: 'kv.1', with: 'kv.2' }, 'shard kv.2 is in group kv.1: move it to group kv.0 first'],
  [
    mergeShards,
    { shard: 'kv.1', with: 'kv.1' },
    'shards kv.1 and kv.1 are not adjacent: one must end where the other begins',
  ],
])('[MV3] refused: %#', async (route, order, detail) => {
  const cluster = twoGroups()
  await cluster.order(moveShard, move)
  expect(await cluster.order(route, order)).toMatchObject([409, { detail }])
})

test('[MV4] pieces wait for the index of their source, and are limited in rows', async () => {
  const cluster = twoGroups()
  await cluster.order(moveShard, move)
  const { epoch } = cluster.map
  for (const outgoing of [{ epoch: epoch - 1 }, { epoch, shard: move.shard }]) {
    cluster.outgoing = outgoing
    expect(await steps(cluster, 2)).toEqual([])
  }
  cluster.outgoing = { epoch, shard: move.shard, rows: spread('kv', 3 * 100_000) }
  expect(await steps(cluster, 9)).toHaveLength(4)
  expect(cluster.map.moves).toBeUndefined()
})

test('[MV5] a large group that builds its counters rejects new moves, and delays queued ones', async () => {
  const cluster = twoGroups()
  cluster.bytes = spread('kv', 15e6)
  cluster.counting = { values: 1_000_000, progress: 0.47 }
  expect(await cluster.order(moveShard, move)).toMatchObject([200, move])
  cluster.counting = { values: 1_000_001, progress: 0.47 }
  expect(await cluster.order(moveShard, { shard: 'kv.2', group: 'kv.0' })).toMatchObject([
    503,
    { detail: 'group kv.1 is still computing its shard sizes (40%)' },
  ])
  expect(await steps(cluster, 3)).toEqual([])
  cluster.counting = undefined
  expect(await steps(cluster, 3)).toEqual([5e6])
})

test.each([
  ['move', moveShard, move],
  ['split', splitShard, { shard: 'kv.0' }],
])('[MV5] a %s whose client disconnects during the measurement changes nothing', async (_, route, body) => {
  vi.useRealTimers()
  const cluster = twoGroups()
  const { map, ports } = cluster
  const outcome = Promise.withResolvers<Response>()
  const app = new Hono<{ Bindings: HttpBindings }>().post('/', async c => {
    const closed = once(c.env.outgoing, 'close')
    const ask = async (...args: Parameters<typeof ports.node.ask>) => {
      if ((args[1] as { type: string }).type === 'measure') {
        client.destroy()
        await closed
      }
      return ports.node.ask(...args)
    }
    await route(c, { ...ports, node: { ...ports.node, ask } as never }).then(outcome.resolve, outcome.reject)
    return c.body(null)
  })
  const server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port: 0, overrideGlobalObjects: false })
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const json = JSON.stringify(body)
  client.write(
    `POST / HTTP/1.1\r\nHost: n1\r\nContent-Type: application/json\r\nContent-Length: ${json.length}\r\n\r\n${json}`,
  )
  await expect(outcome.promise).rejects.toThrow('the client disconnected')
  expect(cluster.map).toBe(map)
})
