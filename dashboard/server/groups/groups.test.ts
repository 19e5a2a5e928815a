import type { EventLogNote } from '@synod/cluster/recording'
import { expect, test } from 'vitest'
import { gridOf, type MemberLog } from './cells.ts'
import { commandView } from './command-lines.ts'
import { heatOf } from './heat.ts'

const entry = (slot: number, chosen: boolean, ballot = '4.n1.1-x') => {
  return { slot, ballot, chosen, commands: [{ type: 'decide' }, { type: 'forget' }] }
}

test('a replica has applied, chosen, accepted, missing and empty slots', () => {
  const n1: MemberLog = {
    ...{ node: 'n1', applied: 6, base: 0 },
    slots: [entry(5, true), entry(6, true), entry(7, true), entry(8, true), entry(9, false)],
  }
  const n3: MemberLog = {
    node: 'n3',
    applied: 5,
    base: 5,
    slots: [entry(7, true), entry(8, false, '3.n2.1-x')],
  }
  const { slots, replicas } = gridOf([n1, n3], 5, 10, 8)
  expect(replicas).toEqual({
    n1: { applied: 6, cells: 'aaccv.' },
    n3: { applied: 5, cells: 'amcv..' },
  })
  expect(slots[8]).toEqual({ type: 'decide', commands: 2, ballot: '4.n1.1-x' })
  expect(slots[10]).toBeUndefined()
})

test('commands are told by their operations, or by the transactions that they end', () => {
  const key = { keyspace: 'payment', key: '88' }
  const operations = [
    { operation: { op: 'check', ...key, version: 64 } },
    { operation: { op: 'put', ...key, value: { paid: true } } },
    { operation: { op: 'add', ...key, amount: -41, min: 0 } },
  ]
  expect(commandView({ type: 'execute', tx: 's:1', operations })).toEqual({
    ...{ type: 'execute', tx: 's:1', more: 0 },
    lines: [
      ['check', 'payment/88', 'version 64'],
      ['put', 'payment/88', '{"paid":true}'],
      ['add', 'payment/88', '−41, at least 0'],
    ],
  })
  const commit = Array.from({ length: 10 }, (_, number) => ({ tx: `s:${number}` }))
  expect(commandView({ type: 'finish', commit, abort: [] })).toMatchObject({ type: 'finish', more: 2 })
})

test('the heat of a shard is empty where no node wrote a line', () => {
  const second = (atMs: number, changes?: Record<string, number>): EventLogNote => ({
    ...{ id: '', node: 'n1', process: 'p', actor: '', name: 'second', atMs },
    attributes: changes === undefined ? {} : { changes },
  })
  const notes = [second(1_000, { 'kv.0': 3, 'orders.0': 9 }), second(1_900, { 'kv.0': 1 }), second(4_000)]
  const { shards } = heatOf(notes, ['kv.0'], 1_000, 1_000)
  expect(shards['kv.0']?.slice(0, 5)).toEqual([4, -1, -1, 0, -1])
  expect(Object.keys(shards)).toEqual(['kv.0'])
})
