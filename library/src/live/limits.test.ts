import { expect, test } from 'vitest'
import { z } from 'zod'
import { mutation, query } from '../index.ts'
import { auction, Lot, observe, playLive, sleep } from './live.fixture.ts'

const padded = query({
  args: z.number(),
  run: async (db, _, size) => ''.padEnd(size, `${(await db.read(Lot, 'a')).state.price} `),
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
    expect(seen.states.map(({ data }) => Number.parseInt(String(data), 10))).toEqual([0, 1, 2, 3, 30])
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

test('[LQ13] running mutations have a limit in bytes, which leaves memory for other connections', () => {
  let running = 0
  const slow = mutation({
    args: z.string(),
    ordered: false,
    run: () => sleep(++running && 1_000).then(() => 'done'),
  })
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
      send({ type: 'hello', version: 1, revision: 2 })
      await sleep(100)
      const request = { name: 'text', args: '{"$":[]}', expiresAt: Date.now() + 60_000, isInDoubt: false }
      for (let count = 0; count < 4; count++)
        send({
          ...request,
          type: 'mutate',
          key: `mutation-${count}`,
          client: 'the-client',
          sequence: count,
          isOrdered: false,
        })
      await sleep(3_000)
      expect(responses).toBe(3)
      expect(session.bufferedBytes).toBeGreaterThan(60_000)
      expect(isPaused).toBe(false)
      send({ type: 'subscribe', id: 1, name: 'text', args: '€'.repeat(20_000), isBatched: false })
      expect(isPaused).toBe(true)
    },
    { limits: { maxMessagesPerSecond: 2 } },
  ))

test('[LQ13] a response that waits for a query counts in bytes', () =>
  playLive(
    { hang: query({ run: () => new Promise(() => {}) }), text: mutation({ run: () => '€'.repeat(20_000) }) },
    async ({ connect, endpoint }) => {
      const [client] = connect()
      observe(client.hang)
      await sleep(100)
      const response = client.text()
      await sleep(500)
      expect(endpoint(0).usage().bytes).toBeGreaterThan(60_000)
      expect(await response).toHaveLength(20_000)
    },
  ))
