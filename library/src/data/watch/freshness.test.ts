import { expect, test, vi } from 'vitest'
import { next } from '../../app.fixture.ts'
import { simulate } from '../../index.ts'
import { Lot, playLive, sleep } from '../../live/live.fixture.ts'
import { collect } from './watch.fixture.ts'

test('[WS1] all subscriptions share one read point per second, and write nothing', () =>
  playLive({}, async ({ apps: [app] }) => {
    await app.get(Lot, 'a').raise('u')
    const { remote, groups } = app.wiring
    const page = new AbortController()
    const all = Array.from({ length: 50 }, (_, key) =>
      collect(app.watch(Lot, `${key}`, { signal: page.signal })),
    )
    await sleep(500)
    const [round, { point }] = [vi.spyOn(remote, 'round'), groups.all[0].changeStream]
    await sleep(6_000)
    page.abort()
    await sleep(3_000)
    expect([round.mock.calls.length, groups.all[0].changeStream.point, all.flat().length]).toEqual([
      6,
      point,
      50,
    ])
  }))

test('[WS2] a subscription continues from another member, and returns to its own replica', () =>
  playLive({}, async ({ sim, apps: [app, , third] }) => {
    const updates = collect(third.watch(Lot, 'a'))
    for (let price = 1; price <= 30; price++) {
      if (price === 5) sim.partition(['n3'], ['n1', 'n2'])
      if (price === 25) {
        expect(updates.at(-1)).toMatchObject({ actors: [{ state: { price: 24 } }] })
        sim.heal()
      }
      await app.get(Lot, 'a').raise('u')
      await sleep(700)
    }
    const prices = updates.filter(({ isSnapshot }) => !isSnapshot).map(({ actors }) => actors[0]?.state.price)
    expect(prices).toEqual(Array.from({ length: 30 }, (_, at) => at + 1))
    const round = vi.spyOn(third.wiring.remote, 'round')
    await sleep(2_000)
    expect(round.mock.calls.map(([, { type }]) => type)).toEqual(['snapshot', 'snapshot'])
  }))

test.each([0, 3])(
  '[WS3, WS4] without a quorum, application %i marks its subscriptions, and changes no view',
  at =>
    playLive({}, async ({ sim, apps }) => {
      const app = apps[at as 0]
      await app.get(Lot, 'a').raise('u')
      const { cursor: after } = await next(app.watch(Lot, 'a'))
      const ofOne = [{}, { after }, { counters: true }].map(options => collect(app.watch(Lot, 'a', options)))
      const ofAll = [{}, { after }].map(options => collect(app.watch(Lot, '', options)))
      await sleep(1_500)
      for (const updates of [...ofOne, ...ofAll]) updates.length = 0
      for (const node of ['n2', 'n3']) sim.crash(node)
      await sleep(4_100)
      const state = { isSnapshot: true, actors: [{ state: { price: 1 } }], isStale: true }
      expect(ofOne).toMatchObject([[state], [state], [state]])
      expect(ofAll).toMatchObject(
        Array(2).fill([{ isSnapshot: false, actors: [], cursor: after, isStale: true }]),
      )
      expect(await next(app.watch(Lot, 'a'))).toMatchObject(state)
      sim.heal()
      await sleep(8_000)
      for (const updates of [...ofOne, ...ofAll]) expect(updates.at(-1)).not.toHaveProperty('isStale')
    }),
)

test.each([{ faults: false }, { faults: false, clients: 1 }, { faults: false, replicas: 3 }])(
  '[WS3] skipped time is no outage: %o',
  options =>
    simulate({ actors: [Lot], ...options }, async app => {
      const updates = collect(app.watch(Lot, ''))
      for (let day = 0; day < 6; day++) await sleep(86_400_000)
      expect(updates).toHaveLength(1)
    }),
)

test.each(['', 'p/', 'p/1'])('[WS5] a member with an empty disk reports the actors of %j', keys =>
  playLive({}, async ({ sim, apps: [app, , third] }) => {
    await app.get(Lot, 'p/1').raise('u')
    await sleep(1_000)
    sim.crash('n3', { wipe: true })
    sim.restart('n3')
    expect(await next(third.watch(Lot, keys))).toMatchObject({
      actors: [{ key: 'p/1', state: { price: 1 } }],
    })
  }),
)

test('[WS5] a write does not overtake the first subscription', () =>
  simulate({ actors: [Lot], faults: false }, async app => {
    const updates = collect(app.watch(Lot, '', { snapshot: false }))
    await app.get(Lot, 'a').raise('u')
    await sleep(100)
    expect(updates).toMatchObject([{ isSnapshot: true }, { actors: [{ key: 'a' }] }])
  }))

test.each([1, 3])('[WS6, WS7] application %i reports counters and deletions', at =>
  playLive({}, async ({ apps }) => {
    const app = apps[at as 0]
    const lot = app.get(Lot, 'p/1')
    const all = ['', 'p/', 'p/1'].map(keys => collect(app.watch(Lot, keys, { counters: true })))
    const plain = collect(app.watch(Lot, ''))
    for (const write of [() => lot.set({ price: 2 }), lot.view, () => lot.set({ price: 0 }), lot.remove])
      await sleep(300).then(() => write())
    await sleep(300)
    for (const updates of all) {
      expect(
        updates.slice(1).map(({ actors: [one], deleted }) => [one?.state.price, one?.state.views, deleted]),
      ).toEqual([
        [2, 0, undefined],
        [2, 1, undefined],
        [0, 1, undefined],
        [0, 0, ['p/1']],
      ])
    }
    expect(plain.map(({ deleted }) => deleted)).toEqual([undefined, undefined, undefined, ['p/1']])
  }),
)

test('[WS1] slow responses make no subscription stale', () =>
  playLive({}, async ({ apps: [app] }) => {
    const updates = collect(app.watch(Lot, ''))
    await sleep(500)
    const { remote } = app.wiring
    const round = remote.round.bind(remote)
    remote.round = (...args) => round(...args).finally(() => sleep(2_500))
    await sleep(15_000)
    expect(updates).toHaveLength(1)
  }))
