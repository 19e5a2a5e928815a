/** Dates and bigints in each feature of a simulated application. */
import { expect, test, vi } from 'vitest'
import { countLimits } from '../data/queries/count.ts'
import { actor, collection, counter, range as indexRange, saga, workflow } from '../index.ts'
import {
  collect,
  flow,
  flows,
  overrideLimits,
  range,
  withCluster,
} from '../runs/workflows/workflows.fixture.ts'

const sample = {
  at: new Date(5),
  cents: 2n ** 70n,
  gaps: [undefined],
  cut: '🙂'.slice(0, 1),
  own: { $date: '1970-01-01' },
}
type Boxed = { value: unknown }
const Echo = saga({ type: 'echoes', steps: { echo: { call: ({ value }: Boxed) => value } } })
const Lot = actor({
  type: 'lots',
  alwaysStore: true,
  state: () => ({
    value: null as unknown,
    closesAt: null as Date | null,
    bids: counter(0),
    log: collection<unknown>(),
  }),
  index: {
    closing: lot => lot.closesAt ?? undefined,
    price: lot => (typeof lot.value === 'bigint' ? lot.value : undefined),
  },
  on: {
    set: (lot, fields: { value?: unknown; closesAt?: Date }) => void Object.assign(lot, fields),
    postpone: lot => lot.closesAt?.setTime(lot.closesAt.getTime() + 1),
    note: (lot, value: unknown) => lot.log.append(value),
    echo: (_, value: unknown, context) => context.run(Echo, context.key, { value }),
    bid: (lot, _, context) => (context.exists() ? [lot.bids.add(1), context.now()][1] : 'gone'),
    remove: (_, __, context) => context.deleteActor(),
  },
})
const Tally = actor({
  type: 'tallies',
  state: () => ({ count: counter(0) }),
  on: { create: (tally, _, { exists }) => void (exists() || tally.count.add(1)) },
})
const actors = [Lot, Tally]

test.each(['member', 'client'])('[VL1, OQ2] a %s stores values in actors, and queries them', role =>
  withCluster(
    async cluster => {
      cluster.deploy(Echo)
      const app = role === 'client' ? cluster.connect() : cluster.follower
      const lot = app.get(Lot, 'a')
      await lot.set({ value: sample, closesAt: new Date(9) })
      await Promise.all([lot.postpone(), lot.note(sample), lot.note(sample.own), lot.echo(sample)])
      await app.get(Lot, 'b').set({ value: sample.cents, closesAt: new Date(-1) })
      const state = { value: sample, closesAt: new Date(10), log: 2 }
      const updates = app.watch(Lot, 'a')
      expect((await updates.next()).value?.actors).toEqual([{ key: 'a', state }])
      await updates.return()
      expect(await app.find(Lot, 'closing', indexRange({ gt: new Date(-1) }))).toEqual([{ key: 'a', state }])
      expect(await app.transaction(async tx => (await tx.take(Lot, 'price', sample.cents))?.key)).toBe('b')
      expect((await app.entries(Lot, 'a', 'log')).entries.map(({ value }) => value)).toEqual([
        sample,
        sample.own,
      ])
      await cluster.settles('completed')
      expect(await app.run(Echo, 'a', { value: sample })).toEqual({ echo: sample })
      await expect(app.run(Echo, 'a', { value: { ...sample, at: new Date(6) } })).rejects.toThrow(
        'other arguments',
      )
      await app.once('k', async () => sample)
      expect(await app.once('k', async () => null)).toEqual(sample)
    },
    { actors },
  ),
)

test.each([0, 20_000])('[VL1] a workflow replays its values after a crash (padding: %d)', length =>
  withCluster(
    async cluster => {
      const value = { ...sample, padding: 'x'.repeat(length) }
      const Flow = flow(async (ctx, args: Boxed) => [
        await ctx.step('load', ({ emit }) => emit(value).then(() => value)),
        await ctx.transaction('read', () => value),
        (await ctx.child('child', Echo, args)).echo,
        await ctx.receive('go'),
        args.value,
      ])
      cluster.deploy(Flow, Echo)
      await cluster.start('a', { value })
      await cluster.until(async () => (await cluster.status())?.waitingFor?.includes('go#1'))
      cluster.restart()
      await cluster.signal('go', value)
      expect(await cluster.run('a', { value })).toEqual(Array(5).fill(value))
      expect(await collect(cluster.app.stream(Flow, 'a'))).toMatchObject([{ value }])
    },
    { verifiesReplay: true },
  ),
)

