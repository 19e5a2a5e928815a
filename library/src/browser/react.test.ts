/** Runs the hook in React, with the real client and a scripted server. */
import { act, createElement, StrictMode } from 'react'
import { createRoot, hydrateRoot, type Root } from 'react-dom/client'
import { renderToString } from 'react-dom/server'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { clientOver } from './client.ts'
import type { Transport } from './connection.ts'
import { withOptimisticUpdate } from './extensions.ts'
import {
  type ClientMessage,
  encode,
  type MutateRequest,
  type ServerMessage,
  type SubscribeRequest,
} from './protocol.ts'
import { type UseQueryOptions, useConnection, useFailedMutations, useMutation, useQuery } from './react.ts'
import { idle, type LiveClient, loading, type QueryState } from './types.ts'

interface Api {
  readonly price: { kind: 'query'; '~types': { args: { lot: string }; result: number } }
  readonly bid: { kind: 'mutation'; '~types': { args: undefined; result: number } }
}

let client: LiveClient<Api>
let root: Root
let sent: ClientMessage[]
let rendered: QueryState<number>[]
let deliver: ((text: string) => void) | undefined

const container = (): never =>
  Object.assign(new EventTarget(), {
    nodeType: 1,
    tagName: 'div',
    ownerDocument: null,
    firstChild: null,
  }) as never

beforeEach(() => {
  sent = []
  rendered = []
  deliver = undefined
  const open: Transport['open'] = (_hello, onText) => {
    deliver = onText
    return { send: text => sent.push(JSON.parse(text)), close: () => undefined }
  }
  client = clientOver({ open, isReliable: true }, {})
  // The component renders no elements, so React needs only this much of a DOM.
  vi.stubGlobal('window', { HTMLIFrameElement: class {} })
  vi.stubGlobal('IS_REACT_ACT_ENVIRONMENT', true)
  root = createRoot(container())
})
afterEach(async () => {
  await act(async () => root.unmount())
  client.$close()
  vi.unstubAllGlobals()
})

function Price({ lot, ...options }: { readonly lot: string } & UseQueryOptions<number>): null {
  rendered.push(useQuery(client.price, { lot }, options))
  return null
}

async function render(lot: string, options?: UseQueryOptions<number>): Promise<void> {
  await act(async () =>
    root.render(createElement(StrictMode, null, createElement(Price, { lot, ...options }))),
  )
}

async function receive(message: ServerMessage): Promise<void> {
  await act(async () => deliver?.(encode(message)))
}

function welcome(user: string): Promise<void> {
  return receive({
    type: 'welcome',
    revision: 2,
    user,
    atMs: 0,
    keysExpireAt: 0,
    maxMessageBytes: 1_000,
    maxSubscriptions: 10,
    maxMutations: 10,
  })
}

function respond(lot: string, data: number): Promise<void> {
  const request = sent
    .filter(one => one.type === 'subscribe')
    .findLast(({ args }) => args === encode({ lot }))
  return receive({
    type: 'result',
    id: request?.id ?? expect.unreachable(),
    isStale: false,
    outcome: { data },
  })
}

async function load(lot: string, data: number, options?: UseQueryOptions<number>): Promise<void> {
  await render(lot, options)
  await welcome('ann')
  await respond(lot, data)
  expect(rendered.splice(0).at(-1)).toEqual({ data, isLoading: false, isStale: false })
}

const sentTypes = (): string[] => sent.map(({ type }) => type)
const renderedData = (): unknown[] => [...new Set(rendered.map(({ data }) => data))]
const keep = { keepPreviousData: true }

test('on an open connection, strict mode and equal arguments send one subscribe', async () => {
  client.price.subscribe({ lot: 'other' }, () => undefined)
  await act(async () => undefined)
  await welcome('ann')
  expect(sent.splice(0)).toHaveLength(1)
  await render('a')
  await render('a')
  expect(sentTypes()).toEqual(['subscribe'])
  await act(async () => root.render(null))
  expect(sentTypes()).toEqual(['subscribe', 'unsubscribe'])
})

test('changed arguments replace the subscription, and never render the previous result', async () => {
  await load('a', 1)
  await render('b')
  await respond('b', 2)
  expect(sentTypes()).toEqual(['subscribe', 'unsubscribe', 'subscribe'])
  expect(renderedData()).toEqual([undefined, 2])
})

test('a disabled query has neither a subscription nor previous data', async () => {
  await render('a', { ...keep, enabled: false })
  expect(deliver).toBeUndefined()
  await load('a', 1, keep)
  await render('a', { ...keep, enabled: false })
  expect(sentTypes()).toEqual(['subscribe', 'unsubscribe'])
  await render('b', keep)
  expect(renderedData()).toEqual([undefined])
})

