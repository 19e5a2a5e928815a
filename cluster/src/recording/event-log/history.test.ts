import type { Block, Noted } from '@synod/runtime/host'
import { expect, test } from 'vitest'
import { EventLogCache } from './cache.ts'
import { clusterHistoryOf } from './history.ts'
import { eventLogNotes } from './notes.ts'

type Line = readonly [atMs: number, name: string, attributes?: object, actor?: string]

let blocks = 0
function tape(node: string, process: string, lines: readonly Line[]): Block {
  const entries = lines.map(([atMs, name, attributes = {}, actor = node]) => {
    return { kind: 'note', node, process, event: 0, atMs, actor, name, attributes } as Noted
  })
  const about = { node, process }
  return { node, process, sequence: ++blocks, beganMs: 0, monotonicMs: 0, about, entries: () => entries }
}
const lead = (ballot: string) => ({ group: 'g', ballot, why: 'silence', from: 'n1', silentMs: 600 })
const leading = { groups: { g: { leads: 1 } } }
const readPast = (tapes: readonly Block[]) => clusterHistoryOf(eventLogNotes(tapes))

test('a second without a line of a node is a gap, also if the node slept through it', () => {
  const memory = new EventLogCache()
  memory.take(
    eventLogNotes([
      tape('n1', 'a', [
        [1_010, 'second', { node: { waitMs: 2 } }],
        [1_020, 'more', { groups: { g: { inDoubt: 3 } } }],
        [1_990, 'second'],
        [3_010, 'second', { node: { waitMs: 1 } }],
        [9_010, 'second', { node: { ms: 6_000 } }],
      ]),
    ]),
  )
  const of = (name: 'waitMs' | 'inDoubt') => [1, 2, 3, 4, 9].map(at => memory.seconds.get('n1')?.at(at, name))
  // The timer drifts over the second 2, which is no gap.
  expect(of('waitMs')).toEqual([2, 1, 1, undefined, undefined])
  expect(of('inDoubt')).toEqual([3, 0, 0, undefined, undefined])
})

test('leads end when another begins, when they are lost, and with their process, and are noted once', () => {
  const { leads } = readPast([
    tape('n1', 'a', [[1_000, 'second', leading]]),
    tape('n2', 'b', [
      [5_000, 'leads', lead('2.n2.1-a')],
      [7_000, 'lost the lead', { group: 'g', why: 'no majority' }],
      [8_000, 'leads', lead('3.n2.1-a')],
      [8_010, 'leads', lead('3.n2.1-a')],
    ]),
    tape('', 'launcher', [[9_000, 'ended', { why: 'killed by a fault' }, 'n2']]),
    tape('n1', 'c', [[9_500, 'leads', lead('4.n1.1-a')]]),
  ])
  expect(leads.map(({ node, fromMs, toMs, end }) => [node, fromMs, toMs, end])).toEqual([
    ['n1', 1_000, 4_400, 'died'],
    ['n2', 5_000, 7_000, 'no majority'],
    ['n2', 8_000, 9_000, 'died'],
    ['n1', 9_500, undefined, undefined],
  ])
})

test('a death is not dated back to the last heartbeat', () => {
  const last = (...launcher: readonly Line[]) => {
    const { leads } = readPast([
      tape('n1', 'a', [[1_000, 'leads', lead('2.n1.1-a')]]),
      tape('n2', 'b', [
        [5_000, 'leads', lead('3.n2.1-a')],
        [5_100, 'link down', { peer: 'n1', link: 5, why: 'the peer closed: code 1006' }],
      ]),
      tape('', 'launcher', launcher),
    ])
    return [leads[0]?.toMs, leads[0]?.end]
  }
  const ended: Line = [5_200, 'ended', { why: 'killed by a fault' }, 'n1']
  expect(last(ended)).toEqual([5_000, 'moved'])
  expect(last([4_300, 'paused', {}, 'n1'], ended)).toEqual([5_000, 'moved'])
})

test('leads of nodes that are asked to stop do not die, also if the others stop first', () => {
  const { leads, events } = readPast([
    tape('n1', 'a', [
      [1_000, 'leads', { ...lead('2.n1.1-a'), group: 'f' }],
      [5_000, 'stops', { why: 'SIGTERM' }],
    ]),
    tape('n2', 'b', [
      [1_000, 'leads', lead('2.n2.1-a')],
      [5_000, 'stops', { why: 'SIGTERM' }],
      [5_900, 'lost the lead', { group: 'g', why: 'no majority', silentMs: 900 }],
      [5_950, 'second', leading],
    ]),
    tape('', 'launcher', [
      [5_500, 'ended', { why: 'stopped' }, 'n1'],
      [6_000, 'ended', { why: 'stopped' }, 'n2'],
    ]),
    tape('n1', 'c', [[9_000, 'leads', lead('3.n1.1-a')]]),
  ])
  expect(leads.map(({ node, toMs, end }) => [node, toMs, end])).toEqual([
    ['n1', 5_500, 'stopped'],
    ['n2', 5_900, 'stopped'],
    ['n1', undefined, undefined],
  ])
  expect(events.map(({ text }) => text).slice(2, -1)).toEqual(['n1 was stopped', 'n2 was stopped'])
})

