/** Large bodies and answers over HTTP: those without room are refused, while small requests continue beside them. */
import { createServer, type IncomingMessage, request, type Server } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { getRequestListener } from '@hono/node-server'
import type { Answer } from '@synod/runtime/host'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ClientMemory } from '../backpressure/memory.ts'
import { unreadMs } from '../gateway/buffer-limits.ts'
import { nodeWhere } from '../gateway.fixture.ts'
import { createGateway } from './app.ts'

const mebibyte = 1024 * 1024
const large = JSON.stringify('x'.repeat(900_000))
/** More than the kernel buffers for a client that does not read. */
const huge = 'x'.repeat(8_000_000)
const waits = { interval: 5 }

let server: Server
let memory: ClientMemory
/** Answers the waiting writes. */
let writes: ((answer: Answer) => void)[] = []
const connections = new Set<Socket>()
const requests: { destroy(): unknown }[] = []

beforeEach(async () => {
  writes = []
  // Room for 16 MiB in each direction.
  memory = new ClientMemory(0, 300)
  const node = nodeWhere((_, message) => {
    const { type } = message as { readonly type: string }
    if (type === 'find') {
      const items = Array.from({ length: 10_000 }, (_, at) => [`${at}`, 1])
      return Promise.resolve({ outcome: 'answered', result: { status: 'ok', body: { items } } })
    }
    if (type === 'transact') return new Promise(answer => writes.push(answer))
    const values = [{ value: huge, version: 1 }]
    return Promise.resolve({ outcome: 'answered', result: { type: 'read', status: 'ok', values } })
  })
  const app = createGateway({
    node: { ...node, memory },
    shop: true,
    deadlineMs: 60_000,
    metrics: () => [],
    notReady: () => undefined,
    onDefect: error => {
      throw error
    },
  })
  server = createServer(getRequestListener(app.fetch))
  server.on('connection', socket => connections.add(socket))
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
})
afterEach(() => {
  for (const one of requests.splice(0)) one.destroy()
  connections.clear()
  server.close()
  server.closeAllConnections()
})

function ask(method: string, key: string, body?: string, path = `/kv/kv/${key}`): Promise<IncomingMessage> {
  const { port } = server.address() as AddressInfo
  return new Promise((resolve, reject) => {
    const asking = request({ port, method, path, agent: false }, resolve)
    asking.on('error', reject)
    requests.push(asking)
    asking.end(body)
  })
}

test('large bodies beyond the room are refused as overloaded; small ones continue', async () => {
  const puts = Array.from({ length: 25 }, (_, at) => ask('PUT', `k${at}`, large))
  let answered = 0
  for (const put of puts) void put.then(() => answered++)
  const refused = await Promise.race(puts)
  expect([refused.statusCode, refused.headers['retry-after']]).toEqual([503, '1'])
  // On a busy machine, some may still be arriving.
  await vi.waitFor(() => expect(answered + writes.length).toBe(puts.length), waits)
  const taken = writes.length
  expect(taken * large.length).toBeLessThanOrEqual(16 * mebibyte)
  void ask('PUT', 'small', '1')
  await vi.waitFor(() => expect(writes).toHaveLength(taken + 1), waits)
  for (const answer of writes) answer({ outcome: 'refused', reason: 'overloaded' })
  const statuses = (await Promise.all(puts)).map(({ statusCode }) => statusCode)
  expect(statuses).toEqual(puts.map(() => 503))
  await vi.waitFor(() => expect(memory.requests.taken).toBe(0), waits)
})

test('a body without a length counts as one of the largest size, once it is not small', async () => {
  const { port } = server.address() as AddressInfo
  const asking = request({ port, method: 'PUT', path: '/kv/kv/a', agent: false })
  requests.push(asking)
  asking.on('error', () => undefined)
  asking.write('"')
  await vi.waitFor(() => expect(connections.size).toBe(1), waits)
  expect(memory.requests.taken).toBe(0)
  asking.write('x'.repeat(20_000))
  await vi.waitFor(() => expect(memory.requests.taken).toBe(mebibyte), waits)
  asking.destroy()
  await vi.waitFor(() => expect(memory.requests.taken).toBe(0), waits)
})

test('unread large answers take bounded memory, and their clients are disconnected', async () => {
  const first = await Promise.all([ask('GET', 'a'), ask('GET', 'a')])
  expect(first.map(({ statusCode }) => statusCode)).toEqual([200, 200])
  const refused = await ask('GET', 'a')
  expect([refused.statusCode, refused.headers['retry-after']]).toEqual([503, '1'])
  const unread = [...connections].filter(socket => socket.writableLength > 0)
  expect(unread.map(socket => socket.timeout)).toEqual([unreadMs, unreadMs])
  for (const answer of first) answer.resume()
  await vi.waitFor(() => expect(memory.answers.taken).toBe(0), waits)
  expect((await ask('GET', 'a')).statusCode).toBe(200)
})

test('the same holds for an order with thousands of items', async () => {
  const taken = vi.spyOn(memory.answers, 'take')
  expect((await ask('GET', '', undefined, '/orders/find/1')).statusCode).toBe(200)
  expect(taken).toHaveBeenCalledOnce()
})
