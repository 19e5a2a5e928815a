import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { connectionOf } from '../browser/index.ts'
import type { SessionOptions } from '../browser/types.ts'
import { type LiveCaller, type LiveRequest, query, serve, simulate, Unavailable } from '../index.ts'
import { auction, Lot, observe, playLive, sleep } from './live.fixture.ts'

const minuteMs = 60_000
const hourMs = 60 * minuteMs

/** A simulation skips a long wait by pausing its processes, which then check no connection. */
async function stayAwake(ms: number): Promise<void> {
  for (const endMs = Date.now() + ms; Date.now() < endMs; ) await sleep(1_000)
}

/** A token is valid for two minutes after the time that it names. */
const issue = (): string => String(Date.now())
const verify = ({ token }: LiveRequest) =>
  Date.now() < Number(token) + 2 * minuteMs ? { user: 'ann' } : undefined

describe.each<[string, SessionOptions]>([
  ['a cookie', {}],
  ['a token', { token: 'ann' }],
])('with %s', (_, session) => {
  test('[LQ29, LQ30] a page notices no check, until its user is revoked', () =>
    simulate({ actors: [Lot], faults: false }, async app => {
      let [isValid, runs] = [true, 0]
      const api = { ...auction, name: query({ run: (_, { user }) => `${user} ${++runs}` }) }
      const authenticate = () => (isValid ? { user: 'ann', expiresAt: Date.now() + hourMs } : undefined)
      const client = serve(app, { api, authenticate }).client(session)
      const [price, name] = [observe(client.price, 'a'), observe(client.name)]
      await stayAwake(5.5 * minuteMs)
      expect([price.states.length, name.states.length, runs]).toEqual([1, 1, 1])
      isValid = false
      await stayAwake(5 * minuteMs)
      expect(price.last()).toMatchObject({ data: undefined, error: { code: 'UNAUTHENTICATED' } })
      await expect(client.raise('a')).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
    }))

  test('[LQ29] after a pause, a revoked user receives no result and starts no mutation', () =>
    simulate({ actors: [Lot], faults: false }, async app => {
      let isValid = true
      const authenticate = () => sleep(1_000).then(() => (isValid ? { user: 'ann' } : undefined))
      const client = serve(app, { api: auction, authenticate }).client(session)
      const price = observe(client.price, 'a')
      await sleep(hourMs)
      expect(await client.raise('a')).toBe(1)
      expect(price.states).toMatchObject([0, 1].map(data => ({ data, isStale: false })))
      isValid = false
      await sleep(hourMs)
      await app.get(Lot, 'a').raise('bob')
      await expect(client.raise('a')).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
      expect([await app.get(Lot, 'a').price(), price.states.some(({ data }) => data === 2)]).toEqual([
        2,
        false,
      ])
    }))
})

test.each<[string, SessionOptions, () => Promise<never>]>([
  ['throws', { token: 'ann' }, () => Promise.reject(new Unavailable('no session store'))],
  ['throws for a revoked token', { token: 'ann' }, () => Promise.reject(new Error('revoked'))],
  ['hangs', {}, () => new Promise(() => undefined)],
])(
  '[LQ29] while authenticate %s, access ends after five minutes, and the page stays signed in',
  (_, session, fail) =>
    simulate({ actors: [Lot], faults: false }, async app => {
      let isFailing = false
      const authenticate = () => (isFailing ? fail() : { user: 'ann' })
      const client = serve(app, { api: auction, authenticate }).client(session)
      const price = observe(client.price, 'a')
      await sleep(1_000)
      isFailing = true
      await stayAwake(4.5 * minuteMs)
      await client.raise('a')
      expect(price.states).toMatchObject([0, 1].map(data => ({ data, isStale: false })))
      await stayAwake(0.5 * minuteMs)
      await app.get(Lot, 'a').raise('bob')
      await stayAwake(20_000)
      expect([price.last(), connectionOf(client).state().status]).toMatchObject([
        { data: 1, isStale: true },
        'connecting',
      ])
      isFailing = false
      await stayAwake(30_000)
      expect(price.last()).toMatchObject({ data: 2, isStale: false })
    }),
)

