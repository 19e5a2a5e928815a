/** More connections than a node may have: a waiting connection makes room, and a working one is left alone. */
import type { Server, ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { limitForFiles } from '../../process/connection-limit.ts'
import { createHttpServer } from './http-server.ts'
import { answersIn, exchange, open } from './raw-client.fixture.ts'

const most = 10
let server: Server
let port = 0
let accepted = 0
/** Requests that wait for their answer. */
let waiting: ServerResponse[] = []
const clients: Socket[] = []
const waits = { interval: 5 }

beforeEach(async () => {
  accepted = 0
  waiting = []
  server = createHttpServer({
    serve: (request, response) => {
      if (request.url === '/wait') waiting.push(response)
      else response.end('served')
    },
    refuse: () => undefined,
    takesUpgrade: () => true,
    connections: most,
  })
  server.on('connection', () => accepted++)
  server.on('upgrade', (_, socket) => socket.write('HTTP/1.1 101 Switching Protocols\r\n\r\n'))
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  port = (server.address() as AddressInfo).port
})
afterEach(() => {
  for (const client of clients.splice(0)) client.destroy()
  server.close()
  server.closeAllConnections()
})

/** Resolves when the server has accepted the connection. */
async function connected(bytes = ''): Promise<Socket> {
  const before = accepted
  const client = open(port)
  client.on('error', () => undefined).resume()
  clients.push(client)
  client.write(bytes)
  await vi.waitFor(() => expect(accepted).toBe(before + 1), waits)
  return client
}

const get = (path: string, more = '') => `GET ${path} HTTP/1.1\r\nHost: n1\r\n${more}\r\n`
const last = get('/', 'Connection: close\r\n')

test('a waiting connection makes room for a new one: first a silent one, then one without a complete request', async () => {
  const busy = await connected(get('/wait'))
  const half = await connected('POST /wait HTTP/1.1\r\nHost: n1\r\nContent-Length: 5\r\n\r\nhal')
  await vi.waitFor(() => expect(waiting).toHaveLength(2), waits)
  const silent: Socket[] = []
  while (silent.length < most - 2) silent.push(await connected())
  for (const _ of silent) expect(answersIn(await exchange(port, last))).toMatchObject([{ status: 200 }])
  await connected()
  await vi.waitFor(() => expect(silent.filter(({ destroyed }) => destroyed)).toHaveLength(1), waits)
  expect([busy.destroyed, half.destroyed]).toEqual([false, false])
  for (let at = 0; at < most; at++) await connected()
  await vi.waitFor(() => expect(half.destroyed).toBe(true), waits)
  expect(busy.destroyed).toBe(false)
})

test('if all connections are busy, a new one is told to try again', async () => {
  for (let at = 0; at < most - 1; at++) await connected(get('/wait'))
  const upgraded = await connected(get('/', 'Connection: Upgrade\r\nUpgrade: websocket\r\n'))
  await vi.waitFor(() => expect(upgraded.bytesRead).toBeGreaterThan(0), waits)
  await vi.waitFor(() => expect(waiting).toHaveLength(most - 1), waits)
  const text = await exchange(port, last)
  expect(text).toMatch(/^HTTP\/1.1 503 .*\r\nRetry-After: 1\r\n/s)
  waiting[0]?.end('served')
  await vi.waitFor(async () => expect(await exchange(port, last)).toContain('served'), waits)
})

test('some descriptors are reserved for files and links to other nodes', () => {
  expect([256, 1_024, 20_000, Number.POSITIVE_INFINITY].map(limitForFiles)).toEqual([
    128, 768, 16_384, 16_384,
  ])
})
