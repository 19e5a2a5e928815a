/** The forwarder between real sockets, with backends that behave as each test defines. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type RequestListener, request, type Server } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterEach, expect, test, vi } from 'vitest'
import { problemText } from '../gateway/problem.ts'
import { createHttpServer } from '../http/http-server.ts'
import { Backends, type Health } from './backends.ts'
import { Forwarder, type ForwarderOptions } from './forwarder.ts'

const servers: Server[] = []
afterEach(() => {
  vi.restoreAllMocks()
  vi.useRealTimers()
  for (const server of servers.splice(0)) server.close().closeAllConnections()
})

async function listening(server: Server) {
  servers.push(server)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

const ok: RequestListener = (_request, response) => response.end('ok')
const hang: RequestListener = () => vi.advanceTimersByTime(605_000)
const crash: RequestListener = ({ socket }) => socket.destroy()
const rejecting =
  (type: 'unavailable' | 'overloaded'): RequestListener =>
  (_request, response) => {
    response.statusCode = 503
    response
      .setHeader('Content-Type', 'application/problem+json')
      .end(problemText(503, type, 'from the node'))
  }

/** The first backend is tried first, because the others are degraded. A `closed` one refuses connections. */
async function forwarding(
  behaviours: readonly (RequestListener | 'closed')[],
  options: Partial<ForwarderOptions> = {},
  remoteAddress?: string,
) {
  const received: { id: string; request: IncomingMessage }[] = []
  const list = await Promise.all(
    behaviours.map(async (behaviour, at) => {
      const id = `n${at + 1}`
      const server = createServer((request, response) => {
        received.push({ id, request })
        if (behaviour !== 'closed') behaviour(request, response)
      })
      return { id, url: `http://127.0.0.1:${await listening(server)}`, server, behaviour }
    }),
  )
  const probe = async ({ id }: { id: string }): Promise<Health> => (id === 'n1' ? 'healthy' : 'degraded')
  const backends = new Backends({ list: async () => list, probe }, error => expect.unreachable(error.message))
  const forwarder = new Forwarder({ backends, deadlineMs: () => 600_000, ...options })
  const front = createHttpServer({
    serve(request, response) {
      if (remoteAddress) Object.defineProperty(request.socket, 'remoteAddress', { value: remoteAddress })
      void forwarder.forward(request, response)
    },
    refuse: (_error, response) => response.destroy(),
  })
  const port = await listening(front)
  for (const { server, behaviour } of list) if (behaviour === 'closed') server.close()
  const send = async (method = 'POST', headers = {}, body?: string) => {
    const sent = request({ host: '127.0.0.1', port, path: '/pay/1?a=b', method, headers, agent: false })
    const [reply] = (await once(sent.end(body), 'response')) as [IncomingMessage]
    return { status: reply.statusCode, headers: reply.headers, body: await text(reply) }
  }
  return { send, port, received, ids: () => received.map(({ id }) => id) }
}

test('the headers of a local caller and of the response pass unchanged', async () => {
  const { send, received } = await forwarding([
    (_request, response) =>
      response.writeHead(400, { traceparent: 'back', 'idempotency-key': 'a' }).end('no'),
  ])
  const headers = { host: 'shop.example', origin: 'http://a.example', cookie: 'c=1', traceparent: 'there' }
  expect(await send('POST', { ...headers, 'idempotency-key': ['a', 'b'], te: 'trailers' })).toMatchObject({
    status: 400,
    headers: { traceparent: 'back', 'idempotency-key': 'a' },
    body: 'no',
  })
  const added = { connection: 'keep-alive', 'content-length': '0', 'x-forwarded-for': '127.0.0.1' }
  expect(received[0]?.request.headers).toEqual({ ...headers, ...added, 'idempotency-key': 'a, b' })
  expect(received[0]?.request.headersDistinct['idempotency-key']).toEqual(['a', 'b'])
  expect(received[0]?.request.url).toBe('/pay/1?a=b')
})

test.each([
  ['192.0.2.1', {}, '192.0.2.1'],
  [undefined, { 'x-forwarded-for': '192.0.2.1', connection: 'x-forwarded-for' }, '192.0.2.1, 127.0.0.1'],
])('a remote caller stays remote: from %s with %o', async (address, headers, expected) => {
  const { send, received } = await forwarding([ok], {}, address)
  await send('POST', headers)
  expect(received[0]?.request.headers['x-forwarded-for']).toBe(expected)
})

test.each([
  ['POST', 'crashes', crash],
  ['DELETE', 'crashes', crash],
  ['POST', 'hangs', hang],
])('a %s is not repeated if its backend %s', async (method, _how, behaviour) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const { send, ids } = await forwarding([behaviour, ok])
  const { status, body } = await send(method, { 'idempotency-key': 'a' })
  expect([status, JSON.parse(body).type]).toEqual([504, 'urn:synod:problem:outcome-unknown'])
  expect(ids()).toEqual(['n1'])
})

test('a read goes to another backend', async () => {
  const { send, ids } = await forwarding([crash, ok])
  expect(await send('GET')).toMatchObject({ status: 200 })
  expect(ids()).toEqual(['n1', 'n2'])
})

test('a response that breaks off is not passed on as complete', async () => {
  const { send, ids } = await forwarding([
    ({ socket }, response) => response.write('half', () => socket.destroy()),
    ok,
  ])
  await expect(send()).rejects.toMatchObject({ code: 'ECONNRESET' })
  expect(ids()).toEqual(['n1'])
})

test('a request that was not sent goes to another backend, with its body', async () => {
  const { send } = await forwarding(['closed', (request, response) => request.pipe(response)])
  const body = 'x'.repeat(300_000)
  expect(await send('POST', {}, body)).toMatchObject({ status: 200, body })
})

