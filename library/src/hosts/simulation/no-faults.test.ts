import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { actor } from '../../data/model/actors/definition.ts'
import { saga } from '../../runs/journal/definition.ts'
import { simulate } from './simulate.ts'

const dayMs = 86_400_000
const Meter = actor({
  type: 'meters',
  state: () => ({ count: 0 }),
  timers: { bill: meter => void meter.count++ },
  on: {
    start: (_meter, _args, { timer }) => timer('bill', { cron: '0 12 * * *', timeZone: 'UTC' }),
    add: meter => ++meter.count,
  },
})

test.each([{}, { clients: 1 }, { replicas: 3 }])(
  '[AP113] days pass in one run, and no caller crashes: %o',
  async more => {
    const runs: unknown[] = []
    await simulate(
      { actors: [Meter], faults: false, callers: 6, ...more },
      async (app, caller) => {
        await app.get(Meter, `m${caller}`).start()
        await sleep(2 * dayMs)
        return app.get(Meter, `m${caller}`).add()
      },
      async (_app, counts) => runs.push(counts),
    )
    expect(runs).toEqual([Array(6).fill(3)])
  },
)

test('[AP113] steps run once, and timeouts occur at their virtual time', async () => {
  const seconds: number[] = []
  const record = (): number => seconds.push(Math.round(performance.now() / 1_000))
  const Order = saga({
    type: 'orders',
    steps: {
      reserve: {
        timeoutMs: 2_000,
        backoff: { initialMs: 10 },
        call: (_args, _key, { signal }) => (record() === 1 ? sleep(dayMs, 0, { signal }) : 0),
      },
      paid: { wait: 'paid', timeoutMs: 30 * dayMs },
    },
  })
  await simulate({ actors: [], runs: [Order], faults: false }, app =>
    expect(app.run(Order, 'a')).rejects.toThrow('did not arrive in time').then(record),
  )
  expect(seconds).toEqual([0, 2, 2 + 30 * 86_400])
})

test('[AP113] the errors of a program are thrown unchanged, and a blocked program fails', async () => {
  const Approval = saga({ type: 'approvals', steps: { approved: { wait: 'approved' } } })
  const options = { actors: [], runs: [Approval], faults: false }
  const error = new Error('expected 1')
  const fail = () => Promise.reject(error)
  await expect(simulate(options, fail)).rejects.toBe(error)
  await expect(simulate(options, async () => {}, fail)).rejects.toBe(error)
  await expect(simulate(options, app => app.run(Approval, 'a'))).rejects.toMatchObject({
    code: 'SYNOD_SIMULATION_FAILED',
  })
})
