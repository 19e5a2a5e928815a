/** Several groups under faults. */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { keyIn } from '../../app.fixture.ts'
import type { App } from '../../application/application.ts'
import { simulate } from '../../hosts/simulation/simulate.ts'
import { saga } from '../../runs/journal/definition.ts'
import { Bell } from '../timers/bell.fixture.ts'

const Taking = saga({
  type: 'takings',
  steps: {
    bell: {
      async change(tx) {
        const bell = await tx.take(Bell, 'free', true)
        await bell?.take()
        return bell?.key ?? 'none'
      },
    },
  },
})

const keys = [0, 1, 2, 3, 4].map(group => keyIn(group))
const ringMs = 600_000

/** Until all have rung. Each update is the next state of its actors, and none rings early. */
async function follow(app: App, armedMs: number): Promise<void> {
  const seen = new Map<string, { changes: number; rung: number }>()
  for await (const { actors, isSnapshot } of app.watch(Bell, '')) {
    for (const { key, state } of actors) {
      const before = seen.get(key)?.changes ?? 0
      if (isSnapshot) expect(state.changes).toBeGreaterThanOrEqual(before)
      else expect(state.changes).toBe(before + 1)
      // The clocks of machines run a little differently.
      if (state.rung > 0) expect(Date.now() - armedMs).toBeGreaterThan(0.99 * ringMs)
      seen.set(key, state)
    }
    if (keys.every(key => seen.get(key)?.rung === 1)) return
  }
}

test('[AP40] [AP72] [AP73] [AP74] [AP76] subscriptions, timers, sagas and indexes keep their promises', () =>
  simulate(
    {
      actors: [Bell],
      runs: [Taking],
      replicas: 3,
      seeds: 5,
      deadlineMs: 3_600_000,
    },
    async app => {
      const use = async () => {
        await app.transaction(async tx => {
          for (const key of keys) await tx.get(Bell, key).arm(ringMs)
        })
        await sleep(100)
        const ends = await Promise.all(keys.map(key => app.run(Taking, key, {})))
        expect(ends.map(({ bell }) => bell).sort()).toEqual(keys)
        expect(await app.find(Bell, 'free', false)).toHaveLength(keys.length)
      }
      await Promise.all([follow(app, Date.now()), use()])
    },
    async app => {
      const bells = await app.list(Bell, '')
      expect(bells.map(({ state }) => state)).toEqual(
        keys.map(() => ({ changes: 3, rung: 1, isTaken: true })),
      )
    },
  ))
