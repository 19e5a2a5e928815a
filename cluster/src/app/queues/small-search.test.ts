import { expect, test } from 'vitest'
import { QueueModel } from './model-search.fixture.ts'
import { queueBugs, smallScenarios } from './scenarios-search.fixture.ts'
import { explore } from './state-search.fixture.ts'

test.each(Object.entries(smallScenarios))(
  '[QU1, QU3, QU4, QU5] every state of the small model keeps the rules: %s',
  async (_name, scenario) => {
    const { broken, missed } = await explore(new QueueModel(scenario))
    expect({ broken, missed }).toEqual({ broken: undefined, missed: [] })
  },
)

test.each(Object.entries(queueBugs))('the planted bug %s is found', async (_name, [scenario, rule, bug]) => {
  const { broken } = await explore(new QueueModel(smallScenarios[scenario], bug))
  expect(broken?.rule).toContain(rule)
})
