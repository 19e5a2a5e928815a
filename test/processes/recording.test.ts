/** Traces from the recordings of a real cluster, request by request. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Trace } from '../../cluster/src/recording/index.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { RealCluster, until } from './cluster.fixture.ts'
import { historyFolder } from './load.fixture.ts'
import { keptTraces, tracesOf } from './recording.fixture.ts'
import { inParallel, Shop } from './shop.fixture.ts'

const folder = historyFolder()
let cluster: RealCluster
let shop: Shop
beforeAll(async () => {
  const config = join(folder, 'cluster.yaml')
  // One test holds a request while it assembles traces and waits for an election.
  writeFileSync(config, 'keyspaces: { kv: { groups: 2 } }\ndeadlineMs: 30000\n')
  cluster = await RealCluster.start('--faults', '--config', config)
  shop = new Shop(cluster)
})
afterAll(() => cluster?.destroy())

/** The traces of a route that are complete: all nodes have recorded what follows the answer. */
async function tracesWhen(
  route: string,
  isWhole: (trace: Trace) => boolean,
  count = 1,
): Promise<readonly Trace[]> {
  let traces: readonly Trace[] = []
  const enough = () => {
    traces = tracesOf(cluster.data, route).filter(isWhole)
    return traces.length >= count
  }
  await until(`${count} traces of ${route}`, enough)
  return traces
}

async function traceOf(path: string, isWhole: (trace: Trace) => boolean): Promise<Trace> {
  const isOfPath = ({ spans }: Trace) => spans[0]?.attributes['url.path'] === path
  const [trace] = await tracesWhen('POST', one => isOfPath(one) && isWhole(one))
  if (trace === undefined) throw new Error('there is no trace')
  expectSound(trace)
  return trace
}

/** One root, no orphans, and a critical path without a gap. */
function expectSound({ spans, path, startMs, endMs }: Trace): void {
  const ids = new Set(spans.map(({ spanId }) => spanId))
  expect(ids.size).toBe(spans.length)
  expect(spans.slice(1).filter(({ parentId }) => !ids.has(parentId ?? ''))).toEqual([])
  const borders = path.map(({ fromMs }) => fromMs)
  expect([...borders, endMs]).toEqual([startMs, ...path.map(({ toMs }) => toMs)])
}

async function orderOf(stock: number, quantity: number): Promise<string> {
  const user = await shop.createUser(1_000)
  return shop.createOrder(user, [await shop.createItem(5, stock), quantity])
}

const phasesOf = ({ phases }: Trace, group: string) =>
  phases.filter(phase => phase.group === group).map(({ name }) => name)
const namesOf = ({ spans }: Trace) => spans.map(({ name }) => name.replace(/slot \d+/, 'slot N'))
/** Each group has heard the end of the transaction. */
const isFinished = ({ choices }: Trace) => choices.at(-1)?.group === 'stock.0' && choices.length >= 3

test('a checkout over two groups is one trace with every group and node', async () => {
  const path = `/orders/checkout/${await orderOf(10, 2)}`
  expect(await shop.post(path)).toMatchObject({ status: 200 })
  const trace = await traceOf(path, isFinished)
  expect(trace.name).toBe('POST /orders/checkout/:order_id')
  expect(namesOf(trace)).toEqual(
    expect.arrayContaining([
      'submit to orders.0',
      'prepare stock.0',
      'replicate slot N',
      'decide: replicate slot N',
      'finish stock.0',
    ]),
  )
  expect(new Set(trace.spans.map(({ service }) => service))).toEqual(new Set(['gateway', 'orders', 'stock']))
  expect(new Set(trace.spans.map(({ node }) => node))).toEqual(new Set(['n1', 'n2', 'n3']))
  expect(phasesOf(trace, 'orders.0')).toEqual(['preparing', 'deciding', 'committed'])
  expect(phasesOf(trace, 'stock.0')).toEqual(['preparing', 'prepared', 'committed'])
  expect(trace.committedMs).toBeLessThan(trace.endMs)
})

test('a refused checkout ends in the phase that refused it', async () => {
  const path = `/orders/checkout/${await orderOf(1, 2)}`
  expect(await shop.post(path)).toMatchObject({ status: 400 })
  const trace = await traceOf(path, ({ choices }) => choices.length >= 2)
  expect(phasesOf(trace, 'stock.0')).toEqual(['preparing', 'refused'])
  expect(phasesOf(trace, 'orders.0').at(-1)).toBe('refused')
  expect(trace.committedMs).toBeUndefined()
})

test('64 checkouts at once have traces of their own', async () => {
  const orders = await inParallel(
    16,
    Array.from({ length: 64 }, () => () => orderOf(10, 1)),
  )
  const paths = new Set(orders.map(order => `/orders/checkout/${order}`))
  const answers = await inParallel(
    64,
    [...paths].map(path => () => shop.post(path)),
  )
  expect(answers.filter(({ status }) => status === 200)).toHaveLength(64)
  const isOurs = ({ spans }: Trace) => paths.has(String(spans[0]?.attributes['url.path']))
  const traces = await tracesWhen('checkout', trace => isOurs(trace) && isFinished(trace), 64)
  for (const trace of traces) {
    expectSound(trace)
    // Under load, the order to finish may be sent twice.
    const steps = new Set(trace.choices.map(({ group, step }) => `${group} ${step}`))
    expect([...steps]).toEqual(['stock.0 prepared', 'orders.0 committed', 'stock.0 committed'])
    expect(new Set(trace.choices.map(({ transaction }) => transaction)).size).toBe(1)
  }
  expect(new Set(traces.map(({ choices }) => choices[0]?.transaction)).size).toBe(64)
})

