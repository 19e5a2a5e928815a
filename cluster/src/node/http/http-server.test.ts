/**
 * A node's port as old and odd clients use it. The tests send their exact bytes to a gateway whose actors answer at
 * once.
 */
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { gateway } from '../gateway.fixture.ts'
import { answersIn, exchange, open } from './raw-client.fixture.ts'
import { createNodeServer, type Fetch } from './server.ts'

const { app, direct, asked } = gateway(() => ({ status: 'ok', body: 'done' }))
const door = createNodeServer('n1', { admin: 'admin', isShopOpen: true })
let port = 0
beforeAll(async () => {
  await door.listen('127.0.0.1', 0)
  port = (door.server.address() as AddressInfo).port
  // An answer takes a moment, so the client's next action comes first.
  const serve: Fetch = async (request, env) => {
    await new Promise(resolve => setImmediate(resolve))
    return app.fetch(request, env)
  }
  door.serve(serve, { direct })
})
afterAll(() => {
  door.server.close()
  door.server.closeAllConnections()
})

const send = async (bytes: string) => answersIn(await exchange(port, bytes))
const checkout = '/orders/checkout/7'
const close = 'Connection: close\r\n'

const ready: readonly [who: string, bytes: string][] = [
  ['HAProxy, option httpchk', 'OPTIONS / HTTP/1.0\r\n\r\n'],
  ['HAProxy, option httpchk /readyz', 'OPTIONS /readyz HTTP/1.0\r\n\r\n'],
  ['HAProxy, option httpchk GET /readyz', 'GET /readyz HTTP/1.0\r\n\r\n'],
  ['HAProxy, http-check send', `GET /readyz HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n`],
  ['HAProxy, option httpchk OPTIONS *', `OPTIONS * HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n`],
  [
    'Kubernetes',
    `GET /readyz HTTP/1.1\r\nHost: 10.1.2.3:8001\r\nUser-Agent: kube-probe/1.30\r\nAccept: */*\r\n${close}\r\n`,
  ],
  [
    'Kubernetes with IPv6',
    `GET /readyz HTTP/1.1\r\nHost: [fd00::1]:8001\r\nUser-Agent: kube-probe/1.30\r\nAccept: */*\r\n${close}\r\n`,
  ],
  ['nginx with its default settings', `GET /readyz HTTP/1.0\r\nHost: nodes\r\n${close}\r\n`],
  [
    'a load balancer of AWS',
    `GET / HTTP/1.1\r\nHost: 10.1.2.3:8001\r\n${close}User-Agent: ELB-HealthChecker/2.0\r\n\r\n`,
  ],
  [
    'a proxy that passes the whole address',
    `GET http://n1:8001/readyz HTTP/1.1\r\nHost: other\r\n${close}\r\n`,
  ],
  ['a scheme in capitals', `GET HTTP://N1:8001/readyz HTTP/1.1\r\nHost: n1\r\n${close}\r\n`],
  ['a slash at the end', `GET /readyz/ HTTP/1.1\r\nHost: n1\r\n${close}\r\n`],
  ['an empty line before', `\r\nGET /readyz HTTP/1.1\r\nHost: n1\r\n${close}\r\n`],
  ['a host without a name', `GET /readyz HTTP/1.1\r\nHost:\r\n${close}\r\n`],
  [
    "Java's client, which would rather speak HTTP/2",
    `GET /readyz HTTP/1.1\r\nConnection: Upgrade, HTTP2-Settings, close\r\nHost: n1\r\nHTTP2-Settings: AAEAAEAA\r\nUpgrade: h2c\r\n\r\n`,
  ],
]
test.each(ready)('%s learns that a node is ready', async (_, bytes) => {
  const [answer, ...others] = await send(bytes)
  expect(answer?.status).toBe(200)
  expect(JSON.parse(answer?.body ?? '')).toMatchObject({ status: 'ready', node: 'n1' })
  expect(others).toEqual([])
})

test('a connection stays open if an HTTP/1.0 client asks for it', async () => {
  const kept = 'GET /readyz HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n'
  const all = await exchange(port, `${kept}${kept}GET /readyz HTTP/1.0\r\n\r\n`)
  expect(answersIn(all).map(({ status }) => status)).toEqual([200, 200, 200])
  expect(all.match(/connection: [a-z-]+/gi)).toEqual([
    'Connection: keep-alive',
    'Connection: keep-alive',
    'Connection: close',
  ])
})

