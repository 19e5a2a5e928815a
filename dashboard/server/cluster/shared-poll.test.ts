import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { SharedPoll } from './shared-poll.ts'

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance'] })
})
// Other files run in the same process.
afterEach(() => vi.useRealTimers())

test('a look that takes long is not begun a second time before its end', async () => {
  const ends: ((seen: number) => void)[] = []
  const look = new SharedPoll(900, () => new Promise<number>(resolve => ends.push(resolve)))
  const first = look.get()
  vi.advanceTimersByTime(5_000)
  const second = look.get()
  ends[0]?.(1)
  expect(await Promise.all([first, second])).toEqual([1, 1])
  expect(ends).toHaveLength(1)
  const third = look.get()
  ends[1]?.(2)
  expect(await third).toBe(2)
})

test('after a failed look, the next one may succeed', async () => {
  const answers = [Promise.reject(new Error('silent')), Promise.resolve('seen')]
  const look = new SharedPoll(900, async () => answers.shift())
  await expect(look.get()).rejects.toThrow('silent')
  vi.advanceTimersByTime(900)
  expect(await look.get()).toBe('seen')
})
