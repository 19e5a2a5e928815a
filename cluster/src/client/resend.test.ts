/**
 * Requests that are sent again after their node was lost: the client never denies an effect that the first attempt
 * may have had.
 */
import { createHash } from 'node:crypto'
import { type AddressInfo, createServer } from 'node:net'
import { decode, encode } from '@synod/runtime/protocol'
import { afterEach, expect, test, vi } from 'vitest'
import { WebSocketServer } from 'ws'
import { socketLimits } from '../node/socket/socket-codes.ts'
import { type Client, connect, DefiniteError, IndefiniteError, Unavailable } from './index.ts'

let server: WebSocketServer | undefined
let client: Client | undefined
afterEach(() => {
  client?.close()
  server?.close()
  vi.useRealTimers()
})

interface Asked {
  readonly type: string
  readonly id: unknown
}
/** A node's reaction to a request: an answer, or a closed connection. */
type Reaction = 'lost' | object

/**
 * A node that reacts in the given order, and repeats the last reaction forever. Returns the requests as they arrive.
 */
async function serve(deadlineMs: number, ...reactions: readonly Reaction[]): Promise<Asked[]> {
  const asked: Asked[] = []
  const listening = new WebSocketServer({ port: 0, host: '127.0.0.1' })
  server = listening
  listening.on('connection', socket =>
    socket.on('message', (data: Buffer) => {
      for (const [number, request] of decode(data) as [number, Asked][]) {
        const reaction = reactions[Math.min(asked.length, reactions.length - 1)] ?? 'lost'
        asked.push(request)
        if (reaction === 'lost') socket.terminate()
        else socket.send(encode([[number, reaction]]))
      }
    }),
  )
  await new Promise(resolve => listening.once('listening', resolve))
  client = connect([urlOf(listening)], { deadlineMs })
  return asked
}

function urlOf(of: WebSocketServer | undefined): string {
  const at = of?.address()
  return `http://127.0.0.1:${typeof at === 'object' ? at?.port : 0}`
}

const unavailable = { type: 'failed', status: 'unavailable', detail: 'still joining' }
const committed = { type: 'transacted', id: {}, outcome: { status: 'committed', results: [{ version: 3 }] } }

test('a node that reports no effect is believed if the request was not sent before', async () => {
  const asked = await serve(60_000, unavailable)
  await expect(client?.put('kv', 'a', 1)).rejects.toBeInstanceOf(Unavailable)
  expect(asked).toHaveLength(1)
})

test('after a lost connection, the request is sent again under the same id until there is a final answer', async () => {
  const asked = await serve(60_000, 'lost', unavailable, unavailable, committed)
  expect(await client?.put('kv', 'a', 1)).toBe(3)
  expect(asked).toHaveLength(4)
  expect(new Set(asked.map(({ id }) => JSON.stringify(id))).size).toBe(1)
})

test('[CL18] a rejection of a resent commit does not deny the effect of the first attempt', async () => {
  await serve(60_000, 'lost', { type: 'failed', status: 'invalid', detail: 'unknown field' }, committed)
  expect(await client?.put('kv', 'a', 1)).toBe(3)
})

test('without a final answer, the call is indefinite, because the first attempt may have taken effect', async () => {
  // The deadline covers connecting, too. A request that never reached a node would be definite.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] })
  const asked = await serve(60_000, 'lost', unavailable)
  const failure = client?.put('kv', 'a', 1).catch(error => error)
  await vi.waitUntil(() => asked.length >= 3)
  await vi.advanceTimersByTimeAsync(61_000)
  expect(await failure).toBeInstanceOf(IndefiniteError)
})

test('closing ends an undecided call at once, as indefinite', async () => {
  const asked = await serve(60_000, 'lost')
  const put = client?.put('kv', 'a', 1)
  const failed = expect(put).rejects.toBeInstanceOf(IndefiniteError)
  while (asked.length < 3) await new Promise(resolve => setTimeout(resolve, 5))
  client?.close()
  await failed
})

