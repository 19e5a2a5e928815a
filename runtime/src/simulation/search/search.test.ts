import { expect, test } from 'vitest'
import { assert } from '../../actor.ts'
import { address } from '../../address.ts'
import { formatCounterexample } from './counterexample.ts'
import { heardBy, hearing, modelOf, n1, n2, placed, said, seen } from './search.fixture.ts'
import { search } from './search.ts'

const all = { depth: 20, states: 10_000 }
const listener = { node: n2, actors: [placed(hearing('ear'))] }

test('two messages arrive in either order: five states, and nothing beyond', () => {
  const lists = new Set<string>()
  const rules = seen(lists, world => heardBy(world, 'ear').join(''))
  const report = search(
    modelOf({ nodes: [listener], inputs: [said('a', 'ear'), said('b', 'ear')], rules }),
    all,
  )
  expect([...lists]).toEqual(['', 'a', 'b', 'ab', 'ba'])
  expect(report).toMatchObject({ states: 5, steps: 4, depth: 2, exhausted: true })
})

test('if the order leaves no trace, the paths meet', () => {
  const sorting = hearing('ear', (_event, _out, heard) => heard.sort())
  const inputs = ['a', 'b', 'c'].map(type => said(type, 'ear'))
  const report = search(modelOf({ nodes: [{ node: n2, actors: [placed(sorting)] }], inputs }), all)
  expect(report).toMatchObject({ states: 8, steps: 12, depth: 3 })
})

test('the same model gives the same numbers', () => {
  const inputs = ['a', 'b', 'c'].map(type => said(type, 'ear'))
  const model = modelOf({
    nodes: [listener],
    inputs,
    bounds: { crashes: 1, losses: 1, copies: 1, timers: {} },
  })
  expect(search(model, all)).toEqual(search(model, all))
})

test('messages between actors of one node are part of one step', () => {
  const teller = hearing('teller', (_event, out) => out.send(address(n2, 'ear', 'x'), { type: 'told' }))
  const nodes = [{ node: n2, actors: [placed(teller), placed(hearing('ear'))] }]
  const lists = new Set<string>()
  const rules = seen(lists, world => heardBy(world, 'ear').join())
  expect(search(modelOf({ nodes, inputs: [said('go', 'teller')], rules }), all).states).toBe(2)
  expect([...lists]).toEqual(['', 'told'])
})

/**
 * The keeper saves each message and then passes it to n1. The `crier` tells n1 beforehand, and depends on no saved
 * row.
 */
function savers() {
  const keeper = hearing('keeper', (event, out) => {
    if (event.kind !== 'message') return
    out.save(event.message.type, true)
    out.send(address(n1, 'ear', 'x'), { type: 'kept' })
  })
  const crier = hearing('crier', (event, out) => {
    if (event.kind !== 'message') return
    out.send(address(n2, 'keeper', 'x'), event.message)
    out.send(address(n1, 'ear', 'x'), { type: 'cried' })
  })
  return [
    { node: n2, actors: [placed(keeper), placed(crier)] },
    { node: n1, actors: [placed(hearing('ear'))] },
  ]
}

test('death before a commit loses the rows and the messages that rest on them, death after it only the waiting messages', () => {
  const states = new Set<string>()
  const rules = seen(states, world => {
    const flying = world.flights.map(({ message }) => (message as { type: string }).type)
    return `${world.used.crashes} ${heardBy(world, 'keeper').join()} ${flying.sort().join()}`
  })
  const bounds = { crashes: 1, losses: 0, copies: 0, timers: {} }
  search(modelOf({ nodes: savers(), inputs: [said('go', 'crier')], bounds, rules }), { ...all, depth: 1 })
  expect([...states].sort()).toEqual([
    '0  go',
    '0 go cried,kept',
    // Between two turns, before the commit, after it.
    '1  cried',
    '1  go',
    '1 go cried',
  ])
})

test('losses and copies are bounded', () => {
  const count = (losses: number, copies: number): string[] => {
    const lists = new Set<string>()
    const rules = seen(lists, world => `${heardBy(world, 'ear').join('')}${world.flights.length}`)
    const bounds = { crashes: 0, losses, copies, timers: {} }
    search(modelOf({ nodes: [listener], inputs: [said('a', 'ear')], bounds, rules }), all)
    return [...lists]
  }
  expect(count(0, 0)).toEqual(['1', 'a0'])
  expect(count(1, 0)).toEqual(['1', 'a0', '0'])
  expect(count(0, 2)).toEqual(['1', 'a0', 'a1', 'aa0', 'aa1', 'aaa0'])
})

