import { expect, test, vi } from 'vitest'
import { drive } from './drive.ts'
import { judgeSold } from './shop.ts'
import type { Workload, WorkloadStep } from './workload.ts'

function workload(step: (user: number) => Promise<WorkloadStep> | undefined): Workload {
  return {
    unit: 'steps',
    prepare: () => Promise.resolve(),
    step,
    finish: () => Promise.resolve([]),
    close: () => undefined,
  }
}
const ok: WorkloadStep = { outcome: 'ok', reason: 'done' }
const never = new AbortController().signal

test('every step is counted once, by outcome and reason, until nothing is left', async () => {
  const steps: WorkloadStep[] = [
    ok,
    { outcome: 'refused', reason: 'outOfStock' },
    { outcome: 'unknown', reason: '504' },
    ok,
  ]
  const next = () => {
    const step = steps.pop()
    return step === undefined ? undefined : Promise.resolve(step)
  }
  const totals = await drive(
    workload(next),
    { users: 3, seconds: 60, rate: undefined },
    () => undefined,
    never,
  )
  expect(totals).toMatchObject({
    ended: 'nothing left',
    outcomes: { ok: 2, refused: 1, unavailable: 0, unknown: 1 },
    reasons: { done: 2, outOfStock: 1, 504: 1 },
  })
  expect(totals.latency.count).toBe(2)
})

test('each user has at most one step in flight', async () => {
  const busy = new Set<number>()
  let left = 200
  const next = (user: number) => {
    if (left-- <= 0) return undefined
    expect(busy.has(user)).toBe(false)
    busy.add(user)
    return new Promise<WorkloadStep>(resolve =>
      setImmediate(() => {
        busy.delete(user)
        resolve(ok)
      }),
    )
  }
  const totals = await drive(
    workload(next),
    { users: 4, seconds: 60, rate: undefined },
    () => undefined,
    never,
  )
  expect(totals.outcomes.ok).toBe(200)
})

test('a stop ends the run after the steps in flight', async () => {
  const stop = new AbortController()
  let count = 0
  const next = () => {
    if (++count === 10) stop.abort()
    return Promise.resolve(ok)
  }
  const totals = await drive(
    workload(next),
    { users: 1, seconds: 60, rate: undefined },
    () => undefined,
    stop.signal,
  )
  expect(totals).toMatchObject({ ended: 'stopped', outcomes: { ok: 10 } })
})

/** Time passes only when the test advances it. */
async function inSteppedTime<T>(ms: number, run: () => Promise<T>): Promise<T> {
  vi.useFakeTimers({ toFake: ['setTimeout', 'setInterval', 'clearInterval', 'performance'] })
  try {
    const done = run()
    await vi.advanceTimersByTimeAsync(ms)
    return await done
  } finally {
    vi.useRealTimers()
  }
}
/** The first step takes this long, the others no time. */
const stalledFor = (ms: number) => {
  let first = true
  return () => {
    if (!first) return Promise.resolve(ok)
    first = false
    return new Promise<WorkloadStep>(resolve => setTimeout(() => resolve(ok), ms))
  }
}
const rate = { users: 1, seconds: 1, rate: 100 }

test('at a fixed rate, a stall counts against all steps that were due during it', async () => {
  const totals = await inSteppedTime(2_000, () =>
    drive(workload(stalledFor(300)), rate, () => undefined, never),
  )
  expect([totals.outcomes.ok, totals.missed]).toEqual([100, 0])
  // Thirty steps were due while the only user waited: one after 10 ms, one after 20 ms, and so on.
  expect(totals.latency.percentile(90)).toBeGreaterThanOrEqual(200_000)
  expect(totals.latency.percentile(69)).toBeLessThan(10_000)
  expect(totals.latency.percentile(75)).toBeGreaterThanOrEqual(40_000)
})

test('at a fixed rate, steps that were due but not begun when time was up are missed', async () => {
  const totals = await inSteppedTime(3_000, () =>
    drive(workload(stalledFor(1_500)), rate, () => undefined, never),
  )
  expect(totals).toMatchObject({ ended: 'time', missed: 99, outcomes: { ok: 1 } })
})

test('the replicas must hold all acknowledged orders, and may hold those in doubt', () => {
  expect(judgeSold(10, 0, 10).verdict).toBe('ok')
  expect(judgeSold(10, 2, 11).verdict).toBe('ok')
  expect(judgeSold(10, 2, 9).verdict).toBe('violated')
  expect(judgeSold(10, 2, 13).verdict).toBe('unknown')
})
