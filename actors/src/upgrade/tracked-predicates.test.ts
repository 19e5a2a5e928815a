import { expect, test } from 'vitest'
import { exclude, locksOf } from '../concurrency/lock-modes.ts'
import { add, del, type OneShard, oneShard } from '../transactions/one-shard.fixture.ts'
import type { Operation } from '../transactions/operations.ts'
import { trackingLimits } from './tracked-predicates.ts'

const put = (key: string, labels?: number[]): Operation => ({
  op: 'put',
  keyspace: 'kv',
  key,
  value: 1,
  ...(labels && { labels }),
})

function outcomeOf(shard: OneShard, ...operations: Operation[]): string {
  const decision = shard.execute(`s:${shard.index()}`, operations)
  return decision.status === 'decided' ? decision.outcome.status : decision.status
}

/** Returns the check. */
function track(shard: OneShard, index = 7, value = 1): Operation {
  const target = { keyspace: 'kv', key: '~', predicate: { type: 'cars', index, value } }
  expect(shard.execute(`s:${shard.index()}`, [{ op: 'get', ...target }])).toMatchObject({
    outcome: { results: [{ version: shard.index() }] },
  })
  return { op: 'check', ...target, version: shard.index() }
}

const writes: [string, Operation[], boolean][] = [
  ['the value', [put('a/cars/b', [8, 2, 7, 1])], true],
  ['no labels', [put('a/cars')], true],
  ['only another index', [put('a/cars', [8, 7])], true],
  ['a later unlabelled write', [put('a/cars', [7, 2]), add('a/cars', 1)], true],
  ['another value', [put('a/cars', [8, 1, 7, 2])], false],
  ['no value', [put('a/cars', [7, 0])], false],
  ['another type', [put('cars/vans/cars')], false],
]

test.each(writes)('[TX44] a check after a write with %s', (_, write, conflicts) => {
  const shard = oneShard()
  const check = track(shard)
  outcomeOf(shard, ...write)
  const later = track(shard)
  expect(outcomeOf(shard, check)).toBe(conflicts ? 'refused' : 'committed')
  expect(outcomeOf(shard, later)).toBe('committed')
})

test.each(writes)('[CC9] the locks of a check and a write with %s', (_, write, conflicts) => {
  const shard = oneShard()
  const check = track(shard)
  expect(exclude(locksOf([check]), locksOf(write))).toBe(conflicts)
  shard.prepare('p:1', [check])
  expect(outcomeOf(shard, ...write)).toBe(conflicts ? 'locked' : 'committed')
  shard.abort('p:1')
  shard.prepare('p:2', write)
  const prepared = shard.index()
  expect(outcomeOf(shard, check)).toBe(conflicts ? 'locked' : 'committed')
  shard.commit('p:2', prepared)
  expect(outcomeOf(shard, check)).toBe(conflicts ? 'refused' : 'committed')
})

test('[TX43] a check ignores deletes and its own writes, but not a new epoch', () => {
  const shard = oneShard()
  const first = track(shard)
  outcomeOf(shard, del('a/cars'))
  expect(outcomeOf(shard, put('a/cars', [7, 1]), first)).toBe('committed')
  const second = track(shard)
  shard.apply({ type: 'assign', assignment: { epoch: 2, shards: [], groups: {} } })
  expect(shard.execute('t:1', [second], { epoch: 2 })).toMatchObject({ outcome: { reason: 'checkFailed' } })
})

test.each([
  ['index', trackingLimits.indexes, 1, 1],
  ['value', trackingLimits.valuesPerBucket, 0, trackingLimits.buckets],
])('[TX45] the check of an evicted %s fails', (_, limit, indexStep, valueStep) => {
  const shard = oneShard()
  const checks = Array.from({ length: limit + 1 }, (_, at) =>
    track(shard, at * indexStep, 1 + at * valueStep),
  )
  expect(checks.slice(0, 2).map(check => outcomeOf(shard, check))).toEqual(['refused', 'committed'])
})
