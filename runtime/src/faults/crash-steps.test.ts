import { describe, expect, test } from 'vitest'
import { actorId } from '../address.ts'
import { at, n2, probe, testNode } from '../kernel/kernel.fixture.ts'
import { type CrashRule, CrashSteps } from './crash-steps.ts'

function rule(changes: Partial<CrashRule> = {}): CrashRule {
  return { id: 'f', action: 'crash', messageType: 'vote', count: 1, when: 'before', ...changes }
}

/** Saves each message, and tells a peer of it before and after. */
const counter = probe('counter', (_event, out, seen) => {
  out.send(at('far', n2), `heard ${seen.length}`)
  out.save('count', seen.length)
  out.send(at('far', n2), `saved ${seen.length}`)
})

/** A node that handles one message in each turn until it dies. */
function crashing(...rules: readonly CrashRule[]) {
  const steps = new CrashSteps(({ id }) => {
    throw new Error(`died of ${id}`)
  })
  for (const one of rules) steps.add(one)
  const node = testNode({ steps })
  node.spawn(counter, 'x', 'orders.0')
  node.settle()
  const handle = (type: string) => {
    node.kernel.tell(at('counter'), { type })
    node.kernel.turn()
  }
  const id = actorId('counter', 'x')
  const state = () => ({
    handled: (node.kernel.state(id) as readonly string[]).length,
    saved: node.storage.rows(id).get('count'),
    sent: node.sent().map(({ message }) => message),
  })
  return { handle, state, steps }
}

describe('a crash at a step', () => {
  test.each([
    ['before', { handled: 1, saved: 1, sent: ['heard 1', 'saved 1'] }],
    ['handled', { handled: 2, saved: 1, sent: ['heard 1', 'saved 1'] }],
    ['committed', { handled: 2, saved: 2, sent: ['heard 1', 'saved 1'] }],
  ] as const)('[KN41] %s: what is on disk, and what has left', (when, left) => {
    const { handle, state } = crashing(rule({ when, count: 2 }))
    handle('vote')
    expect(() => handle('vote')).toThrow('died of f')
    expect(state()).toEqual(left)
  })

  test('counts only messages of its type and group', () => {
    const { handle } = crashing(rule({ id: 'other group', group: 'stock.0' }), rule({ group: 'orders.0' }))
    handle('prepare')
    expect(() => handle('vote')).toThrow('died of f')
  })

  test('counts from the moment when the rule is added, and not after it is removed', () => {
    const { handle, steps } = crashing()
    handle('vote')
    steps.add(rule({ count: 2 }))
    handle('vote')
    expect([steps.remove('f'), steps.remove('f'), steps.rules()]).toEqual([true, false, []])
    handle('vote')
  })

  test.each([0, 1.5, Number.NaN])('a count of %d is refused', count => {
    expect(() => new CrashSteps(() => undefined).add(rule({ count }))).toThrow('must be a whole number')
  })
})
