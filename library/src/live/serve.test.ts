/** `serve` and `createClient` over real sockets. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, get } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { text } from 'node:stream/consumers'
import { registerSdk } from '@synod/cluster/client/tracing.fixture.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { type ClientOptions, WebSocket, WebSocketServer } from 'ws'
import { z } from 'zod'
import type { Application } from '../application/application.ts'
import { createClient } from '../browser/index.ts'
import { type Joined, join, type LiveCaller, mutation, query, type ServeOptions, serve } from '../index.ts'
import { auction, Lot, observe } from './live.fixture.ts'
import { telemetryOf } from './telemetry.ts'

const data = mkdtempSync(`${tmpdir()}/synod-live-`)
const secret = 'a secret of the test'
const server = createServer((_, response) => response.end('page'))
const api = { ...auction, echo: mutation({ args: z.unknown(), run: (_tx, _caller, value) => value }) }
const authenticate = ({ token = 'guest' }) => ({ user: token })
let app: Joined
let origin: string

beforeAll(async () => {
  app = await join({
    actors: [Lot],
    data,
    server,
    secret,
    deadlineMs: 60_000,
    logger: { info() {}, warn() {}, error() {} },
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})

afterAll(async () => {
  await app.leave()
  server.close()
  rmSync(data, { recursive: true })
})

function start(options: Partial<ServeOptions<typeof api, LiveCaller>> = {}) {
  const live = serve(app, { server, api, authenticate, ...options })
  const client = createClient<typeof api>({ url: `${origin}/live` })
  onTestFinished(live.close)
  onTestFinished(client.$close)
  return { live, client }
}

async function open(options?: ClientOptions, path = '/live') {
  const socket = new WebSocket(origin + path, options)
  await once(socket, 'open')
  onTestFinished(() => socket.terminate())
  return socket
}

test('[LQ8, LQ15] a mutation updates a query, and both have spans and metrics', async () => {
  const { spans } = registerSdk()
  const { client } = start()
  const price = observe(client.price, 'traced')
  await client.raise('traced')
  await expect.poll(price.data).toBe(1)
  const roots = spans.filter(span => span.parentSpanContext === undefined).map(({ name }) => name)
  expect(roots).toEqual(expect.arrayContaining(['query price', 'mutation raise']))
  const response = await fetch(`${origin}/_synod/metrics`, {
    headers: { authorization: `Bearer ${adminToken(secret)}` },
  })
  expect(await response.text()).toMatch(
    /synod_live_subscriptions\S* 1\n.*_count\{[^}]*call="mutation raise"/s,
  )
})

test('[LQ12] values arrive as they were sent, or are rejected', async () => {
  const { client } = start()
  const value = {
    at: new Date(5),
    list: [undefined, 7n, Number.NaN, '\ud800'],
    own: { $: ['date', 1], b: { $: null } },
  }
  expect(await client.echo(value)).toStrictEqual(value)
  await expect(client.echo(new Map())).rejects.toThrow('a value of type Map cannot be sent')
  await expect(client.refuse()).rejects.toMatchObject({
    code: 'REJECTED',
    message: 'too low',
    data: { minimum: 5n },
  })
})

test('[LQ13] an invalid or excessive request fails alone', async () => {
  const { client } = start({ limits: { maxResultBytes: 100, maxSubscriptions: 1, maxMutations: 2 } })
  await expect(client.price.read(5 as never)).rejects.toMatchObject({ code: 'INVALID_ARGUMENTS' })
  await expect(client.whoami.read(5 as never)).rejects.toThrow('accepts no arguments')
  await expect((client.price as unknown as () => Promise<void>)()).rejects.toThrow('no mutation named price')
  await expect(client.echo('x'.repeat(100))).rejects.toThrow('maxResultBytes (100)')
  await expect(client.echo('€'.repeat(30_000))).rejects.toThrow('maxMessageBytes')
  const [first, second] = [observe(client.price, 'a'), observe(client.whoami)]
  await expect.poll(() => second.last()?.error?.message).toContain('maxSubscriptions (1)')
  first.stop()
  await expect.poll(second.data).toBe('guest')
  expect(await Promise.all([1, 2, 3, 4, 5].map(value => client.echo(value)))).toEqual([1, 2, 3, 4, 5])
})

test.each([
  ['{', 'not JSON'],
  ['null', 'unknown type'],
  ['{"type":"constructor"}', 'unknown type'],
  ['{"type":"hello","version":2}', 'invalid version'],
  ['{"type":"subscribe","id":1,"name":"price","args":"1","isBatched":true}', 'not expected'],
  ['{"type":"mutate","key":"another/user"}', 'invalid key'],
])('[LQ13] the message %s closes its connection', async (message, problem) => {
  start()
  const socket = await open()
  socket.send(message)
  const [[response]] = await Promise.all([once(socket, 'message'), once(socket, 'close')])
  expect(JSON.parse(response).error).toEqual({
    code: 'BAD_REQUEST',
    message: expect.stringContaining(problem),
  })
})

test.each([
  [undefined, { type: 'goodbye', error: { message: expect.stringContaining('revision: reload the page') } }],
  [2, { type: 'welcome', revision: 3 }],
  [4, { type: 'welcome', revision: 3 }],
])('[LQ28] a client of revision %s is welcomed or told to reload', async (revision, expected) => {
  start()
  const socket = await open()
  socket.send(JSON.stringify({ type: 'hello', version: 1, revision }))
  const [response] = await once(socket, 'message')
  expect(JSON.parse(response)).toMatchObject(expected)
})

test('[LQ13] the server enforces maxSubscriptions for a client that ignores it', async () => {
  start({ limits: { maxSubscriptions: 1 } })
  const socket = await open()
  const received: string[] = []
  socket.on('message', message => received.push(String(message)))
  socket.send('{"type":"hello","version":1,"revision":2}')
  await once(socket, 'message')
  for (const id of [1, 2])
    socket.send(JSON.stringify({ type: 'subscribe', id, name: 'price', args: '"a"', isBatched: false }))
  await expect.poll(() => received.find(text => text.includes('"id":2'))).toContain('maxSubscriptions (1)')
})

test('[LQ13] connections, their frames and their rates are limited', async () => {
  start({ limits: { maxConnections: 2, maxMessagesPerSecond: 1 } })
  const [large, fast] = [await open(), await open()]
  await expect(open()).rejects.toThrow('503')
  large.send('x'.repeat(70_000))
  expect((await once(large, 'close'))[0]).toBe(1009)
  for (let count = 0; count < 100; count++) fast.ping()
  expect(String((await once(fast, 'message'))[0])).toContain('maxMessagesPerSecond')
})

test('[LQ12] only its own and the listed origins may connect', async () => {
  start({ origins: ['https://app.example.com'] })
  for (const foreign of ['https://example.com', 'null', 'http://127.0.0.1:1'])
    await expect(open({ origin: foreign })).rejects.toThrow('403')
  await open({ origin })
  await open({ origin: 'https://app.example.com' })
  await open({ origin: 'https://example.com', headers: { 'x-forwarded-host': 'example.com:443' } })
})

test('[LQ10] other upgrades reach the application, and a second serve replaces the first', async () => {
  const { client } = start()
  const [response] = await once(
    get(origin, { agent: false, headers: { connection: 'upgrade', upgrade: 'h2c' } }),
    'response',
  )
  expect(await text(response)).toBe('page')
  const own = new WebSocketServer({ server, path: '/chat' })
  onTestFinished(() => own.close())
  await open({}, '/chat')
  const user = observe(client.whoami)
  await expect.poll(user.data).toBe('guest')
  const users = ['reloaded']
  const { live } = start({ authenticate: () => users.map(name => ({ user: name }))[0] })
  await expect.poll(user.data).toBe('reloaded')
  live.disconnect(users.pop() as string)
  await expect.poll(() => user.last()?.error?.code).toBe('UNAUTHENTICATED')
  expect(own.clients.size).toBe(1)
})

test('[LQ12] mistakes in a definition name their remedy', () => {
  expect(() => query({ args: {} as never, run() {} })).toThrow('Standard Schema')
  expect(() => serve(app, { api } as never)).toThrow('For a public API')
  expect(() => serve(app, { api: { $close: api.echo }, authenticate })).toThrow('rename it')
  expect(() => serve(app, { api, authenticate, origins: ['https://example.com/'] })).toThrow('without a path')
  expect(() => serve(Promise.resolve(app) as never, { api, authenticate })).toThrow('awaited result')
})

test('[LQ13] a reset of a handshake that waits behind a request affects no other connection', async () => {
  const silent = createServer()
  onTestFinished(() => void silent.close())
  start({ server: silent })
  await once(silent.listen(0, '127.0.0.1'), 'listening')
  const client = connect((silent.address() as AddressInfo).port, '127.0.0.1')
  const head = 'GET /live HTTP/1.1\r\nHost: localhost\r\n'
  client.write(`${head}\r\n${head}Connection: upgrade\r\nUpgrade: websocket\r\n\r\n`)
  const [{ socket }] = await once(silent, 'request')
  client.resetAndDestroy()
  expect(await new Promise(resolve => socket.on('close', resolve))).toBe(true)
})

test('[LQ13] a message in too many fragments closes its connection', async () => {
  start()
  const socket = await open()
  for (let count = 0; count < 200; count++) socket.send(' ', { fin: false })
  expect((await once(socket, 'close'))[0]).toBe(1008)
})

test.each([
  ['result', 100_000],
  ['patch', 40_000],
])('[LQ14] a large %s in the send buffers of many connections counts once', async (key, changedBytes) => {
  const large = query({
    run: async db => `${(await db.read(Lot, key)).state.price}`.repeat(changedBytes).padEnd(100_000),
  })
  onTestFinished(serve(app, { server, api: { large }, authenticate }).close)
  const sockets: Socket[] = []
  const collect = (socket: Socket) => sockets.push(socket)
  server.on('connection', collect)
  const seen = Array.from({ length: 8 }, () => {
    const client = createClient<{ large: typeof large }>({ url: `${origin}/live` })
    onTestFinished(client.$close)
    return observe(client.large)
  })
  const allShow = (price: number) => () => seen.every(({ data }) => Number(data()?.[0]) === price)
  await expect.poll(allShow(0)).toBe(true)
  server.off('connection', collect)
  for (const socket of sockets) socket.cork()
  await app.get(Lot, key).raise('u')
  await expect.poll(() => sockets.filter(socket => socket.writableLength > changedBytes)).toHaveLength(8)
  const [endpoint] = telemetryOf((app as unknown as Application).wiring).endpoints
  expect(endpoint?.usage().bytes).toBeLessThan(250_000)
  for (const socket of sockets) socket.uncork()
  await expect.poll(allShow(1)).toBe(true)
})

test('[LQ14] the subscribers of a small result write the same frame, as one chunk each', async () => {
  start()
  const sockets: Socket[] = []
  const collect = (socket: Socket) => sockets.push(socket)
  server.on('connection', collect)
  const seen = Array.from({ length: 3 }, () => {
    const client = createClient<typeof api>({ url: `${origin}/live` })
    onTestFinished(client.$close)
    return observe(client.price, 'framed')
  })
  await expect.poll(() => seen.map(({ data }) => data())).toEqual([0, 0, 0])
  server.off('connection', collect)
  const writes = sockets.map(socket => vi.spyOn(socket, 'write'))
  await app.get(Lot, 'framed').raise('u')
  await expect.poll(() => seen.map(({ data }) => data())).toEqual([1, 1, 1])
  const chunks = writes
    .flatMap(({ mock }) => mock.calls.map(([chunk]) => chunk))
    .filter(chunk => String(chunk).includes('"data":1'))
  const finalTextFrame = 0x81
  expect([chunks.length, new Set(chunks).size, chunks[0]?.[0]]).toEqual([3, 1, finalTextFrame])
})

test.each([{ Cookie: 'id=7' }, new Headers({ cookie: 'id=7' })])(
  '[LQ11] a client within the process authenticates with the headers %o',
  async headers => {
    const { live } = start({ authenticate: request => ({ user: request.headers.cookie ?? 'guest' }) })
    const client = live.client({ headers })
    onTestFinished(client.$close)
    expect(await client.whoami.read()).toBe('id=7')
  },
)

test('[LQ6] erasing a tenant deletes the stored results of its users', async () => {
  const { live } = start()
  const users = ['acme', 'acme/one', 'acme2']
  for (const token of users) {
    const client = live.client({ token })
    await client.echo(`result of ${token}.`).finally(client.$close)
  }
  await app.erase('acme/')
  const rows = JSON.stringify((app as unknown as Application).wiring.groups.all[0].changeStream.snapshot())
  expect(users.filter(user => rows.includes(`result of ${user}.`))).toEqual(['acme2'])
})