class Receipt {
  id = 'c1'
}
const charging = {
  'workflow with unwindOnCancel': (charge: () => unknown, refund: (receipt: unknown) => void) =>
    workflow({
      ...flows,
      run: ctx => ctx.step('charge', charge, { undo: receipt => refund(receipt) }),
    }),
  workflow: (charge: () => unknown, refund: (receipt: unknown) => void) =>
    flow(ctx => ctx.step('charge', charge, { undo: receipt => refund(receipt) }).catch(() => 'declined')),
  saga: (charge: () => unknown, refund: (receipt: unknown) => void) =>
    saga({
      ...flows,
      steps: {
        charge: { call: charge, undo: { call: (input: { charge: unknown }) => refund(input.charge) } },
      },
    }),
}

test.each([
  ['workflow', 'skip'],
  ['workflow', 'cancel'],
  ['workflow with unwindOnCancel', 'cancel'],
  ['saga', 'skip'],
  ['saga', 'cancel'],
] as const)('[VL6, SG13] a %s whose result cannot be stored parks until %s', (kind, command) =>
  withCluster(async cluster => {
    const [charge, refund] = [vi.fn(() => new Receipt()), vi.fn()]
    cluster.deploy(charging[kind](charge, refund))
    expect(await cluster.run()).toMatchObject({ name: 'SagaParked' })
    await cluster.app.sagas.retry(flows, 'a')
    expect(await cluster.settles('parked')).toMatchObject({
      needsConfirmation: true,
      waitingFor: expect.stringMatching(/succeeded.*skip.*is a Receipt/),
    })
    await cluster.app.sagas[command](flows, 'a')
    await cluster.settles(command === 'skip' ? 'completed' : 'compensated')
    expect(charge).toHaveBeenCalledOnce()
    expect(refund.mock.calls).toEqual(command === 'skip' ? [] : [[{ id: 'c1' }]])
    if (kind === 'workflow' && command === 'skip') expect(await cluster.run()).toEqual({ id: 'c1' })
  }),
)

test('[AP121] a method knows the time, and whether its actor exists', () =>
  withCluster(
    async cluster => {
      cluster.deploy()
      const lot = cluster.connect().get(Lot, 'a')
      await lot.set({ value: null })
      const firstMs = Number(await lot.bid())
      await cluster.sleep(1_000)
      expect(Number(await lot.bid()) - firstMs).toBeCloseTo(1_000, -3)
      await cluster.app.get(Lot, 'a').remove()
      expect([await lot.bid(), await cluster.app.count(Lot)]).toEqual(['gone', 0])
      await Promise.all(cluster.members.map(app => app.get(Tally, 'a').create()))
      expect((await cluster.app.read(Tally, 'a')).state.count).toBe(1)
    },
    { actors },
  ))

test('[OQ21] counts span pages and groups, and lists can include counters', () => {
  overrideLimits(countLimits, { pageRows: 3 })
  return withCluster(
    async cluster => {
      cluster.deploy()
      const app = cluster.connect()
      await Promise.all(
        range(12).map(n =>
          app.get(Lot, `t${n % 3}/${n}`).set({ value: BigInt(n % 2), closesAt: new Date(n) }),
        ),
      )
      const counts = [
        app.count(Lot),
        app.count(Lot, 't1/'),
        app.count(Lot, 'price', 1n),
        app.count(Lot, 'closing', indexRange({ gte: new Date(5) })),
      ]
      expect(await Promise.all(counts)).toEqual([12, 4, 6, 7])
      await app.get(Lot, 't0/3').bid()
      expect((await app.list(Lot, 't0/', { counters: true })).map(({ state }) => state.bids)).toEqual([
        0, 1, 0, 0,
      ])
      expect((await app.find(Lot, 'closing', new Date(3), { counters: true }))[0]?.state.bids).toBe(1)
    },
    { actors, replicas: 3 },
  )
})
