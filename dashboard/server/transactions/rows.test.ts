import type { GroupTransactions } from '@synod/cli'
import { describe, expect, test } from 'vitest'
import type { Open, TransactionsNow } from './read.ts'
import { openRows } from './rows.ts'
import { queuesOf, waitersIn } from './waits.ts'

const age = { timeMs: 1, tx: 's:1' }
const open: Open = {
  tx: 's:1',
  groups: ['orders.0', 'stock.0'],
  keys: ['orders/1f~a-7', 'payment/3'],
  phase: 'sent',
  target: 'n1',
  sends: 1,
  ageMs: 40,
}
type Leader = Extract<GroupTransactions, { type: 'transactions' }>
const leader = (group: string, known: Partial<Leader> = {}): Leader => ({
  type: 'transactions',
  group,
  ...{ running: [], waiting: [], promised: [], inDoubt: [], unfinished: [] },
  ...known,
})
const prepared = {
  ...{ tx: 's:1', attempt: 1, coordinator: 'orders.0', participants: open.groups, keys: ['stock/tea'] },
  ...{ age, preparedMs: 30 },
}
const told = (changes: Partial<TransactionsNow>): TransactionsNow => ({
  atMs: 10_000,
  groups: [
    { group: 'orders.0', leader: 'n1' },
    { group: 'stock.0', leader: 'n2' },
  ],
  ...{ open: [], leaders: [], silent: [], nodes: 3 },
  ...changes,
})
const rowIn = (changes: Partial<TransactionsNow>) => openRows(told(changes)).get('s:1')

describe('an open transaction', () => {
  test('is known by its keys, and waits for the groups that have not voted', () => {
    const running = {
      ...{ tx: 's:1', attempt: 2, phase: 'preparing', groups: open.groups, votes: [], ranMs: 35 },
      keys: open.keys,
    }
    expect(rowIn({ open: [open], leaders: [leader('orders.0', { running: [running] })] })).toEqual({
      state: 'underWay',
      title: 'checkout 1f~a-7',
      groups: { 'orders.0': 'works', 'stock.0': 'works' },
      beganMs: 9_960,
      tries: 2,
      why: 'waiting for stock.0 to vote',
    })
  })

  test('is in doubt if it is prepared and nobody leads the group that decides', () => {
    const groups = [
      { group: 'orders.0', leader: null },
      { group: 'stock.0', leader: 'n2' },
    ]
    const leaders = [leader('stock.0', { inDoubt: [prepared] })]
    expect(rowIn({ groups, leaders })).toMatchObject({
      state: 'inDoubt',
      title: 'checkout of tea',
      groups: { 'orders.0': 'works', 'stock.0': 'prepared' },
      why: 'coordinator orders.0 has no leader',
    })
    expect(rowIn({ groups, open: [open] })).toMatchObject({
      state: 'underWay',
      why: 'waiting for orders.0 to elect a leader',
    })
    expect(rowIn({ leaders })).toMatchObject({ state: 'underWay' })
  })

  test('that is decided is no longer shown, although a participant has yet to hear of it', () => {
    const unfinished = [{ tx: 's:1', commit: true, groups: ['stock.0'] }]
    const leaders = [leader('orders.0', { unfinished }), leader('stock.0', { inDoubt: [prepared] })]
    expect(rowIn({ leaders })).toBeUndefined()
  })

  test('stands in the queue of the key that it waits for', () => {
    const waiting = [{ tx: 's:1', items: ['kv/seats'], holders: ['s:9'], waitedMs: 310 }]
    const known = told({ open: [open], leaders: [leader('kv.0', { waiting })] })
    expect(queuesOf(waitersIn(known), openRows(known), known.atMs)).toEqual({
      'kv/seats': {
        group: 'kv.0',
        holders: ['transaction s:9'],
        waiting: { 's:1': { title: 'checkout 1f~a-7', sinceMs: 9_690 } },
      },
    })
  })
})
