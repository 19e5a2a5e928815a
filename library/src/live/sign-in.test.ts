import { expect, onTestFinished, test, vi } from 'vitest'
import { connectionOf, followSession } from '../browser/index.ts'
import type { Tabs } from '../browser/tabs.ts'
import { type LiveCaller, PublicError, query } from '../index.ts'
import { auction, observe, playLive, sleep } from './live.fixture.ts'

const role = query({ run: (_, caller: LiveCaller & { role?: string | undefined }) => caller.role })

function authenticate({ token = '' }) {
  const [user, role] = token.split(' ')
  return user ? { user, role, expiresAt: Date.now() + 20_000 } : undefined
}

test('[LQ26] a token is renewed on the open connection, despite a failure, and queries get the new caller', () =>
  playLive(
    { ...auction, role },
    async ({ connect }) => {
      const tokens = ['ann admin', ' rejected']
      const [client, network] = connect(0, { token: () => tokens.shift() ?? 'ann reader' })
      const [price, seen] = [observe(client.price, 'a'), observe(client.role)]
      await sleep(60_000)
      expect([network.connections, price.states.length]).toEqual([1, 1])
      expect(seen.states).toMatchObject([
        { data: 'admin', isStale: false },
        { data: 'reader', isStale: false },
      ])
    },
    { authenticate },
  ))

test('[LQ11, LQ26] a renewed token of another user starts a new connection, without the earlier results', () =>
  playLive(
    auction,
    async ({ connect }) => {
      const tokens = ['ann']
      const user = observe(connect(0, { token: () => tokens.shift() ?? 'bob' })[0].whoami)
      await sleep(15_000)
      expect([...new Set(user.states.map(({ data }) => data))]).toEqual(['ann', undefined, 'bob'])
    },
    { authenticate },
  ))

test('[LQ26] a connection without a token repeats its handshake', () =>
  playLive(
    auction,
    async ({ connect }) => {
      const [client, network] = connect()
      observe(client.whoami)
      await sleep(25_000)
      expect(network.connections).toBe(2)
    },
    { authenticate: () => authenticate({ token: 'cookie' }) },
  ))

test.each([
  [new Error('no session store'), { data: 0, isStale: true }, 'connected'],
  [new PublicError('banned'), { error: { message: 'banned' } }, 'signedOut'],
])('[LQ27] authenticate throws %s for a while', (error, during, status) => {
  let isFailing = false
  return playLive(
    auction,
    async ({ connect, endpoint }) => {
      const [client] = connect()
      const price = observe(client.price, 'a')
      await sleep(300)
      isFailing = true
      endpoint(0).disconnectAll()
      await sleep(10_000)
      expect(price.last()).toMatchObject(during)
      isFailing = false
      await sleep(10_000)
      expect(connectionOf(client).state().status).toBe(status)
    },
    { authenticate: () => (isFailing ? Promise.reject(error) : { user: 'u' }) },
  )
})

test.each(['a mutation', 'a read', 'a return to the page', 'a new token'])(
  '[LQ27] a signed-out client reconnects only after %s',
  cause =>
    playLive(
      auction,
      async ({ connect }) => {
        let token = ' rejected'
        const [client, network] = connect(0, { token: () => token })
        const user = observe(client.whoami)
        await sleep(60_000)
        expect([network.connections, connectionOf(client).state()]).toMatchObject([
          2,
          { status: 'signedOut', error: { code: 'UNAUTHENTICATED' } },
        ])
        token = 'ann'
        if (cause === 'a mutation') await client.raise('a')
        if (cause === 'a return to the page') network.resume?.()
        if (cause === 'a read') await client.whoami.read()
        await sleep(cause === 'a new token' ? 9_000 : 100)
        expect([network.connections, user.data()]).toEqual([3, 'ann'])
      },
      { authenticate },
    ),
)

