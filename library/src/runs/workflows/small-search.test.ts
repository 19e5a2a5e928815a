import { expect, test } from 'vitest'
import { explore } from '../queues/state-search.fixture.ts'
import { WorkflowModel } from './model-search.fixture.ts'
import { smallScenarios, workflowBugs } from './scenarios-search.fixture.ts'

test.each(Object.entries(smallScenarios))(
  '[WF2, WF6, WF7, WF8, WF9, WF11, WF12] every state of the small model keeps the rules: %s',
  async (_name, scenario) => {
    const { broken, missed } = await explore(new WorkflowModel(scenario))
    expect({ broken, missed }).toEqual({ broken: undefined, missed: [] })
  },
)

test.each(Object.entries(workflowBugs))(
  'the planted bug %s is found',
  async (_name, [scenario, rule, bug]) => {
    const { broken } = await explore(new WorkflowModel(smallScenarios[scenario], bug))
    expect(broken?.rule).toContain(rule)
  },
)
