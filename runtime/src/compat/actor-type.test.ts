import { expect, test } from 'vitest'
import { type Address, actorId } from '../address.ts'
import { at, probe, testNode } from '../kernel/kernel.fixture.ts'
import { MemoryStorage } from '../storage/memory.ts'
import { ask, Cart, described, keys, start } from './cart.fixture.ts'
import { defineActor } from './define-actor.ts'

test('[SF3] a durable actor has its state again after a crash', () => {
  const storage = new MemoryStorage()
  const node = start(Cart, storage)
  ask(node, 'add', { item: 'bread', price: 3 })
  ask(node, 'add', { item: 'salt', price: 1 })
  const before = described(node)
  const again = start(Cart, storage.crash())
  expect(described(again)).toEqual({ items: { bread: 3, salt: 1 }, total: 4, label: 'cart' })
  expect(described(again)).toEqual(before)
})

test('[SF4] only changed fields are written, even if the change is deep inside', () => {
  const writes: number[] = []
  const node = testNode({ observer: { turnEnded: report => writes.push(report.writes) } })
  node.spawn(Cart.actor)
  ask(node, 'add', { item: 'bread', price: 3 })
  ask(node, 'add', { item: 'paper', price: 0 })
  ask(node, 'add', { item: 'paper', price: 0 })
  expect(writes).toEqual([3, 1, 0])
})

test('[SF4] after a restart, too, only changed fields are written', () => {
  const storage = new MemoryStorage()
  ask(start(Cart, storage), 'add', { item: 'bread', price: 3 })
  const writes: number[] = []
  const again = testNode({
    storage: storage.crash(),
    observer: { turnEnded: report => writes.push(report.writes) },
  })
  again.kernel.spawn({ type: Cart.actor, name: 'x' })
  ask(again, 'add', { item: 'bread', price: 1 })
  expect(writes).toEqual([2])
})

test('[SF4] a removed field stays removed', () => {
  const storage = new MemoryStorage()
  const node = start(Cart, storage)
  ask(node, 'add', { item: 'bread', price: 3 })
  expect(keys(node)).toEqual(['field/items', 'field/label', 'field/total'])
  ask(node, 'unlabel')
  const unlabelled = { items: { bread: 3 }, total: 3 }
  ask(node, 'breakAfter', { price: 1 })
  expect(described(node)).toEqual(unlabelled)
  expect(described(start(Cart, storage.crash()))).toEqual(unlabelled)
})

test('[SF4] a field that a message added leaves no row behind when it is removed', () => {
  const Guests = defineActor({
    type: 'cart',
    durable: true,
    state: (): Record<string, number> => ({}),
    on: {
      come(state, { who }: { who: string }) {
        state[who] = 1
      },
      leave(state, { who }: { who: string }) {
        delete state[who]
      },
    },
  })
  const node = start(Guests)
  ask(node, 'come', { who: 'ann' })
  expect(keys(node)).toEqual(['field/ann'])
  ask(node, 'leave', { who: 'ann' })
  expect(keys(node)).toEqual([])
})

test('[SF6] the answer is a copy: later changes of the state do not show in it', () => {
  const node = start(Cart)
  const answer = ask(node, 'add', { item: 'bread', price: 3 })
  ask(node, 'add', { item: 'salt', price: 1 })
  expect(answer).toMatchObject({ result: { ok: true, value: { items: { bread: 3 }, total: 3 } } })
})

test('[SF10] an unknown message is refused, or noted, and does no harm', () => {
  const notes: unknown[] = []
  const node = testNode({ observer: { note: (_actor, name, attributes) => notes.push([name, attributes]) } })
  node.spawn(Cart.actor)
  expect(ask(node, 'toString')).toEqual({
    outcome: 'answered',
    result: { ok: false, problem: 'no handler named toString' },
  })
  node.kernel.tell(at('cart'), { type: 'nonsense', args: undefined })
  node.settle()
  expect(notes).toEqual([['unknown message', { type: 'nonsense' }]])
  expect(node.kernel.actors()).toMatchObject([{ restarts: 0 }])
})

test('[SF6] an actor sends another a copy, typed by the definition', () => {
  const list = [1]
  const Teller = defineActor({
    type: 'teller',
    state: () => ({ list }),
    on: {
      go(state, { to }: { to: string }, context) {
        context.actor(Listener, to).tell('hear', { list: state.list })
        state.list.push(2)
      },
    },
  })
  const node = testNode()
  node.spawn(Teller.actor)
  node.spawn(probe('listener'))
  let heard: unknown
  node.kernel.stop(actorId('listener', 'x'))
  node.spawn({
    ...probe('listener'),
    receive: (_state, event) => (heard = event.kind === 'message' ? event.message : 0),
  })
  node.kernel.tell('n1/teller/x' as Address, { type: 'go', args: { to: 'x' } })
  node.settle()
  expect(heard).toEqual({ type: 'hear', args: { list: [1] } })
  expect(list).toEqual([1, 2])
})

const Listener = defineActor({
  type: 'listener',
  state: () => ({}),
  on: { hear(_state, _args: { list: number[] }) {} },
})

test('a state is described in a printable form', () => {
  const Odd = defineActor({
    type: 'cart',
    state: () => ({
      map: new Map([['k', 1]]),
      set: new Set([1]),
      bytes: new Uint8Array(3),
      big: 10n,
      nan: Number.NaN,
      at: new Date(0),
      none: undefined,
    }),
    on: {},
  })
  expect(described(start(Odd))).toEqual({
    map: { k: 1 },
    set: [1],
    bytes: '3 bytes',
    big: '10',
    nan: 'NaN',
    at: '1970-01-01T00:00:00.000Z',
    none: 'undefined',
  })
})

test('a type that cannot be part of an address is refused', () => {
  expect(() => defineActor({ type: 'a/b', state: () => ({}), on: {} })).toThrow('actor type "a/b"')
  expect(() => defineActor({ state: () => ({}), on: {} } as never)).toThrow(
    'actor type undefined: use 1 to 63',
  )
  const odd = { type: 'a', state: () => ({}), on: { get: 5 } } as never
  expect(() => defineActor(odd)).toThrow('actor type a: get is not a function')
})
