import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import { keyIn } from '../app.fixture.ts'
import { actor, mutation, PublicError, query, serve, simulate, Unavailable } from '../index.ts'
import type { AnyProcess } from '../simulation/any-process.ts'
import { auction, Lot, type Network, observe, playLive, sleep } from './live.fixture.ts'

/** Breaks the connection at the first message after a response has been computed. */
function loseResponse(network: Network, then = () => {}) {
  network.carry = async () => {
    if (!network.sent.at(-1)?.includes('"mutate"')) return true
    network.carry = async () => {
      await sleep(100)
      network.carry = async () => true
      then()
      return false
    }
    return true
  }
}

test('[LQ6, LQ8] a mutation whose response is lost takes effect once, and its queries reflect it', () =>
  playLive(auction, async ({ connect }) => {
    const [client, network] = connect()
    const price = observe(client.price, 'a')
    for (const to of [1, 2, 3]) {
      await client.whoami.read()
      await sleep(1)
      loseResponse(network, () => Object.assign(network, { to }))
      expect([await client.raise('a'), price.last()]).toMatchObject([to, { data: to, isStale: false }])
    }
    expect(network.connections).toBe(4)
  }))

test('[LQ6] a mutation does not run again after its key has expired', () =>
  playLive(
    auction,
    async ({ connect }) => {
      const [client, network] = connect(0, { token: () => sleep(5_000).then(() => 'u') })
      loseResponse(network)
      await expect(client.raise('a')).rejects.toMatchObject({ code: 'UNAVAILABLE', mayHaveTakenEffect: true })
      expect(await client.raise('a')).toBe(2)
    },
    { idempotency: { retentionMs: 1_000 } },
  ))

test('[LQ6, LQ11] neither a mutation nor a result passes to another user', () =>
  playLive(auction, async ({ connect }) => {
    const tokens = ['first', 'second', 'third']
    const [client, network] = connect(0, { token: () => tokens.shift() })
    const user = observe(client.whoami)
    await sleep(100)
    loseResponse(network)
    await expect(client.raise('a')).rejects.toMatchObject({
      code: 'UNAUTHENTICATED',
      mayHaveTakenEffect: true,
    })
    expect(user.data()).not.toBe('first')
    const before = client.raise('a').catch(error => error)
    client.$reconnect()
    expect([await client.raise('a'), user.data()]).toEqual([2, 'third'])
    expect(await before).toMatchObject({ code: 'UNAUTHENTICATED', mayHaveTakenEffect: false })
  }))

test('[LQ7] an attempt that is still running cannot commit after its retry has been rejected', () => {
  let attempts = 0
  const slow = mutation({
    async run(tx) {
      if (++attempts === 2) throw new PublicError('no')
      await sleep(5_000)
      return tx.get(Lot, 'a').raise('u')
    },
  })
  return playLive({ ...auction, slow }, async ({ connect }) => {
    const [client, network] = connect()
    loseResponse(network, () => Object.assign(network, { to: 1 }))
    await expect(client.slow()).rejects.toMatchObject({ code: 'REJECTED', mayHaveTakenEffect: false })
    await sleep(6_000)
    expect(await client.price.read('a')).toBe(0)
  })
})

test('[LQ8, LQ9] an unavailable group makes only its own queries stale', () =>
  playLive(
    auction,
    async ({ sim, connect }) => {
      const [client] = connect(3, { token: keyIn(2, 'u') })
      const [down, up] = [0, 2].map(group => observe(client.price, keyIn(group)))
      await sleep(3_000)
      for (const node of ['n1', 'n2']) sim.crash(node)
      await client.raise(keyIn(2))
      expect([down?.last(), up?.last()]).toMatchObject([
        { data: 0, isStale: true },
        { data: 1, isStale: false },
      ])
      sim.heal()
      await sleep(8_000)
      expect(down?.last()).toMatchObject({ data: 0, isStale: false })
    },
    { replicas: 3 },
  ))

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

