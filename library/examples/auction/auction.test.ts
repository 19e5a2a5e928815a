/** Tests the API through the same client as the page uses, in virtual time. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Application, type LiveRequest, serve, simulate } from 'synod'
import { authActors } from 'synod/better-auth'
import { type LiveClient, LiveError } from 'synod/browser'
import { expect, test } from 'vitest'
import { Lot, Payment } from './actors.ts'
import { api } from './api.ts'
import { authOptions, createAuth } from './auth.ts'
import { mockCharges } from './mock-payments.ts'

type Client = LiveClient<typeof api>

const options = { actors: [Lot], runs: [Payment] }
const offer = { title: 'Atlas', category: 'Books', minutes: 1 } as const
const closed = { category: 'Books', isOpen: false, limit: 10 } as const

/** Better Auth checks cookies with asynchronous cryptography, whose timing a seed does not determine. */
function mockAuthenticate({ token = '' }: LiveRequest) {
  return { user: token, name: token, expiresAt: Date.now() + 20_000 }
}

function signIn(app: Application, user: string): Client {
  return serve(app, { api, authenticate: mockAuthenticate }).client({ token: user, timeoutMs: 600_000 })
}

function untilPaid(client: Client): Promise<void> {
  return new Promise(resolve =>
    client.lots.subscribe(closed, ({ data }) => data?.[0]?.state.status === 'paid' && resolve()),
  )
}

test('under faults, each accepted bid counts once, and the winner pays once', { timeout: 600_000 }, () =>
  simulate({ ...options, seeds: Number(process.env.SEEDS ?? 10) }, async app => {
    mockCharges.clear()
    const seller = signIn(app, 'sue')
    const id = await seller.sell(offer)
    const accepted: { user: string; amount: number }[] = []
    const compete = async (user: string): Promise<void> => {
      const client = signIn(app, user)
      for (let amount = 10; amount <= 100; amount += 10) {
        try {
          await client.bid({ id, amount })
          accepted.push({ user, amount })
        } catch (error) {
          if (!(error instanceof LiveError && error.code === 'REJECTED')) throw error
        }
      }
      client.$close()
    }
    await Promise.all([compete('ann'), compete('bob'), untilPaid(seller)])
    const [best] = accepted.toSorted((a, b) => b.amount - a.amount)
    expect(await seller.lots.read(closed)).toMatchObject([
      { state: { bids: accepted.length, leader: best?.user } },
    ])
    expect([...mockCharges.values()]).toEqual([best])
    seller.$close()
  }),
)

test('a lot rejects invalid bids, and closes without a bid or a payment', () =>
  simulate({ ...options, faults: false }, async app => {
    const [sue, ann] = [signIn(app, 'sue'), signIn(app, 'ann')]
    const id = await sue.sell(offer)
    await sue.sell({ ...offer, minutes: 2 })
    await ann.bid({ id, amount: 2_000 })
    await expect(ann.bid({ id, amount: 2_000 })).rejects.toThrow('Bid more than $2000.')
    await expect(sue.bid({ id, amount: 3_000 })).rejects.toThrow('your own lot')
    await sleep(130_000)
    await expect(ann.bid({ id, amount: 3_000 })).rejects.toThrow('closed')
    expect((await ann.lots.read(closed)).map(({ state }) => state.status)).toEqual(['unsold', 'unpaid'])
  }))

test.each([
  [
    'declines',
    2_000,
    'unpaid',
    { phase: 'failed', failure: { message: expect.stringContaining('declined') } },
  ],
  ['fails', 503, 'paid', { phase: 'completed' }],
  ['hangs', 504, 'paid', { phase: 'completed' }],
])('if the provider %s, the winner pays at most once', (_, amount, status, run) =>
  simulate({ ...options, faults: false }, async app => {
    mockCharges.clear()
    const [sue, ann] = [signIn(app, 'sue'), signIn(app, 'ann')]
    const id = await sue.sell(offer)
    await ann.bid({ id, amount })
    await sleep(90_000)
    expect(await ann.myLots.read({ relation: 'won' })).toMatchObject([{ key: id, state: { status } }])
    expect(await app.sagas.status(Payment, id)).toMatchObject(run)
    expect([...mockCharges.values()]).toEqual(status === 'paid' ? [{ user: 'ann', amount }] : [])
  }),
)

test('a payment that is cancelled while the provider hangs is refunded', () =>
  simulate({ ...options, faults: false }, async app => {
    mockCharges.clear()
    const id = await signIn(app, 'sue').sell(offer)
    await signIn(app, 'ann').bid({ id, amount: 504 })
    await sleep(65_000)
    expect(mockCharges.size).toBe(1)
    await app.sagas.cancel(Payment, id)
    await sleep(30_000)
    expect([mockCharges.size, (await app.read(Lot, id)).state.status]).toEqual([0, 'unpaid'])
  }))

test('a session cookie identifies its user until it expires', () =>
  simulate({ actors: authActors(authOptions), faults: false }, async app => {
    // A simulation does not wait for real work that is as slow as scrypt.
    const password = { hash: async (text: string) => text }
    const { auth, authenticate } = createAuth(app, {
      baseURL: 'http://127.0.0.1:3000',
      emailAndPassword: { enabled: true, password },
      session: { expiresIn: 60 },
    })
    const body = { name: 'Ann', email: 'ann@example.com', password: 'a long password' }
    const { headers, response } = await auth.api.signUpEmail({ body, returnHeaders: true })
    const [cookie = ''] = headers.getSetCookie().map(text => text.split(';')[0])
    expect(await authenticate({ headers: { cookie } })).toMatchObject({ user: response.user.id, name: 'Ann' })
    expect(await authenticate({ headers: { cookie: cookie.replace('=', '=x') } })).toBeUndefined()
    await sleep(61_000)
    expect(await authenticate({ headers: { cookie } })).toBeUndefined()
  }))