test('keepPreviousData shows the last result until the latest arguments have loaded', async () => {
  await load('a', 1, keep)
  await render('b', keep)
  await render('c', keep)
  for (const state of rendered) expect(state).toEqual({ data: 1, isLoading: true, isStale: false })
  await respond('c', 3)
  expect(rendered.at(-1)).toEqual({ data: 3, isLoading: false, isStale: false })
  expect(sentTypes()).toEqual(['subscribe', 'subscribe', 'unsubscribe', 'subscribe', 'unsubscribe'])
})

test.each([
  ['a', '$reconnect'],
  ['b', '$reconnect'],
  ['a', 'welcome'],
  ['b', 'welcome'],
])('[LQ11] keepPreviousData keeps nothing of the previous user: lot %s, then %s', async (lot, cause) => {
  await load('a', 1, keep)
  await render(lot, keep)
  rendered = []
  await (cause === 'welcome' ? welcome('bob') : act(async () => client.$reconnect()))
  await render('c', keep)
  expect(renderedData()).toEqual([undefined])
})

test('on the server, the hook renders the loading state, and opens no connection', async () => {
  await act(async () => renderToString(createElement(Price, { lot: 'a', ...keep })))
  expect(rendered).toEqual([loading])
  expect(deliver).toBeUndefined()
})

test('initial data is rendered on the server, and until the first result, but not for other arguments', async () => {
  await act(async () => renderToString(createElement(Price, { lot: 'a', initialData: 5 })))
  await render('a', { initialData: 5 })
  await welcome('ann')
  expect(rendered[0]).toEqual({ data: 5, isLoading: false, isStale: false })
  await respond('a', 6)
  await render('b', { initialData: 5 })
  await render('a', { initialData: 5 })
  expect(rendered.at(-1)).toEqual(loading)
  await render('c', { initialData: 7 })
  expect(renderedData().slice(0, 3)).toEqual([5, 6, undefined])
  expect(rendered.at(-1)?.data).toBe(7)
})

function Page({ seen }: { readonly seen: object[] }): null {
  seen.push({
    ...useQuery(client.price, { lot: 'a' }, { ...keep, initialData: 5 }),
    ...useConnection(client),
  })
  return null
}

test.each([
  ['nothing', () => undefined, 5],
  ['a live result', () => load('a', 6), 6],
  [
    'an earlier mount',
    () => load('a', 6, { initialData: 5 }).then(() => act(async () => root.render(null))),
    undefined,
  ],
  ['a change of the user', () => load('a', 6).then(() => welcome('bob')), undefined],
  ['$reconnect', () => client.$reconnect(), undefined],
  ['$close', () => client.$close(), undefined],
])(
  "[LQ19] hydration repeats the server's render after %s, and then shows the client's state",
  async (_, before, shown) => {
    const seen: { readonly data: unknown }[] = []
    renderToString(createElement(Page, { seen }))
    await act(async () => undefined)
    await before()
    renderToString(createElement(Page, { seen }))
    const hydrated = await act(async () => hydrateRoot(container(), createElement(Page, { seen })))
    await act(async () => hydrated.unmount())
    expect(seen.slice(0, 3)).toEqual(Array(3).fill({ data: 5, isLoading: false, isStale: false, ...idle }))
    expect(seen.at(-1)?.data).toBe(shown)
  },
)

test('React before 18 can import the hooks, which then name the version that they need', async () => {
  vi.doMock('react', async original => ({
    ...(await original<object>()),
    version: '17.0.2',
    useSyncExternalStore: undefined,
  }))
  vi.resetModules()
  onTestFinished(() => vi.doUnmock('react'))
  const hooks = await import('./react.ts')
  expect(() => hooks.useConnection(client)).toThrow('synod/react needs React 18 or later, and this is 17.0.2')
})

test('[LQ24] an optimistic update applies to initial data', async () => {
  await render('a', { initialData: 5 })
  const bid = withOptimisticUpdate(client.bid, store => store.updateAll(client.price, price => price + 1))
  await act(async () => void Promise.allSettled([bid()]))
  expect(renderedData()).toEqual([5, 6])
})

