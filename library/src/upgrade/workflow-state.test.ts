import { expect, test } from 'vitest'
import { decodeJournal } from '../runs/journal/journal-format.ts'
import { newWorkflow, type WorkflowState } from '../runs/workflows/model/state.ts'

const journalWith = (state: Partial<WorkflowState>, restarts?: number) => ({
  id: 'a',
  steps: [],
  restarts,
  workflow: { ...newWorkflow(), ...state },
})

test.each<[string, Partial<WorkflowState>, number | undefined, Partial<WorkflowState>]>([
  ['is checked after its last entry', { beganMs: 1, length: 4 }, undefined, { checkedFrom: 5 }],
  ['gets the record of its restart', { start: 2 }, 1, { restart: { restarts: 1 } }],
  [
    'loses the record of an earlier restart',
    { start: 2, restart: { restarts: 1, unorderedFrom: 1 } },
    2,
    { restart: { restarts: 2 } },
  ],
  ['loses a position in a cleared history', { epoch: 1, argsChangedAt: 3 }, 1, { argsChangedAt: undefined }],
])('[WF22] a workflow of 0.4.0 %s', (_, state, restarts, changes) => {
  const $saga = journalWith(state, restarts)
  expect(decodeJournal({ $saga })).toEqual(journalWith({ ...state, ...changes }, restarts))
  expect($saga).toEqual(journalWith(state, restarts))
})

test.each([
  journalWith({}),
  journalWith({ beganMs: 1, checkedFrom: 0, start: 2, argsChangedAt: 2, restart: { restarts: 1 } }, 1),
])('[WF22] the state of a current workflow is not copied (%#)', $saga => {
  expect(decodeJournal({ $saga })).toBe($saga)
})