const done: readonly [how: string, bytes: string][] = [
  [
    'chunks and trailers',
    `Transfer-Encoding: chunked\r\nTrailer: X-Sum\r\n${close}\r\n2;a=b\r\n{}\r\n0\r\nX-Sum: 1\r\n\r\n`,
  ],
  ['Expect: 100-continue', `Expect: 100-continue\r\nContent-Length: 2\r\n${close}\r\n{}`],
  ['an empty Expect', `Expect:\r\nContent-Length: 2\r\n${close}\r\n{}`],
  ['an empty line behind its body', `Content-Length: 2\r\n${close}\r\n{}\r\n`],
  ['more behind its end', `Content-Length: 2\r\n${close}\r\n{}GET /readyz HTTP/1.1\r\nHost: n1\r\n\r\n`],
]
test.each(done)('a write with %s is carried out and answered once', async (_, rest) => {
  asked.length = 0
  const answers = await send(`POST ${checkout} HTTP/1.1\r\nHost: n1\r\n${rest}`)
  expect(answers.filter(({ status }) => status !== 100)).toEqual([{ status: 200, body: 'done' }])
  expect(asked).toHaveLength(1)
})

test('a client that has closed its sending half still gets its answer', async () => {
  const request = `POST ${checkout} HTTP/1.1\r\nHost: n1\r\nContent-Length: 0\r\n\r\n`
  const answers = answersIn(await exchange(port, request + request, { half: true }))
  expect(answers.map(({ status }) => status)).toEqual([200, 200])
})

const methods: readonly [method: string, path: string, status: number, allow: string | undefined][] = [
  ['OPTIONS', checkout, 204, 'POST, OPTIONS'],
  ['OPTIONS', '/kv/kv/a', 204, 'GET, PUT, DELETE, HEAD, OPTIONS'],
  ['OPTIONS', '/metrics', 204, 'GET, HEAD, OPTIONS'],
  ['OPTIONS', '/nowhere', 404, undefined],
  ['HEAD', '/metrics', 200, undefined],
  ['HEAD', checkout, 405, 'POST, OPTIONS'],
]
test.each(methods)('%s %s is %i', async (method, path, status, allow) => {
  const answer = await exchange(
    port,
    `${method} ${path} HTTP/1.1\r\nHost: n1\r\nAuthorization: Bearer admin\r\n${close}\r\n`,
  )
  expect(answer).toContain(`HTTP/1.1 ${status} `)
  expect(/^allow: (.*)$/im.exec(answer)?.[1]).toBe(allow)
  if (method === 'HEAD') expect(answer).toMatch(/\r\n\r\n$/)
})

describe('an ambiguous request is refused, and ends the connection', () => {
  const post = `POST ${checkout} HTTP/1.1\r\nHost: n1\r\n`
  const smuggled = `GET /readyz HTTP/1.1\r\nHost: n1\r\n\r\n`
  const cases: readonly [what: string, bytes: string, status: number, detail: string][] = [
    [
      'a length and chunks',
      `${post}Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
      400,
      "can't be present",
    ],
    ['two lengths', `${post}Content-Length: 0\r\nContent-Length: 5\r\n\r\n`, 400, 'Duplicate Content-Length'],
    ['a list of lengths', `${post}Content-Length: 0, 5\r\n\r\n`, 400, 'Content-Length'],
    ['a signed length', `${post}Content-Length: +0\r\n\r\n`, 400, 'Content-Length'],
    ['a name with a space', `${post}Content-Length : 0\r\n\r\n`, 400, 'header'],
    [
      'another coding than chunks',
      `${post}Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n`,
      400,
      'only chunked is supported',
    ],
    [
      'a coding without an end',
      `${post}Transfer-Encoding: identity\r\n\r\n`,
      400,
      'only chunked is supported',
    ],
    [
      'chunks in HTTP/1.0',
      `POST ${checkout} HTTP/1.0\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
      400,
      'HTTP/1.0 has no Transfer-Encoding',
    ],
    ['two hosts', `${post}Host: n2\r\n\r\n`, 400, 'more than one Host'],
    ['no host', `POST ${checkout} HTTP/1.1\r\n\r\n`, 400, 'requires a Host'],
    ['lines without CR', `${post}\r\n`.replaceAll('\r', ''), 400, 'Expected CRLF'],
  ]
  test.each(cases)('%s', async (_, bytes, status, detail) => {
    asked.length = 0
    const [refusal, ...others] = await send(bytes + smuggled)
    expect(JSON.parse(refusal?.body ?? '')).toMatchObject({ status, detail: expect.stringContaining(detail) })
    expect(others).toEqual([])
    expect(asked).toEqual([])
  })
})

