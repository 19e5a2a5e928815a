import { expect, test } from 'vitest'
import { type Change, verdictOf } from './planted.fixture.ts'
import { synod } from './synod.ts'
import { costs } from './verdict.ts'

/** Some searches go far, and take long on a busy machine. */
const timeout = 90_000

test('a purchase of Synod’s own: nothing is found within the timeout bound', { timeout }, () => {
  expect(verdictOf(synod, 'commit', 'late')).toMatchObject({ result: 'bounded', bound: '2 timeouts' })
  const type = synod.protocols.commit?.type
  expect(type && costs(synod, type)).toMatchObject({ messages: 8, diskWrites: 5, hops: 2 })
})

const hearsAbort: Change = (_state, event) => {
  if (event.kind !== 'message' || event.message.type !== 'finish') return event
  const { commit } = event.message
  return { ...event, message: { ...event.message, commit: [], abort: commit } }
}
const forgetsLines: Change = (state, event) => {
  if (event.kind === 'message' && event.message.type === 'prepare' && state.vouched === 0) {
    state.log.clear()
    state.top = 0
  }
  return event
}

// Whoever hears two decisions of Paxos stops by itself.
test.each([
  ['commit', 'a machine takes the decision for another', 'partial commit', hearsAbort],
  [
    'paxos',
    'a machine forgets what it has accepted',
    'it throws "PX6: a chosen value is never replaced"',
    forgetsLines,
  ],
])('Synod’s own %s: it is found that %s', { timeout }, (protocol, _bug, words, change) => {
  expect(verdictOf(synod, protocol, 'late', change).harm).toMatchObject({ words })
})
