import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { type Application, actor, job, queue, type Saga, saga, simulate, workflow } from '../../index.ts'
import { play } from './cluster.fixture.ts'

const sent = new Set<string>()
const Notice = saga({ type: 'notices', steps: { send: { call: (_args, key) => void sent.add(key) } } })
const Lot = actor({
  type: 'lots',
  state: () => ({ notices: 0 }),
  on: {
    notify(lot, count: number, { run }) {
      for (let n = 0; n < count; n++) run(Notice, `${++lot.notices}`, {})
      return lot.notices
    },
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

test.each(deployments)('[OB12] calls with more requests than one commit holds keep their order: %o', more =>
  expectNotices(812, more, async app => {
    const lot = app.get(Lot, 'a')
    const totals = await Promise.all([390, 20, 0, 2, 400].map(count => lot.notify(count)))
    expect(totals).toEqual([390, 410, 410, 412, 812])
  }),
)

test.each(deployments)('[OB12] a transaction can request more runs than it has operations: %o', more =>
  expectNotices(1_200, more, app =>
    app.transaction(tx => Promise.all([400, 400, 400].map(count => tx.get(Lot, 'a').notify(count)))),
  ),
)

test('[OB3] a method with too many requests is rejected', () =>
  expectNotices(0, {}, app => expect(app.get(Lot, 'a').notify(401)).rejects.toThrow('at most 400')))

test('[WT9] runs that cannot start delay no call', () =>
  play(
    async ({ app, sim, log, jump }) => {
      const lot = app.get(Lot, 'a')
      await lot.notify(100)
      const startMs = sim.now
      for (let call = 0; call < 10; call++) await lot.notify(100)
      expect(await app.transaction(tx => tx.get(Lot, 'a').notify(1))).toBe(1_101)
      expect(sim.now - startMs).toBeLessThan(500)
      await jump(0, 2_000)
      expect(log[0]).toMatch(
        /notices 1\) of lots a failed and will be retried: run type notices is not registered/,
      )
    },
    { actors: [Lot], runs: [] },
  ))

test.each([{ from: 1 }, { from: 3, clients: 2 }])(
  '[WT8] under faults, each committed request starts its saga: %o',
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

type Payment = { amount: number }
const paid: number[] = []
const pay = ({ amount }: Payment): void => void paid.push(amount)
const type = 'payouts'
const serial = queue({ name: 'bank', perKey: { concurrency: 1 } })

describe.each<[string, unknown]>([
  ['a job', job({ type, run: pay })],
  ['a job with a queue key', job({ type, queue: serial, queueKey: () => 'ann', run: pay })],
  [
    'a saga that begins with a wait',
    saga({
      type,
      steps: { hold: { wait: 'go', timeoutMs: 100, onTimeout: 'continue' }, pay: { call: pay } },
    }),
  ],
  ['a workflow', workflow({ type, run: (ctx, args: Payment) => ctx.step('pay', () => pay(args)) })],
])('%s', (_, defined) => {
  const Payout = defined as Saga
  const Account = actor({
    type: 'accounts',
    state: () => ({}),
    timers: { fee: (_account, { run }) => run(Payout, 'acme/1', { amount: 3 } as never) },
    on: {
      withdraw: (_account, [key, amount]: [string, number], { run }) => run(Payout, key, { amount } as never),
      charge: (_account, _args, { timer }) => timer('fee', 0),
    },
  })
  const code = { actors: [Account], runs: [Payout] }
  const parkedIn = async (app: Application) => {
    const { runs } = await app.sagas.list({ type, state: 'parked' })
    const all = await Promise.all(runs.map(({ key }) => app.sagas.status(Payout, key)))
    return new Map(all.map(status => [(status?.args as Payment | undefined)?.amount, status]))
  }

  test('[JB60] is parked if its key has other arguments, and delays no other request', () =>
    play(async ({ app, jump }) => {
      paid.length = 0
      const ann = app.get(Account, 'ann')
      for (const amount of [10, 10, 25]) await ann.withdraw(['acme/1', amount])
      await ann.charge()
      await jump(0)
      await ann.withdraw(['acme/2', 1])
      await jump(0)
      const parked = await parkedIn(app)
      expect([paid, [...parked.keys()].sort()]).toEqual([
        [10, 1],
        [25, 3],
      ])
      expect(parked.get(25)?.waitingFor).toMatch(/acme\/1 was already used with other arguments.*retry/)
      await app.sagas.retry(Payout, parked.get(25)?.key as string)
      await app.sagas.cancel(Payout, parked.get(3)?.key as string)
      await jump(0)
      expect([paid, (await parkedIn(app)).size]).toEqual([[10, 1, 25], 0])
    }, code))

  test('[JB60] is parked if its key was erased, and can be erased with its tenant', () =>
    play(async ({ app, jump }) => {
      paid.length = 0
      const key = 'acme/'.padEnd(900, 'x')
      await app.get(Account, 'ann').withdraw([key, 10])
      await jump(0)
      await app.erase('acme/')
      await app.get(Account, 'ann').withdraw([key, 25])
      await jump(0)
      expect((await parkedIn(app)).get(25)?.waitingFor).toMatch(/its tenant was erased.*cancel it$/)
      await app.erase('acme/', { cancelSagas: true })
      expect([paid, (await app.sagas.list({ type })).runs]).toEqual([[10], []])
    }, code))
})
