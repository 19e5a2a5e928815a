/** Since 0.3.0, exports can only be extended, except for `replacedState`. exports/README.md lists the changes that pass. */
import { expect, test } from 'vitest'
import { breakingChangesSince } from './exports/releases.fixture.ts'

/** Fields in the volatile state of protocol actors, which only their host holds. All other fields are compared. */
const replacedState = {
  // Evicted entries leave no placeholder.
  '@synod/actors acceptor': ['log'],
  // Snapshots are streamed in a window, as blocks or rows.
  '@synod/actors replica': ['incoming', 'captures'],
}

test('every export of 686c67cb still exists, with a compatible type', async () => {
  expect(await breakingChangesSince('686c67cb', undefined, replacedState)).toEqual({})
})
