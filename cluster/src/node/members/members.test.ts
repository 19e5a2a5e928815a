import type { GroupConfig, ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MapCache } from './map-cache.ts'
import { nextStep, whyNotLeave } from './next-step.ts'

const ids = (text: string) => text.split(' ') as NodeId[]
const member = (id: string) => ({ id, host: '10.0.0.1', port: 8_000 + Number(id.slice(1)) })

/** `{ a: 'n1 n2 n3' }` */
function mapOf(places: Readonly<Record<string, string>>): ShardMap {
  const groups = Object.entries(places).map(([group, members]) => [
    group,
    { group, members: ids(members) } as unknown as GroupConfig,
  ])
  return { epoch: 1, keyspaces: {}, groups: Object.fromEntries(groups) as ShardMap['groups'] }
}

/** The groups after all steps. */
function planned(
  places: Readonly<Record<string, string>>,
  able: string,
  leaving = '',
): Record<string, string> {
  const all = { ...places }
  const nodes = [...new Set([...ids(able), ...ids(leaving)])].filter(id => id !== ('' as NodeId))
  for (let steps = 0; steps < 20; steps++) {
    const facts = nodes.map(id => ({ id, isAble: ids(able).includes(id), leaves: ids(leaving).includes(id) }))
    const step = nextStep(mapOf(all), facts, () => 3)
    if (step === undefined) return all
    all[step.group] = step.members.join(' ')
  }
  throw new Error('the plan does not end')
}

test('[ME3] nodes that leave are replaced, groups of one grow, and nodes get equally many groups', () => {
  expect(planned({ a: 'n1 n2 n3', b: 'n1 n2 n3' }, 'n1 n3 n4', 'n2')).toEqual({
    a: 'n1 n4 n3',
    b: 'n1 n4 n3',
  })
  expect(planned({ a: 'n1', b: 'n1' }, 'n1 n2')).toEqual({ a: 'n1', b: 'n1' })
  expect(planned({ a: 'n1', b: 'n1' }, 'n1 n2 n3')).toEqual({ a: 'n1 n2 n3', b: 'n1 n2 n3' })
  const four = Object.values(
    planned({ a: 'n1 n2 n3', b: 'n1 n2 n3', c: 'n1 n2 n3', d: 'n1 n2 n3' }, 'n1 n2 n3 n4'),
  )
  expect(ids('n1 n2 n3 n4').map(id => four.filter(members => members.includes(id)).length)).toEqual([
    3, 3, 3, 3,
  ])
  // A dead node keeps its place until somebody lets it leave.
  expect(planned({ a: 'n1 n2 n3' }, 'n1 n2 n4')).toEqual({ a: 'n1 n2 n3' })
})

test('[ME4] nodes may leave as long as groups have enough others', () => {
  const map = mapOf({ a: 'n1 n2 n3' })
  const nodes = { n1: { leaves: true } } as unknown as NonNullable<ShardMap['nodes']>
  expect(whyNotLeave(ids('n1 n2 n3 n4'), { ...map, nodes }, false)).toBeUndefined()
  expect(whyNotLeave(ids('n1 n2 n3'), { ...map, nodes }, false)).toBe(
    '2 nodes would be left, but groups have 3 members: add another node first',
  )
})

test('[ME5] a node keeps the latest map, and links to the nodes in it, and to those that its configuration names', () => {
  const kept: ShardMap[] = []
  const met = new Set<string>()
  const session = { map: mapOf({ a: 'n1' }) }
  const present = new MapCache(
    { node: 'n1', members: [member('n1')], later: [{ ...member('n2'), port: 9 }] },
    session.map,
    map => kept.push(map),
    () => undefined,
  )
  present.begin({
    node: 'n1' as NodeId,
    kernel: { state: () => session } as never,
    ask: async () => ({ outcome: 'refused', reason: 'unreachable' }),
    tell: () => undefined,
    whenReady: Promise.resolve(),
    meet: nodes => nodes.forEach(({ id, port }) => void met.add(`${id} at ${port}`)),
  })
  const { id, ...at } = member('n2')
  session.map = { ...session.map, epoch: 2, nodes: { [id]: { at } } as NonNullable<ShardMap['nodes']> }
  expect(present.now.epoch).toBe(2)
  expect(kept).toEqual([session.map])
  expect([...met]).toEqual([`n1 at ${member('n1').port}`, 'n2 at 9', `n2 at ${at.port}`])
})

