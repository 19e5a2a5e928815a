/** Two clusters with the same founder, whose nodes run member discovery in any order. */
import { initialMap, type ShardMap } from '@synod/actors'
import type { LinkStatus } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Origin } from '../../config/history.ts'
import { Discovery } from './discovery.ts'
import { MapCache } from './map-cache.ts'
import { SecondCluster } from './second-cluster.ts'

const at = (id: string) => ({ host: '127.0.0.1', port: Number(id.slice(1)) })
const noop = (): void => undefined

interface Disk {
  readonly node: string
  /** Undefined on an empty disk. */
  readonly cluster: string | undefined
  readonly map: ShardMap
  readonly isCreator?: boolean
  readonly restorePoint?: string
  origin?: Origin
}

function mapOf(...joined: string[]): ShardMap {
  const voters = ['n1', ...(joined.length < 2 ? [] : joined)].map(nodeId)
  const map = initialMap({ nodes: voters, keyspaces: { kv: { shards: 1, replicas: voters.length } } })
  const nodes = Object.fromEntries(joined.map(id => [id, { at: at(id) }]))
  return { ...map, epoch: map.epoch + joined.length, nodes }
}

class World {
  readonly running = new Map<string, { disk: Disk; discovery: Discovery; guard: SecondCluster }>()

  async start(disk: Disk, { begin = false, mayBootstrap = false } = {}) {
    const { node, cluster, map, restorePoint } = disk
    const timeline = restorePoint && { id: cluster, name: '', restorePoint, forkedAtMs: 0, startedMs: 0 }
    const self = { id: node, ...at(node) }
    const present = new MapCache(
      { node, members: [{ id: 'n1', ...at('n1') }], later: [self] },
      map,
      noop,
      noop,
    )
    const guard = new SecondCluster({
      node,
      founders: ['n1'],
      stored: disk.origin,
      mayBootstrap,
      begin,
      hasCreatedCluster: () => disk.isCreator === true,
      restoredPoint: () => restorePoint,
      map: () => map,
      save: origin => Object.assign(disk, { origin }),
    })
    const discovery = new Discovery({
      self,
      present,
      secondCluster: guard,
      agreement: { terms: JSON.stringify({ digest: '', timeline }), differs: () => undefined },
      clusterId: () => (cluster === undefined ? undefined : { id: cluster }),
      recordAddress: async () => true,
      onDuplicate: noop,
      log: noop,
    })
    this.running.set(node, { disk, discovery, guard })
    await discovery.begin({
      exchange: async ({ id }, request) => {
        const text = this.running
          .get(id)
          ?.discovery.respond({ peer: nodeId(node), process: node, text: request })
        return text === undefined ? undefined : { peer: nodeId(id), process: id, text }
      },
      links: () =>
        [...this.running]
          .filter(([peer, other]) => peer !== node && other.disk.cluster === cluster)
          .map(([peer]) => ({ peer, state: 'connected', reachable: true }) as LinkStatus),
      isDuplicate: () => false,
      meet: noop,
      ready: () => cluster !== undefined,
    })
    return { guard, discovery }
  }

  async tickAll(): Promise<void> {
    for (const { discovery } of this.running.values()) await discovery.tick()
  }

  fenced(): string[] {
    return [...this.running].flatMap(([id, { guard }]) => (guard.reason === undefined ? [] : [id])).sort()
  }
}

const original = (node: string): Disk => ({ node, cluster: 'old', map: mapOf('n2', 'n3') })
const second = (node: string, joined: readonly string[]): Disk => ({
  node,
  cluster: 'new',
  map: mapOf(...joined),
  isCreator: node === 'n1',
})

