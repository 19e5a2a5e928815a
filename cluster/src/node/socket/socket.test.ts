import { createServer, type IncomingMessage, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Answer, EdgeRequest } from '@synod/runtime/host'
import { decode, encode, nodeId } from '@synod/runtime/protocol'
import { afterEach, expect, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import type { GatewayNode } from '../gateway/node.ts'
import { type Principal, setPrincipal } from '../gateway/principal.ts'
import { nodeWhere, testEdge } from '../gateway.fixture.ts'
import { type LeaderReport, LocalLeaders } from './leaders.ts'
import { serveClients } from './socket.ts'
import { briefAnswers, closeCodes, leaderReports } from './socket-codes.ts'

const running: (() => void)[] = []
afterEach(() => {
  for (const stop of running.splice(0)) stop()
})

interface Given {
  ask(message: unknown, to: string): Promise<Answer>
  readonly broken?: Pick<GatewayNode, 'request'>
  readonly ended?: (request: EdgeRequest) => void
  readonly principal?: Principal
  readonly headers?: Record<string, string>
  readonly leaders?: LocalLeaders
}

/** A client of a server whose node answers as the test defines. `defects` are the errors that the server reported. */
async function clientOf({ ask, broken, ended, principal, leaders, headers = {} }: Given) {
  const server: Server = createServer()
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  if (principal !== undefined) server.on('upgrade', request => setPrincipal(request.headers, principal))
  const defects: string[] = []
  const stop = serveClients(
    server,
    {
      ...nodeWhere((to, message) => ask(message, to), testEdge(ended)),
      ...broken,
      ...(leaders && { leaders }),
    },
    error => defects.push(error.message),
  )
  const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}/client`, { headers })
  const answers = new Map<number, unknown>()
  client.on('message', (data: Buffer) => {
    for (const [number, answer] of decode(data) as [number, unknown][]) answers.set(number, answer)
  })
  const closed = new Promise<number>(resolve => client.once('close', code => resolve(code)))
  running.push(() => {
    client.terminate()
    stop()
    server.close()
  })
  await new Promise(resolve => client.once('open', resolve))
  return { client, closed, answers, defects }
}

const read = { type: 'read', keys: [{ keyspace: 'kv', key: 'a' }], deadlineMs: 1_000 }

test('invalid bytes close the socket, and later requests are not carried out', async () => {
  let asked = 0
  const { client, closed } = await clientOf({
    ask: () => {
      asked++
      return Promise.resolve({ outcome: 'answered', result: 'done' })
    },
  })
  client.send(encode('no frame'))
  client.send(encode([[1, read]]))
  expect([await closed, asked]).toEqual([closeCodes.badFrame, 0])
})

test('[TK4] the claims of a scoped token belong to its own sessions', async () => {
  const namesWith = async (hash: string) => {
    const ask = vi.fn().mockResolvedValue({ outcome: 'timeout' })
    const principal = { name: 'web', token: { hash, read: [], write: ['kv'] } } as unknown as Principal
    const { client, answers } = await clientOf({ ask, principal })
    const claim = { holder: 's/1', triedMs: 0 }
    const operations = [{ op: 'delete', keyspace: 'kv', key: 'a' }]
    const requests = [
      { ...read, claim },
      { ...read, claim: { ...claim, over: true } },
      { type: 'transact', operations, id: { session: 's', sequence: 1 }, firstIncomplete: 1, deadlineMs: 1 },
    ]
    client.send(encode([...requests.entries()]))
    while (answers.size < 3) await new Promise(resolve => client.once('message', resolve))
    return ask.mock.calls.map(([request]) => request.claim?.holder ?? request.id.session)
  }
  expect(await namesWith('one')).toEqual(['one-s/1', 'one-s/1', 'one-s'])
  expect(await namesWith('two')).toEqual(['two-s/1', 'two-s/1', 'two-s'])
})

const ledBy = (leader: string, ballot: string) => ({ leader: nodeId(leader), ballot, succession: 0 })

function leadersOf(read: () => LeaderReport['groups']): LocalLeaders {
  const leaders = new LocalLeaders(nodeId('n1'))
  leaders.start(read)
  running.push(() => leaders.stop())
  return leaders
}

test('[EX14] for a group with a member on this node, that member names the leader', async () => {
  const routes = { type: 'routes', node: 'n1', map: {}, leaders: { a: 'n3', b: 'n1', c: 'n2' } }
  const { client, answers } = await clientOf({
    ask: () => Promise.resolve({ outcome: 'answered', result: routes }),
    leaders: leadersOf(() => ({ a: ledBy('n2', '1.n2.vr') })),
  })
  client.send(encode([[1, { type: 'routes', deadlineMs: 1_000 }]]))
  await vi.waitFor(() => expect(answers.get(1)).toEqual({ ...routes, leaders: { a: 'n2', c: 'n2' } }))
  expect(answers.has(leaderReports.number)).toBe(false)
})

test('[GW41] a subscribed client with a scoped token gets the leaders when it connects, and after a change', async () => {
  let groups = { a: ledBy('n2', '1.n2.vr'), b: ledBy('n2', '1.n2.vr') }
  const leaders = leadersOf(() => groups)
  const listener = vi.fn()
  leaders.subscribe(listener)
  const principal = { name: 'web', token: { hash: 'one', read: ['kv'], write: [] } } as unknown as Principal
  const { answers } = await clientOf({
    ask: vi.fn(),
    leaders,
    principal,
    headers: { [leaderReports.header]: '1' },
  })
  const untilReported = () =>
    vi.waitFor(() =>
      expect(answers.get(leaderReports.number)).toEqual({ type: 'leaders', node: 'n1', groups }),
    )
  await untilReported()
  groups = { ...groups, b: ledBy('n3', '2.n3.vr') }
  leaders.onChange()
  await untilReported()
  expect(listener.mock.calls.map(([, elected]) => elected)).toEqual([[['b', groups.b]]])
})

test('an invalid request is refused without affecting others', async () => {
  const result = { type: 'read', status: 'ok', values: [] }
  const { client, answers } = await clientOf({
    ask: () => Promise.resolve({ outcome: 'answered', result }),
  })
  client.send(
    encode([
      [1, { type: 'nothing' }],
      [2, read],
    ]),
  )
  await new Promise(resolve => client.once('message', resolve))
  expect(answers.get(1)).toMatchObject({ type: 'failed', status: 'invalid' })
  expect(answers.get(2)).toEqual(result)
})

test.each([
  ['committed', true, true],
  ['committed', false, false],
  ['unknown', true, false],
])(
  '%s, and the client asks for brief answers: %s; it gets only the results: %s',
  async (status, asks, isBrief) => {
    const id = { session: 's', sequence: 1 }
    const results = [{ version: 3 }]
    const result = { type: 'transacted', id, outcome: { status, results } }
    const { client, answers } = await clientOf({
      ask: () => Promise.resolve({ outcome: 'answered', result }),
      headers: asks ? { [briefAnswers]: '1' } : {},
    })
    const operations = [{ op: 'put', keyspace: 'kv', key: 'a', value: 1 }]
    client.send(encode([[1, { type: 'transact', operations, id, firstIncomplete: 1, deadlineMs: 1_000 }]]))
    await new Promise(resolve => client.once('message', resolve))
    expect(answers.get(1)).toMatchObject(isBrief ? results : result)
  },
)

test('a bug behind a request is reported as unknown, and does not end the node', async () => {
  const request = () => {
    throw new Error('broken')
  }
  const { client, answers, defects } = await clientOf({ ask: vi.fn(), broken: { request } })
  client.send(encode([[1, read]]))
  await vi.waitFor(() => expect(answers.get(1)).toMatchObject({ type: 'failed', status: 'unknown' }))
  expect(defects).toEqual(['broken'])
})

test('a client beyond the limit is told to try again', async () => {
  const server = createServer()
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const stop = serveClients(
    server,
    nodeWhere(() => new Promise(() => undefined)),
    () => undefined,
    1,
  )
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}/client`
  const first = new WebSocket(url)
  await new Promise(resolve => first.once('open', resolve))
  const second = new WebSocket(url)
  const refused = await new Promise<IncomingMessage>(resolve =>
    second.once('unexpected-response', (_, response) => resolve(response)),
  )
  expect([refused.statusCode, refused.headers['retry-after']]).toEqual([503, '1'])
  first.terminate()
  stop()
  server.close()
})

