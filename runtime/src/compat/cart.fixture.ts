/** A node with an actor of this API, and helpers that read its answers. */
import { actorId } from '../address.ts'
import { at, type TestNode, testNode } from '../kernel/kernel.fixture.ts'
import type { Answer } from '../kernel/ports.ts'
import { MemoryStorage } from '../storage/memory.ts'
import { type ActorDefinition, defineActor } from './define-actor.ts'

export const Cart = defineActor({
  type: 'cart',
  durable: true,
  state: () => ({ items: {} as Record<string, number>, total: 0, label: 'cart' }),
  on: {
    add(state, { item, price }: { item: string; price: number }) {
      state.items[item] = price
      state.total += price
      return state
    },
    unlabel(state) {
      Reflect.deleteProperty(state, 'label')
    },
    breakAfter(state, { price }: { price: number }) {
      state.total += price
      throw new Error('broken')
    },
    // @ts-expect-error A handler that returns a promise does not compile.
    async wait() {},
    remind(_state, { afterMs }: { afterMs: number }, context) {
      context.timer('reminder', afterMs)
    },
    forget(_state, _args: { why: string }, context) {
      context.cancelTimer('reminder')
    },
    mistype(_state, _args: { why: string }, context) {
      context.timer('no such timer', 1)
    },
  },
  timers: {
    reminder(state) {
      state.total += 1_000
    },
  },
})
export const id = actorId('cart', 'x')

export function start(definition: ActorDefinition, storage = new MemoryStorage()): TestNode {
  const node = testNode({ storage })
  node.spawn(definition.actor)
  node.settle()
  return node
}

export function ask(node: TestNode, type: string, args?: unknown): Answer | undefined {
  const answers = node.ask(at('cart'), { type, args })
  node.settle()
  return answers[0]
}

/** The reason why the last `ask` was refused. */
export function problem(answer: Answer | undefined): string {
  return answer?.outcome === 'answered'
    ? (answer.result as { problem: string }).problem
    : `${answer?.outcome}`
}

export function keys(node: TestNode): string[] {
  return [...node.storage.rows(id).entries()].map(([key]) => key)
}

export function described(node: TestNode): unknown {
  return node.kernel.inspect(id)?.state
}
