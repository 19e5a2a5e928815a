import { type Address, address, nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { type Bench, client, leaderBench, leaderOf, prepareOf, submit } from '../../leader-bench.fixture.ts'
import { limits } from '../../limits.ts'
import type { Claim, ReadKeys } from '../../messages.ts'
import { put } from '../../one-shard.fixture.ts'
import { tuning } from '../state.ts'

/** A read of one-letter keys. Its tag is the time for which the holder has been trying. */
const claiming = (holder: string, letters: string, triedMs: number, more: Partial<Claim> = {}): ReadKeys => ({
  type: 'readKeys',
  tag: triedMs,
  epoch: 1,
  keys: [...letters].map(key => ({ keyspace: 'kv', key })),
  fast: false,
  claim: { holder, triedMs, patienceMs: 5_000, ...more },
})
const answered = (bench: Bench) => {
  bench.confirmAll()
  return bench.takeType('keysRead').map(({ message }) => message.tag)
}
let sequence = 0
const commit = (bench: Bench, key: string) => {
  bench.message(client, submit(++sequence, { 'kv.0': [put(key, 1)] }))
  bench.applyAll()
}

test('[TX29] claiming reads are answered one after the other, the one that has tried for longest first', () => {
  const bench = leaderBench()
  bench.message(client, claiming('first', 'ab', 1))
  bench.message(client, claiming('young', 'b', 10))
  bench.message(client, claiming('old', 'bc', 90))
  bench.message(client, claiming('elsewhere', 'd', 5))
  expect(answered(bench)).toEqual([1, 5])
  commit(bench, 'a')
  expect(answered(bench)).toEqual([90])
  commit(bench, 'c')
  expect(answered(bench)).toEqual([10])
})

test('[TX29] a fast claim waits for its turn, but not for a quorum round', () => {
  const bench = leaderBench()
  bench.message(client, { ...claiming('first', 'a', 1), fast: true })
  bench.message(client, { ...claiming('second', 'a', 2), fast: true })
  expect(bench.takeType('keysRead')).toMatchObject([{ message: { tag: 1 } }])
  commit(bench, 'a')
  expect(bench.takeType('keysRead')).toMatchObject([{ message: { tag: 2, values: [{ value: 1 }] } }])
})

test('[TX29] nobody overtakes a client that waits and has tried for longer', () => {
  const bench = leaderBench()
  bench.message(client, claiming('holder', 'a', 1))
  bench.message(client, claiming('old', 'ab', 90))
  bench.message(client, claiming('young', 'b', 10))
  expect(answered(bench)).toEqual([1])
  bench.message(client, claiming('older', 'b', 95))
  expect(answered(bench)).toEqual([95])
})

test('[TX29] a repeated read keeps its claim, and its place among those who wait', () => {
  const bench = leaderBench()
  bench.message(client, claiming('holder', 'a', 1))
  bench.message(client, claiming('waiting', 'a', 20))
  bench.message(client, claiming('next', 'a', 10))
  bench.message(client, claiming('holder', 'a', 2))
  bench.message(client, { ...claiming('waiting', 'a', 21), tag: 20 })
  expect(answered(bench)).toEqual([1, 2])
  commit(bench, 'a')
  expect(answered(bench)).toEqual([20])
})

test('[TX30] a claim delays no other reads and transactions', () => {
  const bench = leaderBench()
  bench.message(client, claiming('holder', 'a', 1))
  const { claim: _, ...plain } = claiming('', 'a', 7)
  bench.message(client, plain)
  expect(answered(bench)).toEqual([1, 7])
  bench.message(client, submit(++sequence, { 'kv.0': [put('a', 1)] }))
  expect(bench.applyAll()).toEqual(['execute'])
  expect(bench.takeType('submitted')).toMatchObject([{ message: { outcome: { status: 'committed' } } }])
})

const n2: Address = address(nodeId('n2'), 'session', 'main')

test.each<[how: string, end: (bench: Bench) => void]>([
  ['a transaction on one of its keys commits', bench => commit(bench, 'a')],
  [
    'a transaction on one of its keys is prepared',
    bench => {
      bench.message(leaderOf('kv.1'), prepareOf('p:1', [put('b', 1)]))
      bench.applyAll()
      const attempts = { commit: [], abort: [{ tx: 'p:1', attempt: 1 }] }
      bench.message(leaderOf('kv.1'), { type: 'finish', coordinator: 'kv.1', ...attempts })
      bench.applyAll()
    },
  ],
  ['its holder says so', bench => bench.message(n2, claiming('holder', 'ab', 0, { over: true }))],
  ['its holder claims other keys', bench => bench.message(n2, claiming('holder', 'c', 0))],
  ['the node that asked for it goes away', bench => bench.peer('n2', false)],
  ['it has lasted for long', bench => bench.pass(tuning.claimMs + tuning.tickMs)],
])('[TX31] a claim ends when %s', (_how, end) => {
  const bench = leaderBench()
  bench.message(n2, claiming('holder', 'ab', 50))
  bench.message(client, claiming('next', 'ab', 10))
  bench.pass(tuning.claimBeforeOlderMs + tuning.tickMs)
  expect(answered(bench)).toEqual([50])
  end(bench)
  expect(answered(bench)).toContain(10)
})

test('[TX31] a claim outlasts the transactions of other sessions', () => {
  const bench = leaderBench()
  bench.message(client, claiming('s/1', 'a', 50))
  bench.message(client, claiming('other/1', 'b', 60))
  bench.message(client, claiming('after-own', 'a', 10))
  bench.message(client, claiming('after-other', 'b', 20))
  commit(bench, 'b')
  commit(bench, 'a')
  expect(answered(bench)).toEqual([50, 60, 10])
})

test('[TX31] a claim ends early if somebody waits who has tried for longer', () => {
  const bench = leaderBench()
  bench.message(client, claiming('holder', 'a', 1))
  bench.message(client, claiming('older', 'a', 80))
  bench.pass(tuning.claimBeforeOlderMs - tuning.tickMs)
  expect(answered(bench)).toEqual([1])
  bench.pass(2 * tuning.tickMs)
  expect(answered(bench)).toEqual([80])
})

test('[TX31] a refused transaction leaves the claim to its holder, who tries again', () => {
  const bench = leaderBench()
  bench.message(client, claiming('holder', 'ab', 1))
  bench.message(client, claiming('next', 'ab', 0))
  const stale = { op: 'check', keyspace: 'kv', key: 'a', version: 99 } as const
  bench.message(client, submit(++sequence, { 'kv.0': [stale, put('a', 1)] }))
  bench.applyAll()
  bench.message(client, claiming('holder', 'a', 2))
  expect(answered(bench)).toEqual([1, 2])
})

test('[TX32] claims are bounded, and a read is dropped when its caller no longer waits', () => {
  const bench = leaderBench()
  bench.message(client, claiming('holder', 'a', 90))
  bench.message(client, claiming('impatient', 'a', 80, { patienceMs: 50 }))
  bench.message(client, claiming('patient', 'a', 10))
  bench.pass(50 + tuning.tickMs)
  commit(bench, 'a')
  expect(answered(bench)).toEqual([90, 10])
  for (let count = bench.state.claims.all.size; count < limits.claims; count++) {
    bench.message(client, claiming(`many ${count}`, 'm', 0))
  }
  bench.message(client, claiming('too many', 'z', 3))
  expect(bench.takeType('overloaded')).toMatchObject([{ message: { tag: 3 } }])
})

test.each([
  ['released', false],
  ['replaced and released', true],
])('[TX32] a waiting read continues if its claim is %s through the node that it has left', (_, isLate) => {
  const bench = leaderBench()
  commit(bench, 'a')
  bench.message(client, claiming('holder', 'a', 90))
  bench.message(client, claiming('next', 'a', 10))
  answered(bench)
  const reads = [
    () => bench.message(n2, claiming('moved', 'a', 30)),
    () => bench.message(client, claiming('moved', 'a', 31)),
  ]
  for (const send of isLate ? reads.toReversed() : reads) send()
  bench.message(n2, claiming('moved', 'a', 32, { over: true }))
  bench.confirmAll()
  expect(bench.takeType('keysRead').filter(({ to }) => to === client)).toMatchObject([
    { message: { tag: 31, values: [{ value: 1 }] } },
  ])
  commit(bench, 'a')
  expect(answered(bench)).toEqual([10])
})

test('a deposed leader sends waiting claims to the next one', () => {
  const bench = leaderBench()
  bench.message(client, claiming('holder', 'a', 1))
  answered(bench)
  bench.message(client, claiming('waiting', 'a', 0))
  bench.restart()
  expect(bench.takeType('notLeader')).toMatchObject([{ to: client, message: { tag: 0 } }])
})