describe('input that is not HTTP is named as such, and never taken for the answer to an earlier request', () => {
  const post = `POST ${checkout} HTTP/1.1\r\nHost: n1\r\n`
  const cases: readonly [
    what: string,
    bytes: string,
    answers: readonly [status: number, detail: string][],
  ][] = [
    [
      'garbage behind a request',
      `${post}\r\nGARBAGE\0\r\n\r\n`,
      [
        [200, ''],
        [400, 'Invalid method'],
      ],
    ],
    [
      'a chunk of no size',
      `POST /tx HTTP/1.1\r\nHost: n1\r\nAuthorization: Bearer admin\r\nTransfer-Encoding: chunked\r\n\r\nzz`,
      [[400, 'chunk size']],
    ],
    [
      'the same behind a request',
      `${post}\r\n${post}Transfer-Encoding: chunked\r\n\r\nzz`,
      [
        [200, ''],
        [400, 'chunk size'],
      ],
    ],
    ['HTTP/2', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', [[400, 'use HTTP/1.1']]],
    ['a tunnel', 'CONNECT n1:443 HTTP/1.1\r\nHost: n1:443\r\n\r\n', [[400, 'this server is not a proxy']]],
  ]
  test.each(cases)('%s', async (_, bytes, expected) => {
    asked.length = 0
    const answers = await send(bytes)
    expect(answers.map(({ status }) => status)).toEqual(expected.map(([status]) => status))
    for (const [at, [status, detail]] of expected.entries()) {
      const body = answers[at]?.body ?? ''
      if (status !== 200) expect(JSON.parse(body)).toMatchObject({ detail: expect.stringContaining(detail) })
    }
    expect(asked).toHaveLength(expected.filter(([status]) => status === 200).length)
  })

  test('a body that the client does not complete', async () => {
    const bytes = 'POST /tx HTTP/1.1\r\nHost: n1\r\nAuthorization: Bearer admin\r\nContent-Length: 9\r\n\r\n{'
    const [refusal] = answersIn(await exchange(port, bytes, { half: true }))
    expect(refusal?.body).toContain('is incomplete')
  })
})

test('an unread answer is dropped, but an answer in preparation is not', async () => {
  const own = createNodeServer('n1', { admin: 'admin', isShopOpen: true })
  await own.listen('127.0.0.1', 0)
  // The timeout starts after the request has arrived, however long that takes.
  own.server.prependListener('request', ({ socket }) => socket.setTimeout(20))
  const { port: at } = own.server.address() as AddressInfo
  const silent = new Promise<void>(resolve => {
    own.server.once('timeout', () => resolve())
  })
  own.serve(async request => {
    if (request.url.endsWith('/slow')) await silent
    return new Response(request.url.endsWith('/slow') ? 'at last' : 'x'.repeat(64 * 1024 * 1024))
  })
  expect(await exchange(at, 'GET /stock/slow HTTP/1.1\r\nHost: n1\r\nConnection: close\r\n\r\n')).toContain(
    'at last',
  )
  const client = open(at).pause()
  const closed = new Promise<void>(resolve => {
    own.server.once('connection', socket => socket.once('close', () => resolve()))
  })
  client.write('GET /stock/large HTTP/1.1\r\nHost: n1\r\n\r\n')
  await closed
  client.destroy()
  own.server.close()
})

test('a connection that is lost before it is accepted does not end the node', () => {
  expect(() => door.server.emit('error', new Error('accept EHOSTUNREACH'))).not.toThrow()
})
