import { expect, test } from 'vitest'
import { type Change, verdictOf } from './planted.fixture.ts'
import { replication } from './replication.ts'
import { costs } from './verdict.ts'

const { protocols } = replication

const verdict = (protocol: string, trouble: string, change?: Change) =>
  verdictOf(replication, protocol, trouble, change)

test.each([
  ['later', 'dies', 'an acknowledged write is lost', 1],
  ['later', 'late', '150 withdrawn from 120', 3],
  ['first', 'dies', 'withdrawals are unavailable', 1],
  ['masters', 'dies', '150 withdrawn from 120', 2],
  ['masters', 'late', '150 withdrawn from 120', 2],
])('%s when %s: %s, in %i steps', (protocol, trouble, words, steps) => {
  expect(verdict(protocol, trouble).harm).toMatchObject({ words, steps })
})

// The table in docs/tutorial/lab.md has the long search of `third` when messages are late.
test.each([
  ['first', 'late'],
  ['third', 'dies'],
])('%s when %s: nothing is found in all situations', (protocol, trouble) => {
  expect(verdict(protocol, trouble)).toMatchObject({ harm: undefined, isComplete: true })
})

const bugs: readonly (readonly [string, string, string, string, Change])[] = [
  [
    'first',
    'late',
    'who has taken over still accepts copies',
    '150 withdrawn from 120',
    (state, event) => {
      if (event.kind === 'message' && event.message.type === 'copy') state.serves = false
      return event
    },
  ],
  [
    'third',
    'dies',
    'who takes over ignores what another has',
    'an acknowledged write is lost',
    (_state, event) => {
      if (event.kind !== 'message' || event.message.type !== 'promise') return event
      return { ...event, message: { ...event.message, book: { term: -1, paid: {} } } }
    },
  ],
  [
    'third',
    'late',
    'a machine forgets its promise',
    '150 withdrawn from 120',
    (state, event) => {
      if (event.kind === 'message' && event.message.type === 'change') state.promised = 0
      return event
    },
  ],
]

/** Some searches go far, and take long on a busy machine. */
const timeout = 90_000

test.each(bugs)('%s when %s: it is found that %s', { timeout }, (protocol, trouble, _bug, words, change) => {
  expect(verdict(protocol, trouble, change).harm).toMatchObject({ words })
})

test('when all goes well, both customers have an answer, and nobody pays twice', () => {
  for (const { type } of Object.values(protocols))
    expect(costs(replication, type).messages).toBeGreaterThan(1)
})
