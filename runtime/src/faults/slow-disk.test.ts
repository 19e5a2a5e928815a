import { expect, onTestFinished, test, vi } from 'vitest'
import { actorId } from '../address.ts'
import { BackgroundCommits } from '../kernel/background-commits.fixture.ts'
import { MemoryStorage } from '../storage/memory.ts'
import { SlowDisk, type SlowDiskRule } from './slow-disk.ts'
import { SlowedStorage } from './slowed-storage.ts'

function rule(changes: Partial<SlowDiskRule> = {}): SlowDiskRule {
  return { id: 'f', action: 'slow-disk', delayMs: 40, jitterMs: 0, seed: 1, ...changes }
}

test.each([
  ['blocks', () => new MemoryStorage()],
  ['commits in the background', () => new BackgroundCommits()],
])('in a store that %s, a commit ends after the extra time, or with the fault', (_, open) => {
  vi.useFakeTimers({ now: 0 })
  onTestFinished(() => void vi.useRealTimers())
  const disk = new SlowDisk()
  const inner = open()
  const store = new SlowedStorage(inner, disk, () => Date.now())
  const results: unknown[] = []
  const commitAndWait = (ms: number) => {
    store.beginCommit(
      store.turn() + 1,
      [{ actor: actorId('a', 'x'), key: 'k', value: 1 }],
      undefined,
      result => results.push(result),
    )
    if (inner instanceof BackgroundCommits) inner.finish(0)
    vi.advanceTimersByTime(ms)
  }
  disk.add(rule({ delayMs: 5_000 }))
  commitAndWait(4_999)
  expect(results).toEqual([])
  vi.advanceTimersByTime(1)
  commitAndWait(1_000)
  disk.remove('f')
  vi.advanceTimersByTime(50)
  expect(results).toEqual([{ tookMs: 5_000 }, { tookMs: 1_050 }])
})

test('the slowest rule counts until it ends or is removed', () => {
  const disk = new SlowDisk()
  expect(disk.extraMs(0)).toBe(0)
  disk.add(rule({ id: 'a', delayMs: 10 }))
  disk.add(rule({ id: 'b', delayMs: 30, endsAt: 100 }))
  expect([disk.extraMs(99), disk.extraMs(100)]).toEqual([30, 10])
  expect([disk.remove('a'), disk.remove('a'), disk.extraMs(100)]).toEqual([true, false, 0])
})

test('jitter is added at random, from the seed', () => {
  const draws = () => {
    const disk = new SlowDisk()
    disk.add(rule({ delayMs: 10, jitterMs: 5 }))
    return Array.from({ length: 50 }, () => disk.extraMs(0))
  }
  const extra = draws()
  expect(extra).toEqual(draws())
  expect(Math.min(...extra)).toBeGreaterThanOrEqual(10)
  expect(Math.max(...extra)).toBeLessThan(15)
  expect(new Set(extra).size).toBeGreaterThan(40)
})

test.each([{ delayMs: 60_001 }, { jitterMs: 60_001 }, { delayMs: Number.NaN }, { delayMs: -1 }])(
  '%j is refused',
  changes => {
    expect(() => new SlowDisk().add(rule(changes))).toThrow('must be from 0 to 60000 ms')
  },
)
