/** The chosen prefix of an acceptor's log: vouching, fetching and forgetting. */
import { expect, test } from 'vitest'
import { at, batch, groupOf, sent } from '../replicated/group.fixture.ts'
import { accept, n2, n3 } from './acceptor.fixture.ts'
import { anAcceptor, ballot } from './actors.fixture.ts'

test('[PX6] a chosen value below the ballot of another accepted one breaks an invariant', () => {
  const acceptor = anAcceptor()
  acceptor.message(n2, accept(2, 1, 'x'))
  const pvalues = [{ slot: 1, ballot: ballot(1, 'n3'), value: batch('y') }]
  const fetched = { type: 'fetched', from: 1, pvalues, vouched: 1 } as const
  expect(() => acceptor.message(at('n3', 'acceptor'), fetched)).toThrow('PX6')
})

test('[PX9] the claim of a deposed leader does not take the place of a later one', () => {
  const acceptor = anAcceptor()
  acceptor.message(n3, { type: 'heartbeat', ballot: ballot(2, 'n3'), round: 1, chosen: 5 })
  acceptor.message(at('n1', 'proposer'), { type: 'chosen', ballot: ballot(1), chosen: 3 })
  for (let slot = 1; slot <= 5; slot++) acceptor.message(n3, accept(2, slot, `v${slot}`, 0, 'n3'))
  expect(acceptor.state.vouched).toBe(5)
})

test('[RP1] the vouched slot survives in the row of a flush as well', () => {
  const acceptor = anAcceptor({}, { config: groupOf(3, { tailSlots: 2 }) })
  for (let slot = 1; slot <= 6; slot++) acceptor.message(n2, accept(1, slot, `v${slot}`, slot - 1))
  acceptor.message(n2, { type: 'chosen', ballot: ballot(1, 'n2'), chosen: 6 })
  acceptor.message(at('n1', 'learner'), { type: 'flushed', slot: 4 })
  acceptor.restart()
  expect(acceptor.state).toMatchObject({ base: 4, vouched: 6 })
})

test('[PX9] the acceptor vouches only for values accepted at the ballot of the claim', () => {
  const acceptor = anAcceptor()
  acceptor.message(at('n1', 'learner'), { type: 'replay', from: 1, flushed: 0 })
  acceptor.message(n2, accept(1, 1, 'old'))
  const other = acceptor.message(n3, { type: 'heartbeat', ballot: ballot(2, 'n3'), round: 1, chosen: 1 })
  expect(sent(other, 'log.decided')).toEqual([])
  expect(acceptor.state.vouched).toBe(0)

  const same = acceptor.message(n3, accept(2, 1, 'old', 1, 'n3'))
  expect(sent(same, 'log.decided')).toMatchObject([
    { message: { from: 1, values: [batch('old')], more: false } },
  ])
})

test('[PX31] the vote for a large value leaves before the slot before it is applied', () => {
  const acceptor = anAcceptor()
  acceptor.message(at('n1', 'learner'), { type: 'replay', from: 1, flushed: 0 })
  acceptor.message(n2, accept(1, 1, 'a'))
  const large = acceptor.message(n2, accept(1, 2, 'b'.repeat(3_000), 1))
  expect(large.sent).toMatchObject([{ to: n2, message: { type: 'accepted', slot: 2 } }])
  expect(sent(acceptor.timer('held'), 'log.decided')).toMatchObject([{ message: { values: [batch('a')] } }])
  const small = acceptor.message(n2, accept(1, 3, 'c', 2))
  expect(sent(small, 'log.decided')).toMatchObject([{ message: { from: 2 } }])
})

