/** What a member sends, and what it rejects itself. */
import type { Operation } from '@synod/actors'
import { expect, test, vi } from 'vitest'
import { Store } from './store.ts'

const environment = { nowMs: () => 0, unique: () => 'test' }
const puts = (count: number, value: string): Operation[] =>
  Array.from({ length: count }, (_, at) => ({ op: 'put', keyspace: 'app', key: `${at}`, value }))

async function commit(operations: Operation[], groups = 1) {
  const result = { type: 'transacted', outcome: { status: 'committed', results: [] } }
  const ask = vi.fn().mockResolvedValue({ outcome: 'answered', result })
  const store = new Store([{ ask } as never], environment as never, undefined, row => Number(row) % groups)
  const error = await store.commitAlone(operations, { dueAt: 1 }, false).catch(String)
  return ask.mock.calls.length > 0 ? 'sent' : error
}

test('[CL21] a member sends a transaction up to each limit, and none beyond', async () => {
  expect(await commit(puts(1_000, ''))).toBe('sent')
  expect(await commit(puts(1_001, ''))).toMatch('has 1001 operations, and the limit is 1000')
  expect(await commit(puts(1, 'x'.repeat(2 ** 20 - 2)))).toBe('sent')
  expect(await commit(puts(1, 'x'.repeat(2 ** 20 - 1)))).toMatch(
    'app/0 has 1048577 bytes, and the limit is 1048576',
  )
  expect(await commit(puts(16, 'x'.repeat(2 ** 20 - 100)))).toBe('sent')
  const wide = puts(6, '€'.repeat(1_000_000))
  expect(await commit(wide)).toMatch(
    /^Refused: the transaction has 18000\d{3} bytes, and the limit is 16777216/,
  )
  expect(await commit(wide, 2)).toBe('sent')
})
