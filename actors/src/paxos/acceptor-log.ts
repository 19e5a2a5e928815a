/**
 * The chosen prefix of an acceptor's log. The acceptor vouches for its slots and hands them to the replica beside it.
 * It fetches missing slots from other acceptors.
 *
 * In PMMC, leaders send decisions to every replica. Here a leader only says up to which slot everything is chosen. An
 * acceptor that accepted a slot at the leader's own ballot knows the rest (rule PX9). So a value crosses each link once
 * and is stored once.
 */
import { type Address, assert, linkTimeoutMs, nodeOf, type Outbox } from '@synod/runtime/protocol'
import { pausesFetching, recordFetched } from '../replicated/log-backpressure.ts'
import { replayChunk } from '../replicated/log-storage.ts'
import {
  type AcceptorState,
  dropTo,
  pvaluesBetween,
  raisePromise,
  sameBytes,
  store,
  toReplica,
} from './acceptor-state.ts'
import { type Ballot, compareBallots, type Pvalue, printBallot, sameBallot } from './ballot.ts'
import type { AcceptorMessage } from './messages.ts'
import { releaseLease, renewLease } from './retention.ts'

type Of<Type extends AcceptorMessage['type']> = Extract<AcceptorMessage, { type: Type }>

/** The leader of `ballot` says that all slots up to `chosen` are chosen. */
export function claimChosen(state: AcceptorState, ballot: Ballot, chosen: number, out: Outbox): void {
  const order = compareBallots(ballot, state.claim.ballot)
  if (order < 0 || (order === 0 && chosen <= state.claim.chosen)) return
  state.claim = { ballot, chosen }
  vouch(state, out)
  if (state.vouched < chosen) lookFor(state, chosen, out)
}

/**
 * The leader of a ballot proposes one value per slot. If it proposed a value in a chosen slot, this is the chosen value
 * (rule PX9). So a value that was accepted at its ballot, in a slot that it says is chosen, is the chosen one.
 */
export function vouch(state: AcceptorState, out: Outbox): void {
  const { ballot, chosen } = state.claim
  const before = state.vouched
  while (state.vouched < chosen) {
    const entry = state.log.get(state.vouched + 1)
    if (entry === undefined || !sameBallot(entry.ballot, ballot)) break
    state.vouched++
  }
  if (state.vouched > before) vouchedMore(state, out)
}

function vouchedMore(state: AcceptorState, out: Outbox): void {
  const { catchUp } = state
  if (catchUp !== undefined && state.vouched >= catchUp.slot) {
    state.catchUp = undefined
    out.cancelTimer('catchUp')
  }
  handOver(state, out)
}

/** [PX31] The replica gets nothing before the next turn, because the messages of this one leave only at its end. */
export function holdBack(state: AcceptorState, out: Outbox): void {
  if (!state.holdsBack) out.setTimer('held', state.place.tuning.lagMs)
  state.holdsBack = true
}

/** The time is over, or this member leads now. */
export function handOverHeld(state: AcceptorState, out: Outbox): void {
  if (!state.holdsBack) return
  state.holdsBack = false
  handOver(state, out)
}

function handOver(state: AcceptorState, out: Outbox): void {
  if (state.handed === undefined || state.handed >= state.vouched) return
  const { tuning } = state.place
  const isBehind = state.vouched - state.handed > tuning.window
  if (state.holdsBack && !isBehind) return
  const from = state.handed + 1
  const { pvalues, next } = pvaluesBetween(state, from, state.vouched, out, isBehind ? replayChunk : tuning)
  assert(pvalues[0]?.slot === from, 'PX9: the log holds every vouched slot')
  const more = next !== undefined
  state.handed = more ? undefined : state.vouched
  const chosen = Math.max(state.claim.chosen, state.vouched)
  toReplica(
    state,
    { type: 'log.decided', from, values: pvalues.map(pvalue => pvalue.value), more, chosen },
    out,
  )
}

export function onReplay(state: AcceptorState, message: Of<'replay'>, out: Outbox): void {
  if (message.from <= state.base) {
    toReplica(state, { type: 'log.needSnapshot', node: state.leader, slot: state.base }, out)
    return
  }
  // After a restart, the replica may have applied slots that this log does not vouch for yet, without flushing them.
  // Keep these slots (PX10).
  if (message.flushed > state.vouched) installed(state, message.flushed, out)
  state.handed = Math.min(message.from - 1, state.vouched)
  handOver(state, out)
}

/** Others know a slot to be chosen that is missing here, or that is here with another ballot. */
export function lookFor(state: AcceptorState, slot: number, out: Outbox, node = state.leader): void {
  const { catchUp } = state
  if (catchUp !== undefined) {
    if (slot > catchUp.slot) state.catchUp = { ...catchUp, slot }
    return
  }
  state.catchUp = { slot, node, tries: 0, vouched: state.vouched }
  // Wait a moment: the missing messages may only be late.
  out.setTimer('catchUp', state.place.tuning.retryMs / 4)
}

