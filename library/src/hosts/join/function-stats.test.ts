/** The statistics of functions, as a member serves them over HTTP. */

import type { FunctionReport } from '@synod/cluster/node/metrics/function-windows.ts'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { clientOver } from '../../browser/client.ts'
import { returnedRows } from '../../data/calls/function-stats.ts'
import { actor, connect, Impossible, job, mutation, query, RetryAfter, saga, workflow } from '../../index.ts'
import { functionsOf } from '../../live/definition.ts'
import { Endpoint } from '../../live/endpoint.ts'
import { limitsOf } from '../../live/options.ts'
import { localTransport } from '../../live/transports.ts'
import { startOrders } from './admin.fixture.ts'

const Issue = actor({
  type: 'issues',
  state: () => ({ votes: 0 }),
  index: { voted: issue => (issue.votes > 0 ? 'yes' : undefined) },
  on: {
    vote: issue => ++issue.votes,
    votes: issue => issue.votes,
    fail(_, message: string) {
      throw new RangeError(message)
    },
  },
})
const retry = { backoff: { initialMs: 1, maxMs: 1 } }
const Mail = job({
  type: 'mails',
  ...retry,
  run(_: object, { attempt }) {
    if (attempt < 3) throw new Error(`attempt ${attempt} has failed`)
  },
})
let isLimited = true
const Limited = job({
  type: 'limited',
  run() {
    if (!isLimited) return
    isLimited = false
    throw new RetryAfter(1)
  },
})
let searches = 0
const Report = workflow({
  type: 'reports',
  run: ctx => ctx.step('search', () => (++searches < 2 ? Promise.reject(new Error('no index')) : 1), retry),
})
const Refund = saga({
  type: 'refunds',
  steps: { pay: { call: () => Promise.reject(new Impossible('declined')) } },
})

type Site = Awaited<ReturnType<typeof startOrders>>
let site: Site
let app: Application

beforeAll(async () => {
  site = await startOrders(1, {
    actors: [Issue],
    runs: [Mail, Limited, Report, Refund],
    logger: { info() {}, warn() {}, error() {} },
  })
  app = site.app as unknown as Application
  await Promise.all(Array.from({ length: 40 }, (_, at) => app.get(Issue, `i${at}`).vote()))
})
afterAll(() => site.stop())

function admin({ url, token }: Site, path: string, init?: RequestInit) {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
  return fetch(`${url}/admin${path}`, { ...init, headers })
}

async function row(name: string, from = site) {
  ;(from.app as unknown as Application).wiring.stats?.flush()
  const { functions } = (await (await admin(from, '/functions')).json()) as FunctionReport
  return functions.find(one => one.name === name)
}

const expectRow = (name: string, expected: object) =>
  vi.waitFor(async () => expect(await row(name)).toMatchObject(expected), { timeout: 60_000 })

test('[FC1, FC8] methods are counted with their last error, without credentials', async () => {
  await expect(app.get(Issue, 'a').fail('first')).rejects.toThrow()
  await expect(app.get(Issue, 'a').fail('postgres://ann:pw@db the secret of the orders')).rejects.toThrow()
  expect(await row('issues.vote')).toMatchObject({
    kind: 'method',
    calls: 40,
    errors: 0,
    retries: 0,
    rowsRead: 0,
  })
  expect(await row('issues.fail')).toMatchObject({
    calls: 2,
    errors: 2,
    lastError: { name: 'RangeError', message: 'postgres://[redacted]@db [redacted]' },
  })
  expect((await admin(site, '/functions?windowMs=5')).status).toBe(400)
})

test('[FC8] without value recording, a member keeps only the class of an error', async () => {
  const other = await startOrders(1, { actors: [Issue], recordValues: false })
  onTestFinished(other.stop)
  await expect(other.app.get(Issue, 'a').fail('ann@example.com')).rejects.toThrow()
  expect((await row('issues.fail', other))?.lastError).toEqual({
    name: 'RangeError',
    atMs: expect.any(Number),
  })
})

test('[FC2] a transaction that runs again after a conflict is one call with a retry', async () => {
  const [hasRead, hasChanged] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  let runs = 0
  const transaction = app.transaction(
    async tx => {
      runs++
      await tx.get(Issue, 'i0').vote()
      hasRead.resolve()
      await hasChanged.promise
    },
    { name: 'contended' },
  )
  await hasRead.promise
  await app.get(Issue, 'i0').vote()
  hasChanged.resolve()
  await transaction
  expect(runs).toBeGreaterThan(1)
  expect(await row('contended')).toMatchObject({
    kind: 'transaction',
    calls: 1,
    errors: 0,
    retries: runs - 1,
  })
})

