/** Traces are reconstructed from recordings, so an optimization can break them. This checks every route for its spans. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { asOwner, connectAsOwner } from '../as-owner.fixture.ts'
import { RealCluster, until, untilNewestLevel } from './cluster.fixture.ts'
import { Shop } from './shop.fixture.ts'
import { type JaegerSpan, type JaegerTrace, OtherStore, traceAt } from './trace.fixture.ts'

const backend = new OtherStore()
const folder = mkdtempSync(join(tmpdir(), 'synod-traced-'))
let cluster: RealCluster
beforeAll(async () => {
  await backend.start()
  const config = join(folder, 'cluster.yaml')
  const keyspaces =
    'kv: { shards: 2, groups: 2 }, vr: { replication: vr }, quorum: { replication: registers }'
  writeFileSync(config, `keyspaces: { ${keyspaces} }`)
  cluster = await RealCluster.startWithDashboard('--config', config, '--otlp', backend.url)
  for (const keyspace of ['kv', 'vr', 'quorum'])
    await until(keyspace, async () => (await asOwner(`${cluster.url(0)}/kv/${keyspace}`)).ok)
  // Until a new cluster has raised its version, the leader serves follower reads (FR6).
  await untilNewestLevel(['n1', 'n2', 'n3'].map(node => join(cluster.data, node)))
})
afterAll(async () => {
  await cluster?.destroy()
  backend.stop()
  rmSync(folder, { recursive: true })
})

const tag = ({ tags }: JaegerSpan, name: string) => tags.find(({ key }) => key === name)?.value
const sent: { name: string; traceId: string; roles: readonly string[] }[] = []

async function send(node: number, method: string, path: string, roles: readonly string[], body?: unknown) {
  const response = await asOwner(cluster.url(node) + path, { method, body: JSON.stringify(body) ?? null })
  const text = await response.text()
  expect(response.status, `${method} ${path}: ${text}`).toBe(200)
  const traceId = response.headers.get('traceparent')?.split('-')[1] ?? ''
  sent.push({ name: `${method} ${path} through n${node + 1}`, traceId, roles })
  return text.startsWith('{') ? JSON.parse(text) : text
}

/** Returns the root. */
function checkShape(name: string, { spans }: JaegerTrace, roles: readonly string[]): JaegerSpan {
  const ids = new Set(spans.map(({ spanID }) => spanID))
  const roots = spans.filter(({ references }) => !references.some(({ spanID }) => ids.has(spanID)))
  expect
    .soft(
      roots.map(({ references }) => references),
      name,
    )
    .toEqual([[]])
  const root = roots[0] as JaegerSpan
  const found = new Set(spans.map(span => tag(span, 'synod.role')))
  expect
    .soft(
      roles.filter(role => !found.has(role)),
      `${name}: missing roles`,
    )
    .toEqual([])
  for (const call of spans.filter(span => span !== root && tag(span, 'span.kind') === 'client'))
    for (const key of ['rpc.system.name', 'rpc.method', 'server.address', 'server.port'])
      expect.soft(tag(call, key), `${name}: ${key} of ${call.operationName}`).toBeDefined()
  return root
}

const paxos = ['coordinator', 'proposer', 'acceptor', 'learner']

async function useKeyspace(
  node: number,
  keyspace: string,
  write: readonly string[],
  read: readonly string[],
) {
  const key = `/kv/${keyspace}/k${node}`
  await send(node, 'PUT', key, write, 1)
  await send(node, 'GET', key, read)
  await send(node, 'GET', `/kv/${keyspace}?prefix=k`, read)
  // A replica serves these if it is recent enough, and otherwise the leader does.
  await send(node, 'GET', `${key}?maxAgeMs=60000`, keyspace === 'quorum' ? read : ['learner'])
  if (keyspace !== 'quorum') {
    await send(node, 'POST', `${key}/cas`, write, { expect: 1, value: 2 })
    const operations = ['a', 'b', 'c', 'd'].map(key => ({ op: 'put', keyspace, key, value: node }))
    const { id } = await send(node, 'POST', '/tx', write, { operations })
    await send(node, 'GET', `/tx/${id}`, ['coordinator'])
    await send(node, 'POST', '/tx', [], {
      operations: operations.map(({ key }) => ({ op: 'get', keyspace, key })),
    })
  }
  await send(node, 'DELETE', key, write)
}

