import { expect, test } from 'vitest'
import { currentJournalIn } from './journal-format.ts'

const steps = [{ name: 'a' }]

test.each([
  [{ steps }, true],
  [null, false],
  [{ steps: [] }, false],
  [{ steps: [null] }, false],
  [{ steps: [{ name: 'a', queue: null }] }, false],
  [{ steps, workflow: null }, false],
  [{ steps, parent: null }, false],
])('[AP37] dispatch takes %j for a journal: %s', ($saga, isJournal) => {
  expect(currentJournalIn({ state: { $saga } }) !== undefined).toBe(isJournal)
})
