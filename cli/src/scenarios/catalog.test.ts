import type { ClusterView } from '@synod/cluster/launcher/http.ts'
import { expect, test } from 'vitest'
import { describeScenario, scenarios } from './catalog.ts'
import { unmetPrecondition } from './preconditions.ts'
import type { ScenarioContext } from './scenario.ts'
import { checkTotals } from './shoppers.ts'
import { failover } from './steps.ts'

test('every scenario can be read without a cluster, and names nodes while it runs', () => {
  expect(new Set(scenarios.map(({ name }) => name)).size).toBe(scenarios.length)
  for (const scenario of scenarios) {
    const { name, title, question, steps } = describeScenario(scenario)
    expect(name).toMatch(/^[a-z-]+$/)
    for (const text of [title, question, ...steps]) expect(text).toMatch(/^[A-Z0-9][^{}]+$/)
    const [first = ''] = describeScenario(scenario, { leader: 'n1', follower: 'n3' }).question.split(' ')
    expect(scenario.question.startsWith('{')).toBe(first.startsWith('n'))
  }
})

const ready = { state: 'ready', restarts: 0, detail: '', pid: 1 } as const
const nodes = ['n1', 'n2', 'n3'].map(id => ({ ...ready, id, url: '' }))
const view = { faultsAllowed: true, faults: [], nodes, data: '/data' } as unknown as ClusterView

test('a scenario is rejected with a remedy', () => {
  expect(unmetPrecondition(view)).toBeUndefined()
  expect(unmetPrecondition({ ...view, faultsAllowed: false })).toMatch(
    /^fault injection is disabled; .* start --faults --data \/data/,
  )
  expect(unmetPrecondition({ ...view, nodes: nodes.slice(0, 1) })).toContain(
    'at least 3 nodes, and this cluster has 1',
  )
  const killed = { ...view, nodes: [...nodes, { ...ready, id: 'n4', url: '', state: 'killed' as const }] }
  expect(unmetPrecondition(killed)).toMatch(
    /^the cluster already has faults: n4 is killed; clear them first: .* fault reset$/,
  )
})

test('exactly the paid orders have taken goods and money', () => {
  expect(checkTotals(3, 6, 6)).toBe('3 orders paid, 6 units sold, 6 paid for them')
  expect(() => checkTotals(3, 8, 6)).toThrow(
    '3 orders paid, 8 units sold, 6 paid for them; expected 6 for both',
  )
  expect(() => checkTotals(3, 6, 4)).toThrow('expected 6 for both')
})

test('another node leads so many milliseconds after the death of the leader', async () => {
  const overview = (sinceMs: number) => ({
    nodes: { n1: { state: 'killed', sinceMs } },
    groups: { 'orders.0': { leader: 'n2' } },
  })
  // The launcher has seen the end of the process only at the second poll.
  const polls = [overview(1_000), overview(1_362)]
  const context: Partial<ScenarioContext> = {
    cast: { leader: 'n1' },
    brokenMs: 1_000,
    look: () => Promise.resolve(polls.shift() as never),
    ask: () =>
      Promise.resolve([{ name: 'leads', wallMs: 1_377, attributes: { group: 'orders.0' } }] as never),
    pause: () => Promise.resolve(),
  }
  expect(await failover.run(context as ScenarioContext)).toBe('n2, after 15.0 ms')
})
