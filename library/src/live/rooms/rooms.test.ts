import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { clientOver } from '../../browser/client.ts'
import type { Tabs } from '../../browser/tabs.ts'
import type { LiveClient, QueryRef } from '../../browser/types.ts'
import { type RoomsQuery, roomLimits } from '../../data/groups/remote/room-protocol.ts'
import { room, serve, simulate } from '../../index.ts'
import { overrideLimits } from '../../runs/workflows/workflows.fixture.ts'
import { type LiveCluster, Lot, observe, playLive, sleep } from '../live.fixture.ts'
import { localTransport } from '../transports.ts'
import { boards, enter, silence, stall, until, visit } from './rooms.fixture.ts'

type Cluster = LiveCluster<typeof boards>

async function pair(cluster: Cluster, at = [0, 3]) {
  const [ann, bob] = [visit(cluster, 'ann', at[0]), visit(cluster, 'bob', at[1])]
  await until(() => ann.list().length === 1 && bob.list().length === 1, 3_000)
  return [ann, bob] as const
}

const leaderOf = ({ apps }: Cluster) => apps.findIndex(({ wiring }) => wiring.groups.all[0].replica.leads)

test.each([{}, { replicas: 3 }])(
  '[PR1, PR8] peers see profiles, states and events, and nothing is written: %o',
  layout =>
    playLive(
      boards,
      async cluster => {
        const [ann, bob] = await pair(cluster, [0, cluster.apps.length - 1])
        const points = () =>
          cluster.apps.flatMap(({ wiring }) => wiring.groups.all.map(one => one.changeStream.point))
        const before = points()
        const { others } = ann.state()
        for (let x = 1; x <= 100; x++) ann.set({ x })
        ann.emit('wave')
        ann.emit(2)
        await sleep(200)
        const from = { user: 'ann', badge: '' }
        expect(bob.state()).toEqual({
          others: [{ id: expect.any(String), profile: from, state: { x: 100 } }],
          error: undefined,
          isLoading: false,
          isStale: false,
        })
        expect(bob.events).toEqual(['wave', 2].map(event => ({ event, from, state: { x: 100 } })))
        expect([ann.events, points()]).toEqual([[], before])
        expect(ann.state().others).toBe(others)
        ann.emit('bye')
        ann.leave()
        await until(() => bob.list().length === 0, 200)
        expect(bob.events.at(-1)?.event).toBe('bye')
      },
      layout,
    ),
)

test('[PR1] dates and an undefined profile arrive, and the types follow from the schemas', () => {
  const api = {
    clock: room({
      state: z.object({ at: z.date(), zone: z.string() }),
      run: () => ({ key: 'all', profile: undefined }),
    }),
  }
  return playLive(api, async ({ connect }) => {
    const [ann] = [0, 1].map(to => enter(connect(to)[0].clock, undefined, { at: new Date(to), zone: 'UTC' }))
    await until(() => ann?.state().others.length === 1)
    expect(ann?.state().others).toMatchObject([
      { profile: undefined, state: { at: new Date(1), zone: 'UTC' } },
    ])
    expectTypeOf(ann?.state().others[0]?.state.zone).toEqualTypeOf<string | undefined>()
    expectTypeOf<Parameters<NonNullable<typeof ann>['emit']>[0]>().toBeNever()
    expectTypeOf<LiveClient<typeof boards>['price']>().toEqualTypeOf<QueryRef<string, number>>()
  })
})

test('[PR2] definitions, keys and paths have separate rooms', async () => {
  await simulate({ actors: [Lot], faults: false }, async app => {
    const authenticate = () => ({ user: 'ann' })
    const [live, admin] = ['/live', '/admin'].map(path => serve(app, { api: boards, authenticate, path }))
    const places = [
      [live, 'board', 'acme/1'],
      [live, 'board', 'other/1'],
      [live, 'lobby', 'acme/1'],
      [live, 'lobby', 'acme/1","board'],
      [admin, 'board', 'acme/1'],
    ] as const
    const pages = [...places, ...places].map(([server, name, key], at) =>
      (server as NonNullable<typeof live>).client()[name].join(key, { state: { x: at % places.length } }),
    )
    await sleep(500)
    expect(pages.map(page => page.state().others.map(({ state }) => state.x))).toEqual(
      pages.map((_, at) => [at % places.length]),
    )
  })
})