test('a node that falls silent on an open connection is replaced by the next one', async () => {
  const asked = await serve(60_000, committed)
  const silent = createServer(socket => {
    // Completes the handshake, then reads without answering.
    socket.once('data', data => {
      const key = /Sec-WebSocket-Key: (.+)\r/i.exec(data.toString())?.[1]
      const accept = createHash('sha1').update(`${key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`).digest('base64')
      const upgrade = 'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade'
      socket.write(`${upgrade}\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n`)
    })
  })
  await new Promise<void>(resolve => silent.listen(0, '127.0.0.1', resolve))
  const { port } = silent.address() as AddressInfo
  const moved = connect([`http://127.0.0.1:${port}`, urlOf(server)], { deadlineMs: 60_000, startAt: 0 })
  expect(await moved.put('kv', 'a', 1)).toBe(3)
  expect(asked.filter(({ type }) => type === 'transact')).toHaveLength(1)
  moved.close()
  silent.close()
})

test("tens of thousands of calls at once stay within a node's limits, in order", async () => {
  const frames: number[] = []
  let open = 0
  let most = 0
  const asked = await serve(60_000, committed)
  server?.on('connection', socket =>
    socket.prependListener('message', (data: Buffer) => {
      const count = (decode(data) as [number, Asked][]).filter(([, { type }]) => type === 'transact').length
      frames.push(count)
      open += count
      most = Math.max(most, open)
      setImmediate(() => {
        open -= count
      })
    }),
  )
  const calls = Array.from({ length: 25_000 }, (_, at) => client?.put('kv', `k${at}`, at))
  expect(new Set(await Promise.all(calls))).toEqual(new Set([3]))
  expect(Math.max(...frames)).toBeLessThanOrEqual(socketLimits.inFrame)
  expect(most).toBeLessThanOrEqual(socketLimits.waiting)
  const keys = asked.flatMap(one => (one as { operations?: { key: string }[] }).operations ?? [])
  expect(keys.map(({ key }) => key)).toEqual(calls.map((_, at) => `k${at}`))
})

test('many large values go in frames that a node accepts; a value that is too large by itself is refused, and affects no other', async () => {
  await serve(60_000, committed)
  let largest = 0
  server?.on('connection', socket =>
    socket.on('message', (data: Buffer) => {
      largest = Math.max(largest, data.byteLength)
    }),
  )
  const value = 'v'.repeat(1_000_000)
  const puts = Array.from({ length: 10 }, (_, at) => client?.put('kv', `k${at}`, value))
  const tooMuch = client?.run(
    ['a', 'b', 'c', 'd', 'e'].map(key => ({ op: 'put', keyspace: 'kv', key, value })),
  )
  await expect(tooMuch).rejects.toThrow(/the transaction has 5\d+ bytes, and the limit is 4194304/)
  await expect(tooMuch).rejects.toBeInstanceOf(DefiniteError)
  expect(new Set(await Promise.all(puts))).toEqual(new Set([3]))
  expect(largest).toBeGreaterThan(1_000_000)
  expect(largest).toBeLessThanOrEqual(socketLimits.frameBytes)
})

test('[CL21] an oversized value and too many operations are not sent', async () => {
  const asked = await serve(60_000, committed)
  const tooLarge = (text: string) => ({ reason: 'tooLarge', message: expect.stringContaining(text) })
  await expect(client?.put('kv', 'a', Array(120_000).fill(0))).rejects.toMatchObject(
    tooLarge('kv/a has 1080002 bytes'),
  )
  await expect(client?.run(Array(1_001).fill({ op: 'get', keyspace: 'kv', key: 'a' }))).rejects.toMatchObject(
    { code: 'SYNOD_DEFINITE', message: expect.stringContaining('1001 operations') },
  )
  await expect(client?.put('kv', 'a', 'v'.repeat(5e6))).rejects.toMatchObject({ code: 'SYNOD_DEFINITE' })
  expect(asked).toEqual([])
})

test('a request that cannot be sent uses no number of the session', async () => {
  const asked = await serve(60_000, committed)
  expect(await client?.put('kv', 'a', 1)).toBe(3)
  await expect(client?.put('kv', 'a', Symbol('a') as never)).rejects.toThrow()
  expect(await client?.put('kv', 'a', 1)).toBe(3)
  const last = asked.filter(({ type }) => type === 'transact').at(-1)
  expect(last).toMatchObject({ id: { sequence: 2 }, firstIncomplete: 2 })
})

test('the token is sent to the node', async () => {
  await serve(5_000, committed)
  client?.close()
  const shown = new Promise(resolve =>
    server?.on(
      'connection',
      (_socket, { headers: { authorization } }) => authorization && resolve(authorization),
    ),
  )
  const guest = connect([urlOf(server)], { token: 'a token that callers show' })
  expect(await shown).toBe('Bearer a token that callers show')
  guest.close()
})
