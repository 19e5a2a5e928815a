/** Tests of timers that outlive the process. */
import { expect, test } from 'vitest'
import { testNode } from '../kernel/kernel.fixture.ts'
import { MemoryStorage } from '../storage/memory.ts'
import { ask, Cart, described, id, keys, problem, start } from './cart.fixture.ts'
import { defineActor } from './define-actor.ts'

test('[SF7] a durable timer fires at its time', () => {
  const node = start(Cart)
  ask(node, 'remind', { afterMs: 500 })
  node.advance(499)
  expect(described(node)).toMatchObject({ total: 0 })
  node.advance(1)
  expect(described(node)).toMatchObject({ total: 1_000 })
  expect(keys(node)).not.toContain('timer/reminder')
})

test('[SF7] after a restart it fires at its time, or once if that time has passed', () => {
  const storage = new MemoryStorage()
  ask(start(Cart, storage), 'remind', { afterMs: 500 })
  const early = testNode({ storage: storage.copy() })
  early.setClock(1_300)
  early.kernel.spawn({ type: Cart.actor, name: 'x' })
  early.settle()
  expect(early.kernel.inspect(id)?.timers).toEqual([{ name: 'reminder', dueInMs: 200 }])
  const late = testNode({ storage: storage.copy() })
  late.setClock(50_000)
  late.kernel.spawn({ type: Cart.actor, name: 'x' })
  late.settle()
  expect(described(late)).toMatchObject({ total: 1_000 })
  late.advance(100_000)
  expect(described(late)).toMatchObject({ total: 1_000 })
})

test('[SF7] timers that came due while the node was down fire before new messages, in the order of their due times', () => {
  const Hold = defineActor({
    type: 'cart',
    durable: true,
    state: () => ({ seen: [] as string[] }),
    on: {
      hold(_state, { ms }: { ms: readonly [number, number] }, context) {
        context.timer('expire', ms[0])
        context.timer('alert', ms[1])
      },
      pay(state) {
        state.seen.push('pay')
        return state.seen
      },
    },
    timers: {
      expire(state) {
        state.seen.push('expire')
      },
      alert(state) {
        state.seen.push('alert')
      },
    },
  })
  for (const [ms, order] of [
    [
      [30, 20],
      ['alert', 'expire', 'pay'],
    ],
    [
      [20, 30],
      ['expire', 'alert', 'pay'],
    ],
  ] as const) {
    const storage = new MemoryStorage()
    ask(start(Hold, storage), 'hold', { ms })
    const again = testNode({ storage: storage.crash() })
    again.setClock(5_000)
    again.kernel.spawn({ type: Hold.actor, name: 'x' })
    expect(ask(again, 'pay')).toMatchObject({ result: { value: order } })
  }
})

test('[SF7] a wall clock that was ahead when a timer was set delays it by no more than its own delay', () => {
  const storage = new MemoryStorage()
  const dayMs = 86_400_000
  const ahead = testNode({ storage, clock: () => ({ monotonicMs: 1_000, wallMs: 5_001_000 + dayMs }) })
  ahead.kernel.spawn({ type: Cart.actor, name: 'x' })
  ask(ahead, 'remind', { afterMs: 500 })
  const mended = start(Cart, storage.crash())
  expect(mended.kernel.inspect(id)?.timers).toEqual([{ name: 'reminder', dueInMs: 500 }])
})

test('[SF7] a timer that an earlier version saved fires as well', () => {
  const storage = new MemoryStorage()
  storage.commit(1, [{ actor: id, key: 'timer/reminder', value: 5_001_500 }])
  const node = start(Cart, storage)
  node.advance(499)
  expect(described(node)).toMatchObject({ total: 0 })
  node.advance(1)
  expect(described(node)).toMatchObject({ total: 1_000 })
})

test.each([-1, Number.NaN, Number.POSITIVE_INFINITY, '5'])(
  '[SF13] a delay of %o is refused with an explanation',
  afterMs => {
    const node = start(Cart)
    const said = problem(ask(node, 'remind', { afterMs }))
    const shown = typeof afterMs === 'string' ? `"${afterMs}"` : afterMs
    const say = `the delay of timer reminder is ${shown}: use a number of milliseconds from 0`
    expect(said).toContain(say)
  },
)

test('[SF7] a cancelled timer does not fire, not even after a restart', () => {
  const storage = new MemoryStorage()
  const node = start(Cart, storage)
  ask(node, 'remind', { afterMs: 500 })
  ask(node, 'forget', { why: 'done' })
  node.advance(1_000)
  const again = start(Cart, storage.crash())
  again.advance(10_000)
  expect(described(again)).toMatchObject({ total: 0 })
  expect(keys(again)).not.toContain('timer/reminder')
})