test('a timer fires at any time, as often as its bound allows, and moves the clock of its node', () => {
  const ticking = hearing('ear', (event, out, heard) => {
    heard.push(String(event.now.monotonicMs % 1_000))
    out.setTimer('tick', 50)
  })
  const nodes = [{ node: n2, actors: [placed(ticking)] }]
  const bounds = { crashes: 0, losses: 0, copies: 0, timers: { 'ear tick': 2 } }
  const lists = new Set<string>()
  const rules = seen(lists, world => heardBy(world, 'ear').join(' '))
  const advanceMs = { 'ear tick': 7 }
  search(modelOf({ nodes, inputs: [said('a', 'ear')], bounds, rules, advanceMs }), all)
  expect([...lists]).toEqual(['', 'a 0', 'a 0 @tick 7', 'a 0 @tick 7 @tick 14'])
})

test('a broken rule is shown with a shortest path', () => {
  const rules = {
    'never b after a': (world: Parameters<typeof heardBy>[0]) =>
      assert(!/ab/.test(heardBy(world, 'ear').join('')), 'b after a'),
  }
  const inputs = ['c', 'a', 'b'].map(type => said(type, 'ear'))
  const { broken } = search(modelOf({ nodes: [listener], inputs, rules }), all)
  expect(broken).toMatchObject({ rule: 'never b after a', error: { message: 'b after a' } })
  expect(formatCounterexample(broken?.way ?? [])).toEqual([
    '  1  n2 gets a from outside/client/x',
    '  2  n2 gets b from outside/client/x',
  ])
})

test('so is an actor that throws, and an actor that breaks its own invariant', () => {
  const frail = hearing('ear', (_event, _out, heard) => assert(heard.length < 2, 'it is too much'))
  const checked = {
    ...hearing('ear'),
    check: (heard: string[]) => assert(heard.length < 2, 'it is too much'),
  }
  for (const type of [frail, checked]) {
    const nodes = [{ node: n2, actors: [placed(type)] }]
    const { broken } = search(modelOf({ nodes, inputs: [said('a', 'ear'), said('b', 'ear')] }), all)
    expect(broken).toMatchObject({
      rule: 'n2/ear/x throws',
      error: { message: 'it is too much' },
      way: [{}, {}],
    })
  }
})

test('a rule about turns sees a node before and after each step, restarts included', () => {
  const turnRules = {
    'nothing is forgotten': (before: { states: ReadonlyMap<unknown, unknown> }, after: typeof before) => {
      const [was, is] = [before, after].map(({ states }) => [...states.values()].flat().length)
      assert((is ?? 0) >= (was ?? 0), 'forgotten')
    },
  }
  const bounds = { crashes: 1, losses: 0, copies: 0, timers: {} }
  const { broken } = search(
    modelOf({ nodes: [listener], inputs: [said('a', 'ear')], bounds, turnRules }),
    all,
  )
  expect(broken).toMatchObject({
    rule: 'nothing is forgotten',
    way: [{ step: { kind: 'deliver' } }, { step: { kind: 'crash' } }],
  })
})

test('the report names the goals that were never reached, and the complete depth', () => {
  const goals = {
    'hears b': ({ after }: { after: Parameters<typeof heardBy>[0] }) => heardBy(after, 'ear').includes('b'),
    'hears c': ({ after }: { after: Parameters<typeof heardBy>[0] }) => heardBy(after, 'ear').includes('c'),
  }
  const inputs = [said('a', 'ear'), said('b', 'ear')]
  const model = modelOf({ nodes: [listener], inputs, goals })
  expect(search(model, { depth: 1, states: 100 })).toMatchObject({
    depth: 1,
    exhausted: false,
    missed: ['hears c'],
  })
  expect([...search(model, all).reached]).toEqual([['hears b', 1]])
  expect(search(model, { depth: 9, states: 4 })).toMatchObject({ states: 4, depth: 1, exhausted: false })
})

