import type { Requested } from '@synod/cluster/edge'
import { expect, test } from 'vitest'
import { Choice, mostPerSecond } from './choice.ts'
import { Window } from './window.ts'

const usual: Requested = {
  ...{ kind: 'request', node: 'n1', process: 'p', event: 1, atMs: 1_000, tookMs: 1, status: 200, kept: true },
  ...{ traceId: '1'.repeat(32), spanId: '1'.repeat(16), parentId: undefined, sampled: false },
  ...{ route: 'GET /kv', path: '/kv/kv/a', outcome: 'ok', client: '', subject: {} },
}
const found = (request: Partial<Requested> = {}, readMs = 0) => ({
  request: { ...usual, ...request },
  readMs,
})

test('[CT4] of too many requests in a second, the most wanted get a trace', () => {
  const wanted = [found({ sampled: true }), found({ outcome: 'refused', tookMs: 900 })]
  const others = Array.from({ length: mostPerSecond.wanted }, () => found({ outcome: 'refused' }))
  const choice = new Choice()
  const chosen = choice.of([...others, ...wanted])
  expect(chosen).toHaveLength(mostPerSecond.wanted)
  expect(chosen).toEqual(expect.arrayContaining(wanted))
  // After an outage, the requests of many seconds come at once.
  const late = { outcome: 'refused' }
  expect(choice.of([found(late), found({ ...late, atMs: 5_000 })])).toHaveLength(1)
  expect(choice.dropped).toBe(3)
})

test('[CT1] of the requests that went well, the slowest of each second get a trace', () => {
  const choice = new Choice()
  const took = (tookMs: number) => found({ tookMs })
  const times = Array.from({ length: 2 * mostPerSecond.others }, (_, index) => index)
  const chosen = choice.of(times.map(took))
  expect(chosen).toEqual(times.slice(-mostPerSecond.others).reverse().map(took))
  expect(choice.of([found({ atMs: 5_000 }), found({ sampled: true })])).toHaveLength(2)
  expect(choice.dropped).toBe(0)
})

test('[CT4] records are kept while a trace needs them, but never too many', () => {
  const window = new Window(10)
  const add = (atMs: number) => window.add({ records: 4, entries: () => Array(4).fill(usual) }, atMs)
  add(1_000)
  window.await(found({}, 5_000))
  add(5_000)
  window.forget(5_000)
  expect([...window.entries()]).toHaveLength(4)
  add(6_000)
  add(7_000)
  window.forget(7_000)
  expect([...window.entries()]).toHaveLength(8)
  expect(window.dropped).toBe(1)
  expect(window.take(9_000)).toEqual([])
})

test('[CT1] the records of the round before a request are kept for its trace', () => {
  const window = new Window(10)
  window.add({ records: 1, entries: () => [usual] }, 1_000)
  window.await(found({}, 3_100))
  window.forget(3_100)
  expect([...window.entries()]).toHaveLength(1)
})
