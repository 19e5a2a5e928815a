import { expect, test } from 'vitest'
import { healthStatusOf } from './health/status.ts'
import { down, group, node, overviewWith } from './overview.fixture.ts'
import type { NodeView } from './overview.ts'
import { progressOf } from './progress.ts'

const groups = ['orders.0', 'stock.0', 'kv.0', 'directory']
/** All groups have these members. */
const on = (...members: readonly string[]) => groups.map(name => group(name, { members, leader: 'n1' }))
const change = (id: string, what: NonNullable<NodeView['change']>) => node(id, { change: what })

test('a node that joins, or has left and is stopped, is no trouble', () => {
  const joins = node('n4', { state: 'starting', change: 'joins' })
  const left = [down('n4'), change('n4', 'left')]
  for (const changes of [[joins], left]) {
    const verdict = healthStatusOf(overviewWith(4, ...on('n1', 'n2', 'n3'), ...changes))
    expect(verdict.headline).toBe('Healthy.')
    expect(verdict.reason).toMatch(/^3 of 3 nodes are ready/)
  }
  // Its end is no way out of another trouble.
  const other = healthStatusOf(overviewWith(4, ...on('n1', 'n2', 'n3'), ...left, down('n3')))
  expect(other.headline).toBe('One node is down.')
  expect(other.wayOut.map(({ words }) => words)).toEqual(['Restart n3'])
})

test('a dead node that still has groups is missed until others have them', () => {
  const verdict = healthStatusOf(overviewWith(4, ...on('n1', 'n2', 'n3'), down('n3'), change('n3', 'leaves')))
  expect(verdict.headline).toBe('One node is down.')
})

test('each change is told with what is left', () => {
  const next = { group: 'stock.0', members: ['n1', 'n2', 'n4'] }
  const moving = [...on('n1', 'n2', 'n3'), group('orders.0', { members: ['n1', 'n2', 'n4'], changes: true })]
  expect(progressOf(overviewWith(4, ...moving), { next, left: 2 })).toBe(
    'orders.0 is moving to n1, n2 and n4. 2 more changes pending.',
  )
  expect(progressOf(overviewWith(4, ...on('n1', 'n2', 'n3')), { next, left: 2 })).toBe(
    'stock.0 is moving to n1, n2 and n4. 1 more change pending.',
  )
  expect(progressOf(overviewWith(3))).toBe('')
})

test('what stands still has a reason', () => {
  const next = { group: 'stock.0', members: ['n1', 'n2', 'n4'] }
  const moving = [...on('n1', 'n2', 'n3'), group('orders.0', { members: ['n1', 'n2', 'n4'], changes: true })]
  expect(progressOf(overviewWith(4, ...moving, down('n4')), { left: 0 })).toBe(
    'orders.0 is moving to n1, n2 and n4, waiting for n4.',
  )
  expect(progressOf(overviewWith(4), { next, left: 1, problem: 'stock.0 has no leader yet' })).toBe(
    'stock.0 cannot move: stock.0 has no leader yet.',
  )
  expect(progressOf(overviewWith(3, change('n2', 'leaves')), { left: 0 })).toBe(
    'n2 still hosts orders.0, stock.0, kv.0 and directory: no other node can take over.',
  )
  expect(progressOf(overviewWith(2, ...on('n1')), { left: 0 })).toBe(
    'Groups are not replicated until the cluster has three nodes.',
  )
  const waits = node('n4', { state: 'starting', change: 'joins', detail: 'it waits for n1' })
  expect(progressOf(overviewWith(4, ...on('n1', 'n2', 'n3'), waits))).toBe('n4 is joining: it waits for n1.')
})

test('a node that may be dead, or has joined by a typing error, is told with the command that ends it', () => {
  const textOf = (nodes: number, ...changes: readonly ReturnType<typeof down>[]) =>
    healthStatusOf(overviewWith(nodes, ...on('n1', 'n2', 'n3'), ...changes)).requests
  expect(textOf(3, down('n2', 'silent'))).toMatch(
    / If n2 is permanently lost, replace it \(synod replace n2\)\.$/,
  )
  expect(textOf(4, down('n4', 'silent'))).toMatch(/replace n4\) or decommission it \(synod drain n4\)\.$/)
  expect(textOf(4, down('n2', 'silent'), down('n4', 'stopped'))).not.toContain('drain')
  expect(textOf(3, down('n2', 'killed'))).not.toContain('replace')
  expect(textOf(4, down('n2', 'silent'), change('n2', 'leaves'))).not.toContain('replace')
})
