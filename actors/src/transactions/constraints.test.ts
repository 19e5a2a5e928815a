import type { Json } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { constraintId, constraintKeys } from './constraints.ts'
import { reconcileShard } from './lost-rows.ts'
import { type OneShard, oneShard } from './one-shard.fixture.ts'
import type { Operation } from './operations.ts'
import { rowKey } from './rows.ts'

const at = (key: string) => ({ keyspace: 'app', key })
const put = (key: string, indexLabels: number[] = [], value: Json = 1): Operation => ({
  op: 'put',
  ...at(key),
  value,
  indexLabels,
})
const record = (value: Json): Operation => put(constraintKeys[9] as string, [], value)
const plate = { type: 'cars', index: 'plate', rejectsOtherWriters: true }
const id = constraintId('cars', 'plate')

function outcomeOf(shard: OneShard, ...operations: Operation[]): string {
  const decision = shard.execute(`s:${shard.index()}`, operations)
  if (decision.status !== 'decided') return decision.status
  return decision.outcome.status === 'refused' ? decision.outcome.reason : decision.outcome.status
}

test.each<[string, Operation, string]>([
  ['a raw write', { op: 'put', ...at('a/cars'), value: 1 }, 'invalid'],
  ['a write with another constraint', put('a/cars/b', [0, constraintId('cars', 'vin')]), 'invalid'],
  ['an addition', { op: 'add', ...at('a/cars'), amount: 1, initial: 0 }, 'invalid'],
  ['an append', { op: 'append', ...at('a/cars'), value: 1 }, 'invalid'],
  ['a write with the constraint', put('a/cars', [0, id]), 'committed'],
  ['a deletion', { op: 'delete', ...at('a/cars') }, 'committed'],
  ['a placeholder', put('a/cars', [], { isPlaceholder: true }), 'committed'],
  ['a counter', put('a/cars#miles'), 'committed'],
  ['another type', put('cars/vans'), 'committed'],
])('[TX70] %s to a type with a constraint', (_, write, outcome) => {
  const shard = oneShard()
  outcomeOf(shard, record([plate]))
  expect(outcomeOf(shard, write)).toBe(outcome)
  expect(shard.prepare('p:1', [write]).vote).toBe(outcome === 'invalid' ? 'no' : 'yes')
})

test.each<Json>([[[{ ...plate, rejectsOtherWriters: false }]], [[]], [[null, 7, {}]], 'text'])(
  '[TX70] the record %j rejects no writer',
  value => {
    const shard = oneShard()
    outcomeOf(shard, record([plate]))
    outcomeOf(shard, record(value))
    expect(outcomeOf(shard, put('a/cars'))).toBe('committed')
  },
)

test('[TX71] an assignment and a repair reload the constraints from the values', () => {
  const shard = oneShard()
  const shards = [{ shard: 'app.0', group: 'app.0', keyspace: 'app', from: 0, to: 2 ** 32 }]
  outcomeOf(shard, record([plate]))
  const guards = shard.store.get(rowKey.constraints)
  shard.edit(store => store.delete(rowKey.constraints))
  shard.edit(store => reconcileShard(store, undefined, []))
  expect(outcomeOf(shard, put('a/cars'))).toBe('invalid')
  shard.edit(store => store.delete(rowKey.constraints))
  shard.apply({ type: 'assign', assignment: { epoch: 2, shards, groups: {} } })
  expect(shard.store.get(rowKey.constraints)).toEqual(guards)
})
