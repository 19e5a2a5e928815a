/** Clients that request more than they read: their cost is bounded, and clients that do read get everything. */
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { decode, encode } from '@synod/runtime/protocol'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { ByteBudget } from '../backpressure/byte-budget.ts'
import { ClientMemory } from '../backpressure/memory.ts'
import { stallCheckMs } from '../backpressure/stalled-clients.ts'
import { nodeWhere } from '../gateway.fixture.ts'
import { windowBytes } from './read-queue.ts'
import { serveClients } from './socket.ts'
import { closeCodes } from './socket-codes.ts'

// The tests advance the periodic check, but not the deadlines of requests, which also use `setTimeout`.
vi.mock('@synod/runtime/host', async original => ({
  ...(await original<object>()),
  alignedInterval(run: () => void, intervalMs: number) {
    const timer = setInterval(run, intervalMs)
    return { stop: () => clearInterval(timer) }
  },
}))

const valueBytes = 1_000_000
const value = 'x'.repeat(valueBytes)
const large = { type: 'read', keys: [{ keyspace: 'kv', key: 'large' }], deadlineMs: 60_000 }
const small = { type: 'read', keys: [{ keyspace: 'kv', key: 'small' }], deadlineMs: 60_000 }

let server: Server
let stop: () => void
let answers: ByteBudget
/** How many large values the node was asked for. */
let asked = 0
/** How many requests the node takes at a time, and how many it is running. */
let most = Number.POSITIVE_INFINITY
let running = 0
const never = new Promise<never>(() => undefined)
beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  asked = 0
  most = Number.POSITIVE_INFINITY
  answers = new ByteBudget(4 * windowBytes)
  server = createServer()
  const memory = Object.assign(new ClientMemory(), { requests: new ByteBudget(valueBytes), answers })
  const node = nodeWhere(async (_, message) => {
    if ((message as { readonly type: string }).type === 'transact') return never
    const isLarge = (message as typeof large).keys[0]?.key === 'large'
    if (running >= most) return { outcome: 'refused', reason: 'overloaded' }
    if (isLarge) asked++
    running++
    await new Promise(resolve => setImmediate(resolve))
    running--
    const values = [{ value: isLarge ? value : 'little', version: 1 }]
    return { outcome: 'answered', result: { type: 'read', status: 'ok', values } }
  })
  stop = serveClients(server, { ...node, memory }, () => undefined)
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
})
afterEach(() => {
  stop()
  server.close()
  vi.useRealTimers()
})

/** `heard`: the numbers of the answered requests. `largest`: the size of the largest frame. */
async function client() {
  const socket = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}/client`)
  const seen = { socket, heard: new Set<number>(), largest: 0, closed: 0 }
  socket.on('message', (data: Buffer) => {
    seen.largest = Math.max(seen.largest, data.length)
    for (const [number] of decode(data) as [number, unknown][]) seen.heard.add(number)
  })
  socket.on('close', code => {
    seen.closed = code
  })
  await new Promise(resolve => socket.once('open', resolve))
  return seen
}

function requests(count: number, request: unknown, from = 0) {
  return encode(Array.from({ length: count }, (_, at) => [from + at, request]))
}

const waits = { interval: 5 }

test('a client that requests hundreds of large values at once and reads them gets all, in frames that it accepts', async () => {
  const reader = await client()
  reader.socket.send(requests(300, large))
  let most = 0
  while (reader.heard.size < 300) {
    most = Math.max(most, answers.taken)
    await new Promise(resolve => reader.socket.once('message', resolve))
  }
  expect(reader.largest).toBeLessThan(2 * valueBytes)
  expect(most).toBeLessThanOrEqual(answers.bytes)
  await vi.waitFor(() => expect(answers.taken).toBe(0), waits)
})

test('requests of a client that does not read wait, and continue when it reads', async () => {
  const reader = await client()
  reader.socket.pause()
  reader.socket.send(requests(300, large))
  await vi.waitFor(() => expect(answers.taken).toBeGreaterThan(windowBytes / 2), waits)
  const other = await client()
  other.socket.send(requests(1, small))
  await vi.waitFor(() => expect(other.heard.size).toBe(1), waits)
  expect(asked).toBeLessThan(200)
  reader.socket.resume()
  await vi.waitFor(() => expect(reader.heard.size).toBe(300), waits)
})

test('a request that the node refuses waits while others of its client are in flight', async () => {
  most = 3
  const reader = await client()
  const failed: unknown[] = []
  reader.socket.on('message', (data: Buffer) => {
    for (const [, answer] of decode(data) as [number, { type: string }][])
      if (answer.type === 'failed') failed.push(answer)
  })
  reader.socket.send(requests(500, small))
  await vi.waitFor(() => expect(reader.heard.size).toBe(500), waits)
  expect(failed).toEqual([])
})

test('clients that never read are disconnected when others need the room', async () => {
  const deaf = await Promise.all(Array.from({ length: 6 }, client))
  for (const { socket } of deaf) {
    socket.pause()
    socket.send(requests(100, large))
  }
  await vi.waitFor(() => expect(answers.isWanted).toBe(true), waits)
  const close = vi.spyOn(WebSocket.prototype, 'close')
  const reader = await client()
  reader.socket.send(requests(100, large))
  await vi.waitFor(() => {
    vi.advanceTimersByTime(stallCheckMs)
    expect(reader.heard.size).toBe(100)
  }, waits)
  expect(close.mock.calls).toContainEqual([closeCodes.answersNotRead, expect.any(String)])
  close.mockRestore()
  expect(reader.closed).toBe(0)
  for (const { socket } of deaf) socket.terminate()
})

test('the bytes of an incomplete frame are acknowledged, but not kept forever', async () => {
  const half = await client()
  const frame = Buffer.alloc(100_000)
  // The beginning of a masked binary frame of 4 MiB.
  frame.set([0x82, 0xff, 0, 0, 0, 0, 0, 0x40, 0, 0])
  const { _socket: connection } = half.socket as unknown as {
    readonly _socket: { write(data: Buffer): void }
  }
  const onPong = vi.fn()
  half.socket.on('pong', onPong)
  connection.write(frame)
  await vi.waitFor(() => {
    vi.advanceTimersByTime(stallCheckMs)
    expect(half.closed).toBe(closeCodes.frameNotSent)
  }, waits)
  expect(onPong).toHaveBeenCalled()
})

test('an idle client may stay connected forever', async () => {
  const idle = await client()
  let pongs = 0
  idle.socket.on('pong', () => pongs++)
  for (let at = 0; at < 100; at++) {
    idle.socket.ping('x'.repeat(at))
    await vi.waitFor(() => expect(pongs).toBe(at + 1), waits)
    vi.advanceTimersByTime(stallCheckMs)
  }
  idle.socket.send(requests(1, small))
  await vi.waitFor(() => expect(idle.heard.size).toBe(1), waits)
})

test('large values without room are refused, and small ones beside them are not', async () => {
  const put = (given: string, sequence: number) => ({
    type: 'transact',
    operations: [{ op: 'put', keyspace: 'kv', key: 'a', value: given }],
    id: { session: 's', sequence },
    firstIncomplete: 0,
    deadlineMs: 60_000,
  })
  const writer = await client()
  writer.socket.send(encode([[1, put(value, 1)]]))
  writer.socket.send(
    encode([
      [2, put(value, 2)],
      [3, put('little', 3)],
      [4, small],
    ]),
  )
  await vi.waitFor(() => expect([...writer.heard]).toEqual([2, 4]), waits)
})