test('[LQ19] initial data gives way to all live results at once, or is marked stale', async () => {
  const lots = ['a', 'b', 'c']
  const states = () => lots.map(lot => client.price.state({ lot }))
  await act(async () => root.render(lots.map(lot => createElement(Price, { key: lot, lot, initialData: 5 }))))
  await welcome('ann')
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  await respond('a', 6)
  await respond('b', 7)
  expect(states()).toMatchObject(Array(3).fill({ data: 5, isStale: false }))
  await act(async () => vi.advanceTimersByTime(1_000))
  expect(states()).toMatchObject([
    { data: 6, isStale: false },
    { data: 7, isStale: false },
    { data: 5, isStale: true },
  ])
})

test('a component that mounts again shows only initial data that is new', async () => {
  await load('a', 6, { initialData: 5 })
  for (const initialData of [5, 7]) {
    await act(async () => root.render(null))
    await render('a', { initialData })
  }
  expect(renderedData()).toEqual([undefined, 7])
})

test.each([
  ['nothing', () => undefined, 5],
  ['a mutation', () => void Promise.allSettled([client.bid()]), undefined],
  ['a later result', () => render('a').then(() => respond('a', 6)), undefined],
])(
  '[LQ19] a component that mounts again shows unchanged initial data only if nothing has happened: %s',
  async (_, between, shown) => {
    await load('a', 5, { initialData: 5 })
    await act(async () => root.render(null))
    await between()
    await act(async () => root.render(null))
    rendered.length = 0
    await render('a', { initialData: 5 })
    expect(renderedData()).toEqual([shown])
  },
)

test.each([
  ['a sequence query that fails', { error: { code: 'LIMIT_EXCEEDED', message: '' } }, false],
  ['a query that is always stale', { data: 0 }, true],
] as const)(
  '[LQ24] with %s, the response replaces an optimistic update by the result',
  async (_, outcome, isStale) => {
    await load('a', 1)
    await act(
      async () =>
        void withOptimisticUpdate(client.bid, store => store.updateAll(client.price, price => price + 1))(),
    )
    const [price, sequence, { key }] = sent as [SubscribeRequest, SubscribeRequest, MutateRequest]
    await receive({ type: 'result', id: sequence.id, isStale: false, outcome })
    await receive({ type: 'result', id: price.id, isStale, outcome: { data: 500 } })
    await receive({ type: 'response', key, outcome: {}, isReflected: isStale })
    expect(renderedData()).toEqual([2, 500])
  },
)

test('[LQ11] initial data ends with its user', async () => {
  await render('a', { initialData: 5 })
  await act(async () => client.$reconnect())
  expect(rendered.at(-1)).toEqual(loading)
})

function Status({ seen }: { readonly seen: Set<string> }): null {
  useQuery(client.price, { lot: 'a' })
  seen.add(useConnection(client).status)
  return null
}

test('useConnection follows the connection', async () => {
  const seen = new Set<string>()
  await act(async () => root.render(createElement(Status, { seen })))
  await welcome('ann')
  await act(async () => client.$close())
  expect([...seen]).toEqual(['idle', 'connecting', 'connected', 'closed'])
})

test('a client sends its mutations without waiting for their responses', async () => {
  await act(async () => void Promise.allSettled([client.bid(), client.bid(), client.bid()]))
  await welcome('ann')
  expect(sentTypes()).toEqual(Array(3).fill('mutate'))
})

test('a failure is listed only if its component is gone, and only for a list that has seen the call', async () => {
  const calls = new Map<string, PromiseWithResolvers<void>>()
  const mutation = (lot: string) => calls.set(lot, Promise.withResolvers()).get(lot)?.promise as Promise<void>
  const fail = (lot: string) => act(async () => calls.get(lot)?.reject(new Error(lot)))
  let bid = mutation
  let failures: ReturnType<typeof useFailedMutations<[string]>> = []
  function Card(): null {
    bid = useMutation(mutation)
    return null
  }
  function Page({ hasCard }: { hasCard: boolean }) {
    failures = useFailedMutations(mutation)
    return hasCard && createElement(Card)
  }
  const show = (key: string, hasCard: boolean) =>
    act(async () => root.render(createElement(StrictMode, null, createElement(Page, { key, hasCard }))))
  await show('ann', true)
  const outcomes = Promise.allSettled(['shown', 'lost', 'private'].map(lot => bid(lot)))
  await fail('shown')
  await show('ann', false)
  await fail('lost')
  expect(failures).toMatchObject([{ args: 'lost', error: { message: 'lost' } }])
  await act(async () => failures[0]?.dismiss())
  expect(failures).toEqual([])
  await show('bob', false)
  await fail('private')
  expect([failures, (await outcomes).map(({ status }) => status)]).toEqual([[], Array(3).fill('rejected')])
})
