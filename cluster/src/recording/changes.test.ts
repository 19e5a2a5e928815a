import type { Json } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { assemble, type Change, Recording, rootsOf } from './index.ts'
import { putsInOneSlot } from './recording.fixture.ts'

interface Write {
  readonly key: string
  readonly before?: Json
  readonly after?: Json
}

function changesOf(...writes: readonly Write[]): readonly Change[] {
  const { entries } = putsInOneSlot(2)
  const about = {
    kind: 'note',
    node: 'n1',
    process: 'a',
    event: 0,
    actor: 'n1/learner/kv.0',
    name: 'changed',
  } as const
  const notes = writes.map((write, at) => {
    return { ...about, atMs: 1_008 + at / 100, attributes: { transaction: 'n1.s:1', ...write } }
  })
  const recording = new Recording([...entries, ...notes.toReversed()])
  const [trace, other] = rootsOf(recording).map(root => assemble(recording, root))
  expect(other?.changes).toEqual([])
  return trace?.changes ?? []
}
const group = 'kv.0'

test('a trace has each key that the request changed, from the first value to the last', () => {
  const changes = changesOf(
    { key: 'kv/a', before: null, after: 1 },
    { key: 'kv/b', before: 5, after: null },
    { key: 'kv/a', before: 1, after: 2 },
    { key: 'kv/same', before: [1], after: [1] },
    { key: 'kv/long' },
  )
  expect(changes).toEqual([
    { group, key: 'kv/a', before: null, after: 2 },
    { group, key: 'kv/b', before: 5, after: null },
    { group, key: 'kv/long' },
  ])
})

test('of an object, a trace has the fields that differ', () => {
  const before = { paid: false, items: [['tea', 2]], note: 'x' }
  expect(
    changesOf({ key: 'orders/7', before, after: { paid: true, items: [['tea', 2]], total: 3 } }),
  ).toEqual([
    { group, key: 'orders/7', field: 'paid', before: false, after: true },
    { group, key: 'orders/7', field: 'note', before: 'x', after: null },
    { group, key: 'orders/7', field: 'total', before: null, after: 3 },
  ])
})

test('nested, new and deleted objects are listed by field', () => {
  const changes = changesOf(
    { key: 'kv/a', before: { state: { title: 'x', price: 1 } }, after: { state: { price: 2, title: 'x' } } },
    { key: 'kv/b', before: null, after: { price: 1 } },
    { key: 'kv/c', before: { price: 1 }, after: null },
    { key: 'kv/d', before: null, after: {} },
    { key: 'kv/reordered', before: { a: 1, b: 2 }, after: { b: 2, a: 1 } },
  )
  expect(changes).toEqual([
    { group, key: 'kv/a', field: 'state.price', before: 1, after: 2 },
    { group, key: 'kv/b', field: 'price', before: null, after: 1 },
    { group, key: 'kv/c', field: 'price', before: 1, after: null },
    { group, key: 'kv/d', before: null, after: {} },
  ])
})
