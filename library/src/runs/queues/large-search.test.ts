import { expect, test } from 'vitest'
import { QueueModel } from './model-search.fixture.ts'
import { largeScenarios, mixScenarios } from './scenarios-search.fixture.ts'
import { explore } from './state-search.fixture.ts'
import { UndoModel, undoScenarios } from './undo-search.fixture.ts'

test.each(Object.entries(largeScenarios))(
  '[QU1, QU3, QU4, QU5, QU16, JB72, JB73, JB74, JB83] every state of the large model keeps the rules: %s',
  { timeout: 600_000 },
  async (_name, scenario) => {
    const { broken, missed } = await explore(new QueueModel(scenario))
    expect({ broken, missed }).toEqual({ broken: undefined, missed: [] })
  },
)

test.each(mixScenarios({ faults: 1, isAtomic: true }))(
  '[QU4, QU26, JB82] the jobs of a key begin in the order of their starts, despite a fault: %s',
  { timeout: 600_000 },
  async (_name, scenario) => {
    const { broken, missed } = await explore(new QueueModel(scenario))
    expect({ broken, missed }).toEqual({ broken: undefined, missed: [] })
  },
)

test.each(Object.entries(undoScenarios))(
  '[QU8, QU9] compensations keep the rules with two faults: %s',
  { timeout: 600_000 },
  async (_name, scenario) => {
    const { broken, missed } = await explore(new UndoModel({ ...scenario, faults: 2 }))
    expect({ broken, missed }).toEqual({ broken: undefined, missed: [] })
  },
)