test('[PR2] a room is no query, and a query no room', () =>
  playLive(boards, async ({ connect }) => {
    const client = connect()[0] as unknown as {
      board: LiveClient<typeof boards>['price']
      price: LiveClient<typeof boards>['board']
    }
    await expect(client.board.read('b1')).rejects.toMatchObject({ code: 'NOT_FOUND' })
    const page = enter(client.price, 'b1', { x: 0 })
    await until(() => page.state().error)
    expect(page.state().error?.message).toBe('the server has no room named price')
  }))

test('[PR3] a peer follows its permission and its profile', () =>
  playLive(boards, async cluster => {
    const [ann, bob] = await pair(cluster)
    const lot = cluster.apps[1].get(Lot, 'bob')
    await lot.set({ category: 'gold' })
    await until(() => ann.state().others[0]?.profile.badge === 'gold')
    await lot.set({ price: 1 })
    await until(() => bob.state().error && ann.list().length === 0)
    expect(bob.state()).toMatchObject({ others: [], error: { code: 'REJECTED', message: 'banned' } })
    bob.network.received.length = 0
    for (const page of [ann, bob]) {
      page.set({ x: 7 })
      page.emit('secret')
    }
    await sleep(500)
    expect([bob.network.received.filter(text => text.includes('"room"')), ann.events, ann.list()]).toEqual([
      [],
      [],
      [],
    ])
    await lot.set({ price: 0 })
    await until(() => `${ann.list()} ${bob.list()}` === 'bob:7 ann:7')
    expect([bob.state().error, bob.events]).toEqual([undefined, []])
  }))

test('[PR3] a peer moves when its key changes, and leaves while its permission is stale', () => {
  let hangs = false
  const api = {
    team: room({
      state: z.string(),
      async run(db, { user }) {
        const { category } = (await db.read(Lot, user)).state
        if (hangs) await new Promise(() => undefined)
        return { key: category || 'none', profile: user }
      },
    }),
  }
  return playLive(api, async ({ connect, apps }) => {
    await apps[0].get(Lot, 'cy').set({ category: 'red' })
    const pages = ['ann', 'bob', 'cy'].map((token, to) =>
      enter(connect(to, { token })[0].team, undefined, ''),
    )
    const lists = () => pages.map(page => page.state().others.map(({ profile }) => profile)).join(' ')
    await until(() => lists() === 'bob ann ')
    await apps[0].get(Lot, 'bob').set({ category: 'red' })
    await until(() => lists() === ' cy bob')
    hangs = true
    await apps[0].get(Lot, 'bob').set({ category: 'blue' })
    await until(() => lists() === ' cy ', 5_200)
    expect(pages[1]?.state().isStale).toBe(true)
  })
})

test('[PR3] a new caller is checked again', () => {
  const roles = new Map([
    ['ann', 'editor'],
    ['bob', 'editor'],
  ])
  const api = {
    desk: room({
      state: z.null(),
      run: (_db, caller) => ({ key: 'desk', profile: `${Reflect.get(caller, 'role')}` }),
    }),
  }
  const authenticate = ({ token = '' }) => ({
    user: token,
    role: roles.get(token),
    expiresAt: Date.now() + 6_000,
  })
  return playLive(
    api,
    async ({ connect }) => {
      const [ann] = ['ann', 'bob'].map(token => enter(connect(0, { token })[0].desk, undefined, null))
      await until(() => ann?.state().others.length === 1)
      roles.set('bob', 'viewer')
      await until(() => ann?.state().others[0]?.profile === 'viewer', 6_000)
      expect(ann?.states.slice(-2).map(({ others, isStale }) => [others.length, isStale])).toEqual([
        [1, false],
        [1, false],
      ])
    },
    { authenticate },
  )
})

test('[PR4] a peer leaves with its connection, with a silent page, and with a silent process', () =>
  playLive(boards, async cluster => {
    const [ann, bob] = await pair(cluster)
    const [cy, dan] = [visit(cluster, 'cy', 1), visit(cluster, 'dan', 2)]
    await until(() => ann.list().length === 3)
    cy.client.$close()
    await until(() => ann.list().length === 2, 200)
    // This page neither responds nor reconnects.
    dan.network.carry = () => new Promise(() => undefined)
    const resume = silence(cluster, 3)
    await until(() => `${ann.list()}` === 'dan:0', 4_000)
    expect([bob.state().isStale, bob.list()]).toEqual([true, ['ann:0', 'dan:0']])
    await until(() => ann.list().length === 0, 11_000)
    resume()
    await until(() => `${ann.list()} ${bob.list()}` === 'bob:0 ann:0')
  }))