test('[ME5] a node that knows an older map is told the latest', () => {
  const told: string[] = []
  const config = { node: 'n1', members: [member('n1'), member('n2'), member('n3')] }
  const map = { ...mapOf({ a: 'n1' }), epoch: 5 }
  const present = new MapCache(
    config,
    map,
    () => undefined,
    () => undefined,
  )
  present.begin({
    node: 'n1' as NodeId,
    kernel: undefined,
    ask: async () => ({ outcome: 'refused', reason: 'unreachable' }),
    tell: (to, message) => void told.push(`${to} ${(message as { map: ShardMap }).map.epoch}`),
    whenReady: new Promise(() => undefined),
    meet: () => undefined,
  })
  present.updateStalePeers(new Map(ids('n1 n2 n3').map((id, at) => [id, at === 1 ? 1 : 5])))
  expect(told).toEqual(['n2/session/main 5'])
})

test('[ME5] a node with an emptied disk finds a directory that has moved, once that has a leader', async () => {
  const config = { node: 'n1', members: [member('n1')], later: [member('n2'), member('n3')] }
  const latest = { ...mapOf({ directory: 'n3' }), epoch: 5 }
  const present = new MapCache(
    config,
    mapOf({ directory: 'n1' }),
    () => undefined,
    () => undefined,
  )
  let asked = 0
  const told = await new Promise(resolve =>
    present.begin({
      node: 'n1' as NodeId,
      kernel: undefined,
      ask: async to =>
        to.startsWith('n3/') && ++asked > 2
          ? { outcome: 'answered', result: { type: 'map', map: latest } }
          : { outcome: 'refused', reason: 'unreachable' },
      tell: (to, message) => resolve({ to, message }),
      whenReady: Promise.resolve(),
      meet: () => undefined,
    }),
  )
  expect(told).toEqual({ to: 'n1/session/main', message: { type: 'map', map: latest } })
})

test('[ME8] a node that has left is met as such, and one that the map forgets is not looked for', () => {
  const nodes = Object.fromEntries(['n2', 'n3'].map(id => [id, { at: member(id), leaves: id === 'n2' }]))
  const session = { map: { ...mapOf({ a: 'n1' }), nodes } as ShardMap }
  const met = new Map<string, boolean>()
  const logged: string[] = []
  const config = { node: 'n2', members: [member('n1')], later: [member('n2'), member('n3')] }
  const present = new MapCache(
    config,
    session.map,
    () => undefined,
    (_, text) => logged.push(text),
  )
  present.begin({
    node: 'n2' as NodeId,
    kernel: { state: () => session } as never,
    ask: async () => ({ outcome: 'refused', reason: 'unreachable' }),
    tell: () => undefined,
    whenReady: Promise.resolve(),
    meet: all => all.forEach(({ id, hasLeft = false }) => void met.set(id, hasLeft)),
  })
  expect(Object.fromEntries(met)).toEqual({ n1: false, n2: true, n3: false })
  expect(present.ids()).toEqual(['n1', 'n3'])
  expect(logged).toEqual(['this node has left the cluster, and hosts no replicas'])
  session.map = { ...session.map, epoch: 2, nodes: {} }
  expect(present.now.epoch).toBe(2)
  expect(met.get('n3')).toBe(true)
  expect(present.nodes().map(({ id }) => id)).toEqual(['n1', 'n2'])
})

test('[FU32] on a full disk, a new map is used, and reported as stored only after a later attempt', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const session = { map: { ...mapOf({ a: 'n1' }), epoch: 5 } }
  const keep = vi.fn().mockImplementationOnce(() => {
    throw Object.assign(new Error('no space'), { code: 'ENOSPC' })
  })
  const present = new MapCache({ node: 'n1', members: [member('n1')] }, session.map, keep, vi.fn())
  const kernel = { state: () => session }
  present.begin({ kernel, meet: vi.fn(), whenReady: new Promise(() => undefined) } as never)
  session.map = { ...session.map, epoch: 6 }
  expect([present.now.epoch, present.storedEpoch]).toEqual([6, 5])
  vi.advanceTimersByTime(1_000)
  expect(present.storedEpoch).toBe(6)
})
