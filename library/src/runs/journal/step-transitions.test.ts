import { expect, test } from 'vitest'
import type { Failed } from './events.ts'
import type { StepRecord } from './journal.ts'
import { countFailure, markInDoubt } from './step-transitions.ts'

test.each([
  ['call', true, 'pending'],
  ['compensation', false, 'inDoubt'],
])('[SG4] after its first claim and a postponed %s (%s), a step is %s', (_, isForward, state) => {
  const step = { name: 'charge', kind: 'call', state: 'pending', maxAttempts: 1 } as StepRecord
  markInDoubt(step)
  countFailure(
    step,
    { isPostponed: true, needsSpace: true, isThrottled: true } as Failed,
    isForward,
    1,
    undefined,
  )
  expect(step.state).toBe(state)
})
