import type { Lost } from '@synod/runtime/host'
import { expect, test } from 'vitest'
import { putsInOneSlot } from './recording.fixture.ts'
import { messageKinds, type TimeSliceQuery, timeSliceOf } from './time-slice.ts'

const query: TimeSliceQuery = {
  fromMs: 900,
  toMs: 1_100,
  kinds: new Set(messageKinds),
  maxMessages: 100,
  kindOf: () => 'replication',
}

const noPause = () => Promise.resolve()

test('shows each message with both its ends, although the clocks differ and a record comes twice', async () => {
  const { entries } = putsInOneSlot(1, { n2: 40 })
  const { messages, fsyncs, choices, recorded } = await timeSliceOf(
    [...entries, ...entries],
    {},
    query,
    noPause,
  )
  expect(messages.map(({ type, from, to, slot }) => [type, from, to, slot])).toEqual([
    ['accept', 'n1/proposer/kv.0', 'n2/acceptor/kv.0', 7],
    ['accepted', 'n2/acceptor/kv.0', 'n1/proposer/kv.0', 7],
  ])
  for (const { sentMs, arrivedMs = 0 } of messages) expect(arrivedMs).toBeGreaterThanOrEqual(sentMs)
  expect(fsyncs.map(({ node, group }) => [node, group])).toEqual([
    ['n1', 'kv.0'],
    ['n2', 'kv.0'],
  ])
  expect(recorded).toEqual(['n1', 'n2'])
  expect(choices).toMatchObject([{ node: 'n1', group: 'kv.0', slot: 7 }])
})

test('counts the messages that arrived, but whose send time is not recorded', async () => {
  const { entries } = putsInOneSlot(1)
  const arrived = entries.filter(({ kind }) => kind !== 'sent')
  expect(await timeSliceOf(arrived, {}, query, noPause)).toMatchObject({ messages: [], unsent: 2 })
  expect(await timeSliceOf(entries, {}, query, noPause)).toMatchObject({ unsent: 0 })
  const others = { ...query, groups: new Set(['stock.0']) }
  expect(await timeSliceOf(arrived, {}, others, noPause)).toMatchObject({ unsent: 0 })
})

test('a lost message is reported once with its reason, whichever end noted it', async () => {
  const { entries } = putsInOneSlot(1)
  const sent = entries.filter(entry => entry.kind === 'sent')
  const [accept, accepted] = sent
  if (accept === undefined || accepted === undefined) throw new Error('there are two messages')
  const lost = (over: Partial<Lost>): Lost => {
    const { position, event, ...message } = accept
    return { ...message, kind: 'lost', cause: event, reason: 'cut', ...over }
  }
  const byReceiver = lost({ node: 'n2', process: 'life of n2', cause: accept.position })
  for (const loss of [lost({}), byReceiver]) {
    const { messages } = await timeSliceOf([...sent, loss], {}, query, noPause)
    expect(messages.map(message => [message.type, message.lost])).toEqual([
      ['accept', 'cut'],
      ['accepted', undefined],
    ])
  }
  const duplicated = await timeSliceOf([...entries, byReceiver], {}, query, noPause)
  expect(duplicated.messages.map(message => message.lost)).toEqual([undefined, undefined])
})

test('of too many messages some are reported, but every lost one, and only those of the wanted groups', async () => {
  const { entries } = putsInOneSlot(1)
  const [one] = entries.filter(entry => entry.kind === 'sent')
  if (one === undefined) throw new Error('there is a message')
  const many = Array.from({ length: 80 }, (_, index) => {
    return { ...one, position: -1_000 - index, atMs: one.atMs + index / 100 }
  })
  const found = await timeSliceOf(many, {}, { ...query, maxMessages: 10 }, noPause)
  expect(found).toMatchObject({ oneIn: 8, leftOut: 70 })
  expect(found.messages).toHaveLength(10)
  const others = await timeSliceOf(many, {}, { ...query, groups: new Set(['stock.0']) }, noPause)
  expect(others.messages).toEqual([])
})
