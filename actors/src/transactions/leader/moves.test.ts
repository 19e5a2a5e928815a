/** A group whose shard leaves, or comes. */
import { address, nodeId, StateCorrupt } from '@synod/runtime/protocol'
import { MemoryStateFiles } from '@synod/runtime/testing'
import { expect, test, vi } from 'vitest'
import { replicaAddress } from '../../replicated/group.ts'
import { attachFile } from '../../replicated/store/file.ts'
import { openIndexes } from '../../replicated/store/index-backfill.ts'
import { placement } from '../../sharding/shard-map.ts'
import { client, leaderBench, prepareOf, submit } from '../leader-bench.fixture.ts'
import type { OutgoingStatus } from '../messages.ts'
import { placementIndexes } from '../migration/placement-index.ts'
import { put, scan } from '../one-shard.fixture.ts'

const other = replicaAddress(nodeId('n2'), 'kv.1')
const [goes, stays] = placement('a') < placement('b') ? ['a', 'b'] : ['b', 'a']
const bound = placement(goes) + 1
const map = { keyspace: 'kv', shard: 'kv.0', from: 0, to: bound } as const
const own = { keyspace: 'kv', shard: 'kv.1', group: 'kv.0', from: bound, to: 2 ** 32 } as const

/** With epoch 2, the lower part of its keys moves to the other group, or from there. */
function moving(from: 'kv.0' | 'kv.1') {
  const bench = leaderBench()
  const group = from === 'kv.0' ? 'kv.1' : 'kv.0'
  const shard = { ...map, group, source: { group: from, since: 2 } }
  const groups = Object.fromEntries(
    ['kv.0', 'kv.1'].map(name => [
      name,
      { group: name, protocol: 'paxos', members: [nodeId('n1'), nodeId('n2')], preferred: nodeId('n2') },
    ]),
  )
  const begin = () =>
    bench.applyForeign({ type: 'assign', assignment: { epoch: 2, shards: [own], groups, moving: shard } })
  return { bench, begin, shard, groups }
}

test.each(['kv.0', 'kv.1'] as const)(
  '[SH12] while a shard leaves %s, callers wait for its keys only',
  from => {
    const { bench, begin } = moving(from)
    begin()
    bench.take()
    const epoch = 2
    bench.message(client, submit(1, { 'kv.0': [put(goes, 1)] }, { epoch }))
    bench.message(client, submit(2, { 'kv.0': [{ ...scan(''), key: stays }] }, { epoch }))
    bench.message(client, { type: 'scanKeys', tag: 3, epoch, keyspace: 'kv', prefix: '', limit: 9 })
    bench.message(client, { type: 'lookup', id: { session: 's', sequence: 9 }, tag: 4, epoch })
    bench.confirmAll()
    const refusals = bench.takeType('wrongEpoch').map(({ message }) => message)
    expect(refusals).toMatchObject([{ epoch: 1 }, { epoch: 1 }, { epoch: 1, tag: 3 }, { epoch: 1, tag: 4 }])
    const { share, ...prepare } = prepareOf('t:1', [put(goes, 1)])
    bench.message(other, { ...prepare, share: { ...share, epoch } })
    expect(bench.takeType('vote')).toMatchObject([{ message: { vote: 'retry', why: 'wounded' } }])
    bench.message(client, submit(5, { 'kv.0': [put(stays, 1)] }, { epoch }))
    expect(bench.applyAll()).toContain('execute')
    expect(bench.takeType('submitted')).toMatchObject([{ message: { outcome: { status: 'committed' } } }])
  },
)

test('[SH11] rows leave when no prepared transaction uses them any more', () => {
  const { bench, begin } = moving('kv.0')
  bench.message(other, prepareOf('t:1', [put(goes, 1)]))
  bench.applyAll()
  begin()
  bench.take()
  bench.message(other, { type: 'takeRows', since: 2, after: null, last: null })
  bench.pass(100)
  expect(bench.applyAll()).not.toContain('release')
  bench.message(other, {
    type: 'finish',
    coordinator: 'kv.1',
    commit: [],
    abort: [{ tx: 't:1', attempt: 1 }],
  })
  bench.applyAll()
  bench.pass(100)
  expect(bench.applyAll()).toContain('release')
  expect(bench.takeType('movedRows')).toMatchObject([{ to: other, message: { since: 2, after: null } }])
})

test('[SH6, SH11] the directory hears of the new epoch when all rows have come', () => {
  const { bench, begin } = moving('kv.1')
  const directory = address(nodeId('n1'), 'learner', 'directory')
  begin()
  expect(bench.takeType('takeRows')).toMatchObject([{ to: other, message: { since: 2, last: null } }])
  const { assignment } = { assignment: { epoch: 2, shards: [own], groups: {} } }
  bench.message(directory, { type: 'assign', assignment })
  expect(bench.takeType('assigned')).toEqual([])
  const row = { value: 1, version: 70 }
  const last = { kind: 'v', name: `kv/${goes}` } as const
  const rows = { type: 'movedRows', since: 2, group: 'kv.1', position: 90, timeMs: 1 } as const
  bench.message(other, { ...rows, after: null, rows: [['v', last.name, row]], last })
  bench.applyAll()
  expect(bench.takeType('takeRows')).toMatchObject([{ message: { after: null, last } }])
  expect(bench.takeType('assigned')).toEqual([])
  bench.message(other, { ...rows, after: last, rows: [], last: null })
  bench.applyAll()
  expect(bench.takeType('assigned')).toMatchObject([{ to: directory, message: { group: 'kv.0', epoch: 2 } }])
  expect(bench.store.get(`v/${last.name}`)).toEqual(row)
})