test('when the faults end, all messages arrive and timers fire; then the final condition must hold', () => {
  const asking = hearing('asker', (event, out, heard) => {
    if (event.kind === 'message' && event.message.type === 'answer') return
    out.send(address(n2, 'ear', 'x'), { type: 'question' })
    if (heard.length < 3) out.setTimer('again', 10)
  })
  const answering = hearing('ear', (_event, out) => out.send(address(n1, 'asker', 'x'), { type: 'answer' }))
  const settling = (timers: readonly string[]) => {
    const model = modelOf({
      nodes: [
        { node: n1, actors: [placed(asking)] },
        { node: n2, actors: [placed(answering)] },
      ],
      inputs: [said('go', 'asker', n1)],
      bounds: { crashes: 0, losses: 1, copies: 0, timers: {} },
      settled: {
        rule: 'answered in the end',
        every: 1,
        rounds: 2,
        timers,
        holds: world =>
          assert(
            world.used.losses === 0 ||
              heardBy(world, 'asker', n1).includes('answer') ||
              heardBy(world, 'asker', n1).length === 0,
            'no answer',
          ),
      },
    })
    return search(model, all)
  }
  expect(settling(['asker again'])).toMatchObject({ broken: undefined, settled: 6 })
  expect(settling([])).toMatchObject({
    broken: { rule: 'answered in the end', way: [{}, { step: { kind: 'lose' } }] },
  })
})

test('a node that dies for good: who waits for its answer waits for ever', () => {
  const asking = hearing('asker', (event, out) => {
    if (event.kind === 'message' && event.message.type === 'answer') return
    out.send(address(n2, 'ear', 'x'), { type: 'question' })
    out.setTimer('again', 10)
  })
  const answering = hearing('ear', (_event, out) => out.send(address(n1, 'asker', 'x'), { type: 'answer' }))
  const settling = (isAlone: boolean) => {
    const model = modelOf({
      nodes: [
        { node: n1, actors: [placed(asking)] },
        { node: n2, actors: [placed(answering)] },
      ],
      inputs: [said('go', 'asker', n1)],
      settled: {
        rule: 'answered in the end',
        every: 1,
        rounds: 3,
        timers: ['*'],
        ...(isAlone && { withoutOne: true as const }),
        holds: world => {
          const heard = world.node(n1) === undefined ? [] : heardBy(world, 'asker', n1)
          assert(heard.length === 0 || heard.includes('answer'), 'no answer')
        },
      },
    })
    return search(model, all)
  }
  expect(settling(false).broken).toBeUndefined()
  const { broken } = settling(true)
  expect(broken?.error.message).toBe('no answer')
  expect(formatCounterexample(broken?.way ?? [])).toContain('  2  n2 dies, and never returns')
})

test('`*` bounds each timer that is not listed', () => {
  const ticking = hearing('ear', (event, out) => {
    if (event.kind !== 'message') return
    out.setTimer('tick', 50)
    out.setTimer('tock', 50)
  })
  const count = (timers: Readonly<Record<string, number>>) => {
    const bounds = { crashes: 0, losses: 0, copies: 0, timers }
    const nodes = [{ node: n2, actors: [placed(ticking)] }]
    return search(modelOf({ nodes, inputs: [said('a', 'ear')], bounds }), all).states
  }
  expect([count({}), count({ '*': 1 }), count({ '*': 1, 'ear tock': 0 })]).toEqual([2, 6, 3])
})

test('a search can be ended from outside', () => {
  const inputs = ['a', 'b', 'c'].map(type => said(type, 'ear'))
  const report = search(modelOf({ nodes: [listener], inputs }), { ...all, ends: states => states > 5 })
  expect(report).toMatchObject({ exhausted: false, broken: undefined })
})

test('a question and its prompt answer are one step', () => {
  const asked = hearing('asked', ({ kind }, out) => {
    if (kind === 'message') out.send(address(n1, 'ear', 'x'), { type: 'answer' })
  })
  const nodes = [
    { node: n1, actors: [placed(hearing('ear'))] },
    { node: n2, actors: [placed(asked)] },
  ]
  const lists = new Set<string>()
  const rules = seen(lists, world => [...heardBy(world, 'asked'), ...heardBy(world, 'ear', n1)].join())
  const model = modelOf({ nodes, inputs: [said('question', 'asked')], rules })
  expect(search(model, all).states).toBe(3)
  lists.clear()
  expect(search({ ...model, isPrompt: ({ from }) => from.startsWith(`${n2}/`) }, all)).toMatchObject({
    states: 2,
    depth: 1,
  })
  expect([...lists]).toEqual(['', 'question,answer'])
})

test('a prompt timer fires in the step that arms it', () => {
  const hasty = hearing('hasty', ({ kind }, out) => {
    if (kind === 'message') out.setTimer('now', 0)
  })
  const model = modelOf({ nodes: [{ node: n2, actors: [placed(hasty)] }], inputs: [said('go', 'hasty')] })
  const lists = new Set<string>()
  const rules = seen(lists, world => heardBy(world, 'hasty').join())
  expect(search({ ...model, rules, promptTimers: ['hasty now'] }, all).states).toBe(2)
  expect([...lists]).toEqual(['', 'go,@now'])
})
