import { afterEach, expect, test, vi } from 'vitest'
import { Latest } from './latest.ts'

afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
})

test('whoever stood still hears what was answered meanwhile', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
  const latest = new Latest<{ readonly answer: number }>()
  const asked = Promise.withResolvers<{ readonly answer: number }>()
  const first = latest.read(() => asked.promise, 0)
  // The three seconds of the request are over, so only the 100 ms count.
  clock.mockReturnValue(3_000)
  const second = latest.read(() => asked.promise, 100)
  // After standing still, a process runs the timers that are due, and then reads its sockets.
  clock.mockReturnValue(3_200)
  await vi.advanceTimersToNextTimerAsync()
  asked.resolve({ answer: 42 })
  expect(await second).toEqual({ value: { answer: 42 } })
  expect(await first).toEqual({ value: { answer: 42 } })
})
