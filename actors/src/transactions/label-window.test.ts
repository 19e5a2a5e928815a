import { expect, test } from 'vitest'
import { exclude, locksOf } from '../concurrency/lock-modes.ts'
import type { IndexLabels, RangeRead } from '../concurrency/ranges.ts'
import { hash32, placement } from '../sharding/shard-map.ts'
import { repairWindow, windowLimits } from './label-window.ts'
import { client, leaderBench, prepareOf, submit } from './leader-bench.fixture.ts'
import { numbered, type OneShard, oneShard } from './one-shard.fixture.ts'
import type { Operation } from './operations.ts'

const put = (key: string, indexLabels?: IndexLabels): Operation => ({
  op: 'put',
  keyspace: 'app',
  key,
  value: 1,
  ...(indexLabels && { indexLabels }),
})

function check(position: number, range: Partial<RangeRead> = {}): Operation {
  const ranges = [{ type: 'cars', index: 7, from: 'b/', to: 'd', position, ...range }]
  return { op: 'check', keyspace: 'app', key: '/~', version: 0, ranges }
}

function outcomeOf(shard: OneShard, ...operations: Operation[]): string {
  const decision = shard.execute(`s:${shard.index()}`, operations)
  return decision.status === 'decided' ? decision.outcome.status : decision.status
}

function withCar(): OneShard {
  const shard = oneShard()
  outcomeOf(shard, put('old/cars', [7, 'c']))
  return shard
}

const writes: [string, Operation[], boolean][] = [
  ['an entry in the range', [put('a/cars/b', [8, 'x', 7, 'a', 'c'])], true],
  ['the lower bound', [put('a/cars', [7, 'b/'])], true],
  ['a removed entry', [{ op: 'delete', keyspace: 'app', key: 'old/cars', indexLabels: [7, 'c'] }], true],
  ['no labels', [put('a/cars')], true],
  ['a raw deletion', [{ op: 'delete', keyspace: 'app', key: 'old/cars' }], true],
  ['only another index', [put('a/cars', [8])], true],
  ['a second write of the row', [put('a/cars', [7, 'c']), put('a/cars', [7])], true],
  ['a labelled write after one without labels', [put('a/cars'), put('b/cars', [7])], true],
  ['the upper bound', [put('a/cars', [7, 'd'])], false],
  ['an entry of another index in the range', [put('a/cars', [7, 'a', 8, 'c'])], false],
  ['no changed entry', [put('old/cars', [7])], false],
  ['another type', [put('cars/vans/cars')], false],
]

test.each(writes)('[TX55] [TX56] a range after a write with %s', (_, write, conflicts) => {
  const shard = withCar()
  const readAt = shard.index()
  outcomeOf(shard, ...write)
  const laterAt = shard.index()
  expect(outcomeOf(shard, check(readAt))).toBe(conflicts ? 'refused' : 'committed')
  expect(outcomeOf(shard, check(laterAt))).toBe('committed')
})

test.each(writes)('[CC10] the locks of a range and a write with %s', (_, write, conflicts) => {
  const shard = withCar()
  expect(exclude(locksOf([check(1)]), locksOf(write))).toBe(conflicts)
  shard.prepare('p:1', [check(shard.index())])
  expect(outcomeOf(shard, ...write)).toBe(conflicts ? 'locked' : 'committed')
  shard.abort('p:1')
  shard.prepare('p:2', write)
  // A replica at this position does not show the write yet, although its version is not above the position.
  const prepared = shard.index()
  expect(outcomeOf(shard, check(prepared))).toBe(conflicts ? 'locked' : 'committed')
  shard.commit('p:2', prepared)
  expect(outcomeOf(shard, check(prepared))).toBe(conflicts ? 'refused' : 'committed')
})

test.each(writes)('[TX59] a range in the same commit as a write with %s', (_, write, conflicts) => {
  const [before, after] = [withCar(), withCar()]
  expect(outcomeOf(before, check(before.index()), ...write)).toBe('committed')
  expect(outcomeOf(after, ...write, check(after.index()))).toBe(conflicts ? 'refused' : 'committed')
})

test('[TX55] the first write of a type, and a range without an end', () => {
  const shard = oneShard()
  outcomeOf(shard, put('a/vans'))
  const readAt = shard.index()
  outcomeOf(shard, put('a/cars', [7, 'z']))
  expect(outcomeOf(shard, check(readAt))).toBe('committed')
  const open = [{ type: 'cars', index: 7, from: 'b', position: readAt }]
  expect(outcomeOf(shard, { ...check(0), ranges: open } as Operation)).toBe('refused')
})

