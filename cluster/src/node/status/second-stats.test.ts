import { EventEmitter } from 'node:events'
import type { RunningNode } from '@synod/runtime/host'
import { type Delays, nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { NodeMetrics } from '../metrics/node-metrics.ts'
import { StatsSampler, waitsOf } from './second-stats.ts'

interface State {
  handled: number
  figures: Record<string, number>
  sent: number
  delays?: Delays
  commitAgeMs?: number
  clock?: { offsetMs: number; errorMs: number }
}

const clients = { rejectedEarly: 0, late: () => 0 }

function nodeWith(state: State, answers: Readonly<Record<string, unknown>> = {}) {
  const none = { received: 0, sentBytes: 0, receivedBytes: 0, reachable: true }
  return {
    node: nodeId('n1'),
    kernel: {
      actors: () => ['acceptor/kv.0', 'learner/kv.0'].map(id => ({ id, handled: state.handled })),
      figures: () => new Map([['learner/kv.0', state.figures]]),
      delays: () => state.delays && { current: state.delays, recent: { diskMs: 9_000, loopMs: 9_000 } },
      commitAgeMs: () => state.commitAgeMs ?? 0,
      stats: () => undefined,
      sentByGroups: () => new Map([['n2', new Map([['kv.0', { count: state.sent }]])]]),
    },
    links: () => [{ peer: 'n2', sent: state.sent, clock: state.clock, ...none }],
    faults: undefined,
    ready: () => true,
    ask: (to: string) => Promise.resolve({ outcome: 'answered', result: answers[to] }),
  } as unknown as RunningNode
}

test('a second tells what was done since the last one; an idle one tells nothing', () => {
  const state: State = { handled: 10, figures: { leads: 1, chosen: 5, 'changes kv.0': 2 }, sent: 7 }
  const metrics = new NodeMetrics(new EventEmitter())
  const seconds = new StatsSampler(nodeWith(state), metrics, clients)
  seconds.take(true)
  expect(seconds.take(false)).toEqual({})
  Object.assign(state, { handled: 15, figures: { leads: 1, chosen: 8, 'changes kv.0': 6 }, sent: 9 })
  metrics.sockets.record('transact', 'ok', 3)
  expect(seconds.take(false)).toMatchObject({
    requests: { transact: { ok: 1, longestMs: 3 } },
    groups: { 'kv.0': { leads: 1, handled: 10, slots: 3 } },
    links: { n2: { sent: 2, groups: { 'kv.0': 2 } } },
    changes: { 'kv.0': 4 },
  })
  // Another node leads.
  state.figures = { leads: 0, chosen: 9 }
  expect(seconds.take(true)).not.toHaveProperty('changes')
  // It leads again, and the first changes of a shard count, too.
  state.figures = { leads: 1, chosen: 12, 'changes kv.0': 1, 'changes kv.1': 3 }
  metrics.sockets.record('transact', 'ok', 3)
  expect(seconds.take(false)).toMatchObject({ changes: { 'kv.0': 1, 'kv.1': 3 } })
})

test('requests that no route counts are told, too: refused at the door, or still waiting', () => {
  const waiting = { rejectedEarly: 5, late: () => 0 }
  const seconds = new StatsSampler(
    nodeWith({ handled: 0, figures: {}, sent: 0 }),
    new NodeMetrics(new EventEmitter()),
    waiting,
  )
  seconds.take(true)
  Object.assign(waiting, { rejectedEarly: 17, late: () => 3 })
  expect(seconds.take(false).node).toMatchObject({ overloaded: 12, late: 3 })
  Object.assign(waiting, { late: () => 0 })
  expect(seconds.take(false)).toEqual({})
})

test('what operators order and look at is no request of a client, whatever they are answered', () => {
  const metrics = new NodeMetrics(new EventEmitter())
  const seconds = new StatsSampler(nodeWith({ handled: 0, figures: {}, sent: 0 }), metrics, clients)
  seconds.take(true)
  const ended = metrics.ended({ routes: [{ path: '/kv/:keyspace/:key' }] as never })
  for (const status of [200, 409, 503, 500]) ended('POST', '/admin/nodes', status, 1)
  ended('PUT', '/admin/recording', 503, 1)
  ended('GET', '/admin/now', 503, 1)
  expect(seconds.take(false)).toEqual({})
  ended('PUT', '/kv/kv/a', 503, 1)
  expect(seconds.take(false).requests).toMatchObject({ 'PUT /kv': { unavailable: 1 } })
})

test("the polls of the dashboard's Data page are no requests of a client", () => {
  const metrics = new NodeMetrics(new EventEmitter())
  const seconds = new StatsSampler(nodeWith({ handled: 0, figures: {}, sent: 0 }), metrics, clients)
  seconds.take(true)
  const paths = ['/app/actors', '/app/call', '/kv/:keyspace']
  const ended = metrics.ended({ routes: paths.map(path => ({ path })) as never })
  ended('GET', '/app/actors', undefined, 3_000)
  ended('GET', '/kv/app', undefined, 3_000, 'synod-dashboard')
  expect(seconds.take(false)).toEqual({})
  ended('POST', '/app/call', 503, 1)
  ended('GET', '/kv/app', 503, 1, 'curl')
  expect(Object.keys(seconds.take(false).requests ?? {})).toEqual(['POST /app/call', 'GET /kv'])
})

test('an otherwise idle second reports the current delays while they are above normal', () => {
  const state: State = { handled: 0, figures: {}, sent: 0, delays: { diskMs: 200, loopMs: 900 } }
  const seconds = new StatsSampler(nodeWith(state), new NodeMetrics(new EventEmitter()), clients)
  expect(seconds.take(false).node).toMatchObject({ diskMs: 200, loopMs: 900 })
  state.delays = { diskMs: 0, loopMs: 0 }
  expect(seconds.take(false)).toEqual({})
})

test('a long commit is reported while it runs, and in the second of its end', () => {
  const state: State = { handled: 0, figures: {}, sent: 0, commitAgeMs: 7_000 }
  const [node, metrics] = [nodeWith(state), new NodeMetrics(new EventEmitter())]
  const seconds = new StatsSampler(node, metrics, clients)
  expect(seconds.take(false).node).toMatchObject({ diskMs: 7_000, commitAgeMs: 7_000 })
  const gauge = metrics.kernel.metrics(node).find(({ name }) => name === 'synod_commit_age_seconds')
  expect(gauge?.samples).toMatchObject([{ value: 7 }])
  state.commitAgeMs = 300
  metrics.kernel.turnEnded({ turn: 1, events: 0, writes: 1, sent: 0, commitMs: 7_700, tookMs: 0 })
  expect(seconds.take(false).node).toMatchObject({ diskMs: 7_700 })
  expect(seconds.take(false)).toEqual({})
})

test('a whole second says how far the clocks of peers are off', () => {
  const state = { handled: 0, figures: {}, sent: 0, clock: { offsetMs: 12.345, errorMs: 1 } }
  const seconds = new StatsSampler(nodeWith(state), new NodeMetrics(new EventEmitter()), clients)
  expect(seconds.take(true)).toMatchObject({ links: { n2: { offsetMs: 12.3 } } })
})

test('who waits for whom comes from the leader, and long keys are cut', async () => {
  const waiting = Array.from({ length: 50 }, (_, at) => {
    return { tx: `s:${at}`, items: ['k'.repeat(900)], holders: ['s:99'], waitedMs: 5.4 }
  })
  const promised = [{ item: 'kv/a', down: -2, up: 0, count: 1 }]
  const status = { type: 'transactions', group: 'kv.0', running: [], unfinished: [] }
  const answers = { 'n1/learner/kv.0': { ...status, waiting, promised, inDoubt: [] } }
  const found = await waitsOf(nodeWith({ handled: 0, figures: {}, sent: 0 }, answers), ['kv.0', 'kv.1'])
  expect(Object.keys(found.waits ?? {})).toHaveLength(20)
  expect(found.waits?.['s:0']).toEqual({
    group: 'kv.0',
    items: ['k'.repeat(100)],
    holders: ['s:99'],
    waitedMs: 5,
  })
  expect(found.promised).toEqual({ 'kv/a': { down: -2, up: 0, count: 1 } })
})
