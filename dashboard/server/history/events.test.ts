import type { ClusterEvent } from '@synod/cluster/recording'
import { expect, test } from 'vitest'
import { eventsOf } from './events.ts'

const leads = (group: string, why: string, from: string): ClusterEvent => ({
  id: group,
  atMs: 1_000,
  node: 'n1',
  process: 'n1.1',
  actor: 'proposer',
  of: 'n1',
  name: 'leads',
  attributes: { group, why, from },
  text: `n1 leads ${group}, ballot 3`,
  why: `${from} ${why}`,
})

test('groups that a node takes over from the same leader are one event', () => {
  const events = eventsOf([leads('orders.0', 'had ended', 'n2'), leads('stock.0', 'had ended', 'n2')])
  expect(Object.values(events)).toMatchObject([
    { text: 'n1 leads orders.0, stock.0', groups: ['orders.0', 'stock.0'], why: 'n2 had ended' },
  ])
})

test('a node that dies at a step has ended, although its fault is over', () => {
  const over: ClusterEvent = {
    ...leads('orders.0', '', ''),
    name: 'fault over',
    attributes: { kind: 'crash', node: 'n1', happened: true },
    text: 'n1 died at vote',
  }
  expect(Object.values(eventsOf([over]))).toMatchObject([{ mark: 'ended' }])
})

test('groups that came from different leaders stay apart, each with its reason', () => {
  const events = eventsOf([leads('directory', 'handed over', 'n3'), leads('orders.0', 'handed over', 'n2')])
  expect(Object.values(events).map(({ why }) => why)).toEqual(['n3 handed over', 'n2 handed over'])
})

test('what repeats itself is one line, with its cause, and hides nothing else', () => {
  const at = (event: ClusterEvent, atMs: number, id = `${event.id} ${atMs}`) => ({ ...event, id, atMs })
  const dies: ClusterEvent = { ...leads('', 'killed by a fault', ''), name: 'ended', text: 'n2 ended' }
  const moves = Array.from({ length: 20 }, (_, count) =>
    at(leads(count % 2 === 0 ? 'kv.0' : 'stock.0', 'silence', 'n3'), 1_000 + 2_500 * count),
  )
  const takesOver = at(leads('orders.0', 'ended', 'n2'), 20_100)
  const events = [...moves, at(dies, 20_000), takesOver].toSorted((one, other) => one.atMs - other.atMs)
  const found = Object.values(eventsOf(events)).toSorted((one, other) => one.atMs - other.atMs)
  expect(found).toMatchObject([
    { text: 'n2 ended' },
    { text: 'n1 leads orders.0, ballot 3' },
    { text: 'Group leaders changed', why: 'n3 silence', times: 20, fromMs: 1_000, atMs: 48_500 },
  ])
  const flaps = [0, 9_000, 20_000].map(atMs => at({ ...dies, name: 'link down', text: 'lost, 0.2 s' }, atMs))
  expect(Object.values(eventsOf(flaps))).toMatchObject([{ text: 'lost, 0.2 s', times: 3 }])
  // A minute later, it is news again.
  expect(Object.keys(eventsOf([...flaps.slice(0, 2), at(dies, 90_000)]))).toHaveLength(3)
})

test('a loss of quorum is not folded into the leader changes around it', () => {
  const moves = Array.from({ length: 30 }, (_, index) => ({
    ...leads('kv.0', 'silence', 'n3'),
    id: `move ${index}`,
    atMs: 2_000 * index,
  }))
  const lost = { ...leads('kv.0', 'no majority', ''), name: 'lost the lead', atMs: 29_000 }
  const found = Object.values(eventsOf(moves.toSpliced(15, 0, lost))).sort(
    (one, other) => one.atMs - other.atMs,
  )
  expect(found.map(({ mark, parts }) => [mark, parts?.length])).toEqual([
    ['leads', 15],
    ['gave up', undefined],
    ['leads', 15],
  ])
})
