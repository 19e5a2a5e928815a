/** Retention of idempotency keys in a group that is short of capacity. */
import { expect, test } from 'vitest'
import { explicitRetentionMs } from '../upgrade/day-long-keys.ts'
import { tightRetentionMs as hourMs, recordBytes } from './dedup/capacity.ts'
import { idempotencyFigures } from './leader/status.ts'
import { type Bench, client, leaderBench, submit } from './leader-bench.fixture.ts'
import { limits } from './limits.ts'
import type { Submit } from './messages.ts'
import { append, get, oneShard, put } from './one-shard.fixture.ts'

const keyed = { retainMs: 3 * hourMs, fingerprint: 'f' }
const small = submit(1, { 'kv.0': [append('list', 'small')] }, keyed)
const large = submit(2, { 'kv.0': [append('list', 'large'), get('large')] }, keyed)
const half = limits.answerBytes / 2
const forget = { type: 'forget', finished: [], records: [], tombstones: [], sessions: [] } as const
const rowsWith = (usedBytes: number) =>
  [
    ['answers', usedBytes],
    ['v/kv/large', { value: 'x'.repeat(8_000), version: 1 }],
  ] as const
const figuresOf = (bench: Bench) => idempotencyFigures(bench.state, bench.store)

function send(bench: Bench, request: Submit) {
  bench.message(client, request)
  bench.applyAll()
  return bench.take().at(-1)?.message
}

function pass(bench: Bench, ms: number) {
  bench.pass(ms)
  bench.applyAll()
}

test.each([
  { usedBytes: half, request: small },
  { usedBytes: 0, request: large },
])('[EO6] a key keeps its retention with $usedBytes bytes used', ({ usedBytes, request }) => {
  const bench = leaderBench({ rows: rowsWith(usedBytes) })
  const first = send(bench, request)
  expect(first?.outcome).toMatchObject({ status: 'committed' })
  pass(bench, keyed.retainMs - 1)
  expect(send(bench, request)).toEqual(first)
})

test.each([
  [0, 2 ** 29, ['r/key:1']],
  [2, 2 ** 29, []],
  [3, half, ['r/key:1']],
])(
  '[EO6, RM10] an early removal applies only at cluster versions 1 and 2: version %i',
  (clusterVersion, usedBytes, remaining) => {
    const shard = oneShard({}, rowsWith(usedBytes))
    shard.execute('key:1', [put('a', 1)], keyed)
    shard.clock.timeMs += hourMs
    shard.apply({ ...forget, records: ['key:1'] }, clusterVersion)
    expect(shard.rows('r/')).toEqual(remaining)
  },
)

test('[EO6] at capacity, a leader rejects new keys and answers retries', () => {
  const bench = leaderBench({ rows: rowsWith(limits.answerBytes - recordBytes) })
  const first = send(bench, small)
  expect(send(bench, large)).toMatchObject({
    type: 'overloaded',
    detail: expect.stringContaining('no changes'),
  })
  expect(send(bench, small)).toEqual(first)
  expect(figuresOf(bench)).toMatchObject({
    idempotencyRejections: 1,
    idempotencyBytes: limits.answerBytes,
  })
})

test('[EO9] a large result expires early, and its key still reports the outcome', () => {
  const bench = leaderBench({ rows: rowsWith(half) })
  const first = send(bench, large)
  pass(bench, hourMs - 1)
  expect(send(bench, large)).toEqual(first)
  pass(bench, 2 * hourMs)
  expect(figuresOf(bench)).toMatchObject({
    idempotencyKeys: 1,
    idempotencyBytes: half + recordBytes,
    idempotencyExpiredResults: 1,
  })
  bench.restart()
  expect(send(bench, large)?.outcome).toMatchObject({ status: 'expired', committed: true })
  expect(send(bench, { ...large, fingerprint: 'other' })?.outcome).toMatchObject({
    status: 'conflictingRequest',
  })
  expect(bench.store.get('v/kv/list')).toMatchObject({ value: ['large'] })
  pass(bench, 10_000)
  expect(figuresOf(bench)).toMatchObject({ idempotencyKeys: 0, idempotencyBytes: half })
})

test.each([
  { retainMs: 24 * hourMs, usedBytes: 0, days: 7 },
  { retainMs: 24 * hourMs, usedBytes: half, days: 1 },
  { retainMs: explicitRetentionMs(24 * hourMs), usedBytes: 0, days: 1 },
])(
  '[EO12] a key of $retainMs ms lasts $days days with $usedBytes bytes used',
  ({ retainMs, usedBytes, days }) => {
    const bench = leaderBench({ rows: rowsWith(usedBytes) })
    const first = send(bench, { ...small, retainMs })
    pass(bench, days * 24 * hourMs - 10_000)
    expect(send(bench, small)).toEqual(first)
    pass(bench, 20_000)
    expect(send(bench, small)?.outcome).toMatchObject({ status: 'expired' })
  },
)

test('[EO10] a key whose result did not fit can be retried for its full retention', () => {
  const usedBytes = limits.answerBytes - 15_000
  const bench = leaderBench({ rows: rowsWith(usedBytes) })
  const request = { ...large, id: { session: 'key', sequence: 1 }, retainMs: 48 * hourMs }
  send(bench, { ...large, retainMs: 1_000 })
  for (const _ of [1, 2]) expect(send(bench, request)?.detail).toContain('reached its capacity')
  pass(bench, 10_000)
  pass(bench, 24 * hourMs)
  expect(figuresOf(bench)).toMatchObject({
    idempotencyRejections: 2,
    idempotencyBytes: usedBytes + recordBytes,
  })
  expect(send(bench, request)?.outcome).toMatchObject({ status: 'committed' })
  expect(bench.store.get('r/key:1')).toMatchObject({ bytes: Number(bench.store.get('answers')) - usedBytes })
})
