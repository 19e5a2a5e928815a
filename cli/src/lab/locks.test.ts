import { expect, test } from 'vitest'
import { locks } from './locks.ts'
import { type Change, verdictOf } from './planted.fixture.ts'

const circle = { words: 'Ann and Bob deadlock', steps: 4 }

test.each([
  ['wait', 'known'],
  ['wait', 'look'],
  ['order', 'look'],
])('%s when %s: they wait for each other, in 4 steps', (protocol, trouble) => {
  expect(verdictOf(locks, protocol, trouble).harm).toMatchObject(circle)
})

const forgetsOrder: Change = (_state, event) => {
  if (event.kind !== 'message' || event.message.type !== 'pay') return event
  return { ...event, message: { ...event.message, mustLook: true } }
}
const keepsLock: Change = (_state, event) =>
  event.kind === 'message' && event.message.type === 'give way' ? undefined : event

test.each([
  ['order', 'known', 'somebody forgets the order', forgetsOrder],
  ['older', 'known', 'the younger one does not give way', keepsLock],
  ['older', 'look', 'the younger one does not give way', keepsLock],
])('%s when %s: nothing is found in all situations, unless %s', (protocol, trouble, _bug, change) => {
  expect(verdictOf(locks, protocol, trouble)).toMatchObject({ harm: undefined, isComplete: true })
  expect(verdictOf(locks, protocol, trouble, change).harm).toMatchObject(circle)
})
