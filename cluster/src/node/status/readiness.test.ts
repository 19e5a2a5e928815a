import type { ShardMap } from '@synod/actors'
import type { RunningNode, Wait } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { GroupStatusReport, MemberStatusReport } from './node-status.ts'
import { Readiness, waitText } from './readiness.ts'

const place = (group: string, succession?: number) => ({ group, members: ['n1'], succession })
const replica = (votes: boolean, succession?: number) => ({
  votes,
  place: { config: { succession } },
  host: { store: new Map() },
  digests: new Map(),
})

/** A node with these replicas, by group. Its map has the groups of `places`. */
function readinessOf(amnesiac: boolean, replicas: Record<string, object> = {}, places = [place('kv.0')]) {
  const kernel = { state: (id: string) => replicas[id.replace('learner/', '')] }
  const identity = { incarnation: '2-x', amnesiac }
  const node = { node: 'n1', kernel, identity, ready: () => true, waitsFor: () => undefined }
  const groups = Object.fromEntries(places.map(one => [one.group, one]))
  const present = { isConfirmed: true, now: { groups } as unknown as ShardMap }
  return { readiness: new Readiness(node as unknown as RunningNode, present), present, identity }
}

function group(leaderlessForMs?: number, applied = 1, chosen = 1): GroupStatusReport {
  const member = { applied, chosen, leaderlessForMs }
  return {
    group: leaderlessForMs === undefined ? 'kv.0' : 'kv.1',
    members: ['n1'],
    member: member as MemberStatusReport,
  }
}
const led = [group()]

test('[ND6] a node that lost its data is not ready before it votes in all its groups', () => {
  const replicas = { 'kv.0': replica(false), 'orders.0': replica(true) }
  const { readiness } = readinessOf(true, replicas, [place('kv.0'), place('orders.0')])
  expect(readiness.whyNot(led)).toContain('is still recovering kv.0 from the other nodes')
  replicas['kv.0'].votes = true
  expect(readiness.whyNot(led)).toBeUndefined()
})

test('[ND15] a node that lost its data does not believe its own map, in which it may have no group', () => {
  const { readiness, present } = readinessOf(true, {}, [])
  present.isConfirmed = false
  expect(readiness.whyNot([])).toContain('waiting for its group assignments')
  present.isConfirmed = true
  expect(readiness.whyNot([])).toBeUndefined()
})

test.each([
  ['has not heard of its group', {}],
  ['votes in a former log', { 'kv.0': replica(true, 1) }],
  ['recovers in the present log', { 'kv.0': replica(false, 2) }],
])('[ND15] a node that %s is not ready', (_, replicas: Record<string, object>) => {
  const { readiness } = readinessOf(true, replicas, [place('kv.0', 2)])
  expect(readiness.whyNot(led)).toContain('is still recovering kv.0')
  replicas['kv.0'] = replica(true, 2)
  expect(readiness.whyNot(led)).toBeUndefined()
})

test('[ND6] a node that has voted everywhere stays ready while members change, until it loses its data again', () => {
  const replicas = { 'kv.0': replica(true) }
  const { readiness, identity } = readinessOf(true, replicas)
  expect(readiness.whyNot(led)).toBeUndefined()
  replicas['kv.0'] = replica(false, 1)
  expect(readiness.whyNot(led)).toBeUndefined()
  identity.incarnation = '3-y'
  expect(readiness.whyNot(led)).toContain('is still recovering kv.0')
})

test('[ND6] a node that never lost its data waits for no directory', () => {
  const { readiness, present } = readinessOf(false)
  present.isConfirmed = false
  expect(readiness.whyNot(led)).toBeUndefined()
})

test('[ND6] a node is ready once one of its groups had a leader, and stays so without one', () => {
  const { readiness } = readinessOf(false)
  expect(readiness.whyNot([group(0), group(300)])).toContain('cannot reach a leader')
  expect(readiness.whyNot(led)).toBeUndefined()
  expect(readiness.whyNot([group(60_000), group(60_000)])).toBeUndefined()
})

