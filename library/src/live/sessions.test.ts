import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import { actor, mutation, query } from '../index.ts'
import { auction, Lot, observe, playLive, sleep } from './live.fixture.ts'

test('[LQ3, LQ10] a client leaves an isolated process, and never goes back in time', () =>
  playLive(auction, async ({ sim, apps: [app, , third], connect, endpoint }) => {
    const [client, network] = connect()
    const price = observe(client.price, 'a')
    const local = observe(connect(2)[0].price, 'a')
    await sleep(1_500)
    sim.partition(['n3'], ['n1', 'n2'])
    vi.spyOn(third.wiring.remote, 'round').mockResolvedValue(undefined)
    await client.raise('a')
    network.to = 2
    endpoint(0).disconnectAll()
    await sleep(4_100)
    expect([local.last(), endpoint(2).admit()]).toMatchObject([
      { data: 0, isStale: true },
      { code: 'UNAVAILABLE' },
    ])
    await app.get(Lot, 'a').raise('u')
    network.to = 1
    await sleep(9_000)
    expect(price.states.map(({ data, isStale }) => (isStale ? 'stale' : data))).toEqual([0, 1, 'stale', 2])
  }))

test.each([
  ['silent', () => new Promise<boolean>(() => {}), 5_500],
  ['delayed', () => sleep(3_000).then(() => true), 7_000],
])('[LQ9] a %s connection is stale, and is then replaced', (_, carry, staleMs) =>
  playLive(auction, async ({ connect }) => {
    const [client, network] = connect()
    const price = observe(client.price, 'a')
    await sleep(12_000)
    expect(price.states).toHaveLength(1)
    network.carry = carry
    await sleep(staleMs)
    expect(price.states[1]).toMatchObject({ data: 0, isStale: true })
    while (network.connections === 1) await sleep(100)
    network.carry = async () => true
    await sleep(20_000)
    expect(price.last()).toMatchObject({ isStale: false })
  }),
)

test('[LQ11] a client reconnects when its cookie expires, and loses its results if it is then refused', () => {
  const hints: boolean[] = []
  const authenticate = () =>
    hints.length <= 2 ? { user: 'u', expiresAt: new Date(Date.now() + 8_300) } : undefined
  return playLive(
    auction,
    async ({ apps: [app], connect }) => {
      const [client, { received }] = connect(0, {
        token: ({ forceRefresh }) => void hints.push(forceRefresh),
      })
      const price = observe(client.price, 'a')
      await sleep(8_350)
      await app.get(Lot, 'a').raise('u')
      await sleep(300)
      const types = received.map(text => JSON.parse(text).type).filter(type => type !== 'heartbeat')
      expect([types, hints, price.data()]).toEqual([
        ['welcome', 'result', 'goodbye', 'welcome', 'result'],
        [false, true],
        1,
      ])
      await sleep(10_000)
      expect(price.last()).toMatchObject({ data: undefined, error: { code: 'UNAUTHENTICATED' } })
      await expect(client.raise('a')).rejects.toMatchObject({
        code: 'UNAUTHENTICATED',
        mayHaveTakenEffect: false,
      })
    },
    { authenticate },
  )
})

test('[LQ9, LQ13] queries that hang become stale, and block no others', () =>
  playLive(
    { ...auction, hang: query({ args: z.number(), run: () => new Promise(() => {}) }) },
    async ({ connect }) => {
      const [client] = connect()
      const hanging = Array.from({ length: 250 }, (_, at) => observe(client.hang, at))
      await sleep(100)
      expect(await connect(0, { timeoutMs: 1_200 })[0].price.read('a')).toBe(0)
      await sleep(5_000)
      expect(hanging[0]?.states).toMatchObject([{ isLoading: true, isStale: true }])
    },
  ))

test.each<[string, (call: number) => Promise<unknown>]>([
  ['is always slow', () => sleep(9_000)],
  ['hangs once', async call => call === 1 && new Promise(() => {})],
  ['throws once', async call => call === 1 && Promise.reject(new Error('offline'))],
])('[LQ11] a client connects if its token function %s', (_, fetchToken) =>
  playLive(auction, async ({ connect }) => {
    let calls = 0
    const [client] = connect(0, { token: () => fetchToken(++calls).then(() => 'u') })
    expect(await client.whoami.read()).toBe('u')
  }),
)

test('[LQ9] a clock that is set forward does not leave the results stale', () =>
  playLive(auction, async ({ connect }) => {
    const price = observe(connect()[0].price, 'a')
    await sleep(2_000)
    const virtual = Date
    globalThis.Date = new Proxy(virtual, {
      get: (date, name) => (name === 'now' ? () => date.now() + 4_000 : Reflect.get(date, name)),
    })
    try {
      await sleep(3_000)
      const { length } = price.states
      await sleep(5_000)
      expect(price.states.slice(length - 1)).toMatchObject([{ isStale: false }])
    } finally {
      globalThis.Date = virtual
    }
  }))

test('[LQ9] an actor of newer code makes a query stale, and a mutation waits for the deployment', () => {
  const define = (version: number) =>
    actor({
      type: 'notes',
      version,
      migrations: { [version]: { from: [], to: ['n'], run: () => ({ n: 0 }) } },
      state: () => ({ n: 0 }),
      on: { add: note => ++note.n },
    })
  const New = define(3)
  let Note = define(2)
  const api = {
    count: query({ run: async db => (await db.read(Note, 'a')).state.n }),
    add: mutation({ run: tx => tx.get(Note, 'a').add() }),
  }
  return playLive(api, async ({ apps, connect, endpoint }) => {
    const [client, network] = connect()
    const count = observe(client.count)
    await sleep(300)
    await apps[1].transaction(tx => tx.get(New, 'a').add())
    const adding = client.add()
    await sleep(5_000)
    expect(count.last()).toMatchObject({ data: 0, isStale: true })
    Note = New
    network.to = 1
    endpoint(0).close()
    expect([await adding, count.data()]).toEqual([2, 2])
  })
})

test('[LQ11] a slow token does not shorten the timeout of the handshake', () =>
  playLive(
    auction,
    async ({ connect }) => {
      const [client] = connect(0, { token: () => sleep(7_000).then(() => 'u') })
      expect(await client.whoami.read()).toBe('u')
    },
    { authenticate: () => sleep(2_000).then(() => ({ user: 'u' })) },
  ))

test.each([
  ['no other', 0, 1],
  ['a flood restarts the others', 10_000, 2],
])('[LQ11] a revocation ends the handshake of its user, and %s', (_, revocations, connections) => {
  const users = new Set(['revoked', 'other'])
  const authenticate = async ({ token = '' }) =>
    users.has(token) ? sleep(6_000).then(() => ({ user: token })) : undefined
  return playLive(
    auction,
    async ({ connect, endpoint }) => {
      const clients = [...users].map(token => connect(0, { token }))
      const seen = clients.map(([client]) => observe(client.whoami))
      await sleep(500)
      users.delete('revoked')
      endpoint(0).revoke('revoked')
      for (let at = 0; at < revocations; at++) endpoint(0).revoke(`user-${at}`)
      await sleep(9_000)
      expect(clients[1]?.[1].connections).toBe(connections)
      expect(seen.map(({ data }) => data())).toEqual([undefined, 'other'])
    },
    { authenticate },
  )
})
