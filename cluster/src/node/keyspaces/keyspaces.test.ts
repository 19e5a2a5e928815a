import { type Change, initialMap, type MapKeyspace, type SessionRequest, type ShardMap } from '@synod/actors'
import type { Answer } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import { describe, expect, test, vi } from 'vitest'
import { beginKeyspace, endKeyspace, type KeyspacesPorts } from './keyspaces.ts'

const nodes = ['n1', 'n2', 'n3'].map(nodeId)
const own = { shards: 3, replicas: 3 }
const shared = { ...own, groups: 'orders' }
const shop = { orders: own, stock: shared, payment: shared, kv: { ...own, groups: 1 } }
type Keyspaces = Parameters<typeof initialMap>[0]['keyspaces']

/** A directory, and sessions that know its map as soon as somebody asks for it. */
class Cluster {
  map: ShardMap
  readonly rows = new Set<string>()
  readonly ports: KeyspacesPorts
  /** Happens when the keyspace takes no more values, and whenever rows are deleted. */
  meanwhile: () => void = () => undefined

  constructor(keyspaces: Keyspaces, anchors: string, ports: Partial<KeyspacesPorts> = {}) {
    this.map = initialMap({ nodes, keyspaces })
    this.ports = {
      node: { node: nodeId('n1'), ask: async (_to, message) => this.#answer(message as Message) },
      map: () => this.map,
      clusterVersion: {
        absentFounders: () => [],
        report: () => ({ release: '', knows: 8, stored: 8, written: 8, isNew: false }),
        incarnations: () => new Map(),
        storedMapEpochs: () => new Map(nodes.map(id => [id, this.map.epoch])),
      },
      anchors,
      isEverywhere: false,
      ...ports,
    }
  }

  begin(name: string, groups?: string) {
    return beginKeyspace(name, groups === undefined ? {} : { groups }, this.ports)
  }
  end(name: string, withData = false) {
    return endKeyspace(name, withData, this.ports)
  }
  /** Group and range of each shard. */
  places(name: string) {
    return this.map.keyspaces[name]?.shards.map(({ group, from, to }) => [group, from, to])
  }

  #answer(message: Message): Answer {
    const answered = (result: unknown): Answer => ({ outcome: 'answered', result })
    switch (message.type) {
      case 'getMap':
        return answered({ type: 'map', map: this.map })
      case 'change': {
        const all = Object.entries({ ...this.map.keyspaces, ...message.keyspaces })
        const keyspaces = Object.fromEntries(all.filter(([, one]) => one !== null)) as ShardMap['keyspaces']
        this.map = { ...this.map, epoch: this.map.epoch + 1, keyspaces }
        if (all.some(([, one]) => one?.ends)) this.meanwhile()
        return answered({ type: 'changed', isDone: true })
      }
      case 'scan': {
        const entries = [...this.rows].slice(0, message.limit).map(key => ({ key, value: 1, version: 1 }))
        return answered({ type: 'scanned', status: 'ok', entries, more: false })
      }
      case 'bulk':
        for (const { key } of message.operations) this.rows.delete(key)
        this.meanwhile()
        return answered({ type: 'bulkDone', status: 'ok', detail: '' })
      default:
        throw new Error(`nobody answers ${message.type}`)
    }
  }
}
type Message = SessionRequest | { readonly type: 'getMap' } | Change