test('[LQ27] mutations end a backoff, once a second', () =>
  playLive(auction, async ({ connect }) => {
    const [client, network] = connect()
    network.carry = async () => false
    observe(client.whoami)
    await sleep(60_000)
    const [before, calls] = [network.connections, [] as unknown[]]
    for (let count = 0; count < 50; count++) await sleep(100).then(() => calls.push(client.raise('a')))
    expect(network.connections - before).toBeOneOf([4, 5, 6])
    expect(connectionOf(client).state()).toMatchObject({ status: 'connecting', pendingMutations: 50 })
    network.carry = async () => true
    await Promise.all(calls)
  }))

test('[LQ27] the error of a token function is in the state of the connection, and once in the console', () =>
  playLive(auction, async ({ connect }) => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue()
    onTestFinished(() => warn.mockRestore())
    const cause = new Error('login_required')
    const [client] = connect(0, { token: () => Promise.reject(cause) })
    observe(client.whoami)
    await sleep(20_000)
    expect(connectionOf(client).state().error?.cause).toBe(cause)
    expect(warn.mock.calls).toEqual([[expect.any(String), cause]])
  }))

test('[LQ27] a client stops reconnecting if each of its new tokens is rejected', () =>
  playLive(
    auction,
    async ({ connect }) => {
      const [client, network] = connect(0, { token: () => ` ${Math.random()}` })
      observe(client.whoami)
      await sleep(60_000)
      expect(network.connections).toBe(3)
    },
    { authenticate },
  ))

test('[LQ27] an outage of the session store forces a refresh of the token at most every ten seconds', () =>
  playLive(
    auction,
    async ({ connect }) => {
      const token = vi.fn((_hint: { forceRefresh: boolean }) => 'ann')
      const [client, network] = connect(0, { token })
      const calls = []
      for (let second = 0; second < 25; second++) {
        calls.push(client.raise('a').catch(({ code }) => code))
        await sleep(1_000)
      }
      expect(network.connections).toBeGreaterThan(15)
      expect([2, 3]).toContain(token.mock.calls.filter(([{ forceRefresh }]) => forceRefresh).length)
      expect(new Set(await Promise.all(calls))).toEqual(new Set(['UNAVAILABLE']))
    },
    { authenticate: () => Promise.reject(new Error('no session store')) },
  ))

/** Each call of the result opens another tab of one browser. */
function browser(): () => Tabs {
  const listeners = new Map<Tabs, (message: string) => void>()
  return () => {
    const tab: Tabs = {
      focusPeriod: () => 0,
      post(message) {
        for (const [other, listener] of listeners) if (other !== tab) setTimeout(listener, 0, message)
      },
      listen(listener) {
        listeners.set(tab, listener)
        return () => listeners.delete(tab)
      },
    }
    return tab
  }
}

test.each([
  ['$reconnect', 'bob'],
  ['$reconnect', ''],
  ['a new page', 'bob'],
  ['a new page', ''],
])('[LQ61] after %s as "%s", another tab neither reads nor mutates as the previous user', (cause, next) =>
  playLive(
    auction,
    async ({ connect }) => {
      let cookie = 'ann'
      const newTab = browser()
      const open = () => connect(0, { token: () => cookie }, newTab())[0]
      const [first, second] = [open(), open()]
      const user = observe(second.whoami)
      await sleep(100)
      cookie = next
      if (cause === '$reconnect') first.$reconnect()
      else observe(open().whoami)
      await sleep(2_000)
      expect(user.data()).toBe(next || undefined)
      expect(await second.raise('a').catch(({ code }) => code)).toBe(next ? 1 : 'UNAUTHENTICATED')
    },
    { authenticate },
  ),
)

test.each([true, false])(
  '[LQ6, LQ61] mutations that are queued in another tab never run as the next user (was connected: %s)',
  wasConnected =>
    playLive(
      auction,
      async ({ connect }) => {
        let cookie = 'ann'
        const newTab = browser()
        const open = () => connect(0, { token: () => cookie }, newTab())
        const [[first], [second, network]] = [open(), open()]
        network.carry = async () => wasConnected
        const user = observe(second.whoami)
        await sleep(100)
        network.carry = async () => false
        const raise = () => second.raise('a').catch(({ code }) => code)
        const calls = [raise()]
        await sleep(100)
        cookie = 'bob'
        first.$reconnect()
        await sleep(100)
        expect(user.data()).toBeUndefined()
        if (wasConnected) calls.push(raise())
        network.carry = async () => true
        expect(new Set(await Promise.all(calls))).toEqual(new Set(['UNAUTHENTICATED']))
        expect(await second.price.read('a')).toBe(0)
      },
      { authenticate },
    ),
)