test('a node is down until it takes part again, with the cause', () => {
  const { downs } = readPast([
    tape('', 'launcher', [
      [1_000, 'ended', { why: 'killed by a fault' }, 'n1'],
      [2_000, 'starts', {}, 'n1'],
      [5_000, 'paused', { why: 'by a fault' }, 'n2'],
      [6_000, 'resumed', {}, 'n2'],
      [7_000, 'ended', { why: 'stopped' }, 'n2'],
    ]),
    tape('n1', 'b', [[2_500, 'takes part', { memory: 'kept' }]]),
    tape('n2', 'c', [[6_900, 'stops', { why: 'SIGTERM' }]]),
  ])
  expect(downs.map(({ node, kind, fromMs, toMs }) => [node, kind, fromMs, toMs])).toEqual([
    ['n1', 'killed', 1_000, 2_000],
    ['n1', 'starting', 2_000, 2_500],
    ['n2', 'paused', 5_000, 6_000],
    ['n2', 'stopped', 6_900, undefined],
  ])
})

test('faults last until they are over', () => {
  const first = { id: 'partition-1', text: 'partition n1|n3', sides: [['n1'], ['n3']] }
  const second = { id: 'partition-2', text: 'partition n2|n3', sides: [['n2'], ['n3']] }
  const { faults } = readPast([
    ...['n1', 'n2', 'n3'].map(node => tape(node, `of ${node}`, [[500, 'takes part', { memory: 'first' }]])),
    tape('', 'launcher', [
      [1_000, 'fault', first, 'fault'],
      [2_000, 'fault', second, 'fault'],
      [3_000, 'fault over', first, 'fault'],
      [3_500, 'ended', { why: 'killed by a fault' }, 'n1'],
    ]),
    tape('n3', 'of n3', [[2_100, 'fault', { id: 'partition-2/n2-n3', action: 'cut' }, 'n3']]),
    tape('', 'next launcher', [[9_000, 'starts', {}, 'n1']]),
  ])
  expect(faults.map(({ text, fromMs, toMs }) => [text, fromMs, toMs])).toEqual([
    ['partition n1|n3', 1_000, 3_000],
    ['partition n2|n3', 2_000, 3_500],
    ['kill n1', 3_500, 3_500],
  ])
})

test('a reader that follows the event logs in parts knows the same as one that reads them at once', () => {
  const parts = [
    tape('n1', 'a', [[1_000, 'leads', lead('1.n1.1-a')]]),
    tape('n1', 'a', [
      [2_000, 'second', leading],
      [3_000, 'second', leading],
    ]),
    tape('n1', 'b', [[9_000, 'takes part', { memory: 'kept' }]]),
    tape('n2', 'c', [[9_500, 'leads', lead('2.n2.1-a')]]),
  ]
  const memory = new EventLogCache()
  for (const part of parts) memory.take(eventLogNotes([part]))
  const anonymous = ({ leads, downs, events }: ReturnType<typeof clusterHistoryOf>) => ({
    leads,
    downs,
    events: events.map(({ id, ...event }) => event),
  })
  const all = readPast(parts)
  expect(all.downs).toEqual([{ node: 'n1', kind: 'died', fromMs: 4_000, toMs: 9_000 }])
  expect(anonymous(clusterHistoryOf(memory.notes()))).toEqual(anonymous(all))
})

test('a note that stands in several recordings counts once, and none is taken for another', () => {
  const first = tape('n1', 'a', [[1_000, 'leads', lead('1.n1.1-a')]])
  const detail = tape('n1', 'a', [
    [1_000.4, 'leads', lead('1.n1.1-a')],
    [9_000, 'leads', lead('2.n1.1-a')],
  ])
  const last = tape('n1', 'a', [[20_000, 'leads', lead('3.n1.1-a')]])
  // Another file of the same process has a block of the same number.
  const again = { ...last, sequence: detail.sequence, monotonicMs: 7 }
  const { events } = readPast([first, detail, again, detail])
  expect(events.map(({ atMs }) => Math.round(atMs))).toEqual([1_000, 9_000, 20_000])
})

test('a clock that differs from most is corrected', () => {
  const hourMs = 3_600_000
  const seen = (first: number, second: number): Line => [
    9_000,
    'second',
    { links: { a: { offsetMs: first }, b: { offsetMs: second } } },
  ]
  const { leads } = readPast([
    tape('n1', 'a', [[1_000, 'leads', lead('1.n1.1-a')], seen(hourMs, 1)]),
    tape('n2', 'b', [[hourMs + 2_000, 'leads', lead('2.n2.1-a')], seen(-hourMs, 1 - hourMs)]),
    tape('n3', 'c', [[3_001, 'leads', lead('3.n3.1-a')], seen(-1, hourMs - 1)]),
  ])
  expect(leads.map(({ node, fromMs }) => [node, Math.round(fromMs / 1_000)])).toEqual([
    ['n1', 1],
    ['n2', 2],
    ['n3', 3],
  ])
})
