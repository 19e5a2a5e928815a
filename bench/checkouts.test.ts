import { expect, onTestFinished, test, vi } from 'vitest'
import { measureCheckouts } from './checkouts.ts'

test('p50 and p99 are the times within which 50 and 99 of a hundred checkouts ended', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  let ms = 0
  const shop = {
    async step() {
      vi.advanceTimersByTime(++ms)
      return { outcome: 'ok' as const, reason: 'paid' }
    },
  }
  // 1 + 2 + … + 100 ms
  const measured = await measureCheckouts(shop, { users: 1, seconds: 5.05, servers: [] })
  expect(measured.outcomes.ok).toBe(100)
  expect(measured.p50Ms).toBeCloseTo(50, 0)
  expect(measured.p99Ms).toBeCloseTo(99, 0)
})
