import { expect, test } from 'vitest'
import { storeData } from '../replicated/store/data.ts'
import { StoreWriter } from '../replicated/store/store.ts'
import { doubtfulItems, reconcileShard } from './lost-rows.ts'
import { tables } from './rows.ts'

const writing = (...keys: string[]) => ({
  epoch: 7,
  operations: keys.map((key, index) => ({ index, operation: { op: 'put', keyspace: 'kv', key, value: 1 } })),
})

test('[BU71] doubt spreads from a lost row through the transactions that follow', () => {
  const log = [writing('a', 'b'), writing('b', 'lost'), writing('b', 'c'), writing('d')]
  expect(doubtfulItems([{ from: 'v/kv/l', to: 'v/kv/m' }], log)).toEqual(['kv/b', 'kv/lost', 'kv/c'])
})

test('[BU73] locks and totals follow the remaining rows, and the epoch follows the log', () => {
  const kept = { 'p/s:2': writing('b'), 'r/s:0': { bytes: 5 } }
  const rows = { ...kept, 'l/kv/a': { exclusive: 's:1' }, answers: 99 }
  const store = new StoreWriter(storeData(Object.entries(rows), tables))
  reconcileShard(store, { epoch: 9, shards: [], groups: {} }, [writing('c')])
  expect(Object.fromEntries(store.scan())).toEqual({
    ...kept,
    'l/kv/b': { exclusive: 's:2' },
    answers: 5,
    assignment: { epoch: 7, shards: [], groups: {} },
  })
})
