import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { type Application, actor, saga, simulate, Unavailable } from '../index.ts'
import { play } from './cluster.fixture.ts'

const sent = new Set<string>()
const Notice = saga({ type: 'notices', steps: { send: { call: (_args, key) => void sent.add(key) } } })
const Lot = actor({
  type: 'lots',
  state: () => ({ notices: 0 }),
  timers: { close: (lot, { run }) => run(Notice, `${++lot.notices}`, {}) },
  on: {
    notify(lot, count: number, { run }) {
      for (let n = 0; n < count; n++) run(Notice, `${++lot.notices}`, {})
      return lot.notices
    },
    close: (_lot, _args, { timer }) => timer('close', 0),
  },
})
const options = { actors: [Lot], runs: [Notice], faults: false, failOnBackgroundErrors: true }
const deployments = [{}, { clients: 1 }]

function expectNotices(count: number, more: object, program: (app: Application) => Promise<unknown>) {
  sent.clear()
  return simulate({ ...options, ...more }, program, async () => {
    await sleep(5_000)
    expect(sent.size).toBe(count)
  })
}

test.each(deployments)('[WT25] calls wait for a full outbox, and keep their order: %o', more =>
  expectNotices(112, more, async app => {
    const lot = app.get(Lot, 'a')
    const totals = await Promise.all([90, 20, 0, 2].map(count => lot.notify(count)))
    expect(totals).toEqual([90, 110, 110, 112])
  }),
)

test.each(deployments)('[WT25] a transaction waits, even if its body catches the error: %o', more =>
  expectNotices(120, more, app =>
    Promise.all(
      [60, 60].map(count =>
        app.transaction(tx =>
          tx
            .get(Lot, 'a')
            .notify(count)
            .catch(() => 0),
        ),
      ),
    ),
  ),
)

test('[WT25] a timer waits without failing', () =>
  expectNotices(201, {}, app => {
    const lot = app.get(Lot, 'a')
    return Promise.all([lot.notify(100), lot.close(), lot.notify(100)])
  }))

test('[WT25] requests that can never fit are rejected at once', () =>
  expectNotices(0, {}, async app => {
    await app.get(Lot, 'a').notify(0)
    const startMs = Date.now()
    await expect(app.get(Lot, 'a').notify(101)).rejects.toThrow(Unavailable)
    await expect(
      app.transaction(tx => Promise.all([60, 60].map(count => tx.get(Lot, 'a').notify(count)))),
    ).rejects.toThrow(Unavailable)
    expect(Date.now() - startMs).toBeLessThan(500)
  }))

test('[WT25] a stalled outbox delays calls only once', () =>
  play(
    async ({ app, sim }) => {
      const lot = app.get(Lot, 'a')
      await lot.notify(100)
      for (const seconds of [5, 0]) {
        const startMs = sim.now
        expect(await Promise.allSettled([lot.notify(1), lot.notify(0)])).toMatchObject([
          { reason: { name: 'Unavailable', code: 'SYNOD_UNAVAILABLE' } },
          { value: 100 },
        ])
        expect((sim.now - startMs) / 1_000).toBeCloseTo(seconds, 0)
      }
      await expect(app.transaction(tx => tx.get(Lot, 'a').notify(1))).rejects.toThrow('have not started')
    },
    { actors: [Lot], runs: [] },
  ))

test.each([{ from: 1 }, { from: 3, clients: 2 }])(
  '[WT8, WT25] under faults, each committed request starts its saga: %o',
  more =>
    simulate(
      { ...options, ...more, faults: true, seeds: 2, deadlineMs: 120_000 },
      app => {
        sent.clear()
        const call = () => app.get(Lot, 'a').notify(25)
        const transact = () => app.transaction(tx => tx.get(Lot, 'a').notify(25))
        return Promise.all(Array.from({ length: 8 }, () => (Math.random() < 0.5 ? call() : transact())))
      },
      async (app, totals) => {
        await sleep(40_000)
        expect([new Set(totals).size, await app.get(Lot, 'a').notify(0), sent.size]).toEqual([8, 200, 200])
      },
    ),
)
