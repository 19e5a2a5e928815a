import { expect, test } from 'vitest'
import { foldedRows } from './request-list.tsx'

const request = (trace: string, title: string, tookMs: number, ended = 'ok') => {
  return { id: trace, others: 0, trace, title, tookMs, ended, node: 'n1', hasFailed: ended !== 'ok', atMs: 0 }
}
const requests = {
  a: request('a', 'read kv/x', 3),
  b: request('b', 'read kv/x', 9),
  c: request('c', 'read kv/x', 5, '503 unavailable'),
  d: request('d', 'checkout 7', 4),
}

test('requests that repeat each other are one row with the slowest', () => {
  const rows = foldedRows(Object.values(requests))
  expect(rows.map(({ id, others }) => `${id} ${others}`)).toEqual(['b 1', 'c 0', 'd 0'])
})
