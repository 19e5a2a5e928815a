import type { Json } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { constraintId, constraintKeys, constraintMarkKeys, readsRecordLabel } from './constraints.ts'
import { reconcileShard } from './lost-rows.ts'
import { type OneShard, oneShard } from './one-shard.fixture.ts'
import type { Operation } from './operations.ts'
import { rowKey, table } from './rows.ts'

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

function marksIn(shard: OneShard): unknown[] {
  return constraintMarkKeys.flatMap(key => table.values(shard.store).get(`app/${key}`)?.value ?? [])
}

test.each<[string, number | undefined, number[], string, string[]]>([
  ['the same function', undefined, [id, 5], 'committed', []],
  ['another function', undefined, [id, readsRecordLabel, 6], 'committed', ['p']],
  ['the same function without its name', undefined, [5], 'invalid', []],
  ['the same fields under another name', 9, [readsRecordLabel, 5], 'committed', []],
  ['other fields', 9, [id, readsRecordLabel, 6], 'invalid', []],
  ['other fields and an acknowledgement', 9, [readsRecordLabel, 9], 'committed', ['p']],
  ['only its name, by a writer that does not read the record', 9, [id, 6], 'committed', ['p']],
])('[TX80] [TX81] a write with %s', (_, acknowledgement, labels, outcome, marks) => {
  const shard = oneShard()
  const watch = { period: 'p', labels: [5], ...(acknowledgement && { acknowledgement }) }
  outcomeOf(shard, record([{ ...plate, watch }]))
  for (const _ of [1, 2]) expect(outcomeOf(shard, put('a/cars', labels))).toBe(outcome)
  expect(marksIn(shard)).toEqual(marks)
})

test('[TX80] a deletion leaves no mark, and a mark replaces those of earlier periods', () => {
  const shard = oneShard()
  for (const period of ['p', 'q']) {
    outcomeOf(shard, record([{ ...plate, watch: { period, labels: [5] } }]))
    outcomeOf(shard, put('a/cars', [], { isPlaceholder: true }), { op: 'delete', ...at('a/cars/b') })
    expect(marksIn(shard)).not.toContain(period)
    outcomeOf(shard, put('a/cars', [id]))
    expect(marksIn(shard)).toEqual([period])
  }
})
