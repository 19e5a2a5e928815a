import { expect, test } from 'vitest'
import { isolation } from './isolation.ts'
import { type Change, verdictOf } from './planted.fixture.ts'

const verdict = (protocol: string, trouble: string, change?: Change) =>
  verdictOf(isolation, protocol, trouble, change)

test.each([
  ['uncommitted', 'undone', 'Bob saw 11, which was never committed', 4],
  ['uncommitted', 'twice', 'Bob saw 10, then 11', 4],
  ['uncommitted', 'count', 'Bob counted 2, then 3', 3],
  ['uncommitted', 'add', '10 + 1 + 1 = 11', 6],
  ['uncommitted', 'leave', 'both guards left', 6],
  ['committed', 'twice', 'Bob saw 10, then 11', 5],
  ['committed', 'count', 'Bob counted 2, then 3', 4],
  ['committed', 'add', '10 + 1 + 1 = 11', 6],
  ['committed', 'leave', 'both guards left', 6],
  ['repeatable', 'count', 'Bob counted 2, then 3', 4],
  ['snapshot', 'leave', 'both guards left', 6],
])('%s when %s: %s, in %i steps', (protocol, trouble, words, steps) => {
  expect(verdict(protocol, trouble).harm).toMatchObject({ words, steps })
})

/** One rule of the level is that of a weaker one: what a `read` sees, or when a `commit` is refused. */
test.each([
  ['committed', 'undone', 'read', 'read uncommitted'],
  ['repeatable', 'undone', 'read', 'read uncommitted'],
  ['repeatable', 'twice', 'read', 'read committed'],
  ['repeatable', 'add', 'commit', 'read committed'],
  ['repeatable', 'leave', 'commit', 'snapshot'],
  ['snapshot', 'undone', 'read', 'read uncommitted'],
  ['snapshot', 'twice', 'read', 'read committed'],
  ['snapshot', 'count', 'read', 'read committed'],
  ['snapshot', 'add', 'commit', 'read committed'],
  ['serializable', 'undone', 'read', 'read uncommitted'],
  ['serializable', 'twice', 'read', 'read committed'],
  ['serializable', 'count', 'read', 'read committed'],
  ['serializable', 'add', 'commit', 'read committed'],
  ['serializable', 'leave', 'commit', 'snapshot'],
])(
  '%s when %s: nothing is found in all situations, but for a %s as with %s',
  (protocol, trouble, request, weaker) => {
    expect(verdict(protocol, trouble)).toMatchObject({ harm: undefined, isComplete: true })
    const change: Change = (state, event) => {
      state.own ??= state.level
      state.level = event.kind === 'message' && event.message.type === request ? weaker : state.own
      return event
    }
    expect(verdict(protocol, trouble, change).harm).toBeDefined()
  },
)
