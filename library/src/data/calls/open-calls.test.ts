import { AsyncLocalStorage } from 'node:async_hooks'
import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { CallPacer } from './call-pacer.ts'
import { argumentBytesOf, type CallCost, OpenCalls } from './open-calls.ts'

/** By default, two calls fill the reserve, and each tick may start one more. */
function setUp(limitBytes = 256 << 10) {
  const state = { nowMs: 0, heapShare: 0.6, rejected: 0 }
  const timers: (() => void)[] = []
  const schedule = (_ms: number, run: () => void) => {
    timers.push(run)
    return () => undefined
  }
  const usedBytes = () => state.heapShare * limitBytes
  const environment = { nowMs: () => state.nowMs, schedule }
  const calls = new OpenCalls({
    environment,
    pacer: new CallPacer({ ...environment, defer: run => void setImmediate().then(run) }),
    deadlineMs: 1_000,
    heap: { limitBytes, usedBytes, oldUsedBytes: usedBytes },
    onRejected: () => void state.rejected++,
  })
  const ends = new Map<string, () => void>()
  return {
    state,
    calls,
    started: () => [...ends.keys()].join(''),
    call: (name: string, cost?: CallCost) =>
      calls.run(waitedMs => new Promise(resolve => ends.set(name, () => resolve(waitedMs))), cost),
    async finish(names: string) {
      for (const name of names) ends.get(name)?.()
      await setImmediate()
    },
    async tick(ms = 10) {
      state.nowMs += ms
      for (const run of timers.splice(0)) run()
      await setImmediate()
    },
  }
}

test('[CQ1] calls beyond the reserve start in order, when others end or the heap has space', async () => {
  const { call, finish, tick, started, state } = setUp()
  for (const name of 'abcde') void call(name)
  await tick()
  expect(started()).toBe('ab')
  await finish('b')
  expect(started()).toBe('abc')
  state.heapShare = 0.3
  await tick()
  expect(started()).toBe('abcd')
})

test('[CQ1] a new call does not overtake one that is about to start', async () => {
  const { call, finish, tick, started } = setUp()
  for (const name of 'abc') void call(name)
  const finished = finish('ab')
  queueMicrotask(() => void call('d'))
  await finished
  await tick()
  expect(started()).toBe('abcd')
})

test('[CQ1, CX1] large arguments fill the reserve, and a waiting call keeps its context', async () => {
  const { calls, call, finish, started } = setUp()
  void call('a', { argumentBytes: 1 << 20 })
  void call('b')
  const user = new AsyncLocalStorage()
  const seen = user.run('own', () => calls.run(async () => user.getStore()))
  expect(started()).toBe('a')
  await finish('a')
  expect(await seen).toBe('own')
})

test.for([
  { cause: 'large arguments', argumentBytes: 100_000, from: 0.3, to: 0.6, isRejected: true },
  { cause: 'shared arguments', argumentBytes: 100_000, from: 0.6, to: 0.6, isRejected: false },
  { cause: 'garbage', argumentBytes: 0, from: 0.3, to: 0.6, isRejected: false },
  { cause: 'a heap with space', argumentBytes: 100_000, from: 0.1, to: 0.4, isRejected: false },
])('[CQ2] $cause: rejection is $isRejected', async ({ argumentBytes, from, to, isRejected }) => {
  const { calls, call, finish, state } = setUp()
  state.heapShare = from
  for (const name of 'ab') void call(name)
  void call('c', { argumentBytes })
  state.heapShare = to
  const outcome = calls.run(async () => 'served').catch(String)
  for (const name of 'abc') await finish(name)
  expect(await outcome).toMatch(isRejected ? 'no memory for more than 3 concurrent calls' : 'served')
})

test.for([
  [1 << 20, 204],
  [2 ** 40, 100_000],
] as const)('[CQ2] a heap of %i bytes admits %i calls', async ([limitBytes, length]) => {
  const { calls } = setUp(limitBytes)
  const end = Promise.withResolvers<void>()
  const open = Array.from({ length }, () => calls.run(() => end.promise))
  await expect(calls.run(async () => undefined)).rejects.toThrow(`${length} concurrent calls`)
  end.resolve()
  await Promise.all(open)
  await calls.run(async () => undefined)
})

test('[CQ3] the wait counts toward the deadline, and a shutdown awaits waiting calls', async () => {
  const { calls, call, finish, tick, started } = setUp()
  const results = Promise.allSettled([...'abcd'].map(name => call(name)))
  const ended = calls.end().then(started)
  await tick(500)
  await finish('a')
  await tick(500)
  await finish('bc')
  expect(await results).toMatchObject([
    { value: 0 },
    { value: 0 },
    { value: 500 },
    { reason: { name: 'Unavailable' } },
  ])
  expect(await ended).toBe('abc')
})

test('[CQ4] calls that wait for sagas do not block other calls', () => {
  const { call, started } = setUp()
  for (const name of 'abc') void call(name, { kind: 'run' })
  void call('d')
  expect(started()).toBe('ad')
})

test('[CQ4] long sagas do not starve later ones that fit into the heap', async () => {
  const { call, tick, started, state } = setUp()
  state.heapShare = 0.4
  for (const name of 'ab') void call(name, { kind: 'run' })
  await tick()
  expect(started()).toBe('ab')
  for (const name of 'cde') void call(name, { kind: 'run' })
  await tick()
  expect(started()).toBe('ab')
})

test('[CQ1, CQ2] dates and bigints in arguments count with their heap size', () => {
  expect(argumentBytesOf(Array(100).fill(new Date(0)))).toBeGreaterThan(100 * 96)
  expect(argumentBytesOf({ amount: 256n ** 1_000n })).toBeGreaterThan(1_000)
})

test('[AP15] a shutdown waits for every call of the application, but only briefly for background work', async () => {
  for (const hasOwnCall of [false, true]) {
    const { calls, call, finish, tick } = setUp(256 << 20)
    for (const name of 'ab') void call(name, { isBackground: true })
    if (hasOwnCall) void call('c')
    let hasEnded = false
    void calls.end().then(() => (hasEnded = true))
    await finish('a')
    expect(hasEnded).toBe(false)
    await tick(2_000)
    expect(hasEnded).toBe(!hasOwnCall)
    await finish('c')
    expect(hasEnded).toBe(true)
  }
})

test('[FN8] each rejection is counted, whether immediate or after a wait', async () => {
  const { call, tick, state } = setUp()
  let failed = 0
  for (let at = 0; at < 100; at++) call(`${at}`).catch(() => failed++)
  expect(state.rejected).toBeGreaterThan(0)
  await tick(950)
  await tick()
  expect([failed, state.rejected]).toEqual([98, 98])
})

test('[FU1] the heap of waiting calls excludes their arguments, which may be shared', async () => {
  const { call, calls, finish } = setUp()
  for (const name of 'ab') void call(name)
  void call('c', { argumentBytes: 1_000 })
  void call('d', { kind: 'transaction' })
  expect(calls.waitingBytes).toBe(3 * 2_048)
  await finish('ab')
  await finish('c')
  expect(calls.waitingBytes).toBe(0)
})
