/** Tests of forbidden things in handlers, and of the messages that are refused for them. */
import { expect, test, vi } from 'vitest'
import { Refusal } from '../actor.ts'
import { testNode } from '../kernel/kernel.fixture.ts'
import { MemoryStorage } from '../storage/memory.ts'
import { ask, Cart, described, keys, problem, start } from './cart.fixture.ts'
import { defineActor } from './define-actor.ts'

test('[SF5] a handler that throws has changed nothing, and the actor continues from its durable state', () => {
  const node = start(Cart)
  ask(node, 'add', { item: 'bread', price: 3 })
  expect(problem(ask(node, 'breakAfter', { price: 100 }))).toBe('broken')
  expect(described(node)).toMatchObject({ total: 3 })
})

test('setting a timer that the definition does not have is an error of the handler', () => {
  const node = start(Cart)
  expect(problem(ask(node, 'mistype', { why: '' }))).toContain('timer no such timer is not in the definition')
})

test('[SF11] a handler that returns a promise is an error that says so', () => {
  const node = start(Cart)
  expect(problem(ask(node, 'wait'))).toContain('handler wait is synchronous')
})

test('[SF11] a promise neither compiles nor passes at run time, and its later rejection does not end the process', async () => {
  const later = async (): Promise<void> => {
    await Promise.resolve()
    throw new Error('after its turn')
  }
  const unhandled = vi.fn()
  process.on('unhandledRejection', unhandled)
  const base = { type: 'cart', state: () => ({ count: 0 }), on: { get: () => 1 } }
  const definitions = {
    // @ts-expect-error This returns a promise in some cases.
    'handler get': defineActor({ ...base, on: { get: (): number | Promise<void> => later() } }),
    // @ts-expect-error Nobody would wait for a check.
    'check of cart': defineActor({ ...base, check: later }),
    'the state of cart': defineActor({ ...base, state: later }),
  }
  for (const [what, definition] of Object.entries(definitions)) {
    const node = start(definition)
    ask(node, 'get')
    expect(node.kernel.actors()[0]?.lastError).toBe(
      `${what} is synchronous: it returns its answer, not a promise`,
    )
  }
  const Timed = defineActor({
    ...base,
    on: { get: (_state, _args, context) => context.timer('ring', 1) },
    // @ts-expect-error Nobody would wait for a timer.
    timers: { ring: later },
  })
  const node = start(Timed)
  ask(node, 'get')
  node.advance(1)
  expect(node.kernel.actors()[0]?.lastError).toContain('timer ring is synchronous')
  await new Promise(resolve => setImmediate(resolve))
  process.off('unhandledRejection', unhandled)
  expect(unhandled).not.toHaveBeenCalled()
})

test('[SF11] every handler that does not wait compiles', () => {
  const state = () => ({ count: 0, any: undefined as unknown })
  const Fine = defineActor({
    type: 'cart',
    state,
    on: {
      nothing() {},
      never() {
        throw new Error('no')
      },
      unknown: s => s.any,
      // biome-ignore lint/suspicious/noExplicitAny: an application may have such types.
      any: (): any => 1,
      state: s => s,
      list: s => [s.count],
      either: (s): number | { readonly thenSome: number } => s.count,
    },
    timers: { assigns: s => (s.count = 1) },
    check: (_state): void => {},
  })
  expect(ask(start(Fine), 'any')).toMatchObject({ result: { value: 1 } })
})

