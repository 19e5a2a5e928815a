/** The saga searches of the CI suite. The larger ones are in search.test.ts. */
import { search } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { sagaModel } from '../simulation/search/saga-model.ts'

const limits = { depth: 100, states: 20_000 }

test('[SG1, SG2, SG19] every state of a small saga keeps the rules', () => {
  const { broken, missed, exhausted } = search(sagaModel('saga-small'), limits)
  expect({ broken, missed, exhausted }).toEqual({ broken: undefined, missed: [], exhausted: true })
})

test('[SG5] a process without a parked step does not hide the saga from one that has it', () => {
  const model = sagaModel('saga-upgrade')
  const settled = model.settled && { settled: { ...model.settled, every: 1 } }
  expect(search({ ...model, ...settled }, { ...limits, depth: 4 }).broken).toBeUndefined()
})

test('[SG21, SG33, ER3] a member without the definition causes no refund, and loses no report', () => {
  const { broken, missed, exhausted } = search(sagaModel('saga-no-definition'), limits)
  expect({ broken, missed, exhausted }).toEqual({ broken: undefined, missed: [], exhausted: true })
})
