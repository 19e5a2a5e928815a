/**
 * The amnesia rule (PX20 to PX23): an acceptor that lost its memory votes again only after it has adopted the memories
 * of the others. The vector of lives comes from Michael, Ports, Sharma, Szekeres: Recovering Shared Objects Without
 * Stable Storage (DISC 2017); the nonce from Viewstamped Replication Revisited §4.3.
 */
import { type Address, linkTimeoutMs, nodeOf, type Outbox } from '@synod/runtime/protocol'
import { incarnationNumber, mergeIncarnations } from '../replicated/incarnations.ts'
import { lookFor } from './acceptor-log.ts'
import {
  type AcceptorState,
  dropTo,
  type Entry,
  pvaluesBetween,
  raisePromise,
  store,
  toProposer,
  toReplica,
} from './acceptor-state.ts'
import { compareBallots, maxBallot, noBallot } from './ballot.ts'
import type { AcceptorMessage } from './messages.ts'

type Of<Type extends AcceptorMessage['type']> = Extract<AcceptorMessage, { type: Type }>

/** [PX41] Every other member responds, so the chosen part of a longer log would arrive several times. */
const maxInlineBytes = 32 << 10

/**
 * The number of answers needed. Every majority that this acceptor was ever part of must have another member among them.
 * A majority has q − 1 other members out of n − 1. Any n − q + 1 of those n − 1 include at least one of them.
 */
export function answersNeeded(members: number, majority: number): number {
  return members - majority + 1
}

export function startRecovery(state: AcceptorState, out: Outbox): void {
  const nonce = `${state.place.incarnation}/${Math.floor(out.random() * 2 ** 48).toString(36)}`
  state.recovery = { nonce, answers: new Map(), union: new Map(), waitedMs: new Map() }
  out.note('acceptor has lost its memory', { group: state.place.group })
  askForRecovery(state, out)
}

/** Repeated until enough members have answered completely. */
export function askForRecovery(state: AcceptorState, out: Outbox): void {
  const { recovery, place } = state
  if (recovery === undefined) return
  for (const other of place.others) {
    const answer = recovery.answers.get(other.node)
    if (answer !== undefined && answer.next === undefined) continue
    // [PX50] The response may still be in transit.
    const waitedMs = (recovery.waitedMs.get(other.node) ?? Infinity) + place.tuning.retryMs
    if (waitedMs < linkTimeoutMs(out, other.node)) recovery.waitedMs.set(other.node, waitedMs)
    else ask(state, recovery.nonce, other.acceptor, answer?.next ?? 0, out)
  }
  finishRecovery(state, out)
  out.setTimer('recover', place.tuning.retryMs)
}

function ask(state: AcceptorState, nonce: string, to: Address, from: number, out: Outbox): void {
  const message: AcceptorMessage = { type: 'recover', nonce, incarnation: state.place.incarnation, from }
  out.send(to, message)
  state.recovery?.waitedMs.set(nodeOf(to), 0)
}

/** The new life of the sender is durable before the answer leaves. From then on, our votes report it (PX22). */
export function onRecover(state: AcceptorState, from: Address, message: Of<'recover'>, out: Outbox): void {
  if (!state.votes) return
  const lives = mergeIncarnations(state.lives, { [nodeOf(from)]: incarnationNumber(message.incarnation) })
  if (lives !== state.lives) {
    state.lives = lives
    out.save('lives', lives)
  }
  // [PX41] A long log is reported as compacted, because the recovering acceptor holds all responses in memory.
  const isLong = state.logBytes > maxInlineBytes || state.eviction.slot > state.base
  const base = isLong ? state.vouched : state.base
  const { pvalues, next } = pvaluesBetween(state, Math.max(message.from, base + 1), state.top, out)
  const answer: AcceptorMessage = {
    type: 'recovery',
    nonce: message.nonce,
    from: message.from,
    ...(next === undefined ? {} : { next }),
    promise: state.promise,
    base,
    ...(isLong && { logBase: state.base }),
    pvalues,
    lives: state.lives,
  }
  out.send(from, answer, `${message.nonce} ${message.from}`)
}

export function onRecovery(state: AcceptorState, from: Address, message: Of<'recovery'>, out: Outbox): void {
  const { recovery } = state
  if (recovery === undefined || message.nonce !== recovery.nonce) return
  const before = recovery.answers.get(nodeOf(from))
  const expected = before === undefined ? 0 : before.next
  if (message.from !== expected) return
  recovery.answers.set(nodeOf(from), {
    next: message.next,
    base: Math.max(before?.base ?? 0, message.base),
    logBase: message.logBase ?? message.base,
    promise: maxBallot(before?.promise ?? noBallot, message.promise),
    lives: message.lives,
  })
  for (const { slot, ballot, value } of message.pvalues) keepHigher(recovery.union, slot, { ballot, value })
  if (message.next !== undefined) ask(state, recovery.nonce, from, message.next, out)
  finishRecovery(state, out)
}

function keepHigher(union: Map<number, Entry>, slot: number, entry: Entry): void {
  const there = union.get(slot)
  if (there === undefined || compareBallots(entry.ballot, there.ballot) > 0) union.set(slot, entry)
}

/** Adopts everything in one turn, so that a crash leaves either nothing of it or all of it. */
function finishRecovery(state: AcceptorState, out: Outbox): void {
  const { recovery, place } = state
  if (recovery === undefined) return
  const complete = [...recovery.answers].filter(([, answer]) => answer.next === undefined)
  if (complete.length < answersNeeded(place.members.length, place.majority)) return
  let base = 0
  let node = complete[0]?.[0]
  for (const [other, answer] of complete) {
    if (answer.base > base) [base, node] = [answer.base, other]
  }
  if (base > state.vouched) {
    // The union has no slots up to `base`, so they must first be fetched, or arrive as a snapshot.
    const source = complete.find(([, answer]) => answer.base === base && answer.logBase < base)
    if (source !== undefined) lookFor(state, base, out, source[0])
    else toReplica(state, { type: 'log.needSnapshot', node, slot: base }, out)
    return
  }
  // Include incomplete answers, because the values reported so far are in the union.
  for (const answer of recovery.answers.values()) {
    raisePromise(state, answer.promise, out)
    state.lives = mergeIncarnations(state.lives, answer.lives)
  }
  adoptUnion(state, recovery.union, out)
  out.save('lives', state.lives)
  out.save('recovered', place.incarnation)
  state.votes = true
  state.recovery = undefined
  out.cancelTimer('recover')
  out.note('acceptor has recovered', { group: place.group, slots: state.top - state.base })
  toProposer(state, { type: 'voting' }, out)
}

function adoptUnion(state: AcceptorState, union: ReadonlyMap<number, Entry>, out: Outbox): void {
  for (const [slot, entry] of union) {
    if (slot <= state.vouched) continue
    const there = state.log.get(slot)
    if (there === undefined || compareBallots(entry.ballot, there.ballot) > 0) store(state, slot, entry, out)
  }
  dropTo(state, state.base, out)
}
