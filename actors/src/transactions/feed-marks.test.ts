import type { Json } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { feedMarkKey, feedOfMark, feedRecordKey } from './feed-marks.ts'
import { reconcileShard } from './lost-rows.ts'
import { type OneShard, oneShard } from './one-shard.fixture.ts'
import type { Operation } from './operations.ts'
import { rowKey, table } from './rows.ts'

const at = (key: string) => ({ keyspace: 'app', key })
const put = (key: string, value: Json = 1): Operation => ({ op: 'put', ...at(key), value })
const execute = (shard: OneShard, ...operations: Operation[]) =>
  shard.execute(`s:${shard.index()}`, operations)
const record = (value: Json): Operation => put(feedRecordKey(9, 'search'), value)
const mark = (key: string): string => feedMarkKey('search', key)

/** The version of each mark. */
function marksOf(shard: OneShard): Record<string, number> {
  const rows = Array.from(
    table.values(shard.store).scan(),
    ([item, { version }]) => [item.slice(4), version] as const,
  )
  return Object.fromEntries(rows.filter(([key]) => feedOfMark(key) !== undefined))
}

function withFeed(): OneShard {
  const shard = oneShard()
  execute(shard, put('a/cars/old'))
  execute(shard, record({ type: 'cars' }))
  return shard
}

test.each<[string, Operation, string | undefined]>([
  ['a write', put('a/cars/b'), 'a/b'],
  ['a write to a key without a slash', put('a/cars'), 'a'],
  ['a deletion', { op: 'delete', ...at('a/cars/old') }, 'a/old'],
  ['an addition to a counter', { op: 'add', ...at('a/cars#miles/b'), amount: 1, initial: 0 }, 'a/b'],
  ['the deletion of a missing row', { op: 'delete', ...at('a/cars/b') }, undefined],
  ['an entry of a collection', put('a/cars#trips[]/b/g.0'), undefined],
  ['a type with a longer name', put('a/carseats/b'), undefined],
  ['a tenant with the name of the type', put('cars/vans/b'), undefined],
])('[TX82] the mark of %s', (_, write, key) => {
  const shard = withFeed()
  execute(shard, write)
  expect(marksOf(shard)).toEqual(key === undefined ? {} : { [mark(key)]: shard.index() })
})

test('[TX82, CF1] a write to a type without a feed stores the same rows as if no feed existed', () => {
  const rowsWritten = (shard: OneShard): string[] => {
    const before = shard.picture()
    shard.execute('w:1', [put('a/vans/b')])
    return Object.entries(shard.picture()).flatMap(([key, row]) => (before[key] === row ? [] : key))
  }
  const plain = oneShard()
  execute(plain, put('a/cars/old'))
  expect(rowsWritten(withFeed())).toEqual(rowsWritten(plain))
  expect(plain.store.has(rowKey.feeds)).toBe(false)
})

test('[TX82, TX83] a write that was prepared before a read keeps its mark', () => {
  const shard = withFeed()
  execute(shard, put('a/cars/b'), put('a/cars/c'))
  shard.prepare('p:1', [put('a/cars/b', 2)])
  const readAt = shard.index()
  shard.commit('p:1', readAt)
  const committedAt = shard.index()
  const deletions = ['a/b', 'a/c'].map(
    (key): Operation => ({ op: 'delete', ...at(mark(key)), maxVersion: readAt }),
  )
  expect(execute(shard, ...deletions)).toMatchObject({ outcome: { status: 'committed' } })
  expect(marksOf(shard)).toEqual({ [mark('a/b')]: committedAt })
})

test('[TX82] a prepared raw write to a mark commits after the mark has changed', () => {
  const shard = withFeed()
  shard.prepare('p:1', [put(mark('a/b'))])
  const prepared = shard.index()
  execute(shard, put('a/cars/b'))
  shard.commit('p:1', prepared)
  expect(Object.keys(marksOf(shard))).toEqual([mark('a/b')])
})

test.each<Json>([{}, 'text', { type: 7 }])('[TX82] the record %j marks nothing', value => {
  const shard = withFeed()
  execute(shard, record(value))
  execute(shard, put('a/cars/b'))
  expect(marksOf(shard)).toEqual({})
})

test('[TX82] an assignment and a repair reload the feeds from their records', () => {
  const shard = withFeed()
  const shards = [{ shard: 'app.0', group: 'app.0', keyspace: 'app', from: 0, to: 2 ** 32 }]
  for (const reload of [
    () => shard.edit(store => reconcileShard(store, undefined, [])),
    () => shard.apply({ type: 'assign', assignment: { epoch: 2, shards, groups: {} } }),
  ]) {
    shard.edit(store => store.delete(rowKey.feeds))
    reload()
    expect(shard.store.get(rowKey.feeds)).toEqual([['search', 'cars']])
  }
})

test('[TX83] a write that shares its transaction with the deletion of its mark keeps the mark', () => {
  const shard = withFeed()
  execute(shard, put('a/cars/b'))
  const deletion: Operation = { op: 'delete', ...at(mark('a/b')), maxVersion: shard.index() }
  for (const operations of [
    [put('a/cars/b', 2), deletion],
    [deletion, put('a/cars/b', 3)],
  ]) {
    execute(shard, ...operations)
    expect(marksOf(shard)).toEqual({ [mark('a/b')]: shard.index() })
  }
})
