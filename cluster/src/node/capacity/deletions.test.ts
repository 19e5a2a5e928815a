import type { Operation } from '@synod/actors'
import { expect, test } from 'vitest'
import { DeletionAllowance, isDeletion, storageGrowth } from './growth.ts'

const at = { keyspace: 'actors', key: 'a' }
const deletion: Operation = { op: 'delete', ...at }
const row: Operation = { op: 'put', ...at, value: null }
const marker: Operation = { op: 'put', ...at, value: { timers: { collect: 1 } } }
const tombstone: Operation = { op: 'put', ...at, value: { state: { isExpired: true } } }

test.each<[string, boolean, Operation[]]>([
  ['a conditional deletion', true, [deletion, { op: 'check', ...at, exists: true }]],
  ['an erasure', true, [deletion, tombstone]],
  ['clearing a collection', true, [row, marker]],
  ['a deletion with a new row', false, [deletion, row]],
  ['a tombstone alone', false, [tombstone]],
  ['a deletion with an append', false, [deletion, { op: 'append', ...at, value: 1 }]],
])('%s is accepted on a full disk: %s', (_name, expected, operations) => {
  expect(isDeletion({ type: 'transact', operations, deadlineMs: 1 })).toBe(expected)
})

test('a limited number of deletions with an idempotency key is accepted during each disk shortage', () => {
  const allowance = new DeletionAllowance(2)
  const admits = (operation: Operation): boolean =>
    allowance.admits({ type: 'transact', operations: [operation], deadlineMs: 1, retainMs: 1 })
  for (const _ of [1, 2]) {
    allowance.observe(storageGrowth.answer)
    expect(admits(deletion)).toBe(false)
    allowance.observe(storageGrowth.change)
    expect([row, marker, deletion, deletion].map(admits)).toEqual([false, false, true, true])
    allowance.observe(storageGrowth.change)
    expect(admits(deletion)).toBe(false)
  }
})