const assign = (groups: readonly string[], more = {}) => {
  const config = (group: string) => ({
    group,
    protocol: 'paxos',
    members: [nodeId('n2')],
    preferred: nodeId('n2'),
  })
  const all = Object.fromEntries(groups.map(group => [group, config(group)]))
  return { type: 'assign', assignment: { epoch: 2, shards: [], groups: all, ...more } } as const
}

test('[TX38] a group that ends answers when nothing is prepared in it, and tells its tallies', () => {
  const bench = leaderBench({ measures: { kv: (_, value) => ({ goods: Number(value ?? 0) }) } })
  const directory = address(nodeId('n1'), 'learner', 'directory')
  bench.message(
    client,
    submit(1, { 'kv.0': [{ op: 'put', keyspace: 'kv', key: 'a', value: 7, external: true }] }),
  )
  bench.message(other, prepareOf('t:1', [put('b', 1)]))
  bench.applyAll()
  const ends = assign(['kv.0', 'kv.1'], { ends: true })
  bench.message(directory, ends)
  bench.applyAll()
  bench.message(directory, ends)
  expect(bench.takeType('assigned')).toEqual([])
  bench.message(other, {
    type: 'finish',
    coordinator: 'kv.1',
    commit: [],
    abort: [{ tx: 't:1', attempt: 1 }],
  })
  bench.applyAll()
  bench.message(directory, ends)
  expect(bench.takeType('assigned')).toMatchObject([
    { message: { tallies: { 'kv/goods': { in: 7, out: 0 } } } },
  ])
})

test('[TX38] a share whose coordinator has ended is aborted', () => {
  const bench = leaderBench()
  bench.message(other, prepareOf('t:1', [put('a', 1)]))
  bench.applyAll()
  bench.applyForeign(assign(['kv.0']))
  bench.pass(2_000)
  expect(bench.applyAll()).toContain('finish')
  expect([bench.store.get('p/t:1'), bench.store.get('v/kv/a')]).toEqual([undefined, undefined])
})

test('[TX38] nothing is owed to a group that has ended, and it ends only when it owes nothing itself', () => {
  const bench = leaderBench({ rows: [['u/t:1', { attempt: 1, owing: { 'kv.1': 5 } }]] })
  const directory = address(nodeId('n1'), 'learner', 'directory')
  const ends = assign(['kv.0'], { ends: true })
  bench.message(directory, ends)
  bench.applyAll()
  expect(bench.takeType('assigned')).toEqual([])
  bench.pass(2_000)
  bench.applyAll()
  expect(bench.store.get('u/t:1')).toBeUndefined()
  bench.message(directory, ends)
  expect(bench.takeType('assigned')).toHaveLength(1)
})

test.each([false, true])(
  '[RP33] rows leave only after the state file is verified; stale block: %s',
  isStale => {
    const { bench, begin } = moving('kv.0')
    const files = new MemoryStateFiles()
    attachFile(bench.data, files.create('1'), files.budget)
    if (isStale) files.dropWrites('1', 'd')
    files.writeSync('1', { keys: ['d'], values: [Uint8Array.of(1)], commit: true })
    const snapshot = files.pin('1')
    vi.spyOn(snapshot, 'verify').mockReturnValueOnce(false)
    vi.spyOn(files, 'pin').mockReturnValue(snapshot)
    begin()
    bench.message(other, { type: 'takeRows', since: 2, after: null, last: null })
    expect(bench.applyAll()).not.toContain('release')
    if (isStale) expect(() => bench.pass(0)).toThrow(StateCorrupt)
    else bench.pass(0)
    bench.applyAll()
    expect(bench.takeType('movedRows')).toHaveLength(isStale ? 0 : 1)
  },
)

test('[RP33] [MV4] the file is verified before the first piece of a move, and not for the others', () => {
  const { bench, shard, groups } = moving('kv.0')
  const files = new MemoryStateFiles()
  attachFile(bench.data, files.create('1'), files.budget)
  const snapshot = files.pin('1')
  vi.spyOn(snapshot, 'verify').mockReturnValueOnce(false)
  const checks = vi.spyOn(files, 'pin').mockReturnValueOnce(snapshot)
  const assign = (epoch: number, move: object) =>
    bench.applyForeign({ type: 'assign', assignment: { epoch, shards: [own], groups, ...move } })
  const isReady = () => {
    bench.message(other, { type: 'heat' })
    return bench
      .takeType('heated')
      .some(({ message }) => (message.outgoing as OutgoingStatus).rows !== undefined)
  }
  assign(2, { outgoing: map })
  const indexes = placementIndexes(map)
  openIndexes(bench.data, { indexes: () => indexes })
  expect([isReady(), isReady()]).toEqual([false, true])
  for (const since of [3, 4]) {
    assign(since, { outgoing: map, moving: { ...shard, source: { group: 'kv.0', since } } })
    bench.message(other, { type: 'takeRows', since, after: null, last: null })
    expect(bench.applyAll()).toContain('release')
  }
  expect(checks).toHaveBeenCalledTimes(1)
  assign(5, {})
  assign(6, { outgoing: map })
  expect(isReady()).toBe(true)
  expect(checks).toHaveBeenCalledTimes(2)
})
