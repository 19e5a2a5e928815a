/** The service address between real sockets, with members that behave as each test defines. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type RequestListener, request, type Server } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { createService } from '@synod/cluster/node/forwarder/service.ts'
import { problemText } from '@synod/cluster/node/gateway/problem.ts'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startOrders } from './admin.fixture.ts'

async function listening(server: Server) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

const accepted = 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n'
const handshake =
  'GET /live HTTP/1.1\r\nHost: a\r\nConnection: keep-alive, Upgrade\r\nUpgrade: websocket\r\n\r\n'

async function startMember(id: string, serve: RequestListener) {
  const member = {
    id,
    url: '',
    state: (id === 'n1' ? 'healthy' : 'partitioned') as 'healthy' | 'partitioned' | 'down',
    requests: [] as IncomingMessage[],
    sockets: [] as Socket[],
    onUpgrade(socket: Socket) {
      socket.write(`${accepted}${id} `)
      socket.pipe(socket)
    },
    server: createServer((request, response) => {
      if (request.headers.authorization === 'Bearer admin') {
        const replica = member.state === 'healthy' ? {} : { leaderlessForMs: 1 }
        response.writeHead(member.state === 'down' ? 503 : 200, { connection: 'close' })
        return void response.end(JSON.stringify({ groups: [{ member: replica }] }))
      }
      member.requests.push(request)
      serve(request, response)
    }),
  }
  member.server.on('upgrade', (request, socket: Socket) => {
    member.requests.push(request)
    member.sockets.push(socket.on('error', () => socket.destroy()))
    member.onUpgrade(socket)
  })
  member.url = `http://127.0.0.1:${await listening(member.server)}`
  onTestFinished(() => {
    member.server.close().closeAllConnections()
    for (const socket of member.sockets) socket.destroy()
  })
  return member
}

/** n1 is tried first, because n2 reaches no leader. */
async function start(serve: RequestListener = (_request, response) => response.end('ok'), limits = {}) {
  const [n1, n2] = [await startMember('n1', serve), await startMember('n2', serve)]
  const listed = new Set([n1, n2])
  const service = createService({ members: () => [...listed], adminToken: () => 'admin', ...limits })
  const port = await listening(service.server)
  onTestFinished(() => service.close())
  const open = (path = '/', options = {}) =>
    request({ host: '127.0.0.1', port, path, agent: false, ...options })
  const get = async (path?: string) => (await once(open(path).end(), 'response'))[0] as IncomingMessage
  const dial = (early = '') => {
    const caller = { socket: connect(port, '127.0.0.1'), received: '' }
    caller.socket.on('data', data => (caller.received += data)).write(handshake + early)
    return caller
  }
  return { n1, n2, listed, service, open, get, dial }
}

test('a GET is not repeated', async () => {
  const { get, n2 } = await start(({ socket }) => socket.destroy())
  expect((await get()).statusCode).toBe(504)
  expect(n2.requests).toEqual([])
})

test('a 503 of the application is final, and the path is unchanged', async () => {
  const { get, n1, n2 } = await start((_request, response) => {
    response.statusCode = 503
    response.setHeader('Content-Type', 'application/problem+json').end(problemText(503, 'unavailable', 'own'))
  })
  expect(JSON.parse(await text(await get('/a/../b/'))).detail).toBe('own')
  expect([...n1.requests, ...n2.requests].map(({ url }) => url)).toEqual(['/a/../b/'])
})

test.each([
  ['a length', 'Content-Length: 1', 'x'],
  ['chunks', 'Transfer-Encoding: chunked', '1\r\nx\r\n0\r\n\r\n'],
])('the head of a response with %s keeps its bytes beyond ASCII', async (_, framing, body) => {
  const file = 'attachment; filename="é.txt"'
  const { get } = await start(({ socket }) =>
    socket.end(
      `HTTP/1.1 200 Très bien\r\n${framing}\r\nContent-Disposition: ${file}\r\n\r\n${body}`,
      'latin1',
    ),
  )
  const reply = await get()
  expect([reply.statusMessage, reply.headers['content-disposition'], await text(reply)]).toEqual([
    'Très bien',
    file,
    'x',
  ])
})

test('both bodies are streamed without a time limit, and the head comes first', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const { open, service } = await start((request, response) => {
    response.flushHeaders()
    request.once('data', () => response.write('begun '))
    let bytes = 0
    request.on('data', data => (bytes += data.length)).on('end', () => response.end(String(bytes)))
  })
  const upload = open('/', { method: 'PUT' })
  upload.write('a')
  const [reply] = await once(upload, 'response')
  vi.advanceTimersByTime(24 * 3_600_000)
  upload.end(Buffer.alloc(20_000_000))
  expect(await text(reply)).toBe('begun 20000001')
  expect([service.server.requestTimeout, service.server.timeout]).toEqual([0, 0])
})

test('a stream of events opens before its first event, and ends when the caller leaves', async () => {
  const { get, n1 } = await start((_request, response) => response.flushHeaders())
  ;(await get()).destroy()
  await expect.poll(() => n1.requests[0]?.socket.destroyed).toBe(true)
})

test('a WebSocket carries the data that came with either side of the handshake', async () => {
  const caller = (await start()).dial('early ')
  await expect.poll(() => caller.received).toBe(`${accepted}n1 early `)
  caller.socket.write('late')
  await expect.poll(() => caller.received).toBe(`${accepted}n1 early late`)
})

