import { expect, test } from 'vitest'
import { Tape } from './recording.fixture.ts'
import { messageKinds, timeSliceOf } from './time-slice.ts'

const set = 'quorumReplica/presence.0'
const votes = { votes: { n1: 1, n2: 1, n3: 1 }, read: 2, write: 2 }

/** n1 asks all three replicas, its own one without a message. The answers of n2 and n3 come at these times. */
async function quorumsOf(type: string, answer: string, secondMs: number, thirdMs: number) {
  const tape = new Tape({ n2: 30 })
  const asked = tape.handled(1_000, 'n1/coordinator/main', 'flush')
  const own = tape.handled(1_001, `n1/${set}`, type, { cause: asked.event, from: asked.actor })
  tape.handled(1_002, 'n1/coordinator/main', answer, { cause: own.event, from: own.actor })
  for (const [node, backMs] of [
    ['n2', secondMs],
    ['n3', thirdMs],
  ] as const) {
    const there = tape.message(asked, 1_001, 1_003, `${node}/${set}`, type)
    tape.message(there, 1_004, backMs, 'n1/coordinator/main', answer)
  }
  const { quorums } = await timeSliceOf(
    // Records that were kept on purpose come twice.
    [...tape.entries, ...tape.entries],
    {},
    {
      fromMs: 900,
      toMs: 1_100,
      kinds: new Set(messageKinds),
      maxMessages: 100,
      kindOf: () => 'replication',
      replicaSets: { 'presence.0': votes },
    },
    () => Promise.resolve(),
  )
  return quorums
}

test('a read has its quorum with the second of three votes, wherever they come from', async () => {
  const [quorum, ...others] = await quorumsOf('query', 'found', 1_020, 1_010)
  expect(quorum).toMatchObject({ node: 'n1', group: 'presence.0' })
  expect(Math.round(quorum?.atMs ?? 0)).toBe(1_010)
  expect(others).toEqual([])
})

test('so has a write', async () => {
  expect(await quorumsOf('store', 'stored', 1_008, 1_030)).toMatchObject([{ group: 'presence.0' }])
})
