/** `cluster trace` and `traces` follow real requests, also through nodes that are down. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { FoundRequest } from '../../cluster/src/recording/find-requests.ts'
import type { Trace } from '../../cluster/src/recording/index.ts'
import { RealCluster, until } from './cluster.fixture.ts'
import { Shop } from './shop.fixture.ts'

let cluster: RealCluster
let shop: Shop
beforeAll(async () => {
  cluster = await RealCluster.start('--faults')
  shop = new Shop(cluster)
})
afterAll(() => cluster?.destroy())

async function checkout(): Promise<string> {
  const order = await shop.createOrder(await shop.createUser(1_000), [await shop.createItem(5, 10), 2])
  expect(await shop.post(`/orders/checkout/${order}`)).toMatchObject({ status: 200 })
  return order
}

async function told(...args: readonly [string, ...string[]]): Promise<string> {
  const { code, stdout, stderr } = await cluster.cli(...args)
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  return stdout
}

const nodesOf = ({ spans }: Pick<Trace, 'spans'>) => [...new Set(spans.map(({ node }) => node))].sort()

test('an order leads to the trace of its checkout, although the order was read since', async () => {
  const order = await checkout()
  await shop.get(`/orders/find/${order}`)
  const text = await told('trace', order)
  expect(text).toContain(`POST /orders/checkout/${order} → 200`)
  expect(text).toMatch(/prepare stock\.0 +n\d +█+/)
  expect(text).toMatch(
    /\n[\d.]+ ms: [\d.]+ network, [\d.]+ disk, [\d.]+ code(, [\d.]+ (waiting|unattributed))*\n/,
  )
  expect(text).toMatch(/ms {2}Committed\. A majority stored it, so it is durable\.\n/)
  expect(text).toMatch(new RegExp(`trace [\\da-f]{32} .* GET /orders/find/${order} → 200\n`))
})

test('a request is found by its trace, with or without the rest of the header', async () => {
  const order = await checkout()
  const { request } = JSON.parse(await told('trace', order, '--json')) as { request: FoundRequest }
  for (const id of [request.traceId, `00-${request.traceId}-b7ad6b7169203331-01`]) {
    const trace = JSON.parse(await told('trace', id, '--json')) as Trace & { request: FoundRequest }
    expect(trace.request.path).toBe(`/orders/checkout/${order}`)
    expect(nodesOf(trace)).toEqual(['n1', 'n2', 'n3'])
  }
  const unknown = await cluster.cli('trace', 'nothing')
  expect(unknown).toMatchObject({ code: 1, stdout: '' })
  expect(unknown.stderr).toContain('no recorded request matches "nothing"')
})

test('a checkout is found by its transaction', async () => {
  const order = await checkout()
  const { request } = JSON.parse(await told('trace', order, '--json')) as { request: FoundRequest }
  expect(request.transaction).toMatch(/.:\d+$/)
  const { transaction = '' } = request
  expect(await told('trace', transaction)).toContain(`POST /orders/checkout/${order} → 200`)
  // The story is copied a second after the answer.
  await until('the story has values', async () => (await told('trace', transaction)).includes('\nChanged\n'))
  for (const id of [transaction, order]) {
    const text = await told('trace', id)
    expect(text).toMatch(new RegExp(`\norders/${order} paid +false → true\n`))
    expect(text).toMatch(/\npayment\/\S+ +1000 → 990\n/)
    expect(text).toMatch(/\nstock\/\S+\/count +10 → 8\n/)
  }
})

test('failed requests are listed with their problem', async () => {
  expect(await shop.post('/orders/checkout/no-such-order')).toMatchObject({ status: 400 })
  const lines = (await told('traces', '--failed', '--last', '5m', '--json')).trim().split('\n')
  const failed = lines.map(line => JSON.parse(line) as FoundRequest)
  expect(failed.map(({ path }) => path)).toContain('/orders/checkout/no-such-order')
  expect(failed.filter(({ status }) => status < 400)).toEqual([])
})

test('a node that was killed still shows its part, and the requests at its edge', async () => {
  const order = await checkout()
  const path = `/orders/checkout/${order}`
  const { request } = JSON.parse(await told('trace', order, '--json')) as { request: FoundRequest }
  await cluster.fault({ kind: 'kill', node: request.node })
  await until('the launcher has seen it', async () => (await told('status')).includes('killed'))
  const trace = JSON.parse(await told('trace', order, '--json')) as Trace & { request: FoundRequest }
  expect(trace.request).toMatchObject({ path, node: request.node })
  expect(nodesOf(trace)).toEqual(['n1', 'n2', 'n3'])
  await cluster.mend()
})
