import type { AddressInfo } from 'node:net'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { gateway, type Reply } from '../gateway.fixture.ts'
import { answersIn, exchange } from '../http/raw-client.fixture.ts'
import { createNodeServer } from '../http/server.ts'

const transaction = { id: { session: 's', sequence: 1 }, keyspace: 'orders', key: '7' }
const replies: Readonly<Record<string, Reply>> = {
  paid: { status: 'ok', body: 'order paid is paid', transaction },
  created: { status: 'ok', body: { order_id: 'ü' } },
  poor: { status: 'refused', code: 'credit', detail: 'user 7 has too little credit' } as Reply,
  doubtful: { status: 'unknown', detail: 'no answer', transaction },
  busy: { status: 'overloaded', detail: 'too many requests' },
  late: { status: 'unavailable', detail: 'no leader' },
}
const reply = ({ order, user }: { readonly order?: string; readonly user?: string }): Reply =>
  order === 'broken'
    ? ({ status: 'ok', body: 1n } as unknown as Reply)
    : (replies[order ?? user ?? ''] ?? { status: 'ok', body: 'done' })

const defects: Error[] = []
const doorOf = (name: string) => ({
  name,
  ...gateway(reply, undefined, undefined, error => defects.push(error)),
  door: createNodeServer('n1', { admin: 'admin', isShopOpen: true }),
})
const own = doorOf('with')
const doors = [own, doorOf('without')]
/** Requests that the framework served. */
const served: string[] = []

beforeAll(async () => {
  for (const { name, app, direct, door } of doors) {
    await door.listen('127.0.0.1', 0)
    const fetch = (request: Request, env: object) => {
      if (name === 'with') served.push(new URL(request.url).pathname)
      return app.fetch(request, env)
    }
    door.serve(fetch, { direct: name === 'with' ? direct : undefined })
  }
})
afterEach(() => expect(defects).toEqual([]))
afterAll(() => {
  for (const { door } of doors) {
    door.server.close()
    door.server.closeAllConnections()
  }
})

const traceparent = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'

/** What the client and the actors get, and what is recorded. */
async function seen(path: string, init: RequestInit) {
  const all = []
  for (const { door, asked, ended } of doors) {
    asked.length = 0
    ended.length = 0
    const { port } = door.server.address() as AddressInfo
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST', ...init })
    const headers = Object.fromEntries(response.headers)
    const span = headers.traceparent?.split('-')[2]
    delete headers.date
    all.push({
      status: response.status,
      headers: { ...headers, traceparent: headers.traceparent?.replace(span ?? '', 'span') },
      body: await response.text(),
      asked: structuredClone(asked),
      ended: ended.map(({ beganMs, endedMs, event, span, ...rest }) => rest),
    })
  }
  return all
}

test.each([
  '/orders/checkout/paid',
  '/orders/create/created',
  '/orders/checkout/poor',
  '/orders/checkout/doubtful',
  '/orders/checkout/busy',
  '/orders/checkout/late',
  '/orders/addItem/7/apple/3',
  '/orders/addItem/7/apple',
  '/stock/item/create/5',
  '/stock/subtract/apple/5',
  '/payment/create_user',
  '/payment/pay/7/5',
  '/payment/pay/7/8/5',
  '/payment/status/7/8',
  '/payment/batch_init/10/5/mine~',
])('POST %s is answered as by the framework, without it', async path => {
  served.length = 0
  const [direct, framework] = await seen(path, { headers: { traceparent, 'user-agent': 'curl/8.5.0' } })
  expect(served).toEqual([])
  expect(direct).toEqual(framework)
  expect(direct?.asked).toHaveLength(1)
  expect(direct?.ended).toHaveLength(1)
})

test.each<[what: string, path: string, init: RequestInit]>([
  ['a bad amount', '/stock/add/apple/-1', {}],
  ['an encoded id', '/orders/checkout/%37', {}],
  ['an unknown route', '/orders/pay/7', {}],
  ['a query', '/orders/checkout/7?now', {}],
  ['a body', '/orders/checkout/7', { body: '{}' }],
  ['an Idempotency-Key', '/orders/checkout/7', { headers: { 'idempotency-key': 'once', traceparent } }],
  ['another method', '/orders/checkout/7', { method: 'PUT' }],
])('%s is left to the framework', async (_, path, init) => {
  served.length = 0
  const [direct, framework] = await seen(path, { ...init, headers: { traceparent, ...init.headers } })
  expect(served).toHaveLength(1)
  expect(direct).toEqual(framework)
})

test('a path with dots to resolve is left to the framework', async () => {
  served.length = 0
  const { port } = own.door.server.address() as AddressInfo
  const request = 'POST /orders/find/../checkout/7 HTTP/1.1\r\nHost: n1\r\nConnection: close\r\n\r\n'
  expect(answersIn(await exchange(port, request))).toEqual([{ status: 200, body: 'done' }])
  expect(served).toEqual(['/orders/checkout/7'])
})

test('an answer that cannot be written is a defect of its own request, not of the node', async () => {
  served.length = 0
  const [direct, framework] = await seen('/orders/checkout/broken', { headers: { traceparent } })
  expect(served).toEqual([])
  expect(direct?.status).toBe(500)
  expect(defects.splice(0)).toEqual([expect.any(TypeError), expect.any(TypeError)])
  expect(direct).toEqual(framework)
})
