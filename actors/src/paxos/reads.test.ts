import { expect, test } from 'vitest'
import { at, groupOf, sent } from '../replicated/group.fixture.ts'
import { decodeBatch } from '../replicated/machine-host.ts'
import { ballot } from './actors.fixture.ts'
import { printBallot } from './ballot.ts'
import {
  accepted,
  accepts,
  ballotOf,
  flush,
  leading,
  learner,
  own,
  type Proposer,
  preVoted,
  promise,
  propose,
  scouting,
} from './proposer.fixture.ts'
import type { Leading } from './proposer-state.ts'

test('[PX14] one round for all tokens of a turn; a majority confirms the slots that were chosen when it started', () => {
  const proposer = leading()
  propose(proposer, [], [1])
  propose(proposer, [], [2])
  const confirms = sent(flush(proposer), 'confirm')
  expect(confirms).toHaveLength(3)
  accepted(proposer, 'n1', 1)
  accepted(proposer, 'n2', 1)
  const round = confirms[0]?.message.round as number
  const confirm = { type: 'confirmed', ballot: ballotOf(proposer), round, vouched: 0 } as const
  expect(sent(proposer.message(own, confirm), 'log.confirmed')).toEqual([])
  const effects = proposer.message(at('n3', 'acceptor'), confirm)
  const message = { type: 'log.confirmed', side: 7, tokens: [1, 2], chosen: 0 }
  expect(sent(effects, 'log.confirmed')).toEqual([{ to: learner, message }])
})

test('[PX14] answers to an earlier round, or to another ballot, confirm nothing', () => {
  const proposer = leading()
  propose(proposer, [], [1])
  const round = sent(flush(proposer), 'confirm')[0]?.message.round as number
  for (const node of ['n1', 'n2', 'n3']) {
    const early = { type: 'confirmed', ballot: ballotOf(proposer), round: round - 1, vouched: 0 } as const
    expect(sent(proposer.message(at(node, 'acceptor'), early), 'log.confirmed')).toEqual([])
    const other = { ...early, round, ballot: ballot(9) }
    expect(sent(proposer.message(at(node, 'acceptor'), other), 'log.confirmed')).toEqual([])
  }
})

test('[PX14] a lost round is confirmed by the next one', () => {
  const proposer = leading()
  propose(proposer, [], [1])
  flush(proposer)
  const round = sent(proposer.timer('tick'), 'heartbeat')[0]?.message.round as number
  const later = { type: 'confirmed', ballot: ballotOf(proposer), round, vouched: 0 } as const
  proposer.message(own, later)
  expect(sent(proposer.message(at('n2', 'acceptor'), later), 'log.confirmed')).toHaveLength(1)
})

test('[PX23] proposals of the leader side of an earlier ballot are not accepted in this one', () => {
  const proposer = leading()
  const before = ballotOf(proposer)
  proposer.message(own, { type: 'preempted', ballot: ballot(5) })
  proposer.timer('election')
  for (const node of ['n1', 'n2']) preVoted(proposer, node, { campaign: 2 })
  for (const node of ['n1', 'n2']) promise(proposer, node)
  // The replica has not noticed yet that the lead was lost and regained.
  propose(proposer, ['late'], [1], before)
  propose(proposer, ['new'])
  expect(accepts(flush(proposer)).map(({ value }) => decodeBatch(value as Uint8Array).commands)).toEqual([
    ['new'],
  ])
  expect(proposer.state.phase).toMatchObject({ tokens: [] })
})

test('[PX13, PX23] after a restart of the replica, the next leader side begins after all earlier proposals', () => {
  const proposer = leading()
  propose(proposer, ['first'])
  flush(proposer)
  propose(proposer, ['second'])
  const [lead] = sent(proposer.message(learner, { type: 'replicaStarted' }), 'log.lead')
  const { phase } = proposer.state
  if (phase.name !== 'leading') return expect.unreachable(phase.name)
  expect(lead?.message.slot).toBe(phase.nextSlot - 1)
  expect(phase.waiting).toEqual([])
})

