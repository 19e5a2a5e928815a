import { storageGrowth } from '@synod/cluster/node/capacity/growth.ts'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { keyIn } from '../app.fixture.ts'
import type { AnyProcess } from '../hosts/simulation/any-process.ts'
import { mutation, PublicError, query, serve, simulate, Unavailable } from '../index.ts'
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

test('[LQ7] the server logs why a mutation times out', () =>
  playLive(
    { busy: mutation({ run: () => Promise.reject(new Unavailable('overloaded')) }) },
    async ({ connect, logs }) => {
      await expect(connect(0, { timeoutMs: 2_000 })[0].busy()).rejects.toMatchObject({ code: 'UNAVAILABLE' })
      expect(logs).toMatchObject([{ cause: 'busy: overloaded' }])
    },
  ))

test('[LQ6] the key of a mutation expires after an hour, unlike that of once', () =>
  simulate({ actors: [Lot], faults: false }, async app => {
    const [group] = (app as AnyProcess).liveLink().application.wiring.groups.all
    const client = serve(app, { api: auction, authenticate: () => ({ user: 'u' }) }).client()
    await Promise.all([client.raise('a'), app.once('key', async () => 1)])
    const counts = []
    for (const minutes of [59, 2]) counts.push(await sleep(minutes * 60_000).then(() => group.keyCount))
    // The sequence number of the client expires with the key.
    expect([counts, await client.raise('a')]).toEqual([[3, 1], 2])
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

test('[LQ6, LQ7, LQ12] with full storage, a retry gets its stored result, and a new mutation fails without changes', () => {
  let isFull = false
  return playLive(
    auction,
    async ({ connect, logs, apps: [app] }) => {
      const [client, network] = connect(3)
      network.carry = async () => {
        if (isFull) return true
        isFull = (await app.get(Lot, 'a').price()) === 1
        return !isFull
      }
      expect(await client.raise('a')).toBe(1)
      expect(network.connections).toBe(2)
      await expect(client.raise('a')).rejects.toMatchObject({
        code: 'LIMIT_EXCEEDED',
        message: "mutation raise failed, because the server's storage is full",
        mayHaveTakenEffect: false,
      })
      expect(logs).toMatchObject([{ cause: expect.stringContaining('the disk is full') }])
      expect(await client.price.read('a')).toBe(1)
      isFull = false
      network.carry = async () => true
      expect(await client.raise('a')).toBe(2)
    },
    { capacityError: () => (isFull ? 'the disk is full' : undefined) },
  )
})

test('[LQ25] with full storage, a mutation that deletes still works', () => {
  let isFull = false
  const remove = mutation({ ordered: true, run: tx => tx.get(Lot, 'a').remove() })
  return playLive(
    { ...auction, remove },
    async ({ connect }) => {
      const [client] = connect()
      await client.raise('a')
      isFull = true
      await expect(client.raise('a')).rejects.toMatchObject({
        isStorageFull: true,
        mayHaveTakenEffect: false,
      })
      await client.remove()
      expect(await client.price.read('a')).toBe(0)
    },
    {
      capacityError: growth => (isFull && growth >= storageGrowth.change ? 'the disk is full' : undefined),
    },
  )
})

test('[LQ12] invalid arguments list up to 50 fields', () => {
  const save = mutation({
    args: z.object({ email: z.email('not an address'), tags: z.array(z.string().min(1)) }),
    run() {},
  })
  return playLive({ save }, async ({ connect }) => {
    const { issues } = await connect()[0]
      .save({ email: 'x', tags: Array(99).fill('') })
      .catch(error => error)
    expect([issues.length, issues[0], issues[1].path]).toEqual([
      50,
      { path: ['email'], message: 'not an address' },
      ['tags', 0],
    ])
  })
})