test.each<[string, boolean, boolean[]]>([
  ['is not forced to refresh a current token', false, [false, false]],
  ['replaces an expired token from its cache', true, [false, false, true]],
])('[LQ29] a page %s, and keeps its connection', (_, isCached, expectedHints) =>
  playLive(
    auction,
    async ({ connect }) => {
      const hints: boolean[] = []
      const first = issue()
      const [client, network] = connect(0, {
        token({ forceRefresh }) {
          hints.push(forceRefresh)
          return isCached && !forceRefresh ? first : issue()
        },
      })
      const price = observe(client.price, 'a')
      await sleep(5.5 * minuteMs)
      expect([hints, network.connections, price.states.length]).toEqual([expectedHints, 1, 1])
    },
    { authenticate: verify },
  ),
)

test('[LQ29] a page that sends no further token keeps its access only while the previous one is valid', () =>
  simulate({ actors: [Lot], faults: false }, async app => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue()
    onTestFinished(() => warn.mockRestore())
    let isValid = true
    const tokens = ['ann']
    const live = serve(app, { api: auction, authenticate: () => (isValid ? { user: 'ann' } : undefined) })
    const client = live.client({ token: () => tokens.shift() ?? Promise.reject(new Error('offline')) })
    const price = observe(client.price, 'a')
    await stayAwake(5.5 * minuteMs)
    expect(price.states).toHaveLength(1)
    isValid = false
    await stayAwake(5 * minuteMs)
    await app.get(Lot, 'a').raise('bob')
    await sleep(1_000)
    expect(price.last()).toMatchObject({ data: 0, isStale: true })
  }))

test('[LQ29] connections that have opened together are checked at different times', () => {
  const seconds: number[] = []
  return playLive(
    auction,
    async ({ connect }) => {
      for (let count = 0; count < 60; count++) observe(connect()[0].whoami)
      await sleep(1_000)
      seconds.length = 0
      await sleep(5 * minuteMs)
      expect(seconds).toHaveLength(60)
      expect(new Set(seconds).size).toBeGreaterThan(25)
    },
    {
      authenticate() {
        seconds.push(Math.floor(Date.now() / 1_000))
        return { user: 'ann' }
      },
    },
  )
})

class Account {
  readonly user = 'ann'
  readonly #role: string

  constructor(role: string) {
    this.#role = role
  }

  get role(): string {
    return this.#role
  }
}

const stored = { user: 'ann', role: '' }

test.each<[string, (role: string) => LiveCaller & { role: string }]>([
  ['a new object', role => ({ user: 'ann', role })],
  ['the same object', role => Object.assign(stored, { role })],
  ['a private field', role => new Account(role)],
])('[LQ30] a new role in %s takes effect, and discards the unsent result of the old one', (_, callerOf) =>
  simulate({ actors: [Lot], faults: false }, async app => {
    let role = 'admin'
    const price = query({
      async run(db, caller: ReturnType<typeof callerOf>) {
        const mayRead = caller.role === 'admin'
        const { state } = await db.read(Lot, 'a')
        return mayRead ? state.price : 'hidden'
      },
    })
    const authenticate = () => sleep(1_000).then(() => callerOf(role))
    const seen = observe(serve(app, { api: { price }, authenticate }).client().price)
    await sleep(2_000)
    role = 'guest'
    await sleep(hourMs)
    await app.get(Lot, 'a').raise('bob')
    await sleep(3_000)
    expect(seen.states).toMatchObject([0, 'hidden'].map(data => ({ data, isStale: false })))
  }),
)

test('[LQ30] a query that reads expiresAt follows it', () =>
  playLive(
    { expiry: query({ run: (_, { expiresAt }) => Number(expiresAt) }) },
    async ({ connect }) => {
      const expiry = observe(connect(0, { token: 'ann' })[0].expiry)
      await sleep(25_000)
      expect(expiry.data()).toBeGreaterThan(Date.now())
    },
    { authenticate: () => ({ user: 'ann', expiresAt: Date.now() + 20_000 }) },
  ))
