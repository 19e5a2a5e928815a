import { expect, onTestFinished, test, vi } from 'vitest'
import type { Storage } from '../storage/storage.ts'
import { DiskWatch } from './disk-watch.ts'

test('[ST62] maintenance slows down only while the store does not change', () => {
  vi.useFakeTimers({ now: 0 })
  onTestFinished(() => void vi.useRealTimers())
  let turn = 1
  const space = { usedBytes: 0, spareBytes: 100 }
  const maintainSpace = vi.fn()
  const storage: Partial<Storage> = { turn: () => turn, space: () => space, maintainSpace }
  new DiskWatch(storage as Storage, vi.fn(), vi.fn()).start()
  const runsIn = (seconds: number): number => {
    maintainSpace.mockClear()
    vi.advanceTimersByTime(seconds * 1_000)
    return maintainSpace.mock.calls.length
  }
  expect([runsIn(35), runsIn(20)]).toEqual([35, 4])
  turn++
  expect([runsIn(35), runsIn(20)]).toEqual([35, 4])
  space.spareBytes--
  expect(runsIn(20)).toBe(20)
})
