/**
 * The proposer: PMMC's leader (§2 and Fig. 6), with its scouts and commanders as phases. One of a group's proposers
 * leads for a long time; the others wait until it falls silent.
 */
import { type ActorType, assert, type Event, type Outbox, unreachable } from '@synod/runtime/protocol'
import { abstain, abstainsFrom } from '../replicated/abstention.ts'
import { printBallot } from './ballot.ts'
import { collectTimer, onAccepted, onCollectTimer, onFlush, onPropose } from './commander.ts'
import type { PaxosConfig } from './config.ts'
import {
  endElections,
  onElectionTimer,
  onHeard,
  onPeer,
  onPreempted,
  onPreVoted,
  onTransfer,
  onVoting,
  startElections,
} from './election.ts'
import { announceChosen, beat, endIdleness, onHandOver, onLeaderTick } from './leading.ts'
import type { ProposerMessage } from './messages.ts'
import { endSide, type ProposerState, startProposer, tellWhoLeads, toOwnAcceptor } from './proposer-state.ts'
import { hedgeTimer, onConfirmed, onHedgeTimer } from './reads.ts'
import { onCatchUpTick, onCaughtUp, onPromise, onScoutTick } from './scout.ts'
import { onSparesTimer, sparesTimer } from './thrifty-quorum.ts'

export const proposer: ActorType<ProposerState, ProposerMessage, PaxosConfig> = {
  type: 'proposer',
  observesPeers: true,
  mailboxLimit: 50_000,

  start(start, rows, out) {
    const state = startProposer(start, rows)
    if (state.hasEnded) return state
    startElections(state, out)
    tellWhoLeads(state, out)
    return state
  },

  receive(state, event, out) {
    if (state.hasEnded || abstainsFrom(state, event, state.place.node)) return undefined
    switch (event.kind) {
      case 'message':
        return receiveMessage(state, event, out)
      case 'timer':
        return onTimer(state, event, out)
      case 'peer':
        return onPeer(state, event, out)
      case 'request':
        return out.reply(event.request, { error: 'a proposer answers no requests' })
      default:
        return unreachable(event)
    }
  },

  urgent: message => message.type === 'heard' || message.type === 'preempted',

  check(state) {
    const { phase, place } = state
    if (phase.name !== 'leading') return
    assert(phase.ballot.round <= state.round, 'PX1: a ballot is durable before it is used')
    assert(
      phase.nextSlot - 1 - phase.chosen <= place.tuning.window,
      'PX7: the window bounds the slots in flight',
    )
    assert(!phase.commanders.has(phase.chosen), 'PX9: chosen slots are settled')
    assert(!phase.commanders.get(phase.chosen + 1)?.isChosen, 'PX9: the chosen index has advanced')
  },

  describe(state) {
    const { phase } = state
    return {
      phase: phase.name,
      round: state.round,
      leader: state.leader ?? null,
      leaderBallot: printBallot(state.leaderBallot),
      highest: printBallot(state.highest),
      votes: state.votes,
      ...(phase.name === 'leading' && {
        ballot: printBallot(phase.ballot),
        chosen: phase.chosen,
        nextSlot: phase.nextSlot,
        ownSlot: phase.ownSlot,
        inFlight: phase.nextSlot - 1 - phase.chosen,
        waiting: phase.waiting.length,
        readRounds: phase.reads.length + phase.endorsedReads.length,
      }),
      ...(phase.name === 'scouting' && {
        ballot: printBallot(phase.ballot),
        from: phase.from,
        promises: [...phase.promises.keys()].sort(),
      }),
    }
  },
}

function receiveMessage(
  state: ProposerState,
  { from, message, now }: Extract<Event<ProposerMessage>, { kind: 'message' }>,
  out: Outbox,
): void {
  switch (message.type) {
    case 'propose':
      onPropose(state, message, out)
      if (state.phase.name !== 'leading') return
      if (message.commands.length > 0) endIdleness(state, state.phase, now, out)
      if (message.announce) announceChosen(state, state.phase, message.announceTo, out)
      return
    case 'flush':
      onFlush(state, message, now, out)
      return
    case 'accepted':
      onAccepted(state, from, message, now, out)
      return
    case 'confirmed':
      onConfirmed(state, from, message, out)
      return
    case 'promise':
      onPromise(state, from, message, now, out)
      return
    case 'preempted':
      onPreempted(state, message.ballot, out)
      return
    case 'preVoted':
      if (
        state.phase.name === 'catchingUp' &&
        from === state.place.own.acceptor &&
        message.campaign === state.campaign
      )
        onCaughtUp(state, state.phase, message.vouched, now, out)
      else onPreVoted(state, from, message, out)
      return
    case 'heard':
      onHeard(state, message, now, out)
      return
    case 'transfer':
      onTransfer(state, message, out)
      return
    case 'handOver':
      if (message.abstainMs !== undefined) {
        abstain(state, message.abstainMs, out)
        toOwnAcceptor(state, { type: 'abstain', durationMs: message.abstainMs }, out)
      } else onHandOver(state, message, out)
      return
    case 'replicaStarted':
      endSide(state)
      tellWhoLeads(state, out)
      return
    case 'begin':
      // [RP19] No later slot will announce that the last one is chosen.
      if (state.phase.name === 'leading') beat(state, state.phase, out)
      return
    case 'end':
      endElections(state, out)
      return
    case 'voting':
      onVoting(state, out)
      return
    default:
      unreachable(message)
      return
  }
}

function onTimer(
  state: ProposerState,
  event: Extract<Event<ProposerMessage>, { kind: 'timer' }>,
  out: Outbox,
): void {
  const { phase } = state
  if (event.name === 'election') {
    onElectionTimer(state, out)
    return
  }
  if (event.name === collectTimer) {
    if (phase.name === 'leading') onCollectTimer(state, phase, event.now, out)
    return
  }
  if (event.name === hedgeTimer) {
    if (phase.name === 'leading') onHedgeTimer(state, phase, out)
    return
  }
  if (event.name === sparesTimer) {
    if (phase.name === 'leading') onSparesTimer(phase, out)
    return
  }
  switch (phase.name) {
    case 'scouting':
      onScoutTick(state, phase, out)
      return
    case 'catchingUp':
      onCatchUpTick(state, phase, out)
      return
    case 'leading':
      onLeaderTick(state, phase, event.now, out)
      return
    case 'following':
    case 'asking':
    case 'preVoting':
      return
    default:
      unreachable(phase)
      return
  }
}
