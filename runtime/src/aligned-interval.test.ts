import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { alignedDelayMs } from './aligned-delay.ts'
import { alignedInterval } from './aligned-interval.ts'

beforeEach(() => void vi.useFakeTimers({ now: 1_000_000 }))
afterEach(() => void vi.useRealTimers())

test('intervals that began at different times come to share five wake-ups a second', () => {
  const wakeUps: number[] = []
  for (const intervalMs of [200, 1_000, 200, 1_000, 3_000]) {
    vi.advanceTimersByTime(137)
    alignedInterval(() => wakeUps.push(Date.now()), intervalMs)
  }
  vi.advanceTimersByTime(15_000)
  wakeUps.length = 0
  vi.advanceTimersByTime(3_000)
  expect([wakeUps.length, new Set(wakeUps).size]).toEqual([37, 15])
})

test('a delay is at most 10% shorter than the interval, and at most a millisecond longer', () => {
  const delays = [0, 7, 20, 198, 199, Number.NEGATIVE_INFINITY].map(wallMs => alignedDelayMs(200, wallMs))
  expect(delays).toEqual([200, 193, 180, 180, 201, 200])
})

test('an interval can be stopped from within its callback', () => {
  const interval = alignedInterval(() => interval.stop(), 200)
  vi.advanceTimersByTime(200)
  expect(vi.getTimerCount()).toBe(0)
})