test('an unavailable backend is skipped, and each is tried once', async () => {
  expect(await (await forwarding([rejecting('unavailable'), ok])).send()).toMatchObject({ status: 200 })
  const { send, ids } = await forwarding([rejecting('unavailable'), rejecting('unavailable')])
  expect(await send()).toMatchObject({ status: 503, body: expect.stringContaining('from the node') })
  expect(ids()).toEqual(['n1', 'n2'])
})

test.each<[string, RequestListener, (string | undefined)?, Partial<ForwarderOptions>?]>([
  ['overloaded', rejecting('overloaded')],
  ['a 503 without a problem document', (_request, response) => response.writeHead(503).end()],
  ['unavailable, after the body was sent', rejecting('unavailable'), 'body'],
  [
    'unavailable, after the deadline',
    rejecting('unavailable'),
    undefined,
    { deadlineMs: () => 0, graceMs: 600_000 },
  ],
])('this response is final: %s', async (_what, behaviour, body, options) => {
  const { send, ids } = await forwarding([behaviour, ok], options)
  expect(await send('POST', {}, body)).toMatchObject({ status: 503 })
  expect(ids()).toEqual(['n1'])
})

test.each([[[]], [['closed', 'closed'] as const]])(
  'with the backends %j, the rejection is definite',
  async list => {
    const { status, headers, body } = await (await forwarding(list)).send()
    expect([status, headers['retry-after'], JSON.parse(body).type]).toEqual([
      503,
      '1',
      'urn:synod:problem:unavailable',
    ])
  },
)

test.each(['closed', rejecting('unavailable')] as const)(
  'a browser gets a page that reloads itself: %#',
  async node => {
    const { send } = await forwarding([node])
    expect(await send('GET', { accept: 'text/html,*/*;q=0.8' })).toMatchObject({
      status: 503,
      headers: { 'content-type': 'text/plain', refresh: '2' },
      body: expect.stringContaining('will reload automatically'),
    })
  },
)

const rawRequest = 'GET /a HTTP/1.1\r\nHost: a\r\n\r\n'

test.each(['destroy', 'resetAndDestroy'] as const)(
  'a caller that leaves (%s) ends the request, and frees its place',
  async leave => {
    const { port, send, received, ids } = await forwarding(
      [(request, response) => request.url === '/a' || ok(request, response), ok],
      { maxRequests: 1 },
    )
    const caller = connect(port, '127.0.0.1')
    caller.write(rawRequest)
    await expect.poll(ids).toEqual(['n1'])
    expect(await send()).toMatchObject({ status: 503, body: expect.stringContaining('overloaded') })
    caller[leave]()
    await expect.poll(() => received[0]?.request.socket.destroyed).toBe(true)
    await expect.poll(async () => (await send()).status).toBe(200)
    expect(received.filter(({ request }) => request.url === '/a')).toHaveLength(1)
  },
)

test('a caller that half-closes its connection gets the response', async () => {
  const { port } = await forwarding([ok])
  expect(await text(connect(port, '127.0.0.1').end(rawRequest))).toMatch(/^HTTP\/1.1 200 .*ok$/s)
})

function probed(health: Record<string, Health | Promise<Health>>) {
  const clock = { nowMs: 0 }
  vi.spyOn(performance, 'now').mockImplementation(() => clock.nowMs)
  const list = vi.fn(async () => Object.keys(health).map(id => ({ id, url: id })))
  const errors: Error[] = []
  const backends = new Backends({ list, probe: async ({ id }) => health[id] ?? 'down' }, error =>
    errors.push(error),
  )
  const after = async (ms: number) => {
    await new Promise(setImmediate)
    clock.nowMs += ms
    await backends.refresh()
    await new Promise(setImmediate)
  }
  return { backends, list, errors, after, choose: (...tried: string[]) => backends.choose(new Set(tried)) }
}

test('the healthiest and least busy backend is chosen, and one that is down only if all are', async () => {
  const health: Record<string, Health> = { a: 'down', b: 'degraded', c: 'healthy', d: 'healthy' }
  const { after, choose } = probed(health)
  await after(0)
  expect([choose()?.id, choose()?.id].sort()).toEqual(['c', 'd'])
  Object.assign(choose('d') ?? {}, { openRequests: 1 })
  expect([choose(), choose(), choose('c', 'd'), choose('b', 'c', 'd')].map(one => one?.id)).toEqual([
    'd',
    'd',
    'b',
    undefined,
  ])
  Object.assign(health, { b: 'down', c: 'down', d: 'down' })
  await after(250)
  expect(choose('b', 'c', 'd')?.id).toBe('a')
})

test('after a pause, old results are not used, and a probe that hangs delays nothing', async () => {
  const health: Record<string, Health | Promise<Health>> = { a: 'healthy', b: 'healthy' }
  const { after, choose } = probed(health)
  await after(0)
  health.a = new Promise(() => undefined)
  await after(500)
  expect([choose()?.id, choose()?.id]).toEqual(['b', 'b'])
})

test('backends come and go, and the last list outlives its source', async () => {
  const health: Record<string, Health> = { a: 'healthy' }
  const { after, choose, list, errors } = probed(health)
  await after(0)
  delete health.a
  health.b = 'healthy'
  await after(100)
  expect(choose()?.id).toBe('a')
  await after(150)
  expect([choose()?.id, choose('b')]).toEqual(['b', undefined])
  list.mockRejectedValue(new Error('no list'))
  await after(1_000)
  await after(1_000)
  expect([choose()?.id, errors.length]).toEqual(['b', 1])
})
