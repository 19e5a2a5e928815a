/** The collector against the real recordings of nodes that only respond to requests. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Requested } from '@synod/cli/edge'
import type { Span } from '@synod/cluster/recording'
import { Recordings, readBlocks, readRecording } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import { seededRandom } from '@synod/runtime/simulation'
import { expect, onTestFinished, test } from 'vitest'
import { dashboardClient } from '../../cluster/src/text/user-agents.ts'
import { Collector } from '../../dashboard/server/collector/collector.ts'
import { NodeRecordings, type Progress } from '../../dashboard/server/collector/node-recordings.ts'
import { TraceBudget, traceLimits } from '../../dashboard/server/collector/trace-budget.ts'

async function node() {
  const folder = mkdtempSync(join(tmpdir(), 'synod-collector-'))
  const open = () =>
    new Recordings({ node: nodeId('n1'), folder, subjects: {}, links: () => [], tellOthers: () => undefined })
  const state = { recordings: open(), isUp: true, count: 0 }
  const server = createServer((request, response) => {
    const query = new URL(request.url ?? '', 'http://node').searchParams
    const [sequence = 0, words = 0] = query.get('after')?.split(':').map(Number) ?? []
    const after = query.has('after') ? { sequence, words, beganAt: Number(query.get('began')) } : undefined
    const [from, to] = [Number(query.get('from') ?? 0), Number(query.get('to') ?? Number.MAX_SAFE_INTEGER)]
    if (!state.isUp) response.writeHead(503).end()
    else
      response.end(Buffer.concat([...state.recordings.read(query.get('file') as 'detail', from, to, after)]))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => {
    server.close().closeAllConnections()
    state.recordings.close()
    rmSync(folder, { recursive: true })
  })
  /** All requests of one call end at the same time. */
  const respond = (count: number, client = 'test') => {
    const endedMs = performance.now()
    for (const last = state.count + count; state.count < last; ) {
      const id = ++state.count
      const ids = { trace: [0, 0, 0, id], span: [0, id], parent: undefined, isSampled: false }
      const http = { route: 'GET /kv/:keyspace', path: `/${id}`, client, status: 200, outcome: 'ok' }
      const event = state.recordings.recorder.number()
      state.recordings.ended({ ...ids, ...http, event, beganMs: endedMs, endedMs, transaction: undefined })
    }
  }
  const restart = (losesFolder = false) => {
    state.recordings.stop()
    state.recordings.close()
    if (losesFolder) for (const file of readdirSync(folder)) rmSync(join(folder, file))
    state.recordings = open()
  }
  return {
    folder,
    state,
    respond,
    restart,
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  }
}

test.each([1, 2, 3, 4, 5])(
  'each request is read once, across restarts of the node and the collector, seed %i',
  async seed => {
    const random = seededRandom(seed)
    const { state, respond, restart, url } = await node()
    const start = (progress?: Progress) =>
      new NodeRecordings({
        id: 'n1',
        url,
        launcher: undefined,
        dashboard: '',
        token: () => '',
        onError: expect.unreachable,
        progress,
        fromMs: 0,
      })
    let reader = start()
    const paths: string[] = []
    const read = async () => {
      for (const { path } of await reader.newRequests()) paths.push(path)
    }
    for (let step = 0; step < 60; step++) {
      const action = random.integer(0, 9)
      if (action < 4) respond(random.integer(0, random.pick([2, 2, 2_000])))
      else if (action < 7) await read()
      else if (action === 7) reader = start(reader.progress)
      else if (action === 8) restart()
      else state.isUp = !state.isUp
    }
    state.isUp = true
    while (paths.at(-1) !== `/${state.count}`) await read()
    expect(paths).toEqual(Array.from({ length: state.count }, (_, index) => `/${index + 1}`))
  },
)

