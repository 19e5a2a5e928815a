/** The requests of a real cluster, as the stores of traces show them. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import { placedSpans, type ResourceSpans } from '../../dashboard/server/traces/otlp/otlp.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { RealCluster, until } from './cluster.fixture.ts'
import { Shop } from './shop.fixture.ts'
import { askedTrace, OtherStore, servicesOf, traceAt } from './trace.fixture.ts'

const other = new OtherStore()
let cluster: RealCluster
let shop: Shop
beforeAll(async () => {
  await other.start()
  cluster = await RealCluster.startWithDashboard('--faults', '--otlp', other.url)
  shop = new Shop(cluster)
})
afterAll(async () => {
  await cluster?.destroy()
  other.stop()
})

const allServices = new Set(['gateway', 'orders', 'stock'])

/** Pays an order, and asks to keep the trace. Returns the trace's id. */
async function checkout(): Promise<string> {
  const user = await shop.createUser(1_000)
  const order = await shop.createOrder(user, [await shop.createItem(5, 10), 2])
  const { traceId, headers } = askedTrace()
  expect(await shop.post(`/orders/checkout/${order}`, headers)).toMatchObject({ status: 200 })
  return traceId
}

const traceIdOf = (headers: Headers) => headers.get('traceparent')?.split('-')[1] ?? ''
const json = async (url: string) => (await asOwner(url)).json() as Promise<{ readonly data?: unknown }>

test('a checkout is one trace with all services and no orphan', async () => {
  const traceId = await checkout()
  expect(servicesOf(await traceAt(cluster.dashboard, traceId))).toEqual(allServices)
  const calls = await json(`${cluster.dashboard}/api/dependencies?endTs=${Date.now()}&lookback=600000`)
  const called = { callCount: expect.any(Number) }
  expect(calls.data).toEqual(
    expect.arrayContaining([
      { parent: 'gateway', child: 'orders', ...called },
      { parent: 'orders', child: 'stock', ...called },
    ]),
  )
})

test('another store gets the same spans', async () => {
  const traceId = await checkout()
  await traceAt(other.url, traceId)
  const [ours, theirs] = await Promise.all(
    [cluster.dashboard, other.url].map(url => json(`${url}/api/v3/traces/${traceId}`)),
  )
  expect(theirs).toEqual(ours)
})

test("an export has the caller's tracestate, its remote parent and its method", async () => {
  const { traceId } = askedTrace()
  const parentSpanId = '1'.repeat(16)
  const headers = { traceparent: `00-${traceId}-${parentSpanId}-01`, tracestate: 'shop=7,edge=eu' }
  await asOwner(`${cluster.url(0)}/kv/kv/absent`, { method: 'HEAD', headers })
  await until('the trace is exported', async () => (await asOwner(`${other.url}/api/traces/${traceId}`)).ok)
  const { result } = (await json(`${other.url}/api/v3/traces/${traceId}`)) as {
    result: { resourceSpans: ResourceSpans[] }
  }
  const spans = placedSpans(result.resourceSpans).map(({ span }) => span)
  expect(new Set(spans.map(({ traceState }) => traceState))).toEqual(new Set([headers.tracestate]))
  expect(spans.find(span => span.parentSpanId === parentSpanId)).toMatchObject({
    name: 'HEAD /kv/:keyspace/:key',
    // Sampled, and the parent is known to be remote.
    flags: 0x301,
    attributes: expect.arrayContaining([{ key: 'http.request.method', value: { stringValue: 'HEAD' } }]),
  })
})

test('an unsampled request reaches only the built-in store', async () => {
  const { traceId } = askedTrace()
  const headers = { traceparent: `00-${traceId}-${'1'.repeat(16)}-00` }
  await asOwner(`${cluster.url(0)}/kv/kv`, { headers })
  await traceAt(cluster.dashboard, traceId)
  await traceAt(other.url, await checkout())
  expect((await asOwner(`${other.url}/api/traces/${traceId}`)).ok).toBe(false)
})

test('every checkout without a traceparent is stored and exported', async () => {
  const user = await shop.createUser(1_000)
  const item = await shop.createItem(1, 1_000)
  const orders = []
  for (let count = 0; count < 40; count++) orders.push(await shop.createOrder(user, [item, 1]))
  for (const { headers } of await Promise.all(orders.map(order => shop.post(`/orders/checkout/${order}`)))) {
    for (const url of [cluster.dashboard, other.url]) {
      const { spans } = await traceAt(url, traceIdOf(headers))
      expect(spans.map(({ operationName }) => operationName)).toContain('decide: replicate slot')
    }
  }
})

test('the reads of the Data page are not traced', async () => {
  expect((await asOwner(`${cluster.dashboard}/api/views/keys?of=keyspace&name=orders`)).status).toBe(200)
  await traceAt(other.url, await checkout())
  const query = new URLSearchParams({ service: 'gateway', tags: '{"url.path":"/kv/orders"}' })
  expect((await json(`${other.url}/api/traces?${query}`)).data).toEqual([])
})

