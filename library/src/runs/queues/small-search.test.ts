import { expect, test } from 'vitest'
import { stepNamed } from '../journal/journal.ts'
import { transition } from '../journal/transitions.ts'
import { QueueModel } from './model-search.fixture.ts'
import { mixScenarios, queueBugs, smallScenarios } from './scenarios-search.fixture.ts'
import { explore } from './state-search.fixture.ts'
import { UndoModel, undoScenarios } from './undo-search.fixture.ts'

test.each(Object.entries(smallScenarios))(
  '[QU1, QU3, QU4, QU5, QU14, QU15, QU16, QU19, QU20, JB72, JB73, JB74, JB75, JB77, JB81, JB82, JB83] every state of the small model keeps the rules: %s',
  async (_name, scenario) => {
    const { broken, missed } = await explore(new QueueModel(scenario))
    expect({ broken, missed }).toEqual({ broken: undefined, missed: [] })
  },
)

test.each(mixScenarios({ faults: 0, isAtomic: true }))(
  '[QU4, QU26, JB82] the jobs of a key begin in the order of their starts: %s',
  async (_name, scenario) => {
    const { broken, missed } = await explore(new QueueModel(scenario))
    expect({ broken, missed }).toEqual({ broken: undefined, missed: [] })
  },
)

test.each(Object.entries(queueBugs))('the planted bug %s is found', async (_name, [scenario, rule, bug]) => {
  const { broken } = await explore(new QueueModel(smallScenarios[scenario], bug))
  expect(broken?.rule).toContain(rule)
})

test.each(['one mutex', 'a last call in doubt'] as const)(
  '[QU8, QU9] compensations keep the rules: %s',
  async name => {
    const { broken, missed } = await explore(new UndoModel(undoScenarios[name]))
    expect({ broken, missed }).toEqual({ broken: undefined, missed: [] })
  },
)

test('[QU8] a compensation that bypasses its queue is found', async () => {
  const model = new UndoModel(undoScenarios['one mutex'], (journal, event, out) => {
    const done = journal.steps.filter(({ state }) => state === 'done').map(step => ({ ...step }))
    for (const { name } of done) Object.assign(stepNamed(journal, name), { queue: undefined })
    const isAccepted = transition(journal, event, out)
    for (const { name, queue } of done) Object.assign(stepNamed(journal, name), { queue })
    return isAccepted
  })
  expect((await explore(model)).broken?.rule).toBe('QU8 attempts keep the limits')
})
