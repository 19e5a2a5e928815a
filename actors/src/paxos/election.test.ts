import { nodeId } from '@synod/runtime/protocol'
import { describe, expect, test } from 'vitest'
import { at, groupOf, sent } from '../replicated/group.fixture.ts'
import { aProposer, ballot } from './actors.fixture.ts'
import {
  accepted,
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

test('[PX18] nobody scouts before a majority would promise', () => {
  const proposer = aProposer({ round: 1 })
  proposer.timer('election')
  const denied = preVoted(proposer, 'n1', { granted: false })
  expect(denied.sent).toEqual([])
  proposer.timer('election')
  const asked = preVoted(proposer, 'n1', { campaign: 2, vouched: 3 })
  expect(sent(asked, 'preVote')).toMatchObject([{ message: { vouched: 3 } }, { message: { vouched: 3 } }])
  preVoted(proposer, 'n3', { campaign: 2, granted: false })
  expect(proposer.state.phase.name).toBe('preVoting')
})

test.each([
  { retries: 10, campaign: 1, hearsLeader: false, phase: 'scouting' },
  { retries: 11, campaign: 1, hearsLeader: false, phase: 'preVoting' },
  { retries: 1, campaign: 1, hearsLeader: true, phase: 'preVoting' },
  // An earlier incarnation has requested this one.
  { retries: 1, campaign: 3, hearsLeader: false, phase: 'preVoting' },
])('[PX70] a late grant counts only if it is recent: %o', ({ retries, campaign, hearsLeader, phase }) => {
  const proposer = aProposer({ round: 1 })
  proposer.timer('election')
  preVoted(proposer, 'n1')
  if (hearsLeader) proposer.message(own, { type: 'heard', leader: nodeId('n2'), ballot: ballot(3, 'n2') })
  for (let retry = 0; retry < retries; retry++) proposer.timer('election')
  preVoted(proposer, 'n1', { campaign: 1 + retries })
  preVoted(proposer, 'n3', { campaign })
  expect(proposer.state.phase.name).toBe(phase)
})

test('[PX19] a heartbeat delays the election; a broken link brings it forward', () => {
  const proposer = aProposer({ round: 1 })
  proposer.message(own, { type: 'heard', leader: nodeId('n2'), ballot: ballot(3, 'n2') })
  expect(proposer.out.armed.get('election')).toBeGreaterThanOrEqual(400)
  proposer.peer(nodeId('n2'), false)
  expect(proposer.out.armed.get('election')).toBeLessThan(100)
})

test('[PX19] the preferred member gets the lead once it keeps up', () => {
  const config = { ...groupOf(3, { handOverMs: 300 }) }
  const group = { ...config.group, preferred: nodeId('n2') }
  const proposer = aProposer({}, { config: { ...config, group } })
  proposer.timer('election')
  preVoted(proposer, 'n1')
  preVoted(proposer, 'n2')
  promise(proposer, 'n1')
  promise(proposer, 'n3')
  const transfers: unknown[] = []
  for (let tick = 1; tick <= 5; tick++) {
    for (const node of ['n1', 'n2']) {
      proposer.message(at(node, 'acceptor'), {
        type: 'confirmed',
        ballot: ballotOf(proposer),
        round: tick,
        vouched: 0,
      })
    }
    transfers.push(...sent(proposer.timer('tick'), 'transfer').map(({ to }) => to))
  }
  expect(transfers).toEqual([at('n2', 'proposer')])
})

test('[PX19] the preferred member does not get the lead while it lags by more than the window', () => {
  const { group, tuning } = groupOf(3, { handOverMs: 300, window: 2 })
  const config = { group: { ...group, preferred: nodeId('n2') }, ...(tuning && { tuning }) }
  const proposer = aProposer({}, { config })
  proposer.timer('election')
  preVoted(proposer, 'n1')
  preVoted(proposer, 'n2')
  promise(proposer, 'n1')
  promise(proposer, 'n3')
  for (let slot = 1; slot <= 4; slot++) {
    for (const node of ['n1', 'n3']) accepted(proposer, node, slot)
    propose(proposer, [slot])
    flush(proposer)
  }
  expect(proposer.state.phase).toMatchObject({ chosen: 4 })
  let round = 0
  const transfers = (vouched: number): unknown[] =>
    [1, 2, 3, 4, 5].flatMap(() => {
      round++
      for (const node of ['n1', 'n2']) {
        const ballot = ballotOf(proposer)
        proposer.message(at(node, 'acceptor'), { type: 'confirmed', ballot, round, vouched })
      }
      return sent(proposer.timer('tick'), 'transfer')
    })
  expect(transfers(1)).toEqual([])
  expect(transfers(2)).toHaveLength(1)
})

test('[PX19] a scout does not yield to the heartbeat of a lower ballot', () => {
  const proposer = aProposer({ round: 1 })
  const heard = (round: number, leader: string) =>
    proposer.message(own, { type: 'heard', leader: nodeId(leader), ballot: ballot(round, leader) })
  heard(3, 'n2')
  proposer.timer('election')
  preVoted(proposer, 'n1')
  preVoted(proposer, 'n3')
  expect(ballotOf(proposer).round).toBe(4)
  heard(3, 'n2')
  expect(proposer.state.phase.name).toBe('scouting')
  heard(4, 'n2')
  expect(proposer.state.phase.name).toBe('following')
})

test('[PX19] a leader that was deposed has nothing to hand over', () => {
  const proposer = aProposer({ round: 1 })
  proposer.message(own, { type: 'heard', leader: nodeId('n3'), ballot: ballot(4, 'n3') })
  const effects = proposer.message(at('n2', 'proposer'), { type: 'transfer', ballot: ballot(3, 'n2') })
  expect(effects.sent).toEqual([])
  expect(proposer.state).toMatchObject({ phase: { name: 'following' }, campaign: 0 })
})

test('[PX19] a member that is given the lead scouts without a pre-vote', () => {
  const proposer = aProposer({ round: 1 })
  proposer.message(own, { type: 'heard', leader: nodeId('n2'), ballot: ballot(3, 'n2') })
  proposer.message(at('n2', 'proposer'), { type: 'transfer', ballot: ballot(3, 'n2') })
  preVoted(proposer, 'n1', { granted: false })
  expect(proposer.state).toMatchObject({ round: 4, phase: { name: 'scouting' } })
})

test('[PX19] a heartbeat of the leader that hands over changes nothing; one of another leader does', () => {
  const proposer = aProposer({ round: 1 })
  const heard = (round: number, leader: string) =>
    proposer.message(own, { type: 'heard', leader: nodeId(leader), ballot: ballot(round, leader) })
  heard(3, 'n2')
  proposer.message(at('n2', 'proposer'), { type: 'transfer', ballot: ballot(3, 'n2') })
  heard(3, 'n2')
  preVoted(proposer, 'n1', { granted: false })
  expect(proposer.state.phase.name).toBe('scouting')

  const other = aProposer({ round: 1 })
  other.message(own, { type: 'heard', leader: nodeId('n2'), ballot: ballot(3, 'n2') })
  other.message(at('n2', 'proposer'), { type: 'transfer', ballot: ballot(3, 'n2') })
  other.message(own, { type: 'heard', leader: nodeId('n3'), ballot: ballot(4, 'n3') })
  expect(other.state.phase.name).toBe('following')
})

test('[PX68] a scout stays audible to acceptors that have promised, with a round that confirms no read', () => {
  const proposer = scouting()
  promise(proposer, 'n1')
  const message = { ballot: ballotOf(proposer), round: 0 }
  expect(sent(proposer.timer('tick'), 'confirm')).toMatchObject(
    ['n1', 'n2', 'n3'].map(node => ({ to: at(node, 'acceptor'), message })),
  )
  promise(proposer, 'n2')
  propose(proposer, [], [1])
  flush(proposer)
  const confirm = (round: number) =>
    ['n1', 'n2', 'n3'].flatMap(node =>
      sent(
        proposer.message(at(node, 'acceptor'), { type: 'confirmed', ...message, round, vouched: 0 }),
        'log.confirmed',
      ),
    )
  expect(confirm(0)).toEqual([])
  expect(confirm(2)).toHaveLength(1)
})

describe('[PX29] a lead that somebody asked for', () => {
  const ask = (proposer: Proposer, to: string) =>
    sent(proposer.message(learner, { type: 'handOver', to: nodeId(to) }), 'transfer')
  const confirm = (proposer: Proposer, round: number, ...nodes: string[]) => {
    const message = { type: 'confirmed', ballot: ballotOf(proposer), round, vouched: 0 } as const
    for (const node of nodes) proposer.message(at(node, 'acceptor'), message)
  }

  test('goes to a member that answers, and to no other', () => {
    const proposer = leading()
    expect(ask(proposer, 'n3')).toEqual([])
    confirm(proposer, 1, 'n1', 'n2')
    expect(ask(proposer, 'n2')).toMatchObject([{ to: at('n2', 'proposer'), message: { isAsked: true } }])
  })

  test.each([
    [true, []],
    [undefined, [at('n2', 'proposer')]],
  ])('does not go back to the preferred member; asked: %s', (isAsked, back) => {
    const config = groupOf(3, { handOverMs: 300 })
    const group = { ...config.group, preferred: nodeId('n2') }
    const proposer = aProposer({ round: 1 }, { config: { ...config, group } })
    const given = { type: 'transfer', ballot: ballot(3, 'n2'), ...(isAsked && { isAsked }) } as const
    proposer.message(at('n2', 'proposer'), given)
    preVoted(proposer, 'n1')
    promise(proposer, 'n1')
    promise(proposer, 'n2')
    const transfers = [1, 2, 3, 4, 5].flatMap(round => {
      confirm(proposer, round, 'n1', 'n2')
      return sent(proposer.timer('tick'), 'transfer')
    })
    expect(transfers.map(({ to }) => to)).toEqual(back)
  })

  test('stays where it is if its leader is asked to keep it', () => {
    const proposer = leading()
    expect(ask(proposer, 'n1')).toEqual([])
    expect(proposer.state).toMatchObject({ reason: 'asked', phase: { name: 'leading' } })
  })
})

test('[PX20] a proposer waits while its acceptor has no memory', () => {
  const proposer = aProposer({}, { amnesiac: true })
  proposer.timer('election')
  expect(proposer.state.phase.name).toBe('following')
  proposer.message(own, { type: 'voting' })
  proposer.timer('election')
  expect(proposer.state.phase.name).toBe('asking')
})

test('[PX20] a replica that starts again, alone, is told whether this member votes', () => {
  const proposer = aProposer({}, { amnesiac: true })
  const told = () => sent(proposer.message(learner, { type: 'replicaStarted' }), 'log.follow')
  expect(told()).toMatchObject([{ message: { votes: false } }])
  expect(sent(proposer.message(own, { type: 'voting' }), 'log.follow')).toMatchObject([
    { message: { votes: true } },
  ])
  expect(told()).toMatchObject([{ message: { votes: true } }])
})
