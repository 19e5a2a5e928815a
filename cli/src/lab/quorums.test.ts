import { expect, test } from 'vitest'
import { type Change, verdictOf } from './planted.fixture.ts'
import { quorums } from './quorums.ts'

test.each([
  ['one', 'dies', 'stale read (10 instead of 12)', 2],
  ['one', 'late', 'stale read (10 instead of 12)', 2],
  ['all', 'dies', 'writes are unavailable', 1],
])('%s when %s: %s, in %i steps', (protocol, trouble, words, steps) => {
  expect(verdictOf(quorums, protocol, trouble).harm).toMatchObject({ words, steps })
})

const countsTwice: Change = (state, event) => {
  if (event.kind === 'message' && event.message.type === 'copied' && state.waiting.set)
    state.waiting.set.answers += 1
  return event
}
const asksAll: Change = (state, event) => {
  if (event.kind === 'message' && event.message.type === 'have' && state.waiting.look)
    state.waiting.look.answers -= 0.5
  return event
}
const ignoresOthers: Change = (_state, event) => {
  if (event.kind !== 'message' || event.message.type !== 'have') return event
  return { ...event, message: { ...event.message, version: -1 } }
}

test.each([
  ['all', 'late', 'one copy counts as two', 'stale read (10 instead of 12)', countsTwice],
  ['majority', 'dies', 'a look needs all three', 'reads are unavailable', asksAll],
  ['majority', 'late', 'a look ignores the others', 'stale read (10 instead of 12)', ignoresOthers],
])('%s when %s: nothing is found in all situations, unless %s', (protocol, trouble, _bug, words, change) => {
  expect(verdictOf(quorums, protocol, trouble)).toMatchObject({ harm: undefined, isComplete: true })
  expect(verdictOf(quorums, protocol, trouble, change).harm).toMatchObject({ words })
})
