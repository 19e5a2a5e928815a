/** Moves, measurements and sweeps read a bounded number of rows, whatever the size of the group. */
import { nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { backfillStep } from '../replicated/store/index-backfill.ts'
import { loadCatalog } from '../replicated/store/indexes.ts'
import { placement } from '../sharding/shard-map.ts'
import { recordBytes } from './dedup/capacity.ts'
import { idempotencyFigures } from './leader/status.ts'
import { sweepLimits } from './leader/sweep.ts'
import { type Bench, client, leaderBench, leaderOf, submit } from './leader-bench.fixture.ts'
import { maxPortionRows } from './migration/moved-rows.ts'
import { outgoingStatus } from './migration/placement-index.ts'
import { measure, sizeIndex } from './migration/size-samples.ts'
import { put } from './one-shard.fixture.ts'
import { table } from './rows.ts'

const values = (length: number, prefix = '') =>
  Array.from({ length }, (_, n) => [`v/kv/${prefix}${n}`, { value: n, version: 1 }] as const)
const records = (length: number, retainUntilMs: (n: number) => number) =>
  Array.from(
    { length },
    (_, n) =>
      [
        `r/${1e6 + n}:1`,
        { closed: 1, timeMs: 0, at: placement(`${n}`), retainUntilMs: retainUntilMs(n) },
      ] as const,
  )

function buildIndexes({ data }: Bench, machine: Parameters<typeof loadCatalog>[1]) {
  loadCatalog(data, machine)
  while (backfillStep(data) !== 'idle');
}

/** Counts the rows that scans of the store's tables yield from now on. */
function countScanned({ store }: Bench) {
  const count = { rows: 0 }
  const tableOf = store.table.bind(store)
  store.table = kind => {
    const view = tableOf(kind) as never as Record<string, (...range: unknown[]) => Iterable<unknown>>
    for (const method of ['scan', 'names']) {
      const scan = Object.getPrototypeOf(view)[method].bind(view)
      view[method] = function* (...range) {
        for (const row of scan(...range)) {
          count.rows += 1
          yield row
        }
      }
    }
    return view as never
  }
  return count
}

test.each([99, 2])('[TX41] a piece moves whole, with an index for %i portions', indexedPortions => {
  const rows = [
    ...values(12_000),
    ...records(3_000, () => 1e9),
    ['r/unplaced:1', { closed: 1, timeMs: 0 }] as const,
  ]
  const [source, target] = [leaderBench({ rows }), leaderBench()]
  const outgoing = { shard: 'kv.0', keyspace: 'kv', from: 1e8, to: 2e9 }
  const piece = { ...outgoing, from: 3e8, to: 9e8 }
  const groups = {
    'kv.1': { group: 'kv.1', protocol: 'paxos', members: [nodeId('n1')], preferred: nodeId('n1') },
  }
  const assignment = (from: string, group: string) => ({
    epoch: 2,
    shards: [],
    groups,
    moving: { ...piece, group, source: { group: from, since: 2 } },
  })
  source.applyForeign({ type: 'assign', assignment: { ...assignment('kv.0', 'kv.1'), outgoing } })
  expect(outgoingStatus(source.store).rows).toBeUndefined()
  buildIndexes(source, source.machine)
  expect(outgoingStatus(source.store).rows?.length).toBeGreaterThan(256)
  const scanned = countScanned(source)
  target.applyForeign({ type: 'assign', assignment: assignment('kv.1', 'kv.0') })
  for (let portions = 0; ; portions++) {
    const request = target.takeType('takeRows').at(-1)?.message
    if (request === undefined) break
    expect('items' in request).toBe(portions > 0)
    if (portions === indexedPortions) buildIndexes(source, {})
    for (const _ of ['original', 'duplicate']) source.message(leaderOf('kv.1'), request as never)
    source.applyAll()
    for (const { message } of source.takeType('movedRows')) {
      expect((message.rows as unknown[]).length).toBeLessThanOrEqual(maxPortionRows)
      target.message(leaderOf('kv.1'), { ...message, group: 'kv.1' } as never)
    }
    target.applyAll()
  }
  expect(scanned.rows === 0).toBe(indexedPortions === 99)
  const misplaced = rows.filter(([key, row]) => {
    const at = 'value' in row ? placement(`${row.value}`) : 'at' in row ? row.at : piece.from
    const moves = at >= piece.from && at < piece.to
    return target.store.has(key) !== moves || source.store.has(key) === (moves && 'value' in row)
  })
  expect(misplaced).toEqual([])
})

test.each([
  ['', 0],
  ['tenant/', 1_501],
])('[TX42] measuring keys with the prefix "%s" scans %i rows', (prefix, rows) => {
  const [plain, counted] = [1, 2].map(() => leaderBench({ rows: values(1_500, prefix) })) as [Bench, Bench]
  buildIndexes(counted, { indexes: () => [sizeIndex] })
  for (const bench of [plain, counted]) {
    bench.message(client, submit(1, { 'kv.0': [put('new', 'value'), put(`${prefix}7`, 'a longer value')] }))
    bench.applyAll()
  }
  const scanned = countScanned(counted)
  const total = ({ store }: Bench) => measure(store, null).marks.reduce((sum, [, , bytes]) => sum + bytes, 0)
  expect([total(counted), scanned.rows]).toEqual([total(plain), rows])
})

test('[TX42] a measurement reports counters that are still being built', () => {
  const { data, store } = leaderBench({ rows: values(1_500, 'tenant/') })
  loadCatalog(data, { indexes: () => [sizeIndex] })
  expect(measure(store, null).counting).toEqual({ values: 1_500, progress: 0 })
  while (backfillStep(data) !== 'idle');
  expect(measure(store, null).counting).toBeUndefined()
})

const dayOfKeys = ['answers', 8_640_000 * recordBytes] as const

test('[EO6, EO11] a day of keys at 100 a second fits, and expires faster than that, in pages', () => {
  const bench = leaderBench({ rows: [dayOfKeys, ...records(20_000, n => (n % 20 === 0 ? 0 : 1e9))] })
  bench.message(client, submit(1, { 'kv.0': [put('a', 1)] }, { retainMs: 1e9 }))
  expect(bench.applyAll()).toContain('execute')
  const scanned = countScanned(bench)
  for (let ms = 0; ms < 5_000; ms += 10) {
    scanned.rows = 0
    bench.pass(10)
    bench.applyAll()
    expect(scanned.rows).toBeLessThanOrEqual(sweepLimits.rows)
  }
  expect(table.records(bench.store).size).toBe(19_001)
  expect(idempotencyFigures(bench.state, bench.store)).toMatchObject({ idempotencyKeys: 19_001 })
})

test('[EO11] leaders that each cover part of a long cycle reach its last row', () => {
  const pages = records(700, n => (n === 699 ? 0 : 1e9)).map(
    ([key, row]) => [key, { ...row, bytes: sweepLimits.bytes }] as const,
  )
  const bench = leaderBench({ rows: [dayOfKeys, ...pages] })
  for (let leader = 0; leader < 3; leader++) {
    bench.pass(60_000)
    bench.applyAll()
    bench.restart()
  }
  expect(table.records(bench.store).size).toBe(699)
})
