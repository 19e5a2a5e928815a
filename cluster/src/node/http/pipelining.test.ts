import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { servePipelined } from './pipelining.ts'
import { answersIn, exchange, open } from './raw-client.fixture.ts'

let server: Server | undefined
afterEach(() => {
  server?.closeAllConnections()
  server?.close()
})

const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`
const last = 'GET /last HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n'

async function serving(serve: (request: IncomingMessage, response: ServerResponse) => void): Promise<number> {
  const refuse = (error: Error, response: ServerResponse) => response.end(error.message)
  const made = createServer(servePipelined(serve, refuse))
  server = made
  await new Promise<void>(resolve => made.listen(0, '127.0.0.1', resolve))
  return (made.address() as AddressInfo).port
}

test('the requests of one connection are served one at a time, and answered in order', async () => {
  let open = 0
  const most: number[] = []
  const port = await serving((request, response) => {
    open += 1
    most.push(open)
    let body = ''
    request.setEncoding('utf8').on('data', text => {
      body += text
    })
    request.once('end', () =>
      setImmediate(() => {
        open -= 1
        response.end(`${request.url} ${body}`)
      }),
    )
  })
  const put = (at: number) => `PUT /${at} HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\na\r\n`
  const sent = Array.from({ length: 100 }, (_, at) => (at % 3 === 0 ? put(at) : get(`/${at}`)))
  const answers = answersIn(await exchange(port, sent.join('') + last))
  expect(answers.map(({ body }) => body.trim())).toEqual([
    ...sent.map((_, at) => (at % 3 === 0 ? `/${at} a` : `/${at}`)),
    '/last',
  ])
  expect(Math.max(...most)).toBe(1)
})

test('only a limited number of requests wait for a client that keeps sending', async () => {
  let served = 0
  let most = 0
  let seen = 0
  const port = await serving((request, response) => {
    served += 1
    setImmediate(() => response.end(request.url))
  })
  server?.prependListener('request', () => {
    seen += 1
    most = Math.max(most, seen - served)
  })
  const many = 5_000
  const text = Array.from({ length: many }, () => get('/')).join('')
  expect(countOf(await exchange(port, text + last))).toBe(many + 1)
  // One read of the socket brings up to 64 KiB, on top of the limit.
  expect(most).toBeLessThan(64 + 65_536 / get('/').length + 1)
})

const countOf = (text: string) => text.split('HTTP/1.1 200 OK').length - 1

test('when a client goes away, its waiting requests are dropped', async () => {
  const begun: string[] = []
  let left: () => void = () => undefined
  const gone = new Promise<void>(resolve => {
    left = resolve
  })
  const port = await serving((request, response) => {
    begun.push(request.url ?? '')
    request.socket.once('close', () => {
      response.end()
      setImmediate(left)
    })
    client.resetAndDestroy()
  })
  const client = open(port)
  client.on('error', () => undefined)
  client.write(get('/first') + get('/second'))
  await gone
  expect(begun).toEqual(['/first'])
})