test.each([
  { focus: 'kept', isReachable: false, isConstant: false, outcome: 1 },
  { focus: 'lost', isReachable: false, isConstant: false, outcome: 'UNAVAILABLE' },
  { focus: 'absent', isReachable: false, isConstant: false, outcome: 'UNAVAILABLE' },
  { focus: 'absent', isReachable: true, isConstant: false, outcome: 1 },
  { focus: 'lost', isReachable: false, isConstant: true, outcome: 1 },
])(
  '[LQ6, LQ61] the first mutation of a tab whose focus is $focus (reachable: $isReachable, constant token: $isConstant): $outcome',
  ({ focus, isReachable, isConstant, outcome }) =>
    playLive(
      auction,
      async ({ connect }) => {
        let [cookie, period] = ['ann', 0]
        const tab = { ...browser()(), focusPeriod: () => (focus === 'absent' ? ++period : period) }
        const [client, network] = connect(0, { token: isConstant ? cookie : () => cookie }, tab)
        network.carry = async () => isReachable
        const call = client.raise('a').catch(error => (error.mayHaveTakenEffect ? 'in doubt' : error.code))
        await sleep(2_000)
        // The user signs in through a redirect in another tab, which never creates a client.
        if (focus !== 'kept') [cookie, period] = ['bob', period + 1]
        network.carry = async () => true
        expect(await call).toBe(outcome)
        expect(await client.raise('a')).toBe(outcome === 1 ? 2 : 1)
      },
      { authenticate },
    ),
)

test.each([
  ['ann', 1],
  ['bob', 'UNAUTHENTICATED'],
])(
  '[LQ61] a tab of %s connects during the first handshake of a background tab of ann: %s',
  (other, outcome) =>
    playLive(
      auction,
      async ({ connect }) => {
        let [cookie, period] = ['ann', 0]
        const newTab = browser()
        const tab = Object.assign(newTab(), { focusPeriod: () => ++period })
        const [client, network] = connect(0, { token: () => cookie }, tab)
        network.carry = () => sleep(1_000).then(() => true)
        const user = observe(client.whoami)
        const call = client.raise('a').catch(({ code }) => code)
        await sleep(100)
        cookie = other
        observe(connect(0, { token: () => cookie }, newTab())[0].whoami)
        expect(await call).toBe(outcome)
        await sleep(10_000)
        expect(user.data()).toBe(other)
      },
      { authenticate },
    ),
)

test.each([
  ['ann', 1],
  ['', 'UNAUTHENTICATED'],
])(
  '[LQ61] a background tab refreshes a rejected token for its first mutation, and gets "%s": %s',
  (fresh, outcome) =>
    playLive(
      auction,
      async ({ connect }) => {
        let period = 0
        const tab = { ...browser()(), focusPeriod: () => ++period }
        const [client] = connect(0, { token: ({ forceRefresh }) => (forceRefresh ? fresh : ' expired') }, tab)
        expect(await client.raise('a').catch(({ code }) => code)).toBe(outcome)
      },
      { authenticate },
    ),
)

test.each([
  ['kept', 1],
  ['lost', 'UNAVAILABLE'],
])(
  '[LQ6, LQ61] a first mutation is called during a backoff, and the focus is %s before the next attempt: %s',
  (focus, outcome) =>
    playLive(
      auction,
      async ({ connect }) => {
        let [cookie, period] = ['ann', 0]
        const tab = { ...browser()(), focusPeriod: () => period }
        const [client, network] = connect(0, { token: () => cookie }, tab)
        network.carry = async () => false
        observe(client.whoami)
        while (connectionOf(client).state().error === undefined) await sleep(1)
        const call = client.raise('a').catch(({ code }) => code)
        if (focus === 'lost') [cookie, period] = ['bob', 1]
        network.carry = async () => true
        expect(await call).toBe(outcome)
      },
      { authenticate },
    ),
)

