/** The client library in a program with OpenTelemetry's SDK. The node behind it is the real gateway's socket. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { context, trace } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { AlwaysOffSampler, TracerProvider } from '@opentelemetry/sdk-trace'
import { type EdgeRequest, hexOf } from '@synod/runtime/host'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { nodeWhere, testEdge } from '../node/gateway.fixture.ts'
import { serveClients } from '../node/socket/socket.ts'
import { type Client, connect, type DefiniteError } from './index.ts'
import { mark, registerSdk, request, retriesOf } from './tracing.fixture.ts'
import { callerTrace, startSpan } from './tracing.ts'

const ended: EdgeRequest[] = []
let outcomes: object[]
let dropsConnection = false
let db: Client
let end: () => void
beforeEach(async () => {
  ended.length = 0
  outcomes = []
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  let connection: Socket
  server.on('connection', socket => {
    connection = socket
  })
  const node = nodeWhere(
    () => {
      if (dropsConnection) connection.destroy()
      dropsConnection = false
      const outcome = outcomes.shift() ?? { status: 'refused', reason: 'invalid', operation: 0, detail: 'no' }
      return Promise.resolve({ outcome: 'answered', result: { type: 'transacted', id: {}, outcome } })
    },
    testEdge(request => ended.push(request)),
  )
  const stop = serveClients(server, node, error => {
    throw error
  })
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
  db = connect([`http://127.0.0.1:${(server.address() as AddressInfo).port}`], { deadlineMs: 60_000 })
  end = () => {
    db.close()
    stop()
    server.close()
    context.disable()
  }
})
afterEach(() => end())

const put = () => db.put('kv', 'a', 1).catch((error: DefiniteError) => error)

test('[CL10] a call is a child of the active span', async () => {
  const tracer = new TracerProvider().getTracer('shop')
  const { traceId, spanId } = await tracer.startActiveSpan('checkout', async span => {
    await put()
    return span.spanContext()
  })
  expect(ended.map(({ parent = [], isSampled }) => [hexOf(parent), isSampled])).toEqual([[spanId, true]])
  expect(ended.map(request => hexOf(request.trace))).toEqual([traceId])
})

test('[CL10] a span that is not sampled does not ask to keep the trace', async () => {
  const tracer = new TracerProvider({ sampler: new AlwaysOffSampler() }).getTracer('shop')
  await tracer.startActiveSpan('checkout', put)
  expect(ended.map(({ parent, isSampled }) => [parent?.length, isSampled])).toEqual([[2, false]])
})

test('[CL10] an error names the trace, also without an active span', async () => {
  expect(trace.getActiveSpan()).toBeUndefined()
  const error = await put()
  expect(error).toMatchObject({ name: 'Refused', trace: hexOf(ended[0]?.trace ?? []) })
  expect(ended).toMatchObject([{ parent: undefined, route: 'transact', path: 'kv/a', outcome: 'refused' }])
})

test('[CL10] without OpenTelemetry, calls have no trace of a caller', async () => {
  const tracer = new TracerProvider().getTracer('shop')
  await tracer.startActiveSpan('checkout', () => {
    expect(callerTrace()).toMatch(/^00-/)
    context.disable()
    expect(callerTrace()).toBeUndefined()
  })
})

test('[OT1, OT6, OT7] each call has a span between the caller and the node, once an SDK is registered', async () => {
  await put()
  const sdk = registerSdk()
  await request('POST', put)
  expect(sdk.paths()).toEqual(['POST', 'POST > put kv'])
  const [span] = sdk.spans
  expect(hexOf(ended[1]?.parent ?? [])).toBe(span?.spanContext().spanId)
  expect([span?.status, span?.events]).toEqual([{ code: 2 }, []])
  expect(span?.attributes).toEqual({
    'db.system.name': 'synod',
    'db.operation.name': 'put',
    'db.collection.name': 'kv',
    'server.address': '127.0.0.1',
    'server.port': expect.any(Number),
    'error.type': 'Refused',
  })
})

test('[OT1, OT2] a conflict is an event of a transaction, and no error of a compare-and-set', async () => {
  const sdk = registerSdk()
  const conflict = { status: 'refused', reason: 'checkFailed', operation: 0, detail: 'no' }
  outcomes = [conflict, conflict, { status: 'committed', results: [] }]
  expect(await db.cas('kv', 'a', 1, 2)).toBe(false)
  await db.transaction(tx => {
    mark('body')
    tx.put('kv', 'a', 1)
  })
  expect(sdk.paths()).toEqual(['cas kv', 'transaction', 'transaction > body', 'transaction > body'])
  expect(sdk.named('transaction').map(retriesOf)).toEqual([['conflict']])
  expect(sdk.spans.filter(({ status }) => status.code !== 0)).toEqual([])
})

test('[OT2] a request that is resent after a lost connection has an event', async () => {
  const sdk = registerSdk()
  dropsConnection = true
  await put()
  expect(sdk.spans.map(retriesOf)).toEqual([['connection_lost']])
})

test('[OT2] all retries are counted, but the events are limited', () => {
  const sdk = registerSdk()
  const span = startSpan('call', {})
  for (let count = 0; count < 100; count++) span?.retry('unavailable')
  span?.end()
  expect(sdk.spans.map(({ events, attributes }) => [events.length, attributes['synod.retries']])).toEqual([
    [32, 100],
  ])
})

test.each(['onStart', 'onEnd'] as const)(
  '[OT8] a call succeeds although %s of a span processor throws',
  async hook => {
    registerSdk().processor[hook] = () => {
      throw new Error('broken processor')
    }
    outcomes = [{ status: 'committed', results: [{ version: 7 }] }]
    expect(await put()).toBe(7)
  },
)