test('[TX57] the window is bounded, and a busy type does not fail the ranges of another', () => {
  const shard = withCar()
  const readAt = shard.index()
  const label = 'z'.repeat(100_000)
  for (let count = 0; count < 50; count++) outcomeOf(shard, put('a/vans', [7, label]))
  expect(shard.rows('labels.')).toHaveLength(Math.floor(windowLimits.bytes / label.length))
  expect(outcomeOf(shard, check(readAt))).toBe('committed')
  expect(outcomeOf(shard, check(readAt, { type: 'vans' }))).toBe('refused')
  expect(outcomeOf(shard, check(shard.index() - 5, { type: 'vans' }))).toBe('committed')
})

test('[TX57] raw writes of invented types cannot grow the window', () => {
  const shard = withCar()
  const readAt = shard.index()
  for (let count = 0; count <= windowLimits.scopes; count++) outcomeOf(shard, put(`a/type${count}`))
  expect(shard.rows('labels').length).toBeLessThan(5)
  expect(outcomeOf(shard, check(readAt))).toBe('refused')
})

test('[TX57] a write that changes no entry adds nothing to the window', () => {
  const shard = withCar()
  const rows = shard.rows('labels')
  outcomeOf(shard, put('old/cars', [7]))
  outcomeOf(shard, { op: 'put', keyspace: 'kv', key: 'a/vans', value: 1 })
  expect(shard.rows('labels')).toEqual(rows)
})

test('[TX58] an assignment empties the window', () => {
  const shard = withCar()
  const readAt = shard.index()
  shard.apply({ type: 'assign', assignment: { epoch: 2, shards: [], groups: {} } })
  expect(shard.rows('labels')).toEqual(['labels'])
  expect(shard.execute('t:1', [check(readAt)], { epoch: 2 })).toMatchObject({
    outcome: { reason: 'checkFailed' },
  })
  expect(shard.execute('t:2', [check(shard.index())], { epoch: 2 })).toMatchObject({
    outcome: { status: 'committed' },
  })
})

test.each<[string, (shard: OneShard) => unknown]>([
  [
    'an erasure',
    shard =>
      outcomeOf(shard, { op: 'delete', keyspace: 'app', key: 'a/marker', erases: placement('a/marker') }),
  ],
  [
    'a minute',
    shard => {
      shard.clock.timeMs += windowLimits.ageMs + 1
      shard.apply({ type: 'forget', finished: [], records: [], tombstones: [], sessions: [] })
    },
  ],
])('[TX57] [TX58] %s removes the labels, and fails only the ranges that needed them', (_, change) => {
  const shard = withCar()
  const readAt = shard.index()
  outcomeOf(shard, put('a/vans', [7, 'secret']))
  change(shard)
  expect(JSON.stringify(shard.picture())).not.toContain('secret')
  expect(outcomeOf(shard, check(readAt))).toBe('committed')
  expect(outcomeOf(shard, check(readAt, { type: 'vans' }))).toBe('refused')
})

test('[TX58] an erasure keeps the labels of other tenants', () => {
  const shard = withCar()
  const readAt = shard.index()
  outcomeOf(shard, put('b/cars', [7, 'x']), put('a/vans', [7, 'secret']))
  outcomeOf(shard, { op: 'delete', keyspace: 'app', key: 'a/marker', erases: placement('a/marker') })
  expect(outcomeOf(shard, check(readAt))).toBe('committed')
  expect(outcomeOf(shard, check(readAt, { from: 'x', to: 'y' }))).toBe('refused')
})

test('[TX58] a position from a lost history has a conflict', () => {
  const shard = withCar()
  expect(outcomeOf(shard, check(shard.index() + 1))).toBe('refused')
})

test('[TX55] entries of a cluster version below 6 leave no window, but maintain one that exists', () => {
  const shard = oneShard()
  const writeAt5 = (tx: string) =>
    shard.apply(
      {
        type: 'execute',
        tx,
        attempt: 1,
        epoch: 1,
        firstIncomplete: 0,
        operations: numbered([put('a/cars')]),
      },
      5,
    )
  for (const tx of ['o:1', 'o:2']) {
    const readAt = shard.index()
    writeAt5(tx)
    if (tx === 'o:1') expect(shard.rows('labels')).toEqual([])
    expect(outcomeOf(shard, check(readAt))).toBe('refused')
  }
})

test('[TX57] a window that has lost a row is replaced, and an intact one is kept', () => {
  const shard = withCar()
  const intact = shard.picture()
  shard.edit(repairWindow)
  expect(shard.picture()).toEqual(intact)
  shard.edit(store => store.delete('labels.0'))
  shard.edit(repairWindow)
  expect(outcomeOf(shard, check(1))).toBe('committed')
})

test.each([
  ['the value', 'one\0a', 'refused'],
  ['a truncated value', 'on', 'refused'],
  ['another value', 'two\0a', 'committed'],
])('[TX44] the predicate of an earlier client after an index label with %s', (_, entry, outcome) => {
  const shard = withCar()
  const target = { keyspace: 'app', key: '~', predicate: { type: 'cars', index: 7, value: hash32('one\0') } }
  outcomeOf(shard, { op: 'get', ...target })
  const version = shard.index()
  outcomeOf(shard, put('a/cars', [7, entry]))
  expect(outcomeOf(shard, { op: 'check', ...target, version })).toBe(outcome)
})

