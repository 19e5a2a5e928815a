import { expect, test } from 'vitest'
import type { Change, ChangeFeed, Follower } from '../watch/change-feed.ts'
import { TimerScheduler } from './timer-scheduler.ts'

test('[AP20, AP37] timers that ended while changes were skipped are forgotten, and no raw value has one', async () => {
  const armed = (row: string): Change => ({ row, kept: { state: {}, timers: { free: 5 } } })
  const raw = { row: 'a/seats/0', kept: { state: {}, timers: { free: 'soon' } } } as unknown as Change
  let rows = [raw, armed('a/seats/1'), armed('a/seats/2')]
  let follower: Follower | undefined
  const feed = {
    snapshot: () => rows,
    follow(one: Follower) {
      follower = one
      return () => {}
    },
  }
  const fired: string[] = []
  let nowMs = 10
  const sleep = async (ms: number) => {
    nowMs += ms
    rows = [armed('a/seats/2')]
    if (nowMs < 2_000) follower?.skipped(7)
    else follower?.ended()
  }
  await new TimerScheduler({
    feed: feed as unknown as ChangeFeed,
    outside: { nowMs: () => nowMs, sleep, schedule: () => () => {}, random: () => 0, unique: () => '' },
    clusterMs: () => nowMs,
    leads: () => true,
    fire: async row => void fired.push(row),
    log: () => {},
    writeTime: async () => {},
  }).run()
  expect(fired).not.toContain('a/seats/0')
  expect(fired.filter(row => row === 'a/seats/1')).toHaveLength(1)
  expect(fired.filter(row => row === 'a/seats/2').length).toBeGreaterThan(1)
})