test('[PR6] a process without peers sends nothing, and its delayed request cannot displace a later peer', () =>
  playLive(boards, async cluster => {
    const { remote, groups } = cluster.apps[1].wiring
    const round = vi.spyOn(remote, 'round')
    const requests = () => round.mock.calls.map(([, query]) => query).filter(({ type }) => type === 'rooms')
    const [ann, bob] = await pair(cluster, [1, 0])
    const [delayed] = requests()
    ann.set({ x: 'invalid' } as never)
    await sleep(300)
    round.mockClear()
    await sleep(300)
    expect(requests()).toEqual([])
    ann.set({ x: 1 })
    await until(() => `${bob.list()}` === 'ann:1')
    expect(await remote.round(groups.all[0], delayed as RoomsQuery)).toMatchObject({ status: 'gap' })
    ann.set({ x: 2 })
    await until(() => `${bob.list()}` === 'ann:2')
  }))

test('[PR5] a page that reconnects keeps its ID, and is listed once', () =>
  playLive(boards, async cluster => {
    const [ann, bob] = await pair(cluster)
    const [{ id } = { id: '' }] = ann.state().others
    const seen = [ann.states.length, bob.states.length]
    silence(cluster, 3)
    bob.network.to = 1
    cluster.endpoint(3).disconnectAll()
    bob.set({ x: 1 })
    await sleep(5_000)
    expect(ann.states.slice(seen[0]).map(({ others }) => others)).toMatchObject([[{ id, state: { x: 1 } }]])
    expect(bob.states.slice(seen[1]).map(({ others, isStale }) => [others.length, isStale])).toEqual([
      [1, true],
      [1, false],
    ])
  }))

test.each([1, 2, 3])(
  '[PR6, PR7] lists are right within 5 s after the leader is killed, and do not flicker, seed %i',
  seed =>
    playLive(
      boards,
      async cluster => {
        const leader = leaderOf(cluster)
        const pages = [0, 1, 2, 3].filter(at => at !== leader).map(at => visit(cluster, `u${at}`, at))
        visit(cluster, 'gone', leader)
        await until(() => pages.every(page => page.list().length === 3), 3_000)
        for (const { states } of pages) states.length = 0
        silence(cluster, leader)
        cluster.sim.crash(`n${leader + 1}`)
        for (const page of pages) page.set({ x: 1 })
        await until(() => pages.every(page => page.isCurrent() && page.list().length === 2), 5_000)
        for (const { states, list } of pages) {
          expect(list().every(peer => peer.endsWith(':1'))).toBe(true)
          expect(states.filter(({ others }) => others.length < 2)).toEqual([])
        }
      },
      { seed },
    ),
)

test('[PR9] a slow page gets the latest states, and holds no backlog', () =>
  playLive(boards, async cluster => {
    const [ann, bob] = await pair(cluster)
    const crowd = [ann, ...Array.from({ length: 9 }, (_, at) => visit(cluster, `u${at}`))]
    await until(() => bob.list().length === 10)
    const release = stall(bob)
    for (let x = 1; x <= 40; x++) {
      for (const page of crowd) page.set({ x, text: 'x'.repeat(900) })
      ann.emit(x)
      await sleep(60)
    }
    expect(cluster.endpoint(3).usage().bytes).toBeLessThan(5_000)
    release()
    await until(() => bob.list().every(peer => peer.endsWith(':40')))
    const numbers = bob.events.map(({ event }) => Number(event))
    expect(numbers).toEqual([...new Set(numbers)].sort((a, b) => a - b))
    expect(numbers.length).toBeLessThan(25)
    expect(bob.network.connections).toBe(1)
  }))

test('[PR10] a peer that finds its room full sees nothing until a place is free', () => {
  overrideLimits(roomLimits, { peers: 2 })
  return playLive(boards, async cluster => {
    const [ann, bob] = await pair(cluster)
    const cy = visit(cluster, 'cy')
    await until(() => cy.state().error)
    ann.emit('private')
    await sleep(3_000)
    expect(cy.state().error).toMatchObject({
      code: 'LIMIT_EXCEEDED',
      message: expect.stringContaining('the room has reached its limit'),
    })
    expect([cy.network.received.filter(text => text.includes('"peers"')), bob.list()]).toEqual([
      [],
      ['ann:0'],
    ])
    ann.leave()
    await until(() => `${cy.list()}` === 'bob:0', 9_000)
  })
})