test('[TX58] the window of a new group does not cover the commands before its first operations', () => {
  const shard = oneShard()
  const readAt = shard.index()
  const refused = { reason: 'outOfBounds', operation: 1, detail: '' } as const
  shard.apply({ type: 'refuse', tx: 'other:1', attempt: 1, epoch: 1, firstIncomplete: 0, refused })
  const laterAt = shard.index()
  expect(outcomeOf(shard, check(readAt))).toBe('refused')
  expect(outcomeOf(shard, check(laterAt))).toBe('committed')
})

function appLeader() {
  const bench = leaderBench()
  const { assignment } = Object.fromEntries(bench.store.scan()) as { assignment: { groups: object } }
  const shards = [{ shard: 'kv.0', group: 'kv.0', keyspace: 'app', from: 0, to: 2 ** 32 }]
  bench.applyForeign({ type: 'assign', assignment: { ...assignment, epoch: 2, shards } as never })
  let sequence = 0
  const send = (operations: Operation[], isReadOnly = false) =>
    bench.message(
      client,
      submit(++sequence, { 'kv.0': operations }, { epoch: 2, ...(isReadOnly && { isReadOnly }) }),
    )
  const outcomes = () =>
    bench.take().flatMap(({ message }) => (message.outcome as { status: string })?.status ?? [])
  const proposed = () => bench.proposed.map(command => ('tx' in command ? command.tx : command.type))
  return { bench, send, outcomes, proposed }
}

const held = (ms: number, position = 2): Operation => ({
  ...check(position),
  hold: { holder: 'h', ms, triedMs: 100 },
})

test('[TX55] the first read-only check after an upgrade opens the window', () => {
  const { bench, send, outcomes } = appLeader()
  for (const [position, commands, outcome] of [
    [2, ['forget'], 'refused'],
    [3, [], 'committed'],
  ] as const) {
    send([check(position)], true)
    bench.confirmAll()
    expect(bench.applyAll()).toEqual(commands)
    expect(outcomes()).toEqual([outcome])
  }
})

function withHold(ms: number) {
  const leader = appLeader()
  leader.send([put('old/cars', [7])])
  leader.bench.applyAll()
  leader.send([held(ms)], true)
  expect(leader.outcomes()).toEqual(['committed', 'committed'])
  leader.send([put('a/cars', [7, 'c'])])
  leader.send([put('b/cars', [7, 'x'])])
  expect(leader.proposed()).toEqual(['s:4'])
  leader.bench.applyAll()
  return leader
}

test('[TX60] a hold delays only the writes in its range, and for a limited time', () => {
  const { bench, proposed } = withHold(60_000)
  bench.pass(2_900)
  expect(proposed()).toEqual([])
  bench.pass(200)
  expect(proposed()).toEqual(['s:3'])
})

test('[TX61] the commit of the holder precedes the writers that have waited', () => {
  const { bench, send, proposed, outcomes } = withHold(1_000)
  bench.pass(50)
  send([held(0, 3), put('own/cars', [7, 'c'])])
  expect(proposed()).toEqual(['s:5', 's:3'])
  bench.applyAll()
  expect(outcomes()).toEqual(['committed', 'committed', 'committed'])
})

test('[TX61] so do its read-only commit and its prepared share', () => {
  const reader = withHold(1_000)
  reader.send([held(0, 3)], true)
  expect(reader.proposed()).toEqual([])
  reader.bench.confirmAll()
  expect(reader.outcomes()).toEqual(['committed', 'committed'])
  expect(reader.proposed()).toEqual(['s:3'])

  const { bench, proposed } = withHold(1_000)
  const prepare = prepareOf('t:1', [held(0, 3), put('own/cars', [7, 'c'])])
  bench.message(client, { ...prepare, share: { ...prepare.share, epoch: 2 } })
  expect(proposed()).toEqual(['t:1'])
})

test.each<[string, IndexLabels, number, string]>([
  ['no label for the key', [0, 7], 7, 'refused'],
  ['no label for the key, in an entry of cluster version 6', [0, 7], 6, 'committed'],
  ['a label for the key', [0, 'a', 7, 'z'], 7, 'committed'],
])('[TX62] a range after writes to and from a placeholder, with %s', (_, labels, clusterVersion, outcome) => {
  const shard = oneShard()
  outcomeOf(shard, put('a/cars', [0, 'a', 7, 'c']))
  for (const value of [{ isPlaceholder: true }, 1]) {
    const readAt = shard.index()
    const operations = numbered([{ ...put('a/cars', labels), value } as Operation])
    shard.apply(
      { type: 'execute', tx: `w:${readAt}`, attempt: 1, epoch: 1, firstIncomplete: 0, operations },
      clusterVersion,
    )
    expect(outcomeOf(shard, check(readAt))).toBe(outcome)
  }
})
