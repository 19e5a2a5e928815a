/**
 * Phase 2 (Paxos Made Simple §2.2; PMMC Fig. 5 and 6, commanders and leader): proposes values in slots and counts
 * votes. The number of slots in flight is bounded. The commands of one turn form one slot.
 */
import { type Address, type Now, nodeOf, type Outbox } from '@synod/runtime/protocol'
import { nextValue } from '../replicated/batching.ts'
import { incarnationNumber } from '../replicated/incarnations.ts'
import { clusterVersionOf } from '../replicated/machine-host.ts'
import { sameBallot } from './ballot.ts'
import type { ProposerMessage } from './messages.ts'
import {
  type Commander,
  type Leading,
  type ProposerState,
  toOwnAcceptor,
  toReplica,
} from './proposer-state.ts'
import { isEndorsed, startReadRound } from './reads.ts'
import { discardStaleVotes, isStaleVote } from './stale-votes.ts'
import { awaitQuorum, recordQuorum, sendToQuorum } from './thrifty-quorum.ts'

type Of<Type extends ProposerMessage['type']> = Extract<ProposerMessage, { type: Type }>

/**
 * Ticks before an unanswered slot is sent again. Doubled each time, because more messages do not help a slow member.
 */
const firstResendTicks = 2

export const collectTimer = 'collect'

/** The commands of one turn go into one slot. The flush message returns to this actor until no more commands arrive. */
export function onPropose(state: ProposerState, message: Of<'propose'>, out: Outbox): void {
  const { phase } = state
  // [PX23] The replica may not know yet that the lead was lost and regained. It then proposes for the earlier leader
  // side.
  if (phase.name !== 'leading' || message.term !== phase.term) return
  if (message.side !== phase.side) {
    phase.side = message.side
    phase.tokens = []
    phase.endorsedTokens = []
  }
  for (const command of message.commands) phase.waiting.push(command)
  phase.timeMs = message.timeMs
  for (const token of message.tokens) phase.tokens.push(token)
  if (message.endorsed !== undefined) {
    for (const [token, endorsement] of message.endorsed) {
      if (isEndorsed(state, phase, endorsement)) phase.endorsedTokens.push(token)
      else phase.tokens.push(token)
    }
  }
  phase.asked++
  if (phase.flushing) return
  phase.flushing = true
  sendFlush(state, phase, out)
}

function sendFlush(state: ProposerState, phase: Leading, out: Outbox): void {
  const message: ProposerMessage = { type: 'flush', seen: phase.asked }
  out.send(state.place.own.proposer, message)
}

export function onFlush(state: ProposerState, message: Of<'flush'>, now: Now, out: Outbox): void {
  const { phase } = state
  if (phase.name !== 'leading' || !phase.flushing) return
  const { batchCommands } = state.place.tuning
  if (message.seen !== phase.asked && phase.waiting.length < batchCommands) {
    sendFlush(state, phase, out)
    return
  }
  phase.flushing = false
  startReadRound(state, phase, out)
  fillWindow(state, phase, now, out)
}

export function fillWindow(state: ProposerState, phase: Leading, now: Now, out: Outbox): void {
  const { window, windowBytes } = state.place.tuning
  const last = phase.chosen + window
  while (phase.nextSlot <= last && phase.bytesInFlight < windowBytes) {
    const value = phase.inherited.pop() ?? nextBatch(state, phase, now, out)
    if (value === undefined) return
    const slot = phase.nextSlot++
    phase.bytesInFlight += value.length
    phase.commanders.set(slot, newCommander(value, phase.ticks))
    const accept = { type: 'accept', ballot: phase.ballot, slot, value, chosen: phase.chosen } as const
    sendToQuorum(state, phase, accept, out)
  }
}

function newCommander(value: Uint8Array, tick: number): Commander {
  const resendTicks = firstResendTicks
  return {
    value,
    votes: new Map(),
    isChosen: false,
    sentTick: tick,
    resendTick: tick + resendTicks,
    resendTicks,
  }
}

function nextBatch(state: ProposerState, phase: Leading, now: Now, out: Outbox): Uint8Array | undefined {
  if (phase.flushing || phase.ticks < phase.heldUntilTick) return undefined
  const { tuning } = state.place
  if (phase.isCollecting && phase.waiting.length < tuning.batchCommands) return undefined
  const { side } = phase
  const waited = phase.waiting.length
  const value = nextValue(
    phase,
    { wallMs: now.wallMs, rules: clusterVersionOf(out) },
    tuning,
    (command, why) => toReplica(state, { type: 'log.refused', side, command, why }, out),
  )
  const { collectMs = 0 } = tuning
  phase.isCollecting = collectMs > 0 && value !== undefined && waited > 1 && phase.waiting.length === 0
  if (phase.isCollecting) out.setTimer(collectTimer, collectMs)
  return value
}

/** [PX64] Ends the wait for more commands to fill the next slot. */
export function onCollectTimer(state: ProposerState, phase: Leading, now: Now, out: Outbox): void {
  phase.isCollecting = false
  fillWindow(state, phase, now, out)
}

export function onAccepted(
  state: ProposerState,
  from: Address,
  message: Of<'accepted'>,
  now: Now,
  out: Outbox,
): void {
  const { phase } = state
  if (phase.name !== 'leading' || !sameBallot(message.ballot, phase.ballot)) return
  if (message.lives !== undefined) discardStaleVotes(state, message.lives)
  const commander = phase.commanders.get(message.slot)
  const node = nodeOf(from)
  const life = incarnationNumber(message.incarnation)
  if (commander === undefined || isStaleVote(state, node, life)) return
  commander.votes.set(node, life)
  if (commander.isChosen || commander.votes.size < state.place.majority) return
  commander.isChosen = true
  recordQuorum(state, phase, voter => commander.votes.has(voter), out)
  if (message.slot === phase.chosen + 1) advance(state, phase, now, out)
}

function advance(state: ProposerState, phase: Leading, now: Now, out: Outbox): void {
  for (;;) {
    const commander = phase.commanders.get(phase.chosen + 1)
    if (commander === undefined || !commander.isChosen) break
    phase.commanders.delete(++phase.chosen)
    phase.bytesInFlight -= commander.value.length
  }
  toOwnAcceptor(state, { type: 'chosen', ballot: phase.ballot, chosen: phase.chosen }, out)
  awaitQuorum(state, phase, out)
  if (phase.isCollecting && phase.commanders.size === 0) {
    phase.isCollecting = false
    out.cancelTimer(collectTimer)
  }
  fillWindow(state, phase, now, out)
}
