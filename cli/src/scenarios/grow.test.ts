import { expect, test } from 'vitest'
import { grow } from './grow.ts'
import type { ScenarioContext } from './scenario.ts'

/** n4 has a group at once, and n5 at the second poll. */
function setUp() {
  const left: string[][] = []
  const members = [
    ['n1', 'n4'],
    ['n1', 'n4'],
    ['n5', 'n4'],
  ]
  const joins = ['n4', 'n5']
  const context: Partial<ScenarioContext> = {
    nodes: ['n1'],
    cast: {},
    paid: 7,
    join: async () => joins.shift() ?? '',
    leave: async nodes => void left.push([...nodes]),
    look: async () => ({ groups: { 'kv.0': { members: members.shift() } } }) as never,
    ask: async () => ({ next: members.length > 0 ? {} : null, isQuiet: true }) as never,
    pause: async () => undefined,
    say: () => undefined,
  }
  return { left, run: (step: number) => grow.steps[step]?.run(context as ScenarioContext) }
}

test('two nodes join, receive replicas, and leave', async () => {
  const { left, run } = setUp()
  expect(await run(1)).toMatch(/^n4 and n5; 0 more orders paid/)
  expect(await run(2)).toMatch(/^n4 hosts kv\.0, n5 hosts kv\.0; /)
  expect(await run(3)).toMatch(/^they host no replicas; /)
  expect(left).toEqual([['n4', 'n5']])
})
