import type { FoundRequest } from '@synod/cli'
import type { EventLogNote } from '@synod/cluster/recording'
import { expect, test } from 'vitest'
import { linesAt, rowsAt } from './past.ts'

const second = (atMs: number, attributes: object): EventLogNote => ({
  ...{ id: '', node: 'n2', process: 'p', actor: '', name: 'second', atMs },
  attributes: attributes as EventLogNote['attributes'],
})
const doubt = { group: 'stock.0', coordinator: 'orders.0' }
const request: FoundRequest = {
  ...{ traceId: 't', spanId: 's', node: 'n3', route: 'POST /orders/checkout/:order_id' },
  ...{ path: '/orders/checkout/1f~a-7', status: 200, outcome: 'ok', client: '', kept: true },
  ...{ atMs: 7_000, tookMs: 4_500, transaction: 's:1' },
}

test('a past moment shows who was in doubt, since when, and how it ended', () => {
  const lines = linesAt(
    [
      second(8_000, { inDoubt: { 's:1': doubt, 's:2': doubt, 's:3': doubt } }),
      second(9_000, { inDoubt: { 's:1': doubt, 's:3': doubt } }),
      second(10_500, {
        inDoubt: { 's:1': doubt, 's:3': doubt },
        waits: { 's:4': { group: 'kv.0', items: ['kv/a'], holders: ['s:1'], waitedMs: 300 } },
      }),
    ],
    10_000,
  )
  expect([...lines.waits.values()]).toMatchObject([{ tx: 's:4', items: ['kv/a'] }])
  const rows = rowsAt({ ...lines, running: [request] }, 10_000)
  expect([...rows]).toMatchObject([
    [
      's:1',
      {
        state: 'inDoubt',
        title: 'checkout 1f~a-7',
        groups: { 'orders.0': 'works', 'stock.0': 'prepared' },
        why: 'committed 1.50 s later',
      },
    ],
    [
      's:3',
      {
        state: 'inDoubt',
        title: 'transaction s:3',
        why: 'stock.0 had not received the decision from orders.0',
      },
    ],
  ])
})
