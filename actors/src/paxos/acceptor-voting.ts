/**
 * The acceptor's votes: phase 1b and phase 2b (Paxos Made Simple §2.2, PMMC Fig. 4), the answers that confirm a leader,
 * and the pre-vote.
 */

import {
  type Address,
  assert,
  linkTimeoutMs,
  type NodeId,
  type Now,
  nodeOf,
  type Outbox,
} from '@synod/runtime/protocol'
import type { Endorsed } from '../replicated/endorsement.ts'
import { claimChosen, handOverHeld, holdBack, vouch } from './acceptor-log.ts'
import {
  type AcceptorState,
  entryAt,
  pvaluesBetween,
  raisePromise,
  sameBytes,
  store,
  toProposer,
  voteOf,
} from './acceptor-state.ts'
import { type Ballot, compareBallots, printBallot } from './ballot.ts'
import type { AcceptorMessage, ProposerMessage } from './messages.ts'

type Of<Type extends AcceptorMessage['type']> = Extract<AcceptorMessage, { type: Type }>

function send(to: Address, message: ProposerMessage, out: Outbox, dedupKey?: string): void {
  out.send(to, message, dedupKey)
}

/** Refuses a ballot below the promise, and tells the sender. Otherwise the sender leads, or is about to. */
function refused(state: AcceptorState, from: Address, ballot: Ballot, now: Now, out: Outbox): boolean {
  if (compareBallots(ballot, state.promise) < 0) {
    send(from, { type: 'preempted', ballot: state.promise }, out)
    return true
  }
  state.leader = nodeOf(from)
  state.heardAt = now.monotonicMs
  return false
}

export function onPrepare(
  state: AcceptorState,
  from: Address,
  message: Of<'prepare'>,
  now: Now,
  out: Outbox,
): void {
  if (!state.votes || refused(state, from, message.ballot, now, out)) return
  raisePromise(state, message.ballot, out)
  const { pvalues, next } = pvaluesBetween(state, message.from, state.top, out)
  send(
    from,
    {
      type: 'promise',
      ballot: message.ballot,
      from: message.from,
      ...(next === undefined ? {} : { next }),
      base: state.base,
      pvalues,
      ...voteOf(state),
    },
    out,
    `${printBallot(message.ballot)} ${message.from}`,
  )
}

export function onAccept(
  state: AcceptorState,
  from: Address,
  message: Of<'accept'>,
  now: Now,
  out: Outbox,
): void {
  if (!state.votes || refused(state, from, message.ballot, now, out)) return
  const { ballot, slot, value } = message
  raisePromise(state, ballot, out)
  const { node, tuning } = state.place
  if (nodeOf(from) === node) handOverHeld(state, out)
  else if (tuning.lagMs > 0 || value.length >= tuning.voteFirstBytes) holdBack(state, out)
  claimChosen(state, ballot, message.chosen, out)
  if (slot > state.vouched) {
    const before = state.log.get(slot)
    assert(
      before === undefined || compareBallots(before.ballot, ballot) <= 0,
      'PX4: an accepted ballot never goes back',
    )
    store(state, slot, { ballot, value }, out)
    vouch(state, out)
  } else {
    assertChosen(state, slot, value, out)
  }
  send(from, { type: 'accepted', ballot, slot, ...voteOf(state) }, out)
}

/** Every later ballot proposes the chosen value, so nothing has to be written again. */
function assertChosen(state: AcceptorState, slot: number, value: Uint8Array, out: Outbox): void {
  const chosen = entryAt(state, slot, out)
  if (chosen !== undefined) assert(sameBytes(chosen.value, value), 'PX6: a chosen value is never replaced')
}

export function onHeartbeat(
  state: AcceptorState,
  from: Address,
  message: Of<'heartbeat'>,
  now: Now,
  out: Outbox,
): void {
  if (refused(state, from, message.ballot, now, out)) return
  claimChosen(state, message.ballot, message.chosen, out)
  const leader = nodeOf(from)
  if (leader !== state.place.node) toProposer(state, { type: 'heard', leader, ballot: message.ballot }, out)
  onConfirm(state, from, message, now, out)
}

/**
 * This acceptor has promised nothing above the sender's ballot at this moment. Any later leader needs promises from a
 * majority, which includes an acceptor that confirms here, and it gets this promise later. So nothing was chosen before
 * that the sender does not know (rule PX14).
 */
export function onConfirm(
  state: AcceptorState,
  from: Address,
  message: Of<'heartbeat'> | Of<'confirm'>,
  now: Now,
  out: Outbox,
): void {
  if (!state.votes || refused(state, from, message.ballot, now, out)) return
  const { ballot, round } = message
  const delays = out.delays?.recent
  send(from, { type: 'confirmed', ballot, round, vouched: state.vouched, ...(delays && { delays }) }, out)
}

/** The promise of a member that has lost its durable state may be too low until it has recovered (PX20, PX65). */
export function onEndorse(
  { votes, place, promise }: AcceptorState,
  from: Address,
  { tag }: Of<'endorse'>,
  out: Outbox,
): void {
  const endorsement = { voter: place.own.acceptor, promise }
  const response: Endorsed = votes ? { type: 'endorsed', tag, endorsement } : { type: 'endorsed', tag }
  out.send(from, response)
}

/**
 * A hint, not a vote: nothing is promised. It protects a working leader from a candidate that merely cannot hear it.
 */
export function onPreVote(
  state: AcceptorState,
  from: Address,
  message: Of<'preVote'>,
  now: Now,
  out: Outbox,
): void {
  if (!state.votes) return
  const { electionMinMs, candidateLagSlots } = state.place.tuning
  const { campaign, vouched = state.vouched } = message
  const behind = vouched < Math.max(state.base, state.vouched - candidateLagSlots)
  // [PX51] The leader's heartbeats may be queued behind data.
  const leaderIsHeard =
    now.monotonicMs - state.heardAt < Math.max(electionMinMs, linkTimeoutMs(out, state.leader))
  const granted = !behind && !leaderIsHeard
  send(from, { type: 'preVoted', campaign, granted, behind, vouched: state.vouched }, out)
}

/** The link to the leader broke, so a candidate need not wait for the time-out. */
export function onPeer(state: AcceptorState, node: NodeId, reachable: boolean): void {
  if (!reachable && node === state.leader) state.heardAt = Number.NEGATIVE_INFINITY
}