test.each([
  ['small', 'v', 8],
  ['large', 'v'.repeat(3_000), 2],
])('[PX33] a replica that is far behind gets %s slots in pieces, and at once', (_, value, inPiece) => {
  const acceptor = anAcceptor({}, { config: groupOf(3, { lagMs: 20 }) })
  for (let slot = 1; slot <= 201; slot++) acceptor.message(n2, accept(1, slot, value, slot - 1))
  const replay = (from: number) =>
    sent(acceptor.message(at('n1', 'learner'), { type: 'replay', from, flushed: 0 }), 'log.decided')
  for (const from of [1, 136]) {
    const values = Array.from({ length: inPiece }, () => batch(value))
    expect(replay(from)).toMatchObject([{ message: { from, values, more: true, chosen: 200 } }])
  }
  expect(replay(137)).toEqual([])
  const rest = { from: 137, values: { length: 64 }, more: false }
  expect(sent(acceptor.timer('held'), 'log.decided')).toMatchObject([{ message: rest }])
})

test('[PX31] a follower that may lag collects slots until its time is over, or until it leads', () => {
  const acceptor = anAcceptor({}, { config: groupOf(3, { lagMs: 20 }) })
  acceptor.message(at('n1', 'learner'), { type: 'replay', from: 1, flushed: 0 })
  const held = ['a', 'b', 'c'].map((value, before) =>
    acceptor.message(n2, accept(1, before + 1, value, before)),
  )
  expect(held.flatMap(effects => sent(effects, 'accepted'))).toHaveLength(3)
  expect(held.flatMap(effects => sent(effects, 'log.decided'))).toEqual([])
  expect(held.flatMap(({ timers }) => timers)).toEqual([{ name: 'held', delayMs: 20 }])
  const values = [batch('a'), batch('b')]
  expect(sent(acceptor.timer('held'), 'log.decided')).toMatchObject([{ message: { from: 1, values } }])
  acceptor.message(n2, accept(1, 4, 'd', 3))
  const leads = acceptor.message(at('n1', 'proposer'), accept(2, 5, 'e', 0, 'n1'))
  expect(sent(leads, 'log.decided')).toMatchObject([{ message: { from: 3, values: [batch('c')] } }])
})

test('[PX31] slots that are held back are not compacted', () => {
  const acceptor = anAcceptor({}, { config: groupOf(3, { tailSlots: 0 }) })
  acceptor.message(n2, accept(1, 1, 'a'))
  acceptor.message(n2, accept(1, 2, 'b'.repeat(3_000), 1))
  acceptor.message(at('n1', 'learner'), { type: 'replay', from: 1, flushed: 0 })
  acceptor.message(at('n1', 'learner'), { type: 'flushed', slot: 1 })
  expect(sent(acceptor.timer('held'), 'log.decided')).toMatchObject([{ message: { values: [batch('a')] } }])
})

test('[PX9] a gap ends the vouched prefix, until it is filled', () => {
  const acceptor = anAcceptor()
  acceptor.message(n2, accept(1, 1, 'a'))
  acceptor.message(n2, accept(1, 3, 'c', 3))
  expect(acceptor.state.vouched).toBe(1)
  acceptor.message(n2, accept(1, 2, 'b', 3))
  expect(acceptor.state.vouched).toBe(3)
})

test('[PX9, RP1] the vouched slot survives in the slot rows, so that a restart replays by itself', () => {
  const acceptor = anAcceptor()
  acceptor.message(n2, accept(1, 1, 'a'))
  acceptor.message(n2, accept(1, 2, 'b', 1))
  acceptor.restart()
  const effects = acceptor.message(at('n1', 'learner'), { type: 'replay', from: 1, flushed: 0 })
  expect(sent(effects, 'log.decided')).toMatchObject([{ message: { from: 1, values: [batch('a')] } }])
})

test('[PX12] missing slots are fetched, after a moment, from the member that said that they are chosen', () => {
  const acceptor = anAcceptor()
  acceptor.message(n2, accept(1, 2, 'b', 1))
  const asked = acceptor.timer('catchUp')
  expect(asked.sent).toEqual([{ to: at('n2', 'acceptor'), message: { type: 'fetch', from: 1 } }])
  const pvalues = [{ slot: 1, ballot: ballot(1, 'n2'), value: batch('a') }]
  acceptor.message(at('n2', 'acceptor'), { type: 'fetched', from: 1, pvalues, vouched: 1 })
  expect(acceptor.state.vouched).toBe(1)
  expect(acceptor.out.armed.has('catchUp')).toBe(false)
})