test('after the death of the dashboard, each trace is there once', async () => {
  const before = await checkout()
  await traceAt(cluster.dashboard, before)
  const between = await checkout()
  const pid = readRunning(cluster.data)?.dashboardProcess?.pid
  if (pid === undefined) throw new Error('there is no dashboard')
  process.kill(pid, 'SIGKILL')
  const after = await checkout()
  await until('the dashboard is back', async () => (await asOwner(`${cluster.dashboard}/healthz`)).ok)
  for (const traceId of [before, between, after]) {
    expect(servicesOf(await traceAt(cluster.dashboard, traceId))).toEqual(allServices)
  }
})

test('the last request before a quiet time has all its parts after a long outage', async () => {
  const pid = readRunning(cluster.data)?.dashboardProcess?.pid
  if (pid === undefined) throw new Error('there is no dashboard')
  process.kill(pid, 'SIGSTOP')
  const stoppedMs = performance.now()
  // Then the next process reads the past in steps.
  await until('the outage is long', () => performance.now() > stoppedMs + 6_000)
  const last = await checkout()
  const askedMs = performance.now()
  await until('the request is old', () => performance.now() > askedMs + 3_000)
  process.kill(pid, 'SIGKILL')
  expect(servicesOf(await traceAt(cluster.dashboard, last))).toEqual(allServices)
})

test('a store that does not answer harms nothing, and the status names it', async () => {
  other.broken = () => undefined
  expect(servicesOf(await traceAt(cluster.dashboard, await checkout()))).toEqual(allServices)
  const trouble = `cannot export traces to ${other.url}/v1/traces`
  await until('the status says so', async () => (await cluster.cli('status')).stdout.includes(trouble))
  other.broken = undefined
  await traceAt(other.url, await checkout())
  await until('the trouble is over', async () => !(await cluster.cli('status')).stdout.includes(trouble))
})

test('traces that wait for the backend survive the death of the dashboard', async () => {
  other.broken = (_, response) => response.writeHead(503).end()
  const traceId = await checkout()
  await traceAt(cluster.dashboard, traceId)
  // By then, the round of the first one has ended.
  await traceAt(cluster.dashboard, await checkout())
  process.kill(readRunning(cluster.data)?.dashboardProcess?.pid as number, 'SIGKILL')
  other.broken = undefined
  expect(servicesOf(await traceAt(other.url, traceId))).toEqual(allServices)
  expect(servicesOf(await traceAt(cluster.dashboard, traceId))).toEqual(allServices)
})

test('the status has the reason of a store that rejects spans, and the metrics their number', async () => {
  const partialSuccess = { rejectedSpans: '1', errorMessage: 'the tenant is unknown' }
  other.broken = (_, response) =>
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify({ partialSuccess }))
  await checkout()
  await until('the status says so', async () =>
    (await cluster.cli('status')).stdout.includes('rejected some spans: the tenant is unknown'),
  )
  const metrics = await (await asOwner(`${cluster.dashboard}/metrics`)).text()
  expect(metrics).toMatch(/^synod_traces_rejected_spans_total [1-9]/m)
  other.broken = undefined
})

test('a request that was answered just before its node was killed is exported whole', async () => {
  const order = await shop.createOrder(await shop.createUser(10), [await shop.createItem(1, 1), 1])
  const node = (await cluster.nodes())[0]
  const { headers } = await fetch(`${node?.url}/orders/checkout/${order}`, { method: 'POST' })
  process.kill(node?.pid as number, 'SIGKILL')
  const { spans } = await traceAt(other.url, traceIdOf(headers))
  expect(spans.map(({ operationName }) => operationName)).toContain('decide: replicate slot')
  expect(spans.flatMap(({ tags }) => tags.map(({ key }) => key))).not.toContain('synod.complete')
  await cluster.allReady()
})

test('a trace without the records of a node says so', async () => {
  await until('the groups are led', async () => (await cluster.groups(0)).every(({ leader }) => leader))
  await asOwner(`${cluster.url(2)}/admin/recording`, { method: 'PUT', body: '{"on":false}' })
  const { headers } = await fetch(`${cluster.url(0)}/payment/create_user`, { method: 'POST' })
  const { spans } = await traceAt(cluster.dashboard, traceIdOf(headers))
  expect(spans.flatMap(({ tags }) => tags)).toContainEqual({
    key: 'synod.complete',
    type: 'bool',
    value: false,
  })
})

test('the last request before a shutdown is exported', async () => {
  const { headers } = await fetch(`${cluster.url(0)}/payment/create_user`, { method: 'POST' })
  await cluster.stop()
  await traceAt(other.url, traceIdOf(headers))
})