async function useShop(node: number) {
  const post = (path: string, roles = paxos) => send(node, 'POST', path, roles)
  const get = (path: string) => send(node, 'GET', path, ['shard'])
  const { user_id: user } = await post('/payment/create_user')
  await post(`/payment/add_funds/${user}/100`)
  await post(`/payment/pay/${user}/1`)
  await get(`/payment/find_user/${user}`)
  const { item_id: item } = await post('/stock/item/create/2')
  await post(`/stock/add/${item}/10`)
  await post(`/stock/subtract/${item}/1`)
  await get(`/stock/find/${item}`)
  const { order_id: order } = await post(`/orders/create/${user}`)
  await post(`/orders/addItem/${order}/${item}/2`)
  await post(`/orders/addItem/${order}/${item}`)
  await send(node, 'DELETE', `/orders/removeItem/${order}/${item}`, paxos)
  await post(`/orders/checkout/${order}`, [...paxos, 'shard'])
  await get(`/orders/find/${order}`)
  const { order_id: other } = await post(`/orders/create/${user}`)
  await post(`/payment/pay/${user}/${other}/1`)
  for (const method of ['GET', 'POST'])
    await send(node, method, `/payment/status/${user}/${other}`, ['shard'])
  await post(`/payment/cancel/${user}/${other}`)
  await send(node, 'DELETE', `/orders/remove/${other}`, paxos)
  for (const path of ['/payment/batch_init/2/1', '/stock/batch_init/2/1/1', '/orders/batch_init/2/2/2/1'])
    for (const prefix of ['', '/own']) await post(path + prefix)
}

test('every route has one root and the spans of its roles, through each node and replication', async () => {
  for (const node of [0, 1, 2]) {
    await useKeyspace(node, 'kv', paxos, ['shard'])
    await useKeyspace(node, 'vr', ['coordinator', 'primary', 'backup', 'learner'], ['shard'])
    await useKeyspace(node, 'quorum', ['quorum replica'], ['quorum replica'])
    await useShop(node)
  }
  const [routes, complete] = [new Set<string>(), new Set<string>()]
  for (const { name, traceId, roles } of sent) {
    const trace = await traceAt(backend.url, traceId)
    const root = checkShape(name, trace, roles)
    expect.soft(trace.spans.filter(span => tag(span, 'synod.role')).length, name).toBeGreaterThan(0)
    for (const key of ['http.request.method', 'http.response.status_code', 'url.path', 'url.scheme'])
      expect.soft(tag(root, key), `${name}: ${key}`).toBeDefined()
    routes.add(root.operationName)
    if (tag(root, 'synod.complete') === undefined) complete.add(root.operationName)
  }
  // A follower that stalls for a second is rightly marked as missing, so one complete trace of each route suffices.
  expect(complete).toEqual(routes)
  const { paths } = (await (await asOwner(`${cluster.url(0)}/openapi.json`)).json()) as { paths: object }
  const documented = Object.entries(paths)
    .filter(([path]) => /^\/(kv|tx|orders|stock|payment)\b/.test(path))
    .flatMap(([path, methods]) =>
      Object.keys(methods).map(method => `${method.toUpperCase()} ${path.replace(/\{(\w+)\}/g, ':$1')}`),
    )
  expect(documented.filter(route => !routes.has(route))).toEqual([])
})

test('concurrent quorum writes share their rounds, and each has the calls in its own trace', async () => {
  sent.length = 0
  const write = (_: unknown, key: number) => send(0, 'PUT', `/kv/quorum/c${key}`, ['quorum replica'], key)
  await Promise.all(Array.from({ length: 30 }, write))
  for (const { name, traceId, roles } of sent) {
    const trace = await traceAt(backend.url, traceId)
    checkShape(name, trace, roles)
    const writes = trace.spans.filter(span => span.operationName === 'write')
    expect(new Set(writes.map(({ processID }) => processID)).size, name).toBeGreaterThanOrEqual(2)
  }
})

test('calls on the client socket follow the RPC conventions', async () => {
  const db = connectAsOwner([cluster.url(1)])
  for (const keyspace of ['kv', 'vr', 'quorum']) {
    await db.put(keyspace, 'socket', 1)
    await db.get(keyspace, 'socket')
  }
  db.close()
  let traces: JaegerTrace[] = []
  await until('all six are exported', async () => {
    const query = new URLSearchParams({ service: 'gateway', tags: '{"user_agent.name":"synod-client"}' })
    traces = ((await (await asOwner(`${backend.url}/api/traces?${query}`)).json()) as { data: [] }).data
    return traces.length >= 6
  })
  for (const trace of traces) {
    const root = checkShape('socket', trace, [])
    expect(tag(root, 'rpc.method')).toBe(root.operationName)
    expect(trace.spans.some(span => tag(span, 'synod.role'))).toBe(true)
  }
})

test('the work after a checkout is a trace of its own, which links to the request', async () => {
  const shop = new Shop(cluster)
  const order = await shop.createOrder(await shop.createUser(10), [await shop.createItem(1, 1), 1])
  const traceId = (await shop.post(`/orders/checkout/${order}`)).headers.get('traceparent')?.split('-')[1]
  const root = checkShape('checkout', await traceAt(backend.url, traceId ?? ''), paxos)
  const { spans } = await traceAt(backend.url, String(tag(root, 'synod.background_trace')))
  expect(spans.find(span => span.operationName === 'background work')?.references).toMatchObject([
    { refType: 'FOLLOWS_FROM', traceID: traceId, spanID: root.spanID },
  ])
})