test('[PX12] every other member is asked in turn, whichever had the last piece', () => {
  for (const last of ['n2', 'n3'] as const) {
    const acceptor = anAcceptor()
    acceptor.message(n2, accept(1, 9, 'z', 8))
    const pvalues = [{ slot: 1, ballot: ballot(1, 'n2'), value: batch('a') }]
    acceptor.message(at(last, 'acceptor'), { type: 'fetched', from: 1, pvalues, vouched: 1 })
    const asked = Array.from({ length: 6 }, () => acceptor.timer('catchUp').sent[0]?.to)
    expect(new Set(asked)).toEqual(new Set([at('n2', 'acceptor'), at('n3', 'acceptor')]))
  }
})

test('[PX12] only chosen values are served', () => {
  const acceptor = anAcceptor()
  acceptor.message(n2, accept(1, 1, 'a'))
  acceptor.message(n2, accept(1, 2, 'b', 1))
  const effects = acceptor.message(at('n3', 'acceptor'), { type: 'fetch', from: 1 })
  expect(sent(effects, 'fetched')).toMatchObject([{ message: { vouched: 1, pvalues: [{ slot: 1 }] } }])
})

test('[PX3, PX12] learning a value of a higher ballot raises the promise to it', () => {
  const acceptor = anAcceptor()
  const pvalues = [{ slot: 1, ballot: ballot(7, 'n3'), value: batch('a') }]
  acceptor.message(at('n3', 'acceptor'), { type: 'fetched', from: 1, pvalues, vouched: 1 })
  expect(acceptor.state.promise).toEqual(ballot(7, 'n3'))
  expect(sent(acceptor.message(n2, accept(6, 1, 'z')), 'preempted')).toHaveLength(1)
})

test('[PX10] after a restart behind its replica, it keeps the slots that are not flushed there', () => {
  const acceptor = anAcceptor()
  for (let slot = 1; slot <= 6; slot++) acceptor.message(n2, accept(1, slot, `v${slot}`))
  const replay = { type: 'replay', from: 6, flushed: 2 } as const
  expect(sent(acceptor.message(at('n1', 'learner'), replay), 'log.decided')).toEqual([])
  expect(acceptor.state).toMatchObject({ base: 2, vouched: 2 })
  const effects = acceptor.message(n2, { type: 'heartbeat', ballot: ballot(1, 'n2'), round: 1, chosen: 6 })
  expect(sent(effects, 'log.decided')).toMatchObject([{ message: { from: 3, values: { length: 4 } } }])
})

test('[PX10] the log is dropped below the flushed slot, except for a tail', () => {
  const acceptor = anAcceptor({}, { config: groupOf(3, { tailSlots: 2 }) })
  for (let slot = 1; slot <= 6; slot++) acceptor.message(n2, accept(1, slot, `v${slot}`, slot - 1))
  const effects = acceptor.message(at('n1', 'learner'), { type: 'flushed', slot: 4 })
  expect(acceptor.state.base).toBe(3)
  expect(effects.writes).toContainEqual({
    erase: { from: 'slot/00000000000001', to: 'slot/00000000000004' },
  })
  const promised = acceptor.message(n3, { type: 'prepare', ballot: ballot(2, 'n3'), from: 1 })
  expect(sent(promised, 'promise')).toMatchObject([{ message: { base: 3, pvalues: [{ slot: 4 }, {}, {}] } }])
  expect(sent(acceptor.message(at('n2', 'acceptor'), { type: 'fetch', from: 2 }), 'compacted')).toHaveLength(
    1,
  )
})

test('[PX10] slots that are not flushed stay, however long the log is', () => {
  const acceptor = anAcceptor({}, { config: groupOf(3, { tailSlots: 0 }) })
  for (let slot = 1; slot <= 6; slot++) acceptor.message(n2, accept(1, slot, `v${slot}`, slot - 1))
  acceptor.message(at('n1', 'learner'), { type: 'flushed', slot: 2 })
  expect(acceptor.state.base).toBe(2)
})
