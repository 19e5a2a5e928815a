import { nodeId } from '@synod/runtime/protocol'
import { describe, expect, test } from 'vitest'
import { at, sent } from '../replicated/group.fixture.ts'
import { accepted, ballotOf, flush, leading, learner, type Proposer, propose } from './proposer.fixture.ts'
import type { Leading } from './proposer-state.ts'

type Effects = Parameters<typeof sent>[0]

const phaseOf = (proposer: Proposer) => proposer.state.phase as Leading

/** The slots, or the rounds, that the acceptor of this node is asked about. */
function asked(effects: Effects, node: string, type: 'accept' | 'confirm' = 'accept') {
  return sent(effects, type)
    .filter(({ to }) => to === at(node, 'acceptor'))
    .map(({ message }) => message.slot ?? message.round)
}

function open(proposer: Proposer, command: unknown = 'put') {
  propose(proposer, [command])
  return flush(proposer)
}

/** Its own acceptor and this one vote for the next slot. */
function choose(proposer: Proposer, node = 'n2') {
  const slot = phaseOf(proposer).chosen + 1
  accepted(proposer, 'n1', slot)
  return accepted(proposer, node, slot)
}

function read(proposer: Proposer) {
  propose(proposer, [], [1])
  return flush(proposer)
}

function confirm(proposer: Proposer, ...nodes: string[]) {
  const { confirmRound: round, chosen: vouched } = phaseOf(proposer)
  const message = { type: 'confirmed', ballot: ballotOf(proposer), round, vouched } as const
  for (const node of nodes) proposer.message(at(node, 'acceptor'), message)
}

/** Nine slots are chosen without n3, eight of them since the last heartbeat. */
function busy(spareMs = 5): Proposer {
  const proposer = leading({ spareMs })
  choose(proposer)
  for (let slot = 2; slot <= 9; slot++) {
    expect(asked(open(proposer), 'n3')).toEqual([slot])
    choose(proposer)
  }
  return proposer
}

describe('[PX32] a busy leader', () => {
  test('asks a majority; the spare gets the slots before the next heartbeat, and then the next one at once', () => {
    const proposer = busy()
    for (const slot of [10, 11]) {
      const effects = open(proposer)
      expect(['n1', 'n2', 'n3'].map(node => asked(effects, node))).toEqual([[slot], [slot], []])
      choose(proposer)
    }
    expect(proposer.timer('spares').sent).toEqual([])
    const toSpare = proposer.timer('tick').sent.filter(({ to }) => to === at('n3', 'acceptor'))
    expect(toSpare.map(({ message }) => message)).toMatchObject([
      { slot: 10 },
      { slot: 11 },
      { type: 'heartbeat', chosen: 11 },
    ])
    expect(asked(open(proposer), 'n3')).toEqual([12])
  })

  test('asks all without `spareMs`', () => {
    expect(asked(open(busy(0)), 'n3')).toEqual([10])
  })

  test('keeps no more than 32 slots from a spare, and no large one', () => {
    const proposer = busy()
    const given = Array.from({ length: 33 }, () => {
      const effects = open(proposer)
      choose(proposer)
      return asked(effects, 'n3').length
    })
    expect(given).toEqual([...Array(31).fill(0), 32, 0])
    expect(asked(open(proposer, 'x'.repeat(2_048)), 'n3')).toEqual([42, 43])
  })

  test('asks the spare when the majority is late, and from then on the member that answered', () => {
    const proposer = busy()
    expect(open(proposer).timers).toEqual([{ name: 'spares', delayMs: 5 }])
    expect(open(proposer).timers).toEqual([])
    expect(choose(proposer).timers).toEqual([{ name: 'spares', delayMs: 5 }])
    expect(asked(proposer.timer('spares'), 'n3')).toEqual([10, 11])
    choose(proposer, 'n3')
    const effects = open(proposer)
    expect([asked(effects, 'n2'), asked(effects, 'n3')]).toEqual([[], [12]])
  })

  test('gives a member all slots before it hands over to it', () => {
    const proposer = busy()
    confirm(proposer, 'n3')
    open(proposer)
    const effects = proposer.message(learner, { type: 'handOver', to: nodeId('n3') })
    expect([asked(effects, 'n3'), sent(effects, 'transfer').length]).toEqual([[10], 1])
  })

  test('does not take a fast confirmation for a fast disk', () => {
    const proposer = busy()
    read(proposer)
    confirm(proposer, 'n1', 'n3')
    expect(asked(open(proposer), 'n2')).toEqual([10])
  })
})

test('[PX29] a member keeps up however many slots were chosen since it answered the last heartbeat', () => {
  const proposer = busy()
  proposer.timer('tick')
  confirm(proposer, 'n1', 'n2', 'n3')
  for (let count = 0; count < 200; count++) {
    open(proposer)
    choose(proposer)
  }
  const handOver = (to: string) =>
    sent(proposer.message(learner, { type: 'handOver', to: nodeId(to) }), 'transfer')
  expect(handOver('n3')).toHaveLength(1)
  proposer.timer('tick')
  expect(handOver('n3')).toEqual([])
})