test('[PR10] invalid and large values are refused, and the others see only the output of the schema', () => {
  const reported = vi.spyOn(console, 'error').mockImplementation(() => undefined)
  onTestFinished(() => reported.mockRestore())
  return playLive(boards, async cluster => {
    const [ann, bob] = await pair(cluster)
    const invalid = [
      [{ x: 'left' }, 'INVALID_ARGUMENTS', 'the state of board'],
      [{ x: 1, text: 'é'.repeat(600) }, 'LIMIT_EXCEEDED', '1024 bytes'],
      [{ x: 1, text: 'x'.repeat(70_000) }, 'LIMIT_EXCEEDED', 'maxMessageBytes'],
    ] as const
    for (const [state, code, message] of invalid) {
      ann.set(state as never)
      await until(() => ann.state().error && bob.list().length === 0)
      expect(ann.state().error).toMatchObject({ code, message: expect.stringContaining(message) })
      ann.set({ x: 2, extra: true } as never)
      await until(() => ann.isCurrent() && bob.list().length === 1)
      expect(bob.state().others[0]?.state).toEqual({ x: 2 })
    }
    expect(() => ann.set({ x: new Map() } as never)).toThrow(TypeError)
    for (const event of [true, 'x'.repeat(2_000), 'valid']) ann.emit(event as never)
    const lobby = enter(ann.client.lobby, 'l', { x: 0 })
    await sleep(200)
    lobby.emit('none' as never)
    await sleep(200)
    expect(bob.events.map(({ event }) => event)).toEqual(['valid'])
    expect(reported.mock.calls.map(([, error]) => error.code)).toEqual([
      'INVALID_ARGUMENTS',
      'LIMIT_EXCEEDED',
      'INVALID_ARGUMENTS',
    ])
    expect([ann.isCurrent(), ann.network.connections]).toEqual([true, 1])
  })
})

test('[PR10] invalid results of run, and too many rooms, are errors', () => {
  const api = {
    any: room({
      args: z.tuple([z.string(), z.string()]),
      state: z.null(),
      run: (_db, _caller, [key, profile]) => ({ key, profile }),
    }),
  }
  expect(() => room({ run: () => ({ key: 'a', profile: 1 }) } as never)).toThrow(/state/)
  return playLive(
    api,
    async ({ connect, logs }) => {
      const [client] = connect()
      const all: [string, string][] = [
        ['', ''],
        ['a', 'x'.repeat(1_100)],
        ['a', ''],
        ['b', ''],
      ]
      const pages = all.map(args => enter(client.any, args, null))
      await until(() => pages.every(page => !page.state().isLoading))
      expect(pages.map(page => page.state().error?.code)).toEqual([
        'INTERNAL',
        'LIMIT_EXCEEDED',
        undefined,
        'LIMIT_EXCEEDED',
      ])
      expect(logs).toContainEqual(
        expect.objectContaining({
          err: expect.objectContaining({
            message: expect.stringContaining('the key that run of a room returns'),
          }),
        }),
      )
    },
    { limits: { maxSubscriptions: 3 } },
  )
})

test('[PR10] the page and the server each drop events beyond 20 per second', () =>
  playLive(boards, async cluster => {
    const [ann, bob] = await pair(cluster)
    for (let count = 0; count < 10_000; count++) ann.emit(count)
    await sleep(1_000)
    expect([bob.events.length, ann.network.sent.filter(text => text.includes('"emit"')).length]).toEqual([
      20, 20,
    ])
    const [session] = cluster.endpoint(0).sessions
    for (let number = 100; number < 200; number++)
      session?.receive(JSON.stringify({ type: 'emit', id: 1, number, event: '1' }))
    await sleep(200)
    expect(bob.events).toHaveLength(40)
  }))

test('[PR11] a room waits until the upgrade is finalized, while queries work', () => {
  let version = 8
  return playLive(
    boards,
    async cluster => {
      const [ann, bob] = [visit(cluster, 'ann'), visit(cluster, 'bob', 3)]
      const asked = vi.spyOn(cluster.apps[0].wiring.remote, 'round')
      expect(await ann.client.price.read('a')).toBe(0)
      await until(() => ann.state().error && bob.state().error)
      expect(bob.state().error).toMatchObject({
        code: 'UNAVAILABLE',
        message: expect.stringContaining('finalize'),
      })
      expect(asked.mock.calls.filter(([, { type }]) => type === 'rooms')).toEqual([])
      version = 9
      await until(() => `${ann.list()} ${bob.list()}` === 'bob:0 ann:0', 4_000)
    },
    { clusterVersion: () => version },
  )
})

