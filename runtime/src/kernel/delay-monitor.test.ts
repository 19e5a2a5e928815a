import { expect, test } from 'vitest'
import { isSlow, slowerBy } from '../delays.ts'
import { DelayMonitor } from './delay-monitor.ts'

/** The time until the node no longer reports that it was slow. */
function heldMs(monitor: DelayMonitor, fromMs: number): number {
  for (let nowMs = fromMs; ; nowMs += 100) {
    monitor.turnBegan(0, 0, nowMs)
    if (monitor.delays === undefined || !isSlow(monitor.delays.recent)) return nowMs - fromMs
  }
}

test('[KN54] a slow period is reported for 10 s, twice as long after each further one, and at most 160 s', () => {
  const monitor = new DelayMonitor()
  const held = [0, 200, 400, 600, 800, 1_000, 2_000].map(second => {
    monitor.turnBegan(1_200, 0, second * 1_000)
    return heldMs(monitor, second * 1_000) / 1_000
  })
  expect(held).toEqual([10, 20, 40, 80, 160, 160, 10])
})

test('[KN53] short pauses count only if they are frequent', () => {
  const isSlowWith = (pauseMs: number, everyMs: number): boolean => {
    const monitor = new DelayMonitor()
    for (let nowMs = 0; nowMs < 60_000; nowMs += everyMs) monitor.turnBegan(pauseMs, 0, nowMs)
    return monitor.delays !== undefined && isSlow(monitor.delays.recent)
  }
  expect([isSlowWith(90, 100), isSlowWith(200, 5_000), isSlowWith(200, 1_000)]).toEqual([false, false, true])
})

test('[KN54] a disk that is always slow forgets a single stall', () => {
  const monitor = new DelayMonitor()
  for (let nowMs = 0; nowMs <= 30_000; nowMs += 100) {
    monitor.commitEnded(60, nowMs)
    monitor.turnBegan(0, nowMs === 1_000 ? 2_000 : 0, nowMs)
    if (nowMs === 5_000)
      expect(monitor.delays).toMatchObject({ current: { diskMs: 60 }, recent: { diskMs: 2_000 } })
  }
  expect(monitor.delays?.recent.diskMs).toBe(60)
})

test('one node is slower than another only by a large factor', () => {
  const disk = (diskMs: number) => ({ diskMs, loopMs: 0 })
  expect([slowerBy(disk(40)), slowerBy(disk(120)), slowerBy(disk(120), disk(60))]).toEqual([
    undefined,
    'disk',
    undefined,
  ])
  expect([slowerBy(undefined), slowerBy({ diskMs: 0, loopMs: 1_200 }, disk(500))]).toEqual([
    undefined,
    'event loop',
  ])
})