test('a handshake goes to another member if no connection was established', async () => {
  const { n1, get, dial } = await start((_request, response) =>
    response.setHeader('connection', 'close').end(),
  )
  await get()
  n1.server.close()
  const caller = dial()
  await expect.poll(() => caller.received).toBe(`${accepted}n2 `)
})

test('the rejection of a handshake is passed on whole', async () => {
  const { n1, dial } = await start()
  const body = 'x'.repeat(5_000_000)
  n1.onUpgrade = socket =>
    void socket.end(`HTTP/1.1 403 Forbidden\r\nContent-Length: ${body.length}\r\n\r\n${body}`)
  const caller = dial()
  await once(caller.socket, 'close')
  const [head, received] = caller.received.split('\r\n\r\n')
  expect([head?.slice(0, 12), received?.length]).toEqual(['HTTP/1.1 403', body.length])
})

test.each(['end', 'destroy', 'resetAndDestroy'] as const)(
  'when one side closes (%s), so does the other, and the place is free',
  async close => {
    const { n1, dial, get } = await start(undefined, { maxRequests: 1 })
    // This member never closes its own side.
    n1.onUpgrade = socket => void socket.resume().write(accepted)
    for (const side of ['caller', 'member']) {
      const caller = dial()
      await expect.poll(() => caller.received).toBe(accepted)
      expect((await get()).statusCode).toBe(503)
      const member = n1.sockets.at(-1) as Socket
      const [first, second] = side === 'caller' ? [caller.socket, member] : [member, caller.socket]
      first[close]()
      await expect.poll(() => second.readableEnded).toBe(true)
      await expect.poll(async () => (await get()).resume().statusCode).toBe(200)
    }
  },
)

test('the last data of a member arrives before the connection closes', async () => {
  const { n1, dial } = await start()
  n1.onUpgrade = socket => void socket.end(accepted + 'x'.repeat(5_000_000))
  const caller = dial()
  await once(caller.socket, 'close')
  expect(caller.received.length).toBe(accepted.length + 5_000_000)
})

test.each(['the caller leaves', 'the service closes'])('a waiting handshake ends when %s', async how => {
  const { n1, dial, service } = await start()
  n1.onUpgrade = socket => void socket.resume()
  const caller = dial()
  await expect.poll(() => n1.sockets).toHaveLength(1)
  if (how === 'the caller leaves') caller.socket.destroy()
  else service.close()
  await expect.poll(() => n1.sockets[0]?.readableEnded).toBe(true)
})

test('closing the service ends its WebSockets', async () => {
  const { n1, dial, service } = await start()
  const caller = dial()
  await expect.poll(() => caller.received).toContain('n1')
  service.close()
  await expect.poll(() => [caller.socket.destroyed, n1.sockets[0]?.destroyed]).toEqual([true, true])
})

test('an offer of another protocol is an ordinary request', async () => {
  const { open } = await start((request, response) => request.pipe(response))
  const sent = open('/', { method: 'POST', headers: { connection: 'Upgrade', upgrade: 'h2c' } })
  expect(await text((await once(sent.end('body'), 'response'))[0])).toBe('body')
})

test('a member that is no longer listed gets no further request', async () => {
  const { n1, n2, listed, get } = await start()
  await get()
  await expect.poll(async () => (await get()).statusCode).toBe(200)
  listed.delete(n1)
  n1.requests.length = 0
  expect((await get()).statusCode).toBe(200)
  expect([n1.requests.length, n2.requests.length]).toEqual([0, 1])
})

test('a handshake fails when its member is down, the next avoids it, and an open WebSocket stays', async () => {
  const { n1, dial } = await start()
  const established = dial()
  await expect.poll(() => established.received).toContain('n1')
  n1.onUpgrade = () => void Object.assign(n1, { state: 'down' })
  const waiting = dial()
  await once(waiting.socket, 'close')
  expect(waiting.received).toMatch(/^HTTP\/1.1 504 .*readiness probe failed/s)
  const next = dial()
  await expect.poll(() => next.received).toBe(`${accepted}n2 `)
  established.socket.write('still')
  await expect.poll(() => established.received).toContain('still')
})

test('a remote caller of a WebSocket stays remote', async () => {
  const { n1, dial, service } = await start()
  service.server.on('connection', socket =>
    Object.defineProperty(socket, 'remoteAddress', { value: '192.0.2.1' }),
  )
  dial()
  await expect
    .poll(() => n1.requests[0]?.headers)
    .toEqual({
      host: 'a',
      connection: 'Upgrade',
      upgrade: 'websocket',
      'x-forwarded-for': '192.0.2.1',
    })
})

test("a real member's routes need its credentials, although the forwarder is local and has the token", async () => {
  const { app, url, token, stop } = await startOrders()
  onTestFinished(stop)
  await app.ready
  const service = createService({ members: () => [{ id: 'n1', url }], adminToken: () => token })
  onTestFinished(() => service.close())
  const base = `127.0.0.1:${await listening(service.server)}/_synod`
  const status = async (path: string, headers = {}) =>
    (await fetch(`http://${base}${path}`, { headers })).status
  // The probe also needs a leader, which `ready` does not wait for.
  await expect.poll(() => status('/readyz')).toBe(200)
  expect(await status('/admin/now', { authorization: `Bearer ${token}` })).toBe(200)
  for (const path of ['/', '/admin/now', '/admin/actors', '/metrics', '/kv/app'])
    expect(await status(path)).toBe(401)
  await once(new WebSocket(`ws://${base}/client`), 'error')
  const mesh = new WebSocket(`ws://${base}/mesh`)
  await once(mesh, 'open')
  mesh.send('no proof of the secret')
  await once(mesh, 'close')
})