test('a story that was kept is as whole as in the detail', async () => {
  const path = `/orders/checkout/${await orderOf(10, 2)}`
  const sampled = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`
  expect(await shop.post(path, { traceparent: sampled })).toMatchObject({ status: 200 })
  const shapeOf = (traces: readonly Trace[]) => {
    const trace = traces.find(({ traceId }) => traceId === 'a'.repeat(32))
    return trace?.spans.map(({ spanId, name }) => `${spanId} ${name}`).sort()
  }
  await traceOf(path, isFinished)
  const isWhole = async () => {
    const kept = shapeOf(await keptTraces(cluster.urls, 'checkout'))
    return isDeepStrictEqual(kept, shapeOf(tracesOf(cluster.data, 'checkout')))
  }
  await until('the kept trace equals that of the detail', isWhole)
})

test('a request that waits for a lock says so', async () => {
  await until('one of several checkouts of the same order waits', async () => {
    const path = `/orders/checkout/${await orderOf(100, 1)}`
    await Promise.all(Array.from({ length: 8 }, () => shop.post(path)))
    return tracesOf(cluster.data, 'checkout').some(trace => namesOf(trace).includes('wait for a lock'))
  })
})

test('an attempt that was aborted and its successor are in the same trace', async () => {
  const operations = ['a', 'b', 'c', 'd'].map(key => ({ op: 'put', keyspace: 'kv', key, value: 1 }))
  const transact = (node: number, list: readonly object[]) =>
    asOwner(`${cluster.url(node)}/tx`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ operations: list }),
    })
  const isRetried = ({ choices }: Trace) => {
    const aborted = choices.findIndex(({ step }) => step === 'aborted')
    return aborted >= 0 && choices.slice(aborted).some(({ step }) => step === 'committed')
  }
  let found: Trace | undefined
  await until('one of several conflicting transactions tries again', async () => {
    const lists = Array.from({ length: 12 }, (_, at) => (at % 2 === 0 ? operations : operations.toReversed()))
    await Promise.all(lists.map((list, at) => transact(at, list)))
    found = tracesOf(cluster.data, 'POST /tx').find(isRetried)
    return found !== undefined
  })
  if (found !== undefined) expectSound(found)
})

test('a checkout whose leader is killed shows the wait for the next one, and the retry', async () => {
  const path = `/orders/checkout/${await orderOf(10, 2)}`
  const leader = await cluster.leaderOf('orders.0')
  const edge = cluster.urls.findIndex((_, node) => `n${node + 1}` !== leader)
  await cluster.fault({ kind: 'drop', messageType: 'vote' })
  const answer = fetch(cluster.url(edge) + path, { method: 'POST' })
  const isPrepared = ({ choices }: Trace) => choices.some(({ step }) => step === 'prepared')
  // The request has not ended, so its first event names it.
  await until('stock.0 has prepared', () => tracesOf(cluster.data, 'checkout orders').some(isPrepared))
  await cluster.fault({ kind: 'kill', node: leader })
  await until('another node leads', async () => (await cluster.leaderOf('orders.0', edge)) !== leader)
  await cluster.mend()
  expect((await answer).status).toBe(200)
  // Nodes write their records independently, so the new leader's may appear after the end of the transaction.
  const hasElection = (one: Trace) => namesOf(one).includes('wait for a leader of orders.0')
  const trace = await traceOf(path, one => isFinished(one) && hasElection(one))
  expect(namesOf(trace)).toEqual(
    expect.arrayContaining([
      'submit to orders.0',
      'wait for a leader of orders.0',
      'submit to orders.0 again',
    ]),
  )
  const wait = trace.spans.find(({ name }) => name === 'wait for a leader of orders.0')
  expect(wait).toMatchObject({
    isCritical: true,
    attributes: { 'synod.reason': expect.stringMatching(/connection to n\d closed|did not respond/) },
  })
})

test('the retained trace of a request without a quorum is short, and names the cause', async () => {
  for (const node of ['n1', 'n2']) await cluster.fault({ kind: 'kill', node })
  const response = await asOwner(`${cluster.url(2)}/kv/kv/a`, { method: 'PUT', body: '1' })
  expect(response.status).toBeGreaterThanOrEqual(503)
  let spans: Trace['spans'] = []
  await until('the trace is retained', async () => {
    spans = (await keptTraces([cluster.url(2)], 'PUT /kv'))[0]?.spans ?? []
    return spans.length > 0
  })
  expect(spans[0]?.attributes['synod.cause']).toMatch(/^no quorum: n3 could not reach n1 and n2, 2 of the 3/)
  expect(spans.length).toBeLessThan(15)
  await cluster.mend()
})
