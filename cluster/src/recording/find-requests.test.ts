import type { Requested } from '@synod/runtime/host'
import { expect, test } from 'vitest'
import { dashboardClient } from '../text/user-agents.ts'
import { joinFound, RequestFinder, type RequestQuery } from './find-requests.ts'

function requested(event: number, more: Partial<Requested> = {}): Requested {
  return {
    kind: 'request',
    node: 'n1',
    process: 'p',
    atMs: 1_000 + event,
    event,
    tookMs: event,
    status: 200,
    traceId: String(event).padStart(32, '0'),
    spanId: String(event).padStart(16, '0'),
    parentId: undefined,
    sampled: false,
    route: 'PUT /kv/:keyspace/:key',
    path: `/kv/kv/k${event}`,
    outcome: 'ok',
    client: 'curl',
    kept: false,
    subject: { transaction: { session: 'n1.s', sequence: event } },
    ...more,
  }
}

const usual: RequestQuery = { fromMs: 0, toMs: Number.POSITIVE_INFINITY, order: 'newest', limit: 10 }

function found(requests: readonly Requested[], query: Partial<RequestQuery>) {
  const finder = new RequestFinder({ ...usual, ...query })
  for (const request of requests) finder.see(request)
  return finder.result()
}
const pathsOf = ({ requests }: ReturnType<typeof found>) => requests.map(({ path }) => path)

test('a request is listed once, and as retained if any of its records says so', () => {
  const [plain, kept] = [requested(1), requested(1, { kept: true })]
  for (const records of [
    [plain, kept],
    [kept, plain],
  ])
    expect(found(records, {})).toMatchObject({ found: 1, requests: [{ kept: true }] })
})

test.each([
  ['a trace id', '00000000000000000000000000000002'],
  ['a transaction', 'n1.s:2'],
  ['a path', '/kv/kv/k2'],
  ['a key in the path', 'k2'],
])('a request is found by %s', (_, about) => {
  expect(
    pathsOf(
      found(
        [1, 2, 22].map(event => requested(event)),
        { about },
      ),
    ),
  ).toEqual(['/kv/kv/k2'])
})

test('a key is found as people write it, although the path has it encoded', () => {
  const paths = ['/kv/kv/caf%C3%A9', '/kv/kv/%', 'kv/a%20b'].map((path, event) => requested(event, { path }))
  expect(pathsOf(found(paths, { about: 'café' }))).toEqual(['/kv/kv/caf%C3%A9'])
  expect(pathsOf(found(paths, { about: '%' }))).toEqual(['/kv/kv/%'])
})

test('slow and failed requests are found together', () => {
  const requests = [
    requested(1),
    requested(2, { status: 503, outcome: 'unavailable' }),
    requested(3, { status: 0, outcome: 'refused', path: 'kv/a' }),
    requested(90),
  ]
  expect(pathsOf(found(requests, { failed: true }))).toEqual(['kv/a', '/kv/kv/k2'])
  expect(pathsOf(found(requests, { slowerThanMs: 50 }))).toEqual(['/kv/kv/k90'])
  expect(pathsOf(found(requests, { slowerThanMs: 50, failed: true }))).toHaveLength(3)
})

test('a list is bounded, and counts the rest', () => {
  const requests = Array.from({ length: 5_000 }, (_, event) => requested((event * 7) % 5_000))
  const one = found(requests, { order: 'longest', limit: 2 })
  expect(one).toMatchObject({ requests: [{ tookMs: 4_999 }, { tookMs: 4_998 }], found: 5_000 })
  const other = found([requested(6_000)], { order: 'longest', limit: 2 })
  const both = joinFound([one, other], { ...usual, order: 'longest', limit: 2 })
  expect(both).toMatchObject({ requests: [{ tookMs: 6_000 }, { tookMs: 4_999 }], found: 5_001 })
})

test('requests are found by their function, and internal ones are listed last', () => {
  const labels = ['job mails', 'job mails', 'call mails', 'internal mails', 'unknown mails', undefined]
  const requests = labels.map((label, at) => requested(at + 1, { label }))
  const durations = (query: Partial<RequestQuery>) =>
    found(requests, query).requests.map(({ tookMs }) => tookMs)
  expect(durations({ function: 'mails', order: 'longest' })).toEqual([2, 1])
  expect(durations({ order: 'longest' })).toEqual([6, 5, 3, 2, 1, 4])
  expect(durations({ order: 'newest' })).toEqual([6, 5, 4, 3, 2, 1])
})

test("the dashboard's own scans are listed only by their ID", () => {
  const client = dashboardClient
  const requests = [requested(1, { client }), requested(2, { client, route: 'GET /kv/:keyspace' })]
  expect(pathsOf(found(requests, {}))).toEqual(['/kv/kv/k1'])
  expect(pathsOf(found(requests, { about: '0000000000000002' }))).toEqual(['/kv/kv/k2'])
})
