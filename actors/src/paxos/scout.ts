/**
 * Phase 1 (Paxos Made Simple §2.2; PMMC Fig. 5, the scout): opens a ballot, collects promises from a majority, and
 * takes over their accepted values. Differences from PMMC: reports come in pieces, start above the slots that we know
 * to be chosen, and say how far the promiser has compacted its log.
 */
import {
  type Address,
  linkTimeoutMs,
  type NodeId,
  type Now,
  nodeOf,
  type Outbox,
} from '@synod/runtime/protocol'
import { incarnationNumber } from '../replicated/incarnations.ts'
import { clusterVersionOf, encodeBatch } from '../replicated/machine-host.ts'
import { electionDiskMs } from '../replicated/slow-leader.ts'
import { compareBallots, maxBallot, type Pvalue, sameBallot } from './ballot.ts'
import { stepDown } from './following.ts'
import { beginLeading } from './leading.ts'
import type { ProposerMessage } from './messages.ts'
import type { CatchingUp, ProposerState, Scouting } from './proposer-state.ts'
import { toAcceptors, toOwnAcceptor } from './proposer-state.ts'
import { discardStaleVotes, isStaleVote } from './stale-votes.ts'

type Of<Type extends ProposerMessage['type']> = Extract<ProposerMessage, { type: Type }>

/** After this many ticks without progress, a scout starts again with a pre-vote. */
const scoutTicks = 10
/** [PX63] That time doubles with each scout that fails in a row, up to this factor. */
const maxBackoff = 16
/** The ticks that a catch-up may take, if nobody else takes the lead. */
const catchUpTicks = 100

/** `from`: the first slot that our own acceptor does not know to be chosen. */
export function startScout(state: ProposerState, from: number, out: Outbox): void {
  // The round is durable before any acceptor hears of it, so a ballot is never opened twice.
  state.round = Math.max(state.round, state.highest.round) + 1
  out.save('round', state.round)
  const ballot = { round: state.round, by: state.by }
  state.highest = maxBallot(state.highest, ballot)
  state.phase = { name: 'scouting', ballot, from, promises: new Map(), pvalues: new Map(), ticks: 0 }
  toAcceptors(state, { type: 'prepare', ballot, from }, out)
  out.cancelTimer('election')
  out.setTimer('tick', state.place.tuning.heartbeatMs)
}

export function onScoutTick(state: ProposerState, phase: Scouting, out: Outbox): void {
  phase.ticks++
  const { others, tuning } = state.place
  // [PX51] A promise may still be in transit.
  const isDelayed = others.some(({ node }) => phase.ticks * tuning.heartbeatMs < linkTimeoutMs(out, node))
  const maxTicks = scoutTicks * (state.scoutBackoff ?? 1) + electionDiskMs(out) / tuning.heartbeatMs
  if (phase.ticks > maxTicks && !isDelayed) {
    state.scoutBackoff = Math.min(2 * (state.scoutBackoff ?? 1), maxBackoff)
    stepDown(state, { why: 'no majority promised' }, out)
    return
  }
  // [PX68] Acceptors that hear nothing would admit a rival. A heartbeat would also announce us as the leader.
  toAcceptors(state, { type: 'confirm', ballot: phase.ballot, round: 0 }, out)
  for (const { node, acceptor } of state.place.members) {
    const promised = phase.promises.get(node)
    if (promised !== undefined && promised.next === undefined) continue
    out.send(acceptor, { type: 'prepare', ballot: phase.ballot, from: promised?.next ?? phase.from })
  }
  out.setTimer('tick', state.place.tuning.heartbeatMs)
}

export function onPromise(
  state: ProposerState,
  from: Address,
  message: Of<'promise'>,
  now: Now,
  out: Outbox,
): void {
  const { phase } = state
  if (phase.name !== 'scouting' || !sameBallot(message.ballot, phase.ballot)) return
  discardStaleVotes(state, message.lives)
  const node = nodeOf(from)
  const life = incarnationNumber(message.incarnation)
  const before = phase.promises.get(node)
  const expected = before === undefined ? phase.from : before.next
  if (message.from !== expected || isStaleVote(state, node, life)) return
  phase.promises.set(node, { next: message.next, base: Math.max(before?.base ?? 0, message.base), life })
  for (const pvalue of message.pvalues) keepHigher(phase.pvalues, pvalue)
  if (message.next !== undefined) {
    phase.ticks = 0
    out.send(from, { type: 'prepare', ballot: phase.ballot, from: message.next })
    return
  }
  adoptWithMajority(state, phase, now, out)
}

/** PMMC: `pmax`, the value of the highest ballot for each slot. */
function keepHigher(pvalues: Map<number, Pvalue>, pvalue: Pvalue): void {
  const there = pvalues.get(pvalue.slot)
  if (there === undefined || compareBallots(pvalue.ballot, there.ballot) > 0) pvalues.set(pvalue.slot, pvalue)
}

function adoptWithMajority(state: ProposerState, phase: Scouting, now: Now, out: Outbox): void {
  let complete = 0
  let base = 0
  let node: NodeId | undefined
  for (const [promiser, promised] of phase.promises) {
    if (promised.next !== undefined || isStaleVote(state, promiser, promised.life)) continue
    complete++
    if (promised.base > base) [base, node] = [promised.base, promiser]
  }
  if (complete < state.place.majority) return
  if (base < phase.from) {
    lead(state, phase.ballot, phase.from - 1, phase.pvalues, now, out)
    return
  }
  // Compacted slots were chosen, but are not reported. No-ops there would overwrite them (PX11).
  state.phase = { name: 'catchingUp', ballot: phase.ballot, base, pvalues: phase.pvalues, ticks: 0 }
  if (node !== undefined) toOwnAcceptor(state, { type: 'catchUp', node, slot: base }, out)
}

/** Asks our own acceptor again how far its log is. */
export function onCatchUpTick(state: ProposerState, phase: CatchingUp, out: Outbox): void {
  phase.ticks++
  if (phase.ticks > catchUpTicks) {
    stepDown(state, { why: 'could not catch up' }, out)
    return
  }
  state.campaign++
  toOwnAcceptor(state, { type: 'preVote', campaign: state.campaign }, out)
  out.setTimer('tick', state.place.tuning.heartbeatMs)
}

export function onCaughtUp(
  state: ProposerState,
  phase: CatchingUp,
  vouched: number,
  now: Now,
  out: Outbox,
): void {
  if (vouched >= phase.base) lead(state, phase.ballot, vouched, phase.pvalues, now, out)
}

/**
 * A majority has promised. Proposes the accepted values above `chosen` again, no-ops in the gaps, and a no-op of our
 * own.
 */
function lead(
  state: ProposerState,
  ballot: Scouting['ballot'],
  chosen: number,
  pvalues: ReadonlyMap<number, Pvalue>,
  now: Now,
  out: Outbox,
): void {
  if (state.scoutBackoff !== undefined) state.scoutBackoff = 1
  const noOp = encodeBatch({ timeMs: 0, wallMs: now.wallMs, commands: [], rules: clusterVersionOf(out) })
  let last = chosen
  for (const slot of pvalues.keys()) if (slot > last) last = slot
  const inherited: Uint8Array[] = []
  for (let slot = chosen + 1; slot <= last; slot++) inherited.push(pvalues.get(slot)?.value ?? noOp)
  inherited.push(noOp)
  beginLeading(state, ballot, chosen, inherited, now, out)
}
