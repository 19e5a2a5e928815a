import { createServer, type Server, type Socket } from 'node:net'
import { afterEach, expect, test, vi } from 'vitest'
import { ConnectionLost, HttpConnection } from './http-connection.ts'

let server: Server | undefined
let connection: HttpConnection | undefined
afterEach(() => {
  connection?.close()
  server?.close()
  vi.useRealTimers()
})

/** A server that handles each connection with this function. */
function serve(onConnection: (socket: Socket) => void): Promise<HttpConnection> {
  return new Promise(resolve => {
    const listening = createServer(onConnection).listen(0, '127.0.0.1', () => {
      const at = listening.address()
      connection = new HttpConnection(`http://127.0.0.1:${typeof at === 'object' ? at?.port : 0}`)
      resolve(connection)
    })
    server = listening
  })
}

const answer = 'HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello'

test('an answer in chunks is read to its last', async () => {
  const chunked = 'HTTP/1.1 400 Bad\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n'
  const client = await serve(socket => socket.on('data', () => socket.write(chunked)))
  expect(await client.request('POST', '/a', 60_000)).toEqual({ status: 400, body: 'abcde' })
})

test.each([
  ['is not HTTP', 'SSH-2.0\r\n\r\n'],
  ['breaks off', answer.slice(0, -1)],
])('after an answer that %s, the outcome is unknown', async (_, text) => {
  const client = await serve(socket => socket.on('data', () => socket.end(text)))
  await expect(client.request('POST', '/a', 60_000)).rejects.toMatchObject({ sent: true })
})

test('a request on a reused connection may have been seen, and closing rejects it and all later ones', async () => {
  let requests = 0
  const client: HttpConnection = await serve(socket =>
    socket.on('data', () => (++requests === 1 ? socket.write(answer) : client.close())),
  )
  await client.request('POST', '/a', 60_000)
  await expect(client.request('POST', '/a', 60_000)).rejects.toMatchObject({ sent: true })
  await expect(client.request('POST', '/a', 60_000)).rejects.toMatchObject({ sent: false })
})

test('one connection serves many requests', async () => {
  let connections = 0
  const client = await serve(socket => {
    connections += 1
    socket.on('data', () => socket.write(answer))
  })
  for (let time = 0; time < 5; time++) {
    expect(await client.request('POST', '/a', 60_000)).toMatchObject({ status: 200, body: 'hello' })
  }
  expect(connections).toBe(1)
})

test('a connection that the server closes is lost, and the next request dials again', async () => {
  let connections = 0
  const client = await serve(socket => {
    connections += 1
    socket.on('data', () => (connections === 1 ? socket.end() : socket.write(answer)))
  })
  const lost = await client.request('POST', '/a', 60_000).catch((error: unknown) => error)
  expect(lost).toBeInstanceOf(ConnectionLost)
  expect(lost).toMatchObject({ sent: true })
  expect(await client.request('POST', '/a', 60_000)).toMatchObject({ status: 200 })
})

test('a request that reached nobody was not sent: asking elsewhere is safe', async () => {
  const client = await serve(() => undefined)
  await new Promise(resolve => server?.close(resolve))
  await expect(client.request('POST', '/a', 60_000)).rejects.toMatchObject({
    name: 'ConnectionLost',
    sent: false,
  })
})

test('a request without an answer is given up', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const client = await serve(socket => socket.on('data', () => vi.advanceTimersByTime(50)))
  await expect(client.request('GET', '/a', 50)).rejects.toMatchObject({ sent: true })
})