test('[ND6] a node without members of groups is ready', () => {
  const { readiness } = readinessOf(false)
  expect(readiness.whyNot([{ group: 'kv.0', members: ['n2'] }])).toBeUndefined()
})

/** Probes a node that has just started, `ms` after the previous probe. */
function prober() {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const { readiness } = readinessOf(false)
  return (ms: number, ...groups: GroupStatusReport[]) => {
    vi.advanceTimersByTime(ms)
    return readiness.whyNot(groups)
  }
}
const at = (applied: number, chosen: number) => group(undefined, applied, chosen)

test('[ND21] under load, a node becomes ready when it keeps pace, and stays ready', () => {
  const probe = prober()
  expect(probe(0, at(0, 900))).toBe('this node is catching up: kv.0 has applied 0 of 900 slots')
  expect(probe(60_000, at(950, 5_000))).toContain('950 of 5000')
  expect(probe(1_000, at(4_000, 5_100))).toContain('4000 of 5100')
  expect(probe(500, at(5_120, 5_150))).toBeUndefined()
  expect(probe(60_000, at(5_120, 9_000))).toBeUndefined()
})

test('[ND21] a group without a leader delays readiness only briefly', () => {
  const probe = prober()
  expect(probe(0, group(0))).toContain('cannot reach a leader')
  expect(probe(60_000, at(1, 1), group(60_000))).toContain('kv.1 has no leader yet')
  expect(probe(5_000, at(1, 1), group(65_000))).toBeUndefined()
})

test('[ND21] an election during a state transfer does not make the node ready', () => {
  const probe = prober()
  probe(0, at(1, 1), group(0, 0, 900))
  expect(probe(60_000, at(1, 1), group(100, 0, 900))).toContain('kv.1 has applied 0 of 900')
})

const [n1, n2, n3, n4, n5] = ['n1', 'n2', 'n3', 'n4', 'n5'].map(nodeId) as [never, never, never, never, never]

test.each<[Partial<Wait>, string]>([
  [
    { to: 'answers', missing: 1, absent: [n2, n3] },
    'has not reached a majority yet: it is waiting for one of n2 and n3',
  ],
  [{ to: 'answers', missing: 2, absent: [n2, n3] }, 'majority yet: it is waiting for n2 and n3'],
  [{ to: 'begin', missing: 1, absent: [n3] }, 'requires all its nodes: start n3. If that is impossible'],
  [
    { to: 'recover', missing: 1, absent: [n4, n5] },
    'n1 has lost its data, and too few others have it: start one of n4',
  ],
  [
    { to: 'recover', missing: 1, forgetful: [n2] },
    'n1 and n2 have lost their data, and too few others have it: stop n1 and n2, check',
  ],
  [
    { to: 'recover', missing: 1, hole: '/data/node.db.hole' },
    'or remove /data/node.db.hole to continue without',
  ],
])('[ND7] %j: %s', (wait, text) => {
  expect(waitText(n1, { to: 'answers', missing: 1, absent: [], forgetful: [], ...wait })).toContain(text)
})

test('[OQ11] a node is not ready until it has built the indexes of its application once', () => {
  const definition = { name: 'seats/free', table: 'v' }
  const index = { definition, backfill: { rows: 25 } as object | undefined }
  const indexes = { definitionsIn: () => [definition], all: [index] }
  const store = { indexes, tables: new Map([['v', { size: 100 }]]) }
  const { readiness } = readinessOf(false, { 'app.0': { host: { store } } })
  const groups = [{ ...group(), group: 'app.0' }]
  expect(readiness.whyNot(groups)).toBe('this node is building the index seats/free of app.0 (25%)')
  for (index.backfill of [undefined, { rows: 0 }]) expect(readiness.whyNot(groups)).toBeUndefined()
})
