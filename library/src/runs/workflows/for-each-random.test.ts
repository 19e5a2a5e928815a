/** Compares `ctx.forEach` with a loop over a list, under the faults of `simulate`, cancellations and restarts. */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { type ForEachProgress, simulate, type Transaction } from '../../index.ts'
import { Inbox, keysOf, lobby } from './for-each.fixture.ts'
import { forEachLimits } from './for-each.ts'
import { flow, overrideLimits } from './workflows.fixture.ts'

const keys = keysOf(40)
const isBroken = (key: string): boolean => key.endsWith('7')
/** A writer takes these out of the range while the run is in progress. */
const leaves = (key: string): boolean => key.endsWith('3')

const Bump = flow(ctx =>
  ctx.forEach('bump', Inbox, 'room', lobby, async inbox => {
    await sleep(200 * Math.random())
    await inbox.bump()
  }),
)

/** Each call of this test is idempotent. */
async function untilDone<Result>(call: () => Promise<Result>): Promise<Result> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await call()
    } catch (error) {
      if (attempt === 50) throw error
      await sleep(500)
    }
  }
}

test.each([{}, { clients: 2 }, { replicas: 3 }])(
  '[WF29, WF30, WF31, WF33] each actor is changed once, and the progress is exact: %o',
  { timeout: 600_000 },
  async layout => {
    overrideLimits(forEachLimits, { listedPage: 7, appliedPage: 5 })
    const atLeaving = new Map<string, number>()
    let cancelledMidway = 0
    await simulate(
      { actors: [Inbox], runs: [Bump], seeds: Number(process.env.SEEDS ?? 6), ...layout },
      async app => {
        atLeaving.clear()
        const ended = async () => {
          for (let last = 0; ; await sleep(300)) {
            const status = await untilDone(() => app.sagas.status(Bump, 'a'))
            const progress: ForEachProgress = Object(status?.progress ?? { done: 0, total: 0 })
            expect(status?.phase).not.toMatch(/parked|failed/)
            expect(progress.done).toBeGreaterThanOrEqual(last)
            last = progress.done
            if (status?.phase === 'completed' || status?.phase === 'cancelled') return { ...status, progress }
          }
        }
        const leave = async (key: string) => {
          await sleep(6_000 * Math.random())
          await untilDone(() => app.get(Inbox, key).set({ room: 'other' }))
          atLeaving.set(key, (await untilDone(() => app.read(Inbox, key))).state.unread)
        }
        const unread = async () =>
          new Map((await untilDone(() => app.list(Inbox, ''))).map(({ key, state }) => [key, state.unread]))
        const create = (tx: Transaction) =>
          Promise.all(keys.map(key => tx.get(Inbox, key).set({ room: 'lobby', isBroken: isBroken(key) })))
        await untilDone(() => app.once('create', create))
        await untilDone(() => app.start(Bump, {}, { key: 'a' }))
        const writers = Promise.all(keys.filter(leaves).map(leave))
        if (Math.random() < 0.6) {
          await sleep(6_000 * Math.random())
          // It is rejected if the run has ended, and its outcome may be unknown. The phase tells.
          await Promise.allSettled([app.sagas.cancel(Bump, 'a')])
        }
        let status = await ended()
        while (status.phase === 'cancelled') {
          const { done } = status.progress
          const changed = [...(await unread()).values()].filter(Boolean).length
          expect(changed).toBeLessThanOrEqual(done)
          expect(changed).toBeGreaterThanOrEqual(
            done - keys.filter(key => isBroken(key) || leaves(key)).length,
          )
          if (changed > 0) cancelledMidway += 1
          await Promise.allSettled([app.sagas.restart(Bump, 'a')])
          status = await ended()
        }
        await writers
        const expected = keys.map(key => [key, atLeaving.get(key) ?? Number(!isBroken(key))] as const)
        const counts = await unread()
        expect(counts).toEqual(new Map(expected))
        expect(Math.max(...counts.values())).toBe(1)
        const { done, skipped, failed } = await untilDone(() => app.run(Bump, 'a', {}))
        expect(done).toBe([...counts.values()].filter(Boolean).length)
        expect(failed).toEqual(keys.filter(isBroken).map(key => ({ key, message: 'broken' })))
        const total = done + skipped + failed.length
        expect(status.progress).toEqual({ done: total, total })
      },
    )
    expect(cancelledMidway).toBeGreaterThan(0)
  },
)
