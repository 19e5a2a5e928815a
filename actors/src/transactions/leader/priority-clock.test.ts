import { expect, test } from 'vitest'
import { type Bench, client, leaderBench, leaderOf, prepareOf, submit } from '../leader-bench.fixture.ts'
import { put } from '../one-shard.fixture.ts'

const toKv1 = leaderOf('kv.1')
/** An hour ahead of the bench's own clock. */
const farMs = 3_610_000

/** The age of a transaction that begins now. */
function next(bench: Bench, sequence: number): number {
  bench.message(client, submit(sequence, { 'kv.0': [put(`k${sequence}`, 1)], 'kv.1': [put('b', 1)] }))
  return bench.state.running.get(`s:${sequence}`)?.age.timeMs ?? 0
}

test('[CC8] ages advance with time', () => {
  const bench = leaderBench()
  const first = next(bench, 1)
  bench.pass(50)
  expect(next(bench, 2)).toBe(first + 50)
})

test.each<[from: string, hear: (bench: Bench) => void]>([
  ['a prepare', bench => bench.message(toKv1, prepareOf('p:1', [put('a', 1)], farMs))],
  [
    'a participant that has finished',
    bench => bench.message(toKv1, { type: 'finished', group: 'kv.1', attempts: [], ageMs: farMs }),
  ],
  [
    'what an earlier leader had prepared',
    bench => {
      bench.applyForeign(prepareOf('p:1', [put('a', 1)], farMs).share)
      bench.restart()
    },
  ],
  [
    'a closed attempt of an earlier leader',
    bench => {
      const age = { timeMs: farMs, tx: 's:9' }
      bench.applyForeign({ type: 'abort', attempts: [{ tx: 's:9', attempt: 1, age }] })
      expect(next(bench, 9)).toBe(farMs)
    },
  ],
])('[CC8] a new transaction is younger than %s, and ages advance from there', (_from, hear) => {
  const bench = leaderBench()
  expect(next(bench, 1)).toBeLessThan(farMs)
  hear(bench)
  expect(next(bench, 2)).toBeGreaterThanOrEqual(farMs)
  bench.pass(50)
  expect(next(bench, 3)).toBeGreaterThanOrEqual(farMs + 50)
})