test('[SF14] a value that a restart would change cannot enter a durable state', () => {
  class Money {
    readonly cents = 5
  }
  const Shop = defineActor({
    type: 'cart',
    durable: true,
    state: () => ({ shelf: { odd: undefined as unknown }, at: new Date(0), tags: new Set(['a']), big: 5n }),
    on: {
      keep(state, { odd }: { odd: 'map' | 'money' | 'text' }) {
        state.shelf.odd = { map: new Map([['a', 1]]), money: [new Money()], text: 'a\ud800' }[odd]
      },
      map: () => ({ seats: new Map() }),
      fine: state => state,
    },
  })
  const storage = new MemoryStorage()
  const node = start(Shop, storage)
  const refused: readonly (readonly [type: string, args: unknown, why: string])[] = [
    ['keep', { odd: 'map' }, 'state.shelf.odd is a Map: use an object'],
    ['keep', { odd: 'money' }, 'state.shelf.odd[0] is a Money: use plain data'],
    ['keep', { odd: 'text' }, 'state.shelf.odd holds half of a surrogate pair'],
    ['map', {}, 'answer of map.seats is a Map'],
  ]
  for (const [type, args, why] of refused) {
    expect(problem(ask(node, type, args))).toContain(why)
  }
  const kept = { shelf: {}, at: new Date(0), tags: new Set(['a']), big: 5n }
  expect(ask(node, 'fine')).toMatchObject({ result: { value: kept } })
  expect(ask(start(Shop, storage.crash()), 'fine')).toMatchObject({ result: { value: kept } })
})

test('[SF5] a failed check undoes the message', () => {
  const Bounded = defineActor({
    type: 'cart',
    durable: true,
    state: () => ({ stock: 1 }),
    on: {
      take(state) {
        state.stock--
        return state.stock
      },
    },
    check(state) {
      if (state.stock < 0) throw new Error('sold too much')
    },
  })
  const node = start(Bounded)
  expect(ask(node, 'take')).toMatchObject({ outcome: 'answered', result: { value: 0 } })
  for (let again = 0; again < 3; again++) expect(problem(ask(node, 'take'))).toBe('sold too much')
  expect(described(node)).toEqual({ stock: 0 })
})

test('[SF5] the check runs after every message, in production as well', () => {
  const Bounded = defineActor({
    type: 'cart',
    durable: true,
    state: () => ({ stock: 1 }),
    on: { take: state => state.stock-- },
    check(state) {
      if (state.stock < 0) throw new Error('sold too much')
    },
  })
  const node = testNode({ freeze: false })
  node.spawn(Bounded.actor)
  expect([ask(node, 'take'), ask(node, 'take')].map(problem)).toEqual([undefined, 'sold too much'])
})

test('[SF5] however many users are refused, the actor keeps serving the others', () => {
  const Show = defineActor({
    type: 'cart',
    durable: true,
    state: () => ({ free: ['a1', 'a2'], log: [] as string[] }),
    on: {
      hold(state, { seat }: { seat: string }, context) {
        state.log.push(seat)
        context.timer('expire', 10)
        if (!state.free.includes(seat)) throw new Error(`seat ${seat} is taken`)
        state.free = state.free.filter(other => other !== seat)
        return seat
      },
    },
    timers: { expire: () => {} },
  })
  const storage = new MemoryStorage()
  const node = start(Show, storage)
  ask(node, 'hold', { seat: 'a1' })
  node.advance(10)
  for (let again = 0; again < 100; again++) {
    expect(problem(ask(node, 'hold', { seat: 'a1' }))).toBe('seat a1 is taken')
  }
  expect(keys(node)).toEqual(['field/free', 'field/log'])
  expect(ask(node, 'hold', { seat: 'a2' })).toMatchObject({ result: { value: 'a2' } })
  const kept = { free: [], log: ['a1', 'a2'] }
  expect(described(node)).toEqual(kept)
  expect(described(start(Show, storage.crash()))).toEqual(kept)
})

test('[SF5] an actor that is not durable keeps its state after a refusal, and starts again after any other error', () => {
  const Door = defineActor({
    type: 'cart',
    state: () => ({ visits: 0 }),
    on: {
      enter: state => ++state.visits,
      refuse() {
        throw new Refusal('closed')
      },
      fail() {
        throw new Error('broken')
      },
    },
  })
  const node = start(Door)
  ask(node, 'enter')
  for (let again = 0; again < 100; again++) expect(problem(ask(node, 'refuse'))).toBe('closed')
  expect(ask(node, 'enter')).toMatchObject({ result: { value: 2 } })
  expect(ask(node, 'fail')).toEqual({ outcome: 'refused', reason: 'failed' })
  node.advance(100)
  expect(ask(node, 'enter')).toMatchObject({ result: { value: 1 } })
})