describe('a keyspace begins', () => {
  test('[KS1] on the groups of another one, with the same ranges', async () => {
    const cluster = new Cluster(shop, 'orders')
    expect(await cluster.begin('carts')).toEqual({ keyspace: 'carts', shards: 3, groups: 'kv' })
    expect(cluster.places('carts')).toEqual(cluster.places('kv'))
    expect(await cluster.begin('baskets', 'payment')).toMatchObject({ groups: 'orders' })
    expect(cluster.places('baskets')).toEqual(cluster.places('orders'))
    const { epoch } = cluster.map
    expect(await cluster.begin('carts', 'kv')).toMatchObject({ groups: 'kv' })
    expect(cluster.map.epoch).toBe(epoch)
    await expect(cluster.begin('carts', 'orders')).rejects.toThrow(
      'keyspace carts already exists, with the groups of kv',
    )
    await expect(cluster.begin('lists', 'books')).rejects.toThrow('books has no groups to share')
  })

  test('[KS2] and waits for all nodes that answer', async () => {
    const cluster = new Cluster(shop, 'orders')
    const { clusterVersion } = cluster.ports
    let looks = 0
    const storedMapEpochs = () =>
      new Map(nodes.map((id, at) => [id, at === 1 && looks++ < 3 ? 1 : cluster.map.epoch]))
    await beginKeyspace(
      'carts',
      {},
      { ...cluster.ports, clusterVersion: { ...clusterVersion, storedMapEpochs } },
    )
    expect(looks).toBe(4)
  })

  test('[KS4] where the answers are, if it would keep them in a cluster from a backup', async () => {
    const cluster = new Cluster({ books: own, kv: own }, 'books')
    await cluster.begin('authors')
    expect(cluster.places('authors')).toEqual(cluster.places('books'))
    await expect(cluster.begin('a', 'kv')).rejects.toThrow('a sorts before books by name')
    // A backup begins with the shards where they began, wherever they have moved.
    const authors = cluster.map.keyspaces.authors as MapKeyspace
    const moved = { ...authors, shards: authors.shards.map(shard => ({ ...shard, group: 'kv.0' })) }
    cluster.map = { ...cluster.map, keyspaces: { ...cluster.map.keyspaces, authors: moved } }
    expect(await cluster.begin('authors')).toMatchObject({ groups: 'books' })
    expect(await cluster.begin('carts')).toMatchObject({ groups: 'kv' })
    await expect(cluster.end('books')).rejects.toThrow('stores the results')
  })

  test.each([
    ['orders', 'belongs to the shop'],
    ['lesson', 'is reserved for a fault scenario'],
    ['Carts', 'must be 1 to 31 lower-case letters'],
    ['visitors', 'is a quorum keyspace'],
  ])('[KS5] but not as %s', async (name, why) => {
    const visitors = { shards: 1, replicas: 3, replication: 'registers' }
    await expect(new Cluster({ ...shop, visitors }, 'orders').begin(name)).rejects.toThrow(why)
  })

  test('[LV6] once the bootstrap is complete', async () => {
    const report = { release: '', knows: 9, stored: 8, written: 8, isNew: true }
    const clusterVersion = {
      absentFounders: () => [],
      report: () => report,
      incarnations: () => new Map(),
      storedMapEpochs: () => new Map(),
    }
    const cluster = new Cluster(shop, 'orders', { clusterVersion })
    const begun = cluster.begin('carts')
    await new Promise(resolve => setImmediate(resolve))
    expect(cluster.map.keyspaces).not.toHaveProperty('carts')
    report.isNew = false
    await begun
    expect(cluster.map.keyspaces).toHaveProperty('carts')
  })

  test('[KS5] up to a number of shards, and not in an application', async () => {
    const cluster = new Cluster({ kv: { shards: 250, groups: 1, replicas: 3 } }, 'kv')
    await cluster.begin('one')
    await expect(cluster.begin('two')).rejects.toThrow('at most 512 shards')
    await expect(new Cluster(shop, 'orders', { isEverywhere: true }).begin('carts')).rejects.toThrow(
      'an application',
    )
  })
})

describe('[KS3] a keyspace ends', () => {
  const withCarts = async () => {
    const cluster = new Cluster(shop, 'orders')
    await cluster.begin('carts')
    return cluster
  }

  test('once it is empty', async () => {
    const cluster = await withCarts()
    cluster.rows.add('ann')
    const { map } = cluster
    await expect(cluster.end('carts')).rejects.toThrow('carts has rows')
    expect(cluster.map).toBe(map)
    expect(await cluster.end('carts', true)).toEqual({ keyspace: 'carts', isGone: true })
    expect([cluster.rows.size, Object.keys(cluster.map.keyspaces)]).toEqual([0, Object.keys(shop)])
    expect(await cluster.end('carts')).toEqual({ keyspace: 'carts', isGone: true })
  })

  test('in several requests if it has many rows', async () => {
    const cluster = await withCarts()
    for (let row = 0; row < 3_000; row++) cluster.rows.add(`row${row}`)
    vi.useFakeTimers({ toFake: ['performance'] })
    cluster.meanwhile = () => void vi.advanceTimersByTime(3_000)
    try {
      const ends = [await cluster.end('carts', true), await cluster.end('carts', true)]
      expect(ends.map(({ isGone }) => isGone)).toEqual([false, true])
    } finally {
      vi.useRealTimers()
    }
    expect(cluster.rows.size).toBe(0)
  })

  test('but goes on if somebody has written to it meanwhile', async () => {
    const cluster = await withCarts()
    const { keyspaces } = cluster.map
    cluster.meanwhile = () => void cluster.rows.add('ann')
    await expect(cluster.end('carts')).rejects.toThrow('carts has rows')
    expect(cluster.map.keyspaces).toEqual(keyspaces)
  })

  test('never if it has groups of its own', async () => {
    await expect((await withCarts()).end('kv', true)).rejects.toThrow('kv has its own replication groups')
  })
})

test('[KS6] a removal that fails halfway reports its partial effect, and can be repeated', async () => {
  const cluster = new Cluster(shop, 'orders')
  await cluster.begin('carts')
  cluster.rows.add('ann')
  const { node } = cluster.ports
  const ask: typeof node.ask = async (...request) =>
    cluster.rows.size === 0 ? { outcome: 'timeout' } : node.ask(...request)
  await expect(
    endKeyspace('carts', true, { ...cluster.ports, node: { ...node, ask } }),
  ).rejects.toMatchObject({
    status: 504,
    message: expect.stringContaining('carts now rejects writes, and some rows may have been deleted'),
  })
  expect(await cluster.end('carts', true)).toMatchObject({ isGone: true })
})
