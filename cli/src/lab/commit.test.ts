import { assert } from '@synod/runtime/protocol'
import { describe, expect, test } from 'vitest'
import { commit } from './commit.ts'
import { overTime } from './over-time.ts'
import { type Change, verdictOf } from './planted.fixture.ts'
import { sentenceOf } from './step-text.ts'
import { costs } from './verdict.ts'

const { protocols } = commit

const verdict = (protocol: string, trouble: string, change?: Change) =>
  verdictOf(commit, protocol, trouble, change)

describe('what can go wrong', () => {
  test('two-phase commit: a machine dies, and another waits for it for ever', () => {
    const { harm } = verdict('2pc', 'dies')
    expect(harm).toMatchObject({ words: 'the survivors block', steps: 2 })
    expect(harm?.way.map(sentenceOf).slice(0, 3)).toEqual([
      'The shop receives an order and asks the others to prepare.',
      expect.stringMatching(/^The (stock|bank) prepares and votes yes\.$/),
      'The shop crashes permanently.',
    ])
  })

  test('three-phase commit: delayed messages cause a partial commit', () => {
    expect(verdict('3pc', 'late').harm).toMatchObject({ words: 'partial commit', steps: 9 })
  })
})

// The table in docs/tutorial/lab.md has the long search of `paxos` when messages are late.
test.each([
  ['3pc', 'dies'],
  ['paxos', 'dies'],
])('%s when %s: nothing is found in all situations', (protocol, trouble) => {
  expect(verdict(protocol, trouble)).toMatchObject({ harm: undefined, isComplete: true })
})

const bugs: readonly (readonly [string, string, string, string, Change])[] = [
  [
    '2pc',
    'late',
    'a ready machine loses patience and cancels',
    'partial commit',
    (state, event) => {
      if (event.kind === 'timer') state.step = 'asking'
      return event
    },
  ],
  [
    '3pc',
    'dies',
    'a machine decides before it has asked the others',
    'partial commit',
    (state, event) => {
      if (event.kind === 'timer') state.asked ??= state.step
      return event
    },
  ],
  [
    'paxos',
    'late',
    'a machine forgets its promise',
    'partial commit',
    (state, event) => {
      if (event.kind === 'message' && event.message.type === 'accept?') state.promised = 0
      return event
    },
  ],
]

test('Paxos that needs all three promises retries forever after a crash, and does not pass', () => {
  const change: Change = (state, event) => {
    if (event.kind !== 'message' || event.message.type !== 'promise') return event
    const isSecond = state.answersFor === event.message.number
    state.answersFor = event.message.number
    return isSecond ? event : undefined
  }
  expect(verdict('paxos', 'dies', change)).toMatchObject({
    result: 'inconclusive',
    bound: 'undecided after 100 rounds of timeouts',
  })
})

/** Some searches go far, and take long on a busy machine. */
const timeout = 90_000

test.each(bugs)('%s when %s: it is found that %s', { timeout }, (protocol, trouble, _bug, words, change) => {
  expect(verdict(protocol, trouble, change).harm).toMatchObject({ words })
})

test.each([
  ['2pc', 6, 5, 2],
  ['3pc', 10, 8, 4],
  ['paxos', 10, 8, 4],
])('%s costs %i messages and %i disk writes, and answers after %i hops', (name, ...figures) => {
  const type = protocols[name]?.type
  assert(type !== undefined, name)
  const { messages, diskWrites, hops } = costs(commit, type)
  expect([messages, diskWrites, hops]).toEqual(figures)
})

test.each([
  ['2pc', 'shop', 21, 'cancelled'],
  ['3pc', 'shop', 2, 'cancelled'],
  ['paxos', 'shop', 1, 'cancelled'],
  ['3pc', 'stock', 2, 'half paid'],
] as const)('%s without the %s: a purchase is held for %i s, and %s', (name, away, seconds, outcome) => {
  const type = protocols[name]?.type
  assert(type !== undefined, name)
  const { purchases } = overTime(type, away)
  const hit = purchases.toSorted((one, other) => (other.heldMs ?? 0) - (one.heldMs ?? 0))[0]
  expect(Math.round((hit?.heldMs ?? 0) / 1_000)).toBe(seconds)
  expect(purchases.map(one => one.outcome)).toContain(outcome)
  expect(purchases).toHaveLength(100)
})
