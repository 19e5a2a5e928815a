import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { rowKey } from '../actors/keys.ts'
import { Shelf } from '../app.fixture.ts'
import type { App } from '../application.ts'
import { simulate } from '../simulation/simulate.ts'
import type { ChangeFeed, Follower } from '../watch/change-feed.ts'
import { Journals } from './journal-index.ts'

const minuteMs = 60_000
const hourMs = 60 * minuteMs

test('[AP68] the more of the room for ends is taken, the shorter they are remembered', () => {
  const followers: Follower[] = []
  const feed = { follow: (one: Follower) => followers.push(one), snapshot: () => [] }
  const journals = new Journals(feed as unknown as ChangeFeed, ['sendings'])
  const state = { args: null, done: [{ step: 'send' }], next: '', isLate: false, reason: null, undo: [] }
  const end = (from: number, to: number, args: unknown = null) => {
    const kept = { state: { ...state, args }, timers: { forget: 1 } }
    const changes = Array.from({ length: to - from }, (_, at) => ({
      row: rowKey('sendings', `${from + at}`),
      kept,
    }))
    for (const follower of followers) follower.changed({ changes, point: 1, history: 1, size: 1 } as never)
  }
  expect(journals.rememberMs).toBe(24 * hourMs)
  end(0, 50_000)
  expect(journals.rememberMs).toBeCloseTo(1.5 * hourMs)
  end(50_000, 100_000)
  expect(journals.rememberMs).toBe(minuteMs)
  for (const follower of followers) follower.skipped(1)
  end(0, 32, 'x'.repeat(1 << 20))
  expect(journals.rememberMs).toBe(minuteMs)
})

test('[AP68] after a day, the same key is a new one', () => {
  const take = (app: App) =>
    app.once('request', async tx => (await tx.get(Shelf, 'books').take({ by: 'ann' })).left)
  return simulate(
    { actors: [Shelf], seeds: 3, deadlineMs: hourMs },
    async app => {
      expect([await take(app), await take(app)]).toEqual([2, 2])
      await sleep(23 * hourMs)
      expect(await take(app)).toBe(2)
    },
    async app => {
      await sleep(2 * hourMs)
      expect(await take(app)).toBe(1)
    },
  )
})
