import { initialMap, type ShardMap } from '@synod/actors'
import { nodeId } from '@synod/runtime/protocol'
import { beforeEach, expect, test, vi } from 'vitest'
import { Discovery } from './discovery.ts'
import { MapCache } from './map-cache.ts'

const host = '127.0.0.1'
const founders = ['n1', 'n2', 'n3']
const first = initialMap({ nodes: founders.map(nodeId), keyspaces: { kv: { shards: 1, replicas: 3 } } })
const joined = { ...first, epoch: 5, nodes: { n4: { at: { host, port: 4 } } } } as ShardMap

const listening = new Map<number, { id: string; process: string; discovery: Discovery }>()
beforeEach(() => listening.clear())

/** A process without links. One without a cluster id has an empty disk. `nX` is configured at port X. */
async function start(id: string, port: number, cluster?: string, map = cluster ? joined : first) {
  const self = { id, host, port }
  const members = founders.map((name, at) => (name === id ? self : { id: name, host, port: at + 1 }))
  const spies = { store: vi.fn(), recordAddress: vi.fn(async () => true), onDuplicate: vi.fn(), log: vi.fn() }
  const present = new MapCache({ node: id, members, later: [self] }, map, spies.store, spies.log)
  const agreement = { terms: '', differs: () => undefined }
  const clusterId = () => (cluster === undefined ? undefined : { id: cluster })
  const discovery = new Discovery({ self, present, agreement, clusterId, ...spies })
  const process = crypto.randomUUID()
  listening.set(port, { id, process, discovery })
  await discovery.begin({
    async exchange(to, request) {
      const other = listening.get(to.port)
      if (other?.id !== to.id) return undefined
      const text = other.discovery.respond({ peer: nodeId(id), process, text: request })
      return text === undefined ? undefined : { peer: nodeId(to.id), process: other.process, text }
    },
    isDuplicate: (name, other) => name === id && other !== process,
    links: () => [],
    meet: () => undefined,
    ready: () => cluster !== undefined,
  })
  return { ...spies, present, process, discovery, id, tick: () => discovery.tick() }
}

test('[ME12] an empty node gets the map from a member that it does not know, and does not store it yet', async () => {
  const n4 = await start('n4', 4, 'ours')
  const n1 = await start('n1', 1)
  await n4.tick()
  expect(n1.present.now).toEqual(joined)
  expect(n1.store).not.toHaveBeenCalled()
})

test('[ME12] an empty node recognizes its cluster in a view that has only the fields of every release', async () => {
  const n1 = await start('n1', 1)
  const view = { terms: '', cluster: { id: 'ours' }, at: { host, port: 4 }, epoch: 5, map: joined }
  n1.discovery.respond({ peer: nodeId('n4'), process: 'p', text: JSON.stringify(view) })
  expect(n1.present.now).toEqual(joined)
})

test('[ME12] a later map of another cluster is not adopted', async () => {
  const n2 = await start('n2', 2, 'ours')
  const leftover = await start('n4', 4, 'theirs', { ...joined, epoch: 99 })
  const [n1] = await Promise.all([start('n1', 1), leftover.tick()])
  await leftover.tick()
  expect([n1.present.now.epoch, n2.present.now.epoch]).toEqual([5, 5])
  expect(n2.log.mock.calls).toMatchObject([
    ['error', expect.stringContaining('another cluster'), { peer: 'n4' }],
  ])
})

test.each([2, 4])('[ME13] n%i moves only when its previous process is gone', async port => {
  const id = `n${port}`
  const n1 = await start('n1', 1, 'ours')
  await start(id, port, 'ours')
  const moved = await start(id, 9, 'ours')
  await n1.tick()
  expect(n1.recordAddress).not.toHaveBeenCalled()
  listening.delete(port)
  await moved.tick()
  await n1.tick()
  await n1.tick()
  expect(n1.recordAddress.mock.calls).toEqual([[{ id, host, port: 9 }]])
})

test('[ME13] neither an unreachable address nor a second route to a founding member is recorded', async () => {
  const n1 = await start('n1', 1, 'ours')
  listening.set(2, await start('n2', 8, 'ours'))
  await start('n3', 9, 'ours')
  listening.delete(9)
  await n1.tick()
  expect(n1.recordAddress).not.toHaveBeenCalled()
})

test('[ME14] of two processes with one name, the one at the unknown address stops', async () => {
  await start('n1', 1, 'ours')
  const [original, second] = [await start('n2', 2), await start('n2', 9)]
  await Promise.all([original.tick(), second.tick()])
  expect(second.onDuplicate).toHaveBeenCalledWith(expect.stringContaining('another n2 runs at 127.0.0.1:2'))
  expect(original.onDuplicate).not.toHaveBeenCalled()
})
