/**
 * The acceptor: the fault-tolerant memory of Paxos (Paxos Made Simple §2.2; PMMC §2 and Fig. 4). It promises ballots,
 * accepts values, and keeps the log of its member. The host makes everything durable before an answer leaves.
 */
import { type ActorType, assert, type Event, type Outbox, unreachable } from '@synod/runtime/protocol'
import { abstain, abstainsFrom } from '../replicated/abstention.ts'
import { recordFlushed } from '../replicated/log-backpressure.ts'
import { isEvicted } from '../replicated/log-eviction.ts'
import {
  claimChosen,
  handOverHeld,
  lookFor,
  onCatchUpTimer,
  onCompacted,
  onFetch,
  onFetched,
  onReadLog,
  onReplay,
} from './acceptor-log.ts'
import { askForRecovery, onRecover, onRecovery, startRecovery } from './acceptor-recovery.ts'
import { type AcceptorState, endAcceptor, startAcceptor, toProposer, toReplica } from './acceptor-state.ts'
import {
  onAccept,
  onConfirm,
  onEndorse,
  onHeartbeat,
  onPeer,
  onPrepare,
  onPreVote,
} from './acceptor-voting.ts'
import { compareBallots, printBallot } from './ballot.ts'
import type { PaxosConfig } from './config.ts'
import type { AcceptorMessage } from './messages.ts'
import { onFlushed, onLeaseTimer, resumeTrim } from './retention.ts'

export const acceptor: ActorType<AcceptorState, AcceptorMessage, PaxosConfig> = {
  type: 'acceptor',
  observesPeers: true,
  mailboxLimit: 50_000,

  start(start, rows, out) {
    const state = startAcceptor(start, rows)
    if (state.hasEnded) return state
    toReplica(state, { type: 'log.started' }, out)
    if (!state.votes) startRecovery(state, out)
    return state
  },

  receive(state, event, out) {
    if (state.hasEnded || abstainsFrom(state, event, state.place.node)) return undefined
    switch (event.kind) {
      case 'message':
        return receiveMessage(state, event, out)
      case 'timer':
        if (event.name === 'held') return handOverHeld(state, out)
        if (event.name === 'recover') return askForRecovery(state, out)
        if (event.name === 'catchUp') return onCatchUpTimer(state, out)
        if (event.name === 'trim') return resumeTrim(state, out)
        return onLeaseTimer(state, event.name, out)
      case 'peer':
        return onPeer(state, event.node, event.reachable)
      case 'request':
        return out.reply(event.request, { error: 'an acceptor answers no requests' })
      default:
        return unreachable(event)
    }
  },

  urgent: message => message.type === 'heartbeat',

  // [PX60] A crash of this acceptor cannot make these messages false, so they do not wait for its disk.
  bypassesGate: ({ type }: { type: string }) =>
    type === 'log.decided' || type === 'confirmed' || type === 'endorsed' || type === 'heard',

  readsRows(state, event) {
    if (!isEvicted(state)) return false
    if (event.kind !== 'message') return event.kind === 'timer' && state.pendingTrim !== undefined
    const { message } = event
    if (message.type === 'accept') return isEvicted(state, message.slot)
    return message.type === 'flushed' || ('from' in message && isEvicted(state, message.from))
  },

  check(state) {
    assert(state.base <= state.vouched, 'PX10: compacted slots are known to be chosen')
    assert(state.top >= state.base, 'the log ends above its base')
    for (let slot = state.top; slot > Math.max(state.base, state.top - 8); slot--) {
      const entry = state.log.get(slot)
      if (entry === undefined) continue
      assert(compareBallots(entry.ballot, state.promise) <= 0, 'PX3: nothing is accepted above the promise')
    }
    const first = Math.max(state.base, state.eviction.slot) + 1
    assert(state.vouched < first || state.log.has(first), 'PX9: the log holds every vouched slot')
    assert(state.vouched < first || state.log.has(state.vouched), 'PX9: the log holds every vouched slot')
  },

  describe(state) {
    return {
      promise: printBallot(state.promise),
      base: state.base,
      vouched: state.vouched,
      top: state.top,
      logSlots: state.log.size + Math.max(0, state.eviction.slot - state.base),
      logBytes: state.logBytes,
      claimed: state.claim.chosen,
      leader: state.leader ?? null,
      votes: state.votes,
      lives: state.lives,
      catchingUpTo: state.catchUp?.slot ?? null,
      recovering: state.recovery === undefined ? null : [...state.recovery.answers.keys()].sort(),
    }
  },
}

function receiveMessage(
  state: AcceptorState,
  { from, message, now }: Extract<Event<AcceptorMessage>, { kind: 'message' }>,
  out: Outbox,
): void {
  switch (message.type) {
    case 'accept':
      onAccept(state, from, message, now, out)
      return
    case 'chosen':
      claimChosen(state, message.ballot, message.chosen, out)
      return
    case 'heartbeat':
      onHeartbeat(state, from, message, now, out)
      return
    case 'confirm':
      onConfirm(state, from, message, now, out)
      return
    case 'endorse':
      onEndorse(state, from, message, out)
      return
    case 'prepare':
      onPrepare(state, from, message, now, out)
      return
    case 'preVote':
      onPreVote(state, from, message, now, out)
      return
    case 'fetch':
      onFetch(state, from, message, out)
      return
    case 'fetched':
      onFetched(state, from, message, out)
      return
    case 'compacted':
      onCompacted(state, from, message.base, out)
      return
    case 'catchUp':
      if (message.slot > state.vouched) lookFor(state, message.slot, out, message.node)
      return
    case 'replay':
      onReplay(state, message, out)
      return
    case 'abstain':
      abstain(state, message.durationMs, out)
      return
    case 'flushed':
      recordFlushed(state, message.slot, message.retention)
      onFlushed(state, message.slot, out)
      return
    case 'readLog':
      onReadLog(state, message, out)
      return
    case 'begin':
      return
    case 'end':
      endAcceptor(state, out)
      return
    case 'doYouVote':
      if (state.votes) toProposer(state, { type: 'voting' }, out)
      return
    case 'recover':
      onRecover(state, from, message, out)
      return
    case 'recovery':
      onRecovery(state, from, message, out)
      return
    default:
      unreachable(message)
      return
  }
}