test('[ME20, ME21, ME22] in any order of restarts and contacts, exactly the accidental cluster stops', async () => {
  const step = fc.tuple(fc.constantFrom('start', 'stop', 'tick'), fc.nat(4))
  const property = fc.asyncProperty(
    fc.constantFrom('accident', 'begin', 'restore'),
    fc.subarray(['n4', 'n5']),
    fc.array(step, { maxLength: 20 }),
    async (cause, joined, steps) => {
      const world = new World()
      const founder = { ...second('n1', joined), isCreator: cause !== 'restore' }
      const ours = [founder, ...joined.map(id => second(id, joined))]
      const disks = [...ours, original('n2'), original('n3')]
      const expected = cause === 'accident' ? ['n1', ...joined] : []
      await world.start(founder, { mayBootstrap: true, begin: cause === 'begin' })
      for (const [action, index] of steps) {
        const disk = disks[index % disks.length] as Disk
        if (action === 'start') await world.start(disk)
        else if (action === 'stop') world.running.delete(disk.node)
        else await world.running.get(disk.node)?.discovery.tick()
        expect(expected).toEqual(expect.arrayContaining(world.fenced()))
      }
      for (const disk of disks) if (!world.running.has(disk.node)) await world.start(disk)
      await world.tickAll()
      await world.tickAll()
      expect(world.fenced()).toEqual(expected)

      world.running.clear()
      for (const disk of ours.toReversed()) await world.start(disk)
      expect(world.fenced()).toEqual(expected)

      await world.start(founder, { begin: true })
      for (const disk of disks) await world.start(disk)
      expect(world.fenced()).toEqual([])
    },
  )
  await fc.assert(property, { seed: 1, numRuns: 60 })
})

test.each([
  ['whose names have joined it', ['n2', 'n3'], ['n2', 'n3']],
  ['without a quorum', ['n4', 'n5'], ['n2']],
])('[ME21] a replicated cluster ignores leftover members %s', async (_, joined, leftovers) => {
  const world = new World()
  await world.start(second('n1', joined), { mayBootstrap: true })
  for (const id of leftovers) await world.start(original(id))
  await world.tickAll()
  expect(world.fenced()).toEqual([])
})

test('[ME21] a founder that has left is still contacted', async () => {
  const world = new World()
  const { nodes, ...map } = mapOf('n2', 'n3')
  const left = { ...map, groups: {}, witnesses: [[nodeId('n2')]], nodes: { ...nodes, n1: { leaves: true } } }
  await world.start({ ...original('n2'), map: left as ShardMap })
  await world.start(second('n1', []), { mayBootstrap: true })
  for (let tick = 0; tick < 5; tick++) await world.tickAll()
  expect(world.fenced()).toEqual(['n1'])
})

test('[ME22] a member of an accidental cluster neither recruits nor stops the next founder', async () => {
  const world = new World()
  await world.start({ ...second('n4', ['n4']), origin: { type: 'accidental', peer: 'n2', address: '' } })
  const { discovery } = await world.start({ node: 'n1', cluster: undefined, map: mapOf() })
  await world.tickAll()
  expect(discovery.clusterId).toBeUndefined()
  await world.start({ ...second('n1', []), cluster: 'third' }, { mayBootstrap: true })
  await world.tickAll()
  expect(world.fenced()).toEqual(['n4'])
})

test.each([
  ['stops if a quorum serves the same restore', 'a', ['n2', 'n3'], false, ['n1']],
  ['ignores a minority', 'a', ['n2'], false, []],
  ['ignores the restore of another point', 'b', ['n2', 'n3'], false, []],
  ['can be repeated with begin', 'a', ['n2', 'n3'], true, []],
])('[ME20] a restore %s', async (_, restorePoint, leftovers, begin, fenced) => {
  const world = new World()
  await world.start({ ...second('n1', []), isCreator: false, restorePoint }, { mayBootstrap: true, begin })
  for (const id of leftovers) await world.start({ ...original(id), restorePoint: 'a' })
  await world.tickAll()
  expect(world.fenced()).toEqual(fenced)
})

test.each([
  ['the restore was deliberate', { isCreator: false, restorePoint: 'a' }],
  ['you have put an earlier folder of n1 back', {}],
])('[ME20] if %s, the error says so, and one start with begin keeps the data', async (intent, facts) => {
  const world = new World()
  const founder: Disk = { ...second('n1', ['n4', 'n5']), ...facts, origin: { type: 'assumed' } }
  const { guard } = await world.start(founder)
  for (const id of ['n4', 'n5']) await world.start(second(id, ['n4', 'n5']))
  for (const id of ['n2', 'n3']) await world.start({ ...original(id), ...facts })
  await world.tickAll()
  expect(world.fenced()).toEqual(['n1', 'n4', 'n5'])
  expect(guard.reason).toContain(intent)
  for (const begin of [true, false]) {
    await world.start(founder, { begin })
    await world.tickAll()
    expect(world.fenced()).toEqual([])
  }
})
