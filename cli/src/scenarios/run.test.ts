import { expect, test } from 'vitest'
import type { ScenarioLine } from './line.ts'
import { runScenario, type ScenarioDriver } from './run.ts'
import {
  Ended,
  type Scenario,
  type ScenarioContext,
  type ScenarioStep,
  Stopped,
  Unexpected,
} from './scenario.ts'

const healed = 'All is well'
const conserved = 'Money and stock are conserved'

/** Runs steps with a driver without nodes. Returns all lines, and what the scenario did to the cluster. */
async function runSteps(...steps: readonly ScenarioStep[]) {
  const lines: ScenarioLine[] = []
  const done: string[] = []
  const driver = {
    nodes: [],
    cast: {},
    onProgress: () => undefined,
    look: async () => ({ groups: {}, nodes: {} }),
    undo: async () => void done.push('undo'),
    prove: async () => {
      done.push('prove')
      return 'proved'
    },
    startCleanup: () => void done.push('end'),
    say: (seen: string) => driver.onProgress(seen),
  } as unknown as ScenarioDriver
  const scenario: Scenario = { name: 'test', title: 'A test', question: 'Does it play?', steps, healed }
  const result = await runScenario(scenario, driver, line => lines.push(line)).catch((error: Error) => error)
  return { result, lines, done, states: lines.filter(({ state }) => state !== 'running').slice(0, -1) }
}

const fine = (expected: string): ScenarioStep => ({ expected, run: async () => `seen: ${expected}` })
const failing = (error: Error): ScenarioStep => ({ expected: 'it fails', run: () => Promise.reject(error) })

test('steps run in order, and the last two clean up and check', async () => {
  const { result, states, done } = await runSteps(fine('one'), fine('two'))
  expect(result).toBe('as expected')
  expect(states.map(({ step, expected }) => [step, expected])).toEqual([
    [0, 'one'],
    [1, 'two'],
    [2, healed],
    [3, conserved],
  ])
  expect(done).toEqual(['end', 'undo', 'end', 'prove'])
})

test.each([
  ['not as expected', 'unexpected', new Unexpected('nobody led')],
  ['stopped', 'stopped', new Stopped()],
])(
  'a scenario that ends as "%s" skips its other steps, but never the last two',
  async (result, state, error) => {
    const { states, done, ...ended } = await runSteps(failing(error), fine('never'))
    expect(ended.result).toBe(result)
    expect(states.map(line => [line.expected, line.state])).toEqual([
      ['it fails', state],
      [healed, 'ok'],
      [conserved, 'ok'],
    ])
    expect(done).toContain('undo')
  },
)

test('a bug in a step is thrown, but only after the end', async () => {
  const bug = new TypeError('a bug')
  const { result, done } = await runSteps(failing(bug))
  expect(result).toBe(bug)
  expect(done).toContain('prove')
})

test('a scenario ends with its cluster', async () => {
  const { result, states } = await runSteps(failing(new Ended('the cluster has ended')))
  expect(result).toBe('stopped')
  expect(states).toMatchObject([{ state: 'stopped', seen: 'the cluster has ended' }])
})

test('a line reports the state of its step, with the names of nodes, and the last one has the result', async () => {
  const names: ScenarioStep = {
    expected: '{leader} dies',
    async run(context: ScenarioContext) {
      context.cast.leader = 'n2'
      return 'n2 is dead'
    },
  }
  const { lines } = await runSteps(names)
  const begin = { story: 'test', step: 0, cast: {}, expected: 'The leader dies', seen: '', state: 'running' }
  expect(lines[0]).toMatchObject(begin)
  expect(lines[1]).toMatchObject({
    cast: { leader: 'n2' },
    expected: 'n2 dies',
    seen: 'n2 is dead',
    state: 'ok',
  })
  expect(lines.filter(({ result }) => result !== undefined)).toEqual([lines.at(-1)])
  expect(lines.at(-1)).toMatchObject({ step: 2, seen: 'proved', result: 'as expected' })
})
