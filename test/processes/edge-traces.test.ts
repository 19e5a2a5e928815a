/** A request can be followed from the edge of a node: by its trace id, and by the events that it caused. */
import type { Client } from '@synod/cluster/client'
import { type Handled, type RecordingEntry, type Requested, readBlocks } from '@synod/runtime/host'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { asOwner, connectAsOwner } from '../as-owner.fixture.ts'
import { RealCluster, until } from './cluster.fixture.ts'

let cluster: RealCluster
let db: Client
beforeAll(async () => {
  cluster = await RealCluster.start('--nodes', '1')
  db = connectAsOwner(cluster.urls)
})
afterAll(async () => {
  db?.close()
  await cluster?.destroy()
})

async function recording(): Promise<RecordingEntry[]> {
  const response = await asOwner(`${cluster.url(0)}/admin/recording?file=detail&from=0`)
  const bytes = new Uint8Array(await response.arrayBuffer())
  return [...readBlocks(bytes)].flatMap(block => [...block.entries()])
}

/** The request, once it is recorded, and the actors that handled its events, in order. */
async function recorded(found: (request: Requested) => boolean) {
  let entries: RecordingEntry[] = []
  const requests = () => entries.filter(entry => entry.kind === 'request').filter(found)
  await until('the request is recorded', async () => {
    entries = await recording()
    return requests().length > 0
  })
  const [request] = requests()
  const causes = new Set([request?.event])
  const events = entries.filter(
    (entry): entry is Handled => entry.kind === 'handled' && causes.has(entry.cause),
  )
  return { request, events }
}

test('over HTTP, a request continues the trace of its caller, and causes events', async () => {
  const [traceId, parentId] = ['0af7651916cd43dd8448eb211c80319c', 'b7ad6b7169203331']
  const headers = { traceparent: `00-${traceId}-${parentId}-01` }
  const response = await asOwner(`${cluster.url(0)}/kv/kv/a?`, { method: 'PUT', body: '"secret"', headers })
  const { request, events } = await recorded(entry => entry.traceId === traceId)
  expect(request).toMatchObject({ parentId, sampled: true, status: 200, path: '/kv/kv/a', outcome: 'ok' })
  expect(request?.subject.transaction).toBeDefined()
  expect(response.headers.get('traceparent')).toBe(`00-${traceId}-${request?.spanId}-01`)
  expect(events).toMatchObject([{ actor: 'n1/session/main', type: 'transact' }])
})

test('over the client socket, a request has a trace, and causes events', async () => {
  await db.put('kv', 'b', 1)
  const { request, events } = await recorded(entry => entry.path === 'kv/b')
  expect(request).toMatchObject({ route: 'transact', outcome: 'ok', client: 'synod-client' })
  expect(request?.traceId).toMatch(/^(?!0{32})[\da-f]{32}$/)
  expect(events).toMatchObject([{ actor: 'n1/session/main', type: 'transact' }])
})

test('an error names its trace, over HTTP and over the client socket', async () => {
  const response = await asOwner(`${cluster.url(0)}/kv/kv/nothing`)
  const { trace } = (await response.json()) as { trace: string }
  expect((await recorded(({ traceId }) => traceId === trace)).request?.outcome).toBe('not-found')
  const refused = db.run([{ op: 'check', keyspace: 'kv', key: 'c', exists: true }])
  const error = await refused.catch((thrown: { trace?: string }) => thrown)
  const { request } = await recorded(({ traceId }) => 'trace' in error && traceId === error.trace)
  expect(request).toMatchObject({ path: 'kv/c', outcome: 'refused' })
})