test('[LQ11] a client renews an expired token, and loses its results if the new one is refused', () => {
  const hints: boolean[] = []
  const authenticate = () =>
    hints.length <= 2 ? { user: 'u', expiresAt: new Date(Date.now() + 8_300) } : undefined
  return playLive(
    auction,
    async ({ apps: [app], connect }) => {
      const [client, { received }] = connect(0, {
        token: ({ forceRefresh }) => `${hints.push(forceRefresh)}`,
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

const padded = query({
  args: z.number(),
  run: async (db, _, size) => `${(await db.read(Lot, 'a')).state.price}`.padEnd(size),
})

test('[LQ14] a slow consumer skips to the latest result', () =>
  playLive({ ...auction, padded }, async ({ apps: [app], connect }) => {
    const [client, network] = connect()
    const seen = observe(client.padded, 50_000)
    await sleep(300)
    const stall = Promise.withResolvers<boolean>()
    network.carry = () => stall.promise
    for (let count = 0; count < 30; count++) await app.get(Lot, 'a').raise('u')
    stall.resolve(true)
    await sleep(300)
    expect(seen.states.map(({ data }) => Number(data))).toEqual([0, 1, 2, 3, 30])
  }))

test('[LQ13] above maxBytes, only the largest connection is closed', () =>
  playLive(
    { ...auction, padded },
    async ({ connect, endpoint, logs }) => {
      const [[modest], [greedy]] = [connect(), connect()]
      const price = observe(modest.price, 'a')
      for (let size = 30_000; size < 30_010; size++) observe(greedy.padded, size)
      await sleep(3_000)
      expect(endpoint(0).usage().bytes).toBeLessThan(100_000)
      expect([price.states, logs]).toMatchObject([
        [{ data: 0 }],
        [{ cause: expect.stringContaining('maxBytes') }],
      ])
    },
    { limits: { maxBytes: 100_000 } },
  ))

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

test('[LQ13] running mutations have a limit in bytes, which leaves memory for other connections', () => {
  let running = 0
  const slow = mutation({ args: z.string(), run: () => sleep(++running && 1_000).then(() => 'done') })
  return playLive(
    { ...auction, slow },
    async ({ connect, endpoint }) => {
      const [client] = connect()
      const calls = Array.from({ length: 4 }, () => client.slow('x'.repeat(40_000)))
      await sleep(300)
      expect([await connect()[0].raise('a'), running]).toEqual([1, 2])
      expect([await Promise.all(calls), endpoint(0).mutationBytes]).toEqual([Array(4).fill('done'), 0])
    },
    { limits: { maxBytes: 1_000_000 } },
  )
})

test('[LQ7] the server logs why a mutation times out', () =>
  playLive(
    { busy: mutation({ run: () => Promise.reject(new Unavailable('overloaded')) }) },
    async ({ connect, logs }) => {
      await expect(connect(0, { timeoutMs: 2_000 })[0].busy()).rejects.toMatchObject({ code: 'UNAVAILABLE' })
      expect(logs).toMatchObject([{ cause: 'busy: overloaded' }])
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
      migrate: () => ({ n: 0 }),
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

test('[LQ6] the key of a mutation expires after an hour, unlike that of once', () =>
  simulate({ actors: [Lot], faults: false }, async app => {
    const [group] = (app as AnyProcess).liveLink().application.wiring.groups.all
    const client = serve(app, { api: auction, authenticate: () => ({ user: 'u' }) }).client()
    await Promise.all([client.raise('a'), app.once('key', async () => 1)])
    const counts = []
    for (const minutes of [59, 2]) counts.push(await sleep(minutes * 60_000).then(() => group.keyCount))
    expect([counts, await client.raise('a')]).toEqual([[2, 1], 2])
  }))

test('[LQ8] the response waits for a group in which the mutation is still prepared', () => {
  const keys = [keyIn(0), keyIn(3)]
  const both = mutation({ run: (tx, { user }) => Promise.all(keys.map(key => tx.get(Lot, key).raise(user))) })
  return playLive(
    { ...auction, both },
    async ({ sim, connect }) => {
      const [client] = connect()
      const prices = keys.map(key => observe(client.price, key))
      await sleep(3_000)
      for (const node of sim.nodes) sim.slowDisk(node, 100)
      for (let count = 0; count < 5; count++)
        expect(await client.both()).toEqual(prices.map(({ data }) => data()))
    },
    { replicas: 3 },
  )
})

test('[LQ8] a stale query recovers while its client keeps calling mutations', () => {
  let delayMs = 6_000
  const slow = query({
    async run(db) {
      const { price } = (await db.read(Lot, 'a')).state
      return sleep(delayMs).then(() => price)
    },
  })
  return playLive({ ...auction, slow }, async ({ connect }) => {
    const [client] = connect()
    const seen = observe(client.slow)
    await sleep(5_500)
    expect(seen.last()).toMatchObject({ isStale: true })
    delayMs = 500
    for (let count = 0; count < 12; count++) await sleep(200).then(() => client.raise('a'))
    expect(seen.last()).toMatchObject({ data: 12, isStale: false })
  })
})

test('[LQ13] each subscription above the limit starts when a place is free', () =>
  playLive(
    auction,
    async ({ connect }) => {
      const [client, network] = connect()
      network.carry = () => sleep(20).then(() => true)
      const seen = ['a', 'b', 'c', 'd'].map(key => observe(client.price, key))
      const outcomes = () => seen.map(({ last, data }) => last()?.error?.code ?? data())
      await sleep(1_000)
      expect(outcomes()).toEqual([0, 0, 'LIMIT_EXCEEDED', 'LIMIT_EXCEEDED'])
      for (const { stop } of seen.slice(0, 2)) await sleep(1).then(stop)
      await sleep(1_000)
      expect(outcomes()).toEqual([0, 0, 0, 0])
    },
    { limits: { maxSubscriptions: 2 } },
  ))

test('[LQ11] a slow token does not shorten the timeout of the handshake', () =>
  playLive(
    auction,
    async ({ connect }) => {
      const [client] = connect(0, { token: () => sleep(7_000).then(() => 'u') })
      expect(await client.whoami.read()).toBe('u')
    },
    { authenticate: () => sleep(2_000).then(() => ({ user: 'u' })) },
  ))

test('[LQ16] small runs that hang have a common limit in bytes', () => {
  let started = 0
  const hang = query({
    args: z.number(),
    run: (db, _, at) => db.read(Lot, 'a').then(() => (at < 0 ? 0 : new Promise(() => started++))),
  })
  return playLive(
    { hang },
    async ({ apps: [app], connect }) => {
      await app.get(Lot, 'a').set({ text: 'x'.repeat(15_000) } as never)
      await connect()[0].hang.read(-1)
      for (let at = 0; at < 300; at++) observe(connect()[0].hang, at)
      await sleep(6_000)
      expect(Math.round((started * 15_000) / 1e6)).toBe(2)
    },
    { limits: { maxBytes: 4e6 } },
  )
})

test('[LQ12] a flood of errors is logged up to a limit, and hides no error of another function', () => {
  const fail = mutation({ run: () => Promise.reject(new Error('private')) })
  return playLive({ flood: fail, rare: fail }, async ({ connect, logs }) => {
    const [client] = connect()
    const ids = await Promise.all(Array.from({ length: 100 }, () => client.flood().catch(({ id }) => id)))
    ids.push(await client.rare().catch(({ id }) => id))
    expect([logs.length, logs[59]?.message]).toEqual([61, expect.stringContaining('are not logged')])
    expect(new Set(logs.map(({ errorId }) => errorId))).toEqual(new Set(ids))
    await sleep(60_000)
    expect([await client.flood().catch(({ id }) => id)]).toEqual(logs.slice(61).map(({ errorId }) => errorId))
  })
})

test('[LQ11] a revocation ends the handshake of its user, and no other', () => {
  const users = new Set(['revoked', 'other'])
  const authenticate = async ({ token = '' }) =>
    users.has(token) ? sleep(6_000).then(() => ({ user: token })) : undefined
  return playLive(
    auction,
    async ({ connect, endpoint }) => {
      const seen = [...users].map(token => observe(connect(0, { token })[0].whoami))
      await sleep(500)
      users.delete('revoked')
      endpoint(0).revoke('revoked')
      await sleep(6_000)
      expect(seen.map(({ data }) => data())).toEqual([undefined, 'other'])
    },
    { authenticate },
  )
})

test('[LQ6, LQ7] with full storage, a retry gets its stored result, and a new mutation fails without changes', () => {
  let isFull = false
  return playLive(
    auction,
    async ({ connect, apps: [app] }) => {
      const [client, network] = connect(3)
      network.carry = async () => {
        if (isFull) return true
        isFull = (await app.get(Lot, 'a').price()) === 1
        return !isFull
      }
      expect(await client.raise('a')).toBe(1)
      expect(network.connections).toBe(2)
      await expect(client.raise('a')).rejects.toMatchObject({ code: 'INTERNAL', mayHaveTakenEffect: false })
      expect(await client.price.read('a')).toBe(1)
      isFull = false
      network.carry = async () => true
      expect(await client.raise('a')).toBe(2)
    },
    { capacityError: () => (isFull ? 'the disk is full' : undefined) },
  )
})

test('[LQ13, LQ14] the window and the rate limit count bytes, not characters', () =>
  playLive(
    { text: mutation({ run: () => '€'.repeat(20_000) }) },
    async ({ endpoint }) => {
      let responses = 0
      let isPaused = false
      const session = endpoint(0).open(
        {
          send(frame) {
            if (JSON.parse(String(frame)).type === 'response') responses += 1
          },
          setPaused(value) {
            isPaused = value
          },
          close() {},
          bufferedBytes: 0,
        },
        { headers: {}, url: '/', remoteAddress: undefined },
      )
      const send = (message: object) => session.receive(JSON.stringify(message))
      send({ type: 'hello', version: 1 })
      await sleep(100)
      const request = { name: 'text', args: '{"$":[]}', expiresAt: Date.now() + 60_000, isInDoubt: false }
      for (let count = 0; count < 4; count++) send({ ...request, type: 'mutate', key: `mutation-${count}` })
      await sleep(3_000)
      expect(responses).toBe(3)
      expect(session.bufferedBytes).toBeGreaterThan(60_000)
      expect(isPaused).toBe(false)
      send({ type: 'subscribe', id: 1, name: 'text', args: '€'.repeat(20_000) })
      expect(isPaused).toBe(true)
    },
    { limits: { maxMessagesPerSecond: 2 } },
  ))