export function onCatchUpTimer(state: AcceptorState, out: Outbox): void {
  const { catchUp, place } = state
  if (catchUp === undefined) return
  const intervalMs = catchUp.tries === 0 ? place.tuning.retryMs / 4 : place.tuning.retryMs
  out.setTimer('catchUp', intervalMs)
  if (state.vouched > catchUp.vouched) {
    // Slots arrive without fetching: the missing messages were only late.
    state.catchUp = { ...catchUp, vouched: state.vouched }
    return
  }
  if (pausesFetching(state, intervalMs)) return
  const { pending } = catchUp
  if (pending !== undefined && pending.waitedMs < linkTimeoutMs(out, pending.node)) {
    state.catchUp = { ...catchUp, pending: { ...pending, waitedMs: pending.waitedMs + intervalMs } }
    return
  }
  // Every second time ask another member, each in turn, because the sender of the last piece may have no more.
  const turn = place.others[Math.floor(catchUp.tries / 2) % Math.max(1, place.others.length)]
  const said = place.others.find(other => other.node === catchUp.node)
  const target = catchUp.tries % 2 === 0 ? (said ?? turn) : turn
  state.catchUp = { ...catchUp, tries: catchUp.tries + 1 }
  if (target !== undefined) fetchFrom(state, target.acceptor, out)
}

function fetchFrom(state: AcceptorState, target: Address, out: Outbox): void {
  const message: AcceptorMessage = { type: 'fetch', from: state.vouched + 1 }
  out.send(target, message)
  if (state.catchUp !== undefined)
    state.catchUp = { ...state.catchUp, pending: { node: nodeOf(target), waitedMs: 0 } }
}

function endPending(state: AcceptorState, from: Address): void {
  if (state.catchUp?.pending?.node === nodeOf(from)) state.catchUp = { ...state.catchUp, pending: undefined }
}

/** Sends only slots that this acceptor vouches for: chosen values, whatever else it may have accepted. */
export function onFetch(state: AcceptorState, from: Address, message: Of<'fetch'>, out: Outbox): void {
  if (!state.votes) return
  const { base, vouched } = state
  if (message.from <= base) {
    renewLease(state, nodeOf(from), message.from, out)
    out.send(from, { type: 'compacted', base } satisfies AcceptorMessage)
    return
  }
  const { pvalues, next } = pvaluesBetween(state, message.from, vouched, out)
  if (next === undefined) releaseLease(state, nodeOf(from), out)
  else renewLease(state, nodeOf(from), message.from, out)
  out.send(
    from,
    { type: 'fetched', from: message.from, pvalues, vouched } satisfies AcceptorMessage,
    message.from,
  )
}

export function onFetched(state: AcceptorState, from: Address, message: Of<'fetched'>, out: Outbox): void {
  const before = state.vouched
  if (message.from > before) endPending(state, from)
  for (const pvalue of message.pvalues) {
    if (pvalue.slot === state.vouched + 1) learnChosen(state, pvalue, out)
  }
  if (state.vouched === before) return
  recordFetched(state, state.vouched, message.pvalues)
  vouch(state, out)
  vouchedMore(state, out)
  if (state.catchUp === undefined) return
  state.catchUp = { ...state.catchUp, node: nodeOf(from), tries: 0, vouched: state.vouched, hasSource: true }
  if (state.vouched < message.vouched && !pausesFetching(state)) {
    fetchFrom(state, from, out)
    out.setTimer('catchUp', state.place.tuning.retryMs)
  }
}

/**
 * Stores a chosen value as if it had been accepted at the ballot under which it was chosen. This is safe, because every
 * higher ballot proposes this value, and the promise is raised to that ballot first.
 */
function learnChosen(state: AcceptorState, { slot, ballot, value }: Pvalue, out: Outbox): void {
  const before = state.log.get(slot)
  state.vouched = slot
  if (before !== undefined && compareBallots(before.ballot, ballot) >= 0) {
    assert(sameBytes(before.value, value), 'PX6: above a chosen ballot only the chosen value is accepted')
    return
  }
  raisePromise(state, ballot, out)
  store(state, slot, { ballot, value }, out)
}

/** [PX35] Requests without progress after which the source of a catch-up counts as lost. */
const maxSourceTries = 10

export function onCompacted(state: AcceptorState, from: Address, base: number, out: Outbox): void {
  if (base <= state.vouched) return
  endPending(state, from)
  const { catchUp } = state
  if (catchUp?.hasSource && catchUp.node !== nodeOf(from) && catchUp.tries < maxSourceTries) return
  toReplica(state, { type: 'log.needSnapshot', node: nodeOf(from), slot: base }, out)
}

/** The replica has installed a snapshot at `slot`. The log no longer needs the slots up to there. */
function installed(state: AcceptorState, slot: number, out: Outbox): void {
  if (slot <= state.vouched) return
  state.vouched = slot
  state.handed = undefined
  if (state.catchUp?.node !== undefined) state.catchUp = { ...state.catchUp, tries: 0, hasSource: true }
  dropTo(state, slot, out)
  vouch(state, out)
  vouchedMore(state, out)
}

export function onReadLog(state: AcceptorState, message: Of<'readLog'>, out: Outbox): void {
  const { pvalues } = pvaluesBetween(state, message.from, message.to, out)
  const { base, vouched } = state
  const slots = pvalues.map(({ slot, ballot, value }) => ({ slot, term: printBallot(ballot), value }))
  toReplica(state, { type: 'log.read', request: message.request, base, chosen: vouched, slots }, out)
}
