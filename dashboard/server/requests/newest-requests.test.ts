import type { Requested } from '@synod/cli/edge'
import { expect, test } from 'vitest'
import { NewestRequests } from './newest-requests.ts'

const most = 40_000

function request(event: number): Requested {
  return {
    kind: 'request',
    kept: false,
    node: 'n1',
    process: 'p',
    event,
    atMs: event,
    tookMs: 1,
    status: 200,
    outcome: 'ok',
    route: 'GET /kv',
    path: '/kv',
    client: 'test',
    subject: {},
    traceId: `t${event}`,
    spanId: `s${event}`,
    parentId: undefined,
    sampled: false,
  }
}

/** One request in each millisecond from 0 on; 10 more than are remembered. */
function flooded(): NewestRequests {
  const requests = new NewestRequests()
  for (let event = 0; event < most + 10; event++) requests.add(request(event))
  requests.settle(0)
  return requests
}

test('what was forgotten in a flood is still missing when nothing new came since', () => {
  const requests = flooded()
  requests.settle(0)
  const query = { toMs: most, order: 'longest', limit: 5 } as const
  expect(requests.find({ ...query, fromMs: 5 })).toBeUndefined()
  expect(requests.find({ ...query, fromMs: 10 })?.found).toBe(most - 9)
  expect(requests.between(0, 5)).toBeUndefined()
})

test('the newest requests are known although older ones were forgotten', () => {
  const newest = (toMs: number) => flooded().find({ fromMs: 0, toMs, order: 'newest', limit: 3 })
  expect(newest(most)?.requests.map(({ atMs }) => atMs)).toEqual([most, most - 1, most - 2])
  expect(newest(11), 'one of the three was forgotten').toBeUndefined()
})