test('[PX23] tokens of an earlier leader side are dropped', () => {
  const proposer = leading()
  propose(proposer, [], [1])
  proposer.message(learner, {
    type: 'propose',
    term: printBallot(ballotOf(proposer)),
    side: 8,
    commands: [],
    tokens: [1],
    timeMs: 5,
  })
  flush(proposer)
  expect(proposer.state.phase).toMatchObject({ reads: [{ side: 8, tokens: [1] }] })
})

test('[RP19] when the next log begins, the leader tells at once what is chosen', () => {
  const begin = {
    type: 'begin',
    group: groupOf(3).group,
    after: { slot: 1, term: '0', heir: undefined },
  } as const
  expect(sent(leading().message(learner, begin), 'heartbeat')).toHaveLength(3)
})

const asked = (effects: Parameters<typeof sent>[0]) =>
  sent(effects, 'confirm')
    .map(({ to }) => to.slice(0, 2))
    .join()

/** These members respond to the latest round. Returns the confirmed tokens. */
function respond(proposer: Proposer, ...nodes: string[]) {
  const { confirmRound: round, chosen: vouched } = proposer.state.phase as Leading
  const message = { type: 'confirmed', ballot: ballotOf(proposer), round, vouched } as const
  return nodes
    .flatMap(node => sent(proposer.message(at(node, 'acceptor'), message), 'log.confirmed'))
    .flatMap(one => one.message.tokens)
}

test.each([
  ['a follower', 3, at('n2', 'acceptor'), 0, [2]],
  ['a follower with a higher promise', 3, at('n2', 'acceptor'), 9, []],
  ['the leader itself', 3, own, 0, []],
  ['a member of a later log', 3, `${at('n2', 'acceptor')}~1` as typeof own, 0, []],
  ['one of five members', 5, at('n2', 'acceptor'), 0, []],
])('[PX65] the endorsement of %s', (_, members, voter, round, confirmed) => {
  const proposer = scouting(0, {}, members)
  for (let node = 1; proposer.state.phase.name === 'scouting'; node++) promise(proposer, `n${node}`)
  const endorsed = [[2, { voter, promise: ballot(round) }]] as const
  proposer.message(learner, {
    type: 'propose',
    term: printBallot(ballotOf(proposer)),
    side: 7,
    commands: [],
    tokens: [1],
    endorsed,
    timeMs: 5,
  })
  expect(sent(flush(proposer), 'log.confirmed')).toEqual([])
  expect(respond(proposer, 'n1')).toEqual(confirmed)
})

test('[PX66] a read asks the fastest follower, and the other one only if that is late', () => {
  const proposer = leading()
  respond(proposer, 'n1', 'n3', 'n2')
  propose(proposer, [], [1])
  expect(asked(flush(proposer))).toBe('n1,n3')
  expect(asked(proposer.timer('hedge'))).toBe('n2')
  expect(respond(proposer, 'n1', 'n2')).toEqual([1])
  propose(proposer, [], [2])
  expect(asked(flush(proposer))).toBe('n1,n2')
})

test('[PX67] heartbeats slow down only while nothing happens and all members respond', () => {
  const proposer = leading({ slowsWhenIdle: true })
  const interval = (...nodes: string[]) => {
    respond(proposer, ...nodes)
    // The last 10% depend on the wall clock.
    return 100 * Math.ceil((proposer.timer('tick').timers.at(-1)?.delayMs ?? 0) / 100)
  }
  const idle = () => Array.from({ length: 10 }, () => interval('n1', 'n2', 'n3')).slice(-2)
  expect(idle()).toEqual([100, 100])
  for (const node of ['n1', 'n2']) accepted(proposer, node, 1)
  expect(idle()).toEqual([100, 200])
  expect(interval('n1', 'n2')).toBe(100)
  expect(idle()).toEqual([100, 200])
  const afterReads = (count: number) => {
    for (let token = 0; token < count; token++) {
      expect(propose(proposer, [], [token]).timers).toEqual([])
      flush(proposer)
    }
    return interval('n1', 'n2', 'n3')
  }
  expect([afterReads(1), afterReads(6)]).toEqual([200, 100])
  expect(idle()).toEqual([100, 200])
  expect(propose(proposer, ['put']).timers.at(-1)?.delayMs).toBe(100)
})
