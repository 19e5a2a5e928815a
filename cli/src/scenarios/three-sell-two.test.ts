import { expect, test } from 'vitest'
import type { NodeResponse, ScenarioContext } from './scenario.ts'
import { threeSellTwo } from './three-sell-two.ts'

/** A node that keeps one number, and answers each request a little later. */
function setUp(before = (_method: string) => undefined as unknown) {
  const calls: string[] = []
  let value: unknown
  const context = {
    nodes: ['n1', 'n2', 'n3'],
    async call(node: string, method: string, _path: string, body?: unknown): Promise<NodeResponse> {
      calls.push(`${method} ${node}`)
      const wrong = before(method)
      await Promise.resolve()
      if (method === 'PUT') value = body
      return { status: 200, body: { value: wrong ?? value, version: calls.length } }
    },
  } as unknown as ScenarioContext
  const run = async (steps: number) => {
    const seen: string[] = []
    for (const step of threeSellTwo.steps.slice(0, steps)) seen.push(await step.run(context))
    return seen.at(-1)
  }
  return { calls, run }
}

test('all buyers have read before any of them writes, so three are sold each time', async () => {
  const { calls, run } = setUp()
  expect(await run(3)).toBe('3 sold of 2, and the stored count is 1')
  expect(calls).toEqual([...['PUT n1', 'GET n1', 'GET n2', 'GET n3', 'PUT n1', 'PUT n2', 'PUT n3'], 'GET n1'])
})

test('a buyer who reads something else ends the scenario', async () => {
  const { run } = setUp(method => (method === 'GET' ? 1 : undefined))
  await expect(run(2)).rejects.toThrow('they read 1, 1, 1')
})
