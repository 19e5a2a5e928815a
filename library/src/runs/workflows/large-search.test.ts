import { expect, test } from 'vitest'
import { explore } from '../queues/state-search.fixture.ts'
import { WorkflowModel } from './model-search.fixture.ts'
import { largeScenarios } from './scenarios-search.fixture.ts'

test.each(Object.entries(largeScenarios))(
  '[WF2, WF6, WF7, WF8, WF9, WF11, WF12] every state of the large model keeps the rules: %s',
  { timeout: 600_000 },
  async (_name, scenario) => {
    const { broken, missed } = await explore(new WorkflowModel(scenario))
    expect({ broken, missed }).toEqual({ broken: undefined, missed: [] })
  },
)