test('[FC3] direct queries, app.query and transactions count the rows that they read and return', async () => {
  await app.find(Issue, 'voted', 'yes', { limit: 5 })
  await app.query(async db => ({ top: (await db.list(Issue, '')).slice(0, 2), more: true }), { name: 'scan' })
  await app.transaction(async tx => void (await tx.list(Issue, '')), { name: 'sweep' })
  expect(await row('issues.find(voted)')).toMatchObject({ kind: 'query', rowsRead: 5, rowsReturned: 5 })
  expect(await row('scan')).toMatchObject({ kind: 'query', calls: 1, rowsRead: 40, rowsReturned: 2 })
  expect(await row('sweep')).toMatchObject({ rowsRead: 40, rowsReturned: 1 })
})

test('[FC3] the rows returned are the items of the outermost lists', () => {
  const cycle = {
    get list(): never {
      throw new Error('a getter has run')
    },
    self: {},
  }
  cycle.self = cycle
  expect([undefined, 7, [], cycle, Buffer.alloc(9)].map(returnedRows)).toEqual([1, 1, 1, 1, 1])
  expect(returnedRows([[1, 2, 3], [4]])).toBe(2)
  expect(returnedRows({ page: { items: [1, 2] }, tags: new Set([1]), total: 90 })).toBe(3)
})

test('[FC1, FC3] live queries and mutations are counted by their keys, and unknown ones share a row', async () => {
  const started = Promise.withResolvers<void>()
  const api = {
    top: query({ run: async db => (await db.list(Issue, '')).slice(0, 4) }),
    hangs: query({ run: () => new Promise(() => started.resolve()) }),
    pick: mutation({
      run: async tx => (await tx.list(Issue, '', { limit: 6 })).slice(0, 3),
    }),
  }
  const endpoint = new Endpoint(app.wiring, { functions: functionsOf(api), limits: limitsOf({}) }, () => ({
    user: 'ann',
  }))
  const client = clientOver<typeof api & { absent: typeof api.pick }>(
    localTransport(() => ({ endpoint, link: { carry: async () => true } })),
    {},
  )
  onTestFinished(client.$close)
  client.top.subscribe(undefined, () => undefined)
  await client.pick()
  await expect(client.absent()).rejects.toThrow()
  await expectRow('top', { kind: 'query', calls: 1, rowsRead: 40, rowsReturned: 4 })
  await expectRow('pick', { kind: 'mutation', calls: 1, rowsRead: 6, rowsReturned: 3 })
  await expectRow('(unknown)', { kind: 'mutation', errors: 1 })
  client.hangs.subscribe(undefined, () => undefined)
  await started.promise
  await endpoint.close()
  await expectRow('hangs', { calls: 1, errors: 0 })
})

test('[FC4] a job is counted by its attempts, and other runs when they end', async () => {
  await Promise.allSettled([
    app.run(Mail, 'a', {}),
    app.run(Limited, 'a'),
    app.run(Report, 'a'),
    app.run(Refund, 'a'),
  ])
  await expectRow('mails', {
    kind: 'job',
    calls: 3,
    errors: 2,
    retries: 2,
    lastError: { message: 'attempt 2 has failed' },
  })
  await expectRow('limited', { calls: 2, errors: 0 })
  await expectRow('reports', {
    kind: 'workflow',
    calls: 1,
    errors: 0,
    retries: 1,
    lastError: { message: 'no index' },
  })
  await expectRow('refunds', {
    kind: 'saga',
    calls: 1,
    errors: 1,
    lastError: { message: 'step pay: declined' },
  })
})

test('[FC6] a client with a read-only token reports each call once, while it runs and when it closes', async () => {
  const body = JSON.stringify({ read: ['app'] })
  const { token } = (await (await admin(site, '/tokens/reader', { method: 'PUT', body })).json()) as {
    token: string
  }
  const client = await connect({ urls: [site.url], token, actors: [Issue], deadlineMs: 60_000 })
  await client.get(Issue, 'i1').votes()
  await expectRow('issues.votes', { calls: 1 })
  expect(client.metrics()).toContain('synod_function_calls_total{kind="method",function="issues.votes"} 1\n')
  await client.get(Issue, 'i1').votes()
  await client.close()
  expect(await row('issues.votes')).toMatchObject({ calls: 2 })
})
