import { expect, test } from 'vitest'
import type { PastView } from '../../server/history/past.view.ts'
import { nodeLabelAt } from './state.ts'

const lead = (group: string, node: string, fromMs: number, more: object = {}) => ({
  group,
  node,
  fromMs,
  ...more,
})
const past = {
  nodes: { n4: { isReadReplica: true } },
  leads: {
    a: lead('orders.0', 'n1', 0, { toMs: 100, end: 'died' }),
    b: lead('stock.0', 'n2', 0, { toMs: 300, end: 'no majority' }),
    c: lead('kv.0', 'n3', 0, { toMs: 200, end: 'no majority' }),
    d: lead('kv.0', 'n2', 210, { toMs: 300, end: 'no majority' }),
    e: lead('stock.0', 'n1', 500),
  },
  downs: { n1: { node: 'n1', kind: 'killed', fromMs: 100, toMs: 400 } },
  groups: { 'stock.0': { members: ['n1', 'n2'] } },
  unavailable: { a: { group: 'stock.0', fromMs: 300, toMs: 500 } },
  cuts: { n3: { node: 'n3', fromMs: 150, toMs: 450 } },
} as unknown as PastView

test.each([
  [50, 'n1', '', ['orders.0']],
  [150, 'n1', 'killed', []],
  [250, 'n3', 'isolated', []],
  [250, 'n2', '', ['stock.0', 'kv.0']],
  [350, 'n2', 'no leader', []],
  [480, 'n3', 'follower', []],
  [480, 'n4', 'read replica', []],
  [600, 'n1', '', ['stock.0']],
])('at %i, %s is "%s" and leads %j', (atMs, node, word, leads) => {
  expect(nodeLabelAt(past, node, atMs)).toMatchObject({ word, leads })
})