test('a node is followed into a new folder, which like a purge counts as a gap', async () => {
  const { state, respond, restart, url } = await node()
  const options = {
    id: 'n1',
    url,
    launcher: undefined,
    dashboard: '',
    token: () => '',
    fromMs: 0,
    onError: expect.unreachable,
  }
  const reader = new NodeRecordings({ ...options, progress: undefined })
  const read = async (count: number) => {
    respond(count)
    const paths: string[] = []
    while (paths.at(-1) !== `/${state.count}`)
      for (const { path } of await reader.newRequests()) paths.push(path)
    return paths.length
  }
  await read(20)
  restart(true)
  expect([await read(30), reader.missedBlocks]).toEqual([30, 1])
  respond(2)
  await state.recordings.purge()
  expect([await read(3), reader.missedBlocks]).toEqual([3, 2])
})

async function collectAll(url: string, isExported: (request: Requested) => boolean) {
  const [stored, exported]: [Span[], Span[]] = [[], []]
  const collector = new Collector({
    nodes: async () => [{ id: 'n1', url }],
    adminToken: () => '',
    url: '',
    launcher: undefined,
    resume: { fromMs: 0, nodes: {} },
    isExported,
    isStored: ({ spanId }) => stored.some(span => span.spanId === spanId),
    store: traces => stored.push(...traces.flat()),
    export: traces => exported.push(...traces.flat()),
    done: () => undefined,
  })
  collector.start()
  await expect.poll(() => collector.figures().made, { timeout: 60_000 }).toBeGreaterThan(0)
  await collector.stop()
  return { stored, exported, figures: collector.figures() }
}

test('the store gets every request, the backend those of the sampler, and neither gets polls', async () => {
  const { respond, url } = await node()
  respond(100)
  respond(5, dashboardClient)
  const { stored, exported, figures } = await collectAll(url, ({ path }) => path.endsWith('5'))
  expect([stored.length, exported.length]).toEqual([100, 10])
  expect(stored.filter(({ attributes }) => 'synod.complete' in attributes)).toEqual([])
  expect(figures).toMatchObject({ made: 100, unstored: 0 })
})

test('above the rate, each exported request has its root, marked and counted', async () => {
  const { respond, url } = await node()
  respond(5_000)
  const { stored, exported, figures } = await collectAll(url, () => true)
  const marked = exported.filter(({ attributes }) => attributes['synod.incomplete_reason'] === 'rate limit')
  const { burst, perSecondAbove } = traceLimits.exported
  expect(new Set(exported.map(({ traceId }) => traceId)).size).toBe(5_000)
  expect(marked).toHaveLength(5_000 - burst - perSecondAbove)
  expect(marked[0]?.attributes).toMatchObject({ 'synod.complete': false, 'http.route': '/kv/:keyspace' })
  expect(stored).toHaveLength(traceLimits.stored.burst)
  expect(figures).toMatchObject({
    incomplete: { 'rate limit': marked.length },
    unstored: 5_000 - stored.length,
  })
})

test('a steady rate within the limit is complete, and a flood leaves failed requests complete', () => {
  const budget = new TraceBudget()
  let atMs = 0
  const admitted = (perSecond: number, seconds: number, status = 200) =>
    Array.from({ length: perSecond * seconds }).filter(() => {
      atMs += 1_000 / perSecond
      return budget.canExportWhole({ atMs, tookMs: 0, status } as Requested)
    }).length
  expect(admitted(300, 600)).toBe(180_000)
  admitted(5_000, 2)
  expect(admitted(5_000, 10)).toBeLessThanOrEqual(11 * traceLimits.exported.perSecondAbove)
  expect(admitted(5_000, 0.1, 503)).toBe(500)
  // The bucket drains at the difference between the limit and the load.
  admitted(100, 2)
  expect(admitted(100, 10)).toBe(1_000)
})

test('a request is in the file before a response that is sent from a later microtask', async () => {
  const { folder, state, respond } = await node()
  respond(1)
  state.recordings.flushSoon()
  await Promise.resolve()
  for (const file of ['requests', 'detail'] as const) {
    const bytes = Buffer.concat([...readRecording(folder, file, 0, Number.MAX_SAFE_INTEGER)])
    expect([...readBlocks(bytes)].flatMap(block => [...block.requests()])).toMatchObject([{ path: '/1' }])
  }
})