test('[LQ6, LQ61] a first attempt that starts long after the call does not send the mutation of a tab that the user has left', () =>
  playLive(
    auction,
    async ({ connect }) => {
      let [cookie, period] = ['ann', 0]
      const tab = { ...browser()(), focusPeriod: () => period }
      const [client] = connect(0, { token: () => sleep(14_000).then(() => cookie) }, tab)
      observe(client.whoami)
      // The second attempt has started, and allows the token function 16 s.
      await sleep(10_000)
      const call = client.raise('a').catch(({ code }) => code)
      period++
      await sleep(10_000)
      cookie = 'bob'
      expect(await call).toBe('UNAVAILABLE')
    },
    { authenticate },
  ))

test('[LQ61] a tab follows a return to its user during its handshake as another one', () =>
  playLive(
    auction,
    async ({ connect }) => {
      let cookie = 'ann'
      const newTab = browser()
      const open = () => connect(0, { token: () => cookie }, newTab())
      const [client, network] = open()
      const user = observe(client.whoami)
      await sleep(100)
      network.carry = () => sleep(1_000).then(() => true)
      for (const next of ['bob', 'ann']) {
        cookie = next
        observe(open()[0].whoami)
        await sleep(200)
      }
      await sleep(9_000)
      expect(user.data()).toBe('ann')
    },
    { authenticate },
  ))

test.each([
  ['ann', 1],
  ['bob', 'UNAUTHENTICATED'],
])('[LQ6, LQ61] with followSession, the first mutation of ann meets the cookie of %s: %s', (next, outcome) =>
  playLive(
    auction,
    async ({ connect }) => {
      let cookie = 'ann'
      const [client, network] = connect(0, { token: () => cookie })
      const listeners: ((session: object) => void)[] = []
      const session = { get: () => ({}), set() {}, listen: listeners.push.bind(listeners) }
      const notify = () => sleep(500).then(() => listeners[0]?.({ data: { user: { id: cookie } } }))
      Object(followSession(client)).getActions(undefined, { atoms: { session }, notify })
      notify()
      await sleep(1_000)
      network.carry = async () => false
      const call = client.raise('a').catch(({ code }) => code)
      await sleep(2_000)
      cookie = next
      network.carry = async () => true
      expect(await call).toBe(outcome)
      expect(await client.raise('a')).toBe(outcome === 1 ? 2 : 1)
    },
    { authenticate },
  ),
)

test('[LQ61] followSession reads the session again when the server has ended it', () =>
  playLive(
    auction,
    async ({ connect, endpoint }) => {
      let cookie = 'ann'
      const [client] = connect(0, { token: () => cookie })
      const notify = vi.fn()
      Object(followSession(client)).getActions(undefined, { atoms: { session: { listen() {} } }, notify })
      observe(client.whoami)
      await sleep(1_000)
      expect(notify).not.toHaveBeenCalled()
      cookie = ''
      endpoint(0).revoke('ann')
      await sleep(10_000)
      expect(notify).toHaveBeenCalledOnce()
    },
    { authenticate },
  ))

test('[LQ61] a new tab does not disturb one of the same user, and only once one of another user', () =>
  playLive(auction, async ({ connect }) => {
    const newTab = browser()
    const [client, network] = connect(0, { token: 'ann' }, newTab())
    const user = observe(client.whoami)
    for (const token of ['ann', 'bob']) {
      await sleep(1_000)
      observe(connect(0, { token }, newTab())[0].whoami)
      await sleep(10_000)
      expect(network.connections).toBe(token === 'ann' ? 1 : 2)
    }
    expect(new Set(user.states.map(({ data }) => data))).toEqual(new Set(['ann']))
  }))
