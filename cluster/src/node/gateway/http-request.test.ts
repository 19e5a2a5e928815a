import type { EdgeRequest } from '@synod/runtime/host'
import { hexOf } from '@synod/runtime/host'
import { expect, test } from 'vitest'
import { gateway, problemOf, type Reply } from '../gateway.fixture.ts'

const traceId = '0af7651916cd43dd8448eb211c80319c'
const traceparent = `00-${traceId}-b7ad6b7169203331-01`
const read: Reply = { type: 'read', status: 'ok', values: [{ value: 1, version: 1 }] }
const absent: Reply = { type: 'read', status: 'ok', values: [{ value: null, version: 0 }] }

test('a request continues the trace of its caller', async () => {
  const { app, ended } = gateway(() => read)
  await app.request('/kv/kv/a', { headers: { traceparent, 'user-agent': 'curl/8.5.0 (x)' } })
  expect(ended).toMatchObject([
    { route: 'GET /kv/:keyspace/:key', path: '/kv/kv/a', status: 200, outcome: 'ok', client: 'curl' },
  ])
  expect(ended.map(({ trace, isSampled }) => [hexOf(trace), isSampled])).toEqual([[traceId, true]])
})

test('a request without a valid traceparent begins a trace', async () => {
  const { app, ended } = gateway(() => read)
  await app.request('/kv/kv/a', { headers: { traceparent: traceparent.slice(1) } })
  await app.request('/kv/kv/a')
  const ids = ended.map(({ trace }) => hexOf(trace))
  expect(new Set([...ids, traceId]).size).toBe(3)
  expect(ended.map(({ parent }) => parent)).toEqual([undefined, undefined])
})

test('a request is recorded with its real method, and the tracestate of a valid traceparent', async () => {
  const { app, ended } = gateway(() => read)
  await app.request('/kv/kv/a', { method: 'HEAD', headers: { traceparent, tracestate: 'shop=7' } })
  await app.request('/kv/kv/a', { headers: { tracestate: 'shop=7' } })
  expect(ended).toMatchObject([
    { route: 'HEAD /kv/:keyspace/:key', path: '/kv/kv/a', traceState: 'shop=7' },
    { route: 'GET /kv/:keyspace/:key', traceState: undefined },
  ])
})

test('a problem document names the trace', async () => {
  const { app, ended } = gateway(() => absent)
  const problem = await problemOf(await app.request('/kv/kv/a', { headers: { traceparent } }))
  expect(problem.trace).toBe(traceId)
  const malformed = await problemOf(await app.request('/kv/kv/a', { method: 'PUT', body: '{' }))
  expect(ended.map(({ outcome }) => outcome)).toEqual(['not-found', 'bad-request'])
  expect(malformed.trace).toBe(hexOf((ended[1] as EdgeRequest).trace))
})

test('probes, and requests that are refused without work, are not recorded', async () => {
  const { app, ended } = gateway(undefined, { outcome: 'refused', reason: 'overloaded' })
  for (const path of ['/healthz', '/readyz', '/metrics', '/', '/openapi.json']) await app.request(path)
  const refused = await problemOf(await app.request('/kv/kv/a'))
  expect(refused).not.toHaveProperty('trace')
  expect(ended).toEqual([])
})

test('a client that left before its answer is no success', async () => {
  const { app, ended } = gateway(() => read)
  await app.request(
    '/kv/kv/a',
    {},
    { outgoing: { destroyed: true, headersSent: false, setHeader: () => undefined } },
  )
  expect(ended).toMatchObject([{ status: 499, outcome: 'gone' }])
})

test('a request in doubt names its transaction', async () => {
  const transaction = { id: { session: 's', sequence: 1 }, keyspace: 'orders', key: '7' }
  const { app, ended } = gateway(() => ({ status: 'unknown', detail: 'no answer', transaction }))
  await app.request('/orders/checkout/7', { method: 'POST' })
  expect(ended).toMatchObject([{ outcome: 'outcome-unknown', transaction: transaction.id }])
})

test('a request to the shop names the transaction that made its change', async () => {
  const transaction = { id: { session: 's', sequence: 1 } }
  const { app, ended } = gateway(() => ({ status: 'ok', body: 'paid', transaction }))
  await app.request('/orders/checkout/7', { method: 'POST' })
  expect(ended).toMatchObject([{ outcome: 'ok', transaction: transaction.id }])
})

test('a query is not recorded', async () => {
  const { app, ended } = gateway(() => ({ type: 'scanned', status: 'ok', entries: [], more: false }))
  await app.request('/kv/kv?prefix=secret')
  expect(ended.map(({ path }) => path)).toEqual(['/kv/kv'])
})