test('[PR11, LQ28] a page sends nothing of a room to a server of 0.8.0, and joins on a later one', () =>
  playLive(boards, async cluster => {
    let revision = 2
    const sent: string[] = []
    const { open } = localTransport(() => ({
      endpoint: cluster.endpoint(1),
      link: { carry: async () => true },
    }))
    const client = clientOver<typeof boards>(
      {
        open(hello, onText, onClose) {
          const socket = open(
            hello,
            text => onText(text.replace('"revision":3', `"revision":${revision}`)),
            onClose,
          )
          return { ...socket, send: text => sent.push(JSON.parse(text).type) && socket.send(text) }
        },
      },
      {},
    )
    const [page, price] = [enter(client.board, 'b1', { x: 0 }), observe(client.price, 'a')]
    await until(() => price.data() === 0)
    page.set({ x: 1 })
    page.emit(1)
    await sleep(100)
    expect([page.state().error?.code, sent]).toEqual(['UNAVAILABLE', ['subscribe']])
    revision = 3
    cluster.endpoint(1).disconnectAll()
    const bob = visit(cluster, 'bob')
    await until(() => `${bob.list()}` === 'guest:1' && !page.state().error, 3_000)
  }))

test('[PR12] equal joins of a client share a peer, whose states are coalesced', () =>
  playLive(boards, async cluster => {
    const [ann, bob] = await pair(cluster)
    const second = enter(ann.client.board, 'b1', { x: 5 })
    ann.leave()
    ann.set({ x: -1 })
    bob.emit('hello')
    await sleep(200)
    expect([bob.list(), second.state().others.length, second.events.length, ann.events.length]).toEqual([
      ['ann:0'],
      1,
      1,
      0,
    ])
    ann.network.sent.length = 0
    for (let x = 1; x <= 200; x++) await sleep(5).then(() => second.set({ x }))
    await until(() => `${bob.list()}` === 'ann:200', 200)
    expect(ann.network.sent.length).toBeLessThanOrEqual(42)
  }))

test('[PR12] tabs are separate peers, and a sign-in in one discards the lists of all', () =>
  playLive(boards, async cluster => {
    let user = 'ann'
    const listeners = new Map<number, (message: string) => void>()
    const tabsOf = (tab: number): Tabs => ({
      post(message) {
        for (const [other, listener] of listeners) if (other !== tab) setTimeout(listener, 1, message)
      },
      listen(listener) {
        listeners.set(tab, listener)
        return () => listeners.delete(tab)
      },
      focusPeriod: () => 0,
    })
    await cluster.apps[0].get(Lot, 'eve').set({ price: 1 })
    const clients = [0, 1].map(tab => cluster.connect(tab, { token: () => user }, tabsOf(tab))[0])
    const tabs = clients.map(client => enter(client.board, 'b1', { x: 0 }))
    const bob = visit(cluster, 'bob')
    await until(() => `${bob.list()}` === 'ann:0,ann:0' && tabs.every(tab => tab.state().others.length === 2))
    for (const { states } of tabs) states.length = 0
    user = 'eve'
    clients[0]?.$reconnect()
    await until(() => bob.list().length === 0 && tabs.every(tab => tab.state().error))
    expect(tabs.flatMap(({ states }) => states.flatMap(({ others }) => others))).toEqual([])
  }))

test.each([{}, { clients: 2 }])('[PR1] simulate skips a week without disturbing a room: %o', async layout => {
  await simulate({ actors: [Lot], faults: false, ...layout }, async app => {
    const live = serve(app, { api: boards, authenticate: ({ token = '' }) => ({ user: token }) })
    const ann = enter(live.client({ token: 'ann' }).board, 'b1', { x: 0 })
    const bob = enter(live.client({ token: 'bob' }).board, 'b1', { x: 0 })
    await new Promise(resolve => bob.subscribe(({ others }) => others.length === 1 && resolve(0)))
    for (const waitMs of [300, 5_000, 7 * 86_400_000]) {
      await sleep(waitMs)
      ann.emit(waitMs)
      await until(() => bob.events.at(-1)?.event === waitMs, 2_500)
    }
    expect(bob.states.filter(({ isStale }) => isStale)).toEqual([])
  })
})

test('[PR6] a list converges under the faults of simulate', { timeout: 60_000 }, async () => {
  await simulate(
    { actors: [Lot], seeds: 2 },
    async app => {
      const live = serve(app, { api: boards, authenticate: ({ token = '' }) => ({ user: token }) })
      const pages = ['ann', 'bob'].map(token => enter(live.client({ token }).board, 'b1', { x: 0 }))
      for (let x = 1; x <= 10; x++) await sleep(200).then(() => pages.map(page => page.set({ x })))
      return pages
    },
    (_app, pages) =>
      until(() => pages.every(page => `${page.state().others.map(({ state }) => state.x)}` === '10'), 20_000),
  )
})