test('an invalid traceparent is ignored, but one that is no text is no frame', async () => {
  const result = { type: 'read', status: 'ok', values: [] }
  const { client, answers, closed } = await clientOf({
    ask: () => Promise.resolve({ outcome: 'answered', result }),
  })
  for (const [number, trace] of ['', 'x'.repeat(100_000), '00-\u0000'].entries()) {
    client.send(encode([[number, read, trace]]))
  }
  await vi.waitFor(() => expect([...answers.values()]).toEqual([result, result, result]))
  client.send(encode([[3, read, {}]]))
  expect(await closed).toBe(closeCodes.badFrame)
})

test('a read that is refused at once is not recorded, one that waited is', async () => {
  const refused: Answer = { outcome: 'refused', reason: 'overloaded' }
  const ended: string[] = []
  const first = Promise.withResolvers<Answer>()
  let isAsked = false
  const { client, answers } = await clientOf({
    ask: message => {
      const [{ key }] = (message as { keys: [{ key: string }] }).keys
      isAsked ||= key === 'first'
      return key === 'first' ? first.promise : Promise.resolve(refused)
    },
    ended: ({ path, outcome }) => ended.push(`${path} ${outcome}`),
  })
  const readOf = (key: string) => ({ ...read, keys: [{ keyspace: 'kv', key }] })
  client.send(encode([[1, readOf('alone')]]))
  await vi.waitFor(() => expect(answers.get(1)).toMatchObject({ status: 'overloaded' }))
  client.send(
    encode([
      [2, readOf('first')],
      [3, readOf('waits')],
    ]),
  )
  await vi.waitFor(() => expect(isAsked).toBe(true))
  first.resolve({ outcome: 'answered', result: { type: 'read', status: 'ok', values: [] } })
  await vi.waitFor(() =>
    expect(answers.get(3)).toMatchObject({ status: 'overloaded', trace: expect.any(String) }),
  )
  expect(answers.get(1)).not.toHaveProperty('trace')
  expect(ended.toSorted()).toEqual(['kv/first ok', 'kv/waits overloaded'])
})

test('a read-only token cannot choose the session of a transaction', async () => {
  const ask = vi.fn().mockResolvedValue({ outcome: 'timeout' })
  const principal = { name: 'a', role: 'client', token: { read: ['kv'], write: [], hash: 'a' } } as never
  const { client, answers } = await clientOf({ ask, principal })
  const request = { type: 'transact', operations: [{ op: 'get', keyspace: 'kv', key: 'a' }] }
  client.send(
    encode([[1, { ...request, id: { session: 's', sequence: 1 }, firstIncomplete: 0, deadlineMs: 1 }]]),
  )
  await expect.poll(() => answers.size).toBe(1)
  expect(ask.mock.calls[0]?.[0]).toEqual({ ...request, deadlineMs: 1_000 })
})
