import { expect, test } from 'vitest'
import { leaderBench, leaderOf, prepareOf } from '../leader-bench.fixture.ts'
import { put } from '../one-shard.fixture.ts'
import { figures } from './status.ts'

test('figures tell how many transactions wait or are in doubt and since when, also to the next leader', () => {
  const bench = leaderBench()
  const beganMs = 10_000
  bench.message(leaderOf('kv.1'), prepareOf('p:1', [put('a', 1)], 1))
  bench.applyAll()
  bench.pass(300)
  bench.message(leaderOf('kv.1'), prepareOf('p:2', [put('a', 2)], 2))
  const none = { running: 0, waiting: 0, longestWaitMs: 0, inDoubt: 0, longestDoubtMs: 0, unfinished: 0 }
  expect(figures(bench.state, beganMs + 500)).toEqual({
    ...none,
    ...{ waiting: 1, longestWaitMs: 200, inDoubt: 1, longestDoubtMs: 500, 'changes kv.0': 2 },
  })
  bench.restart()
  expect(figures(bench.state, beganMs + 300)).toEqual({ ...none, inDoubt: 1 })
  bench.pass(100)
  expect(figures(bench.state, beganMs + 700)).toMatchObject({ inDoubt: 1, longestDoubtMs: 375 })
})

test('the status tells how much of a number undecided adds may take', () => {
  const bench = leaderBench()
  const add = (amount: number) => ({ op: 'add', keyspace: 'kv', key: 'a', amount, initial: 9 }) as const
  bench.message(leaderOf('kv.1'), prepareOf('p:1', [add(-3)], 1))
  bench.message(leaderOf('kv.1'), prepareOf('p:2', [add(-2)], 2))
  bench.message(leaderOf('kv.1'), prepareOf('p:3', [add(4)], 3))
  bench.applyAll()
  bench.request({ type: 'transactions' })
  expect(bench.takeReplies()[0]?.result).toMatchObject({
    promised: [{ item: 'kv/a', value: null, down: -5, up: 4, count: 3 }],
  })
})

test('[ND115] the status names the type of an index that a transaction waits for, and not the value', () => {
  const bench = leaderBench()
  const ranges = [{ type: 'sessions', index: 7, from: 'a-token', to: 'a-token~', position: 0 }]
  const check = { op: 'check', keyspace: 'kv', key: 'a', version: 0, ranges } as const
  bench.message(leaderOf('kv.1'), prepareOf('p:1', [put('a', 1)], 1))
  bench.applyAll()
  bench.message(leaderOf('kv.1'), prepareOf('p:2', [check], 2))
  bench.request({ type: 'transactions' })
  expect(bench.takeReplies()[0]?.result).toMatchObject({
    waiting: [{ items: ['kv/a', 'an index of kv/sessions'] }],
  })
})
