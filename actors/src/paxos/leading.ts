/**
 * The work of the leader (PMMC Fig. 6): takes over, sends heartbeats, and repeats unanswered messages. It steps down
 * when no majority answers, and hands over to the preferred member, or to the one that somebody asked for.
 */
import {
  alignedDelayMs,
  ChurnMap,
  type DelayCause,
  linkTimeoutMs,
  type NodeId,
  type Now,
  type Outbox,
} from '@synod/runtime/protocol'
import { isSlowerThanLeader, successorOfSlowLeader } from '../replicated/slow-leader.ts'
import { type Ballot, printBallot } from './ballot.ts'
import { fillWindow } from './commander.ts'
import { stepDown } from './following.ts'
import type { AcceptorMessage, ProposerMessage } from './messages.ts'
import { type Leading, type ProposerState, tellWhoLeads, toAcceptors } from './proposer-state.ts'
import { startReadRound } from './reads.ts'
import { sendToSpares } from './thrifty-quorum.ts'

/** The longest wait, in ticks, before an unanswered slot is sent again. */
const maxResendTicks = 16
/** A leader steps down after this many ticks without a majority's answer. */
const silenceTicks = 8
/** How many ticks a leader waits for the member that it handed over to. */
const holdTicks = 5
const minIdleTicks = 10
/** Per tick. Background work reads now and then, but a leader that serves many reads may be late with its heartbeats. */
const maxIdleConfirmations = 10

export function beginLeading(
  state: ProposerState,
  ballot: Ballot,
  chosen: number,
  inherited: Uint8Array[],
  now: Now,
  out: Outbox,
): void {
  const phase: Leading = {
    name: 'leading',
    ballot,
    term: printBallot(ballot),
    chosen,
    nextSlot: chosen + 1,
    ownSlot: chosen + inherited.length,
    inherited: inherited.reverse(),
    commanders: new ChurnMap(),
    bytesInFlight: 0,
    spares: [],
    unsent: [],
    sinceBeat: { accept: 0, confirm: 0, round: 0, chosen },
    waiting: [],
    timeMs: 0,
    tokens: [],
    endorsedTokens: [],
    side: 0,
    asked: 0,
    flushing: false,
    confirmRound: 0,
    confirmedRound: 0,
    readQuorum: state.place.others,
    reads: [],
    endorsedReads: [],
    heard: new Map(),
    ticks: 0,
    idleTicks: 0,
    idleSinceMs: undefined,
    silentTicks: 0,
    handOverTicks: 0,
    slowTicks: 0,
    heldUntilTick: 0,
    isCollecting: false,
  }
  const begin = whyLeading(state, chosen, now)
  state.phase = phase
  state.leader = state.place.node
  state.leaderBallot = ballot
  out.note('leads', { group: state.place.group, ballot: printBallot(ballot), chosen, ...begin })
  tellWhoLeads(state, out)
  fillWindow(state, phase, now, out)
  beat(state, phase, out)
}

/** For readers of the note: `why`, and the facts that belong to it. */
function whyLeading({ reason, leader, heardAt, lostLink, place }: ProposerState, chosen: number, now: Now) {
  if (leader === undefined && chosen > 0 && place.after?.slot === chosen) return { why: 'other members' }
  if (place.others.length === 0) return { why: 'only member' }
  if (leader === undefined) return { why: chosen === 0 ? 'first leader' : 'no leader' }
  if (reason === 'transfer') return { why: 'handed over', from: leader }
  if (reason === 'asked') return { why: 'asked to hand over', from: leader }
  if (lostLink) return { why: 'link closed', from: leader }
  return { why: 'silence', from: leader, silentMs: Math.round(now.monotonicMs - heardAt) }
}

export function onLeaderTick(state: ProposerState, phase: Leading, now: Now, out: Outbox): void {
  phase.ticks++
  if (!hearsMajority(phase, state.place.majority)) phase.silentTicks++
  else phase.silentTicks = 0
  if (phase.silentTicks > silenceTicks && !isMajorityDelayed(state, phase, out)) {
    const silentMs = phase.silentTicks * state.place.tuning.heartbeatMs
    stepDown(state, { why: 'no majority', silentMs }, out)
    return
  }
  resend(state, phase, out)
  leaveIfSlow(state, phase, out)
  returnLead(state, phase, out)
  phase.flushing = false
  startReadRound(state, phase, out)
  fillWindow(state, phase, now, out)
  phase.idleTicks = isIdle(state, phase) ? phase.idleTicks + 1 : 0
  beat(state, phase, out)
  if (phase.idleTicks < minIdleTicks) return
  phase.idleSinceMs = now.monotonicMs
  out.setTimer('tick', alignedDelayMs(2 * state.place.tuning.heartbeatMs, now.wallMs))
}

/** Timeouts are counted in ticks, so ticks may slow down only while none of them is running (PX67). */
function isIdle({ place }: ProposerState, phase: Leading): boolean {
  const { slowsWhenIdle, heartbeatMs, electionMinMs } = place.tuning
  return (
    slowsWhenIdle === true &&
    electionMinMs >= 4 * heartbeatMs &&
    phase.commanders.size + phase.handOverTicks + phase.slowTicks === 0 &&
    phase.sinceBeat.confirm <= maxIdleConfirmations &&
    phase.ticks >= phase.heldUntilTick &&
    place.members.every(({ node }) => {
      const heard = phase.heard.get(node)
      return heard !== undefined && heard.round >= phase.sinceBeat.round && heard.vouched === phase.chosen
    })
  )
}

/** Returns to the normal schedule of heartbeats, from which the followers learn that a new slot is chosen. */
export function endIdleness({ place }: ProposerState, phase: Leading, now: Now, out: Outbox): void {
  if (phase.idleSinceMs === undefined) return
  const remainingMs = phase.idleSinceMs + place.tuning.heartbeatMs - now.monotonicMs
  if (remainingMs > 0) out.setTimer('tick', remainingMs)
  phase.idleSinceMs = undefined
}

function hearsMajority(phase: Leading, majority: number): boolean {
  let heard = 0
  for (const { tick } of phase.heard.values()) if (phase.ticks - tick <= 1) heard++
  return heard >= majority
}

/** [PX51] Whether busy links explain the silence of enough members. */
function isMajorityDelayed({ place }: ProposerState, phase: Leading, out: Outbox): boolean {
  const alive = place.members.filter(({ node }) => {
    const silentTicks = phase.ticks - (phase.heard.get(node)?.tick ?? 0)
    return silentTicks <= 1 || silentTicks * place.tuning.heartbeatMs < linkTimeoutMs(out, node)
  })
  return alive.length >= place.majority
}

export function beat(state: ProposerState, phase: Leading, out: Outbox): void {
  const { ballot, chosen } = phase
  sendToSpares(phase, out)
  phase.idleSinceMs = undefined
  phase.sinceBeat = { accept: 0, confirm: 0, round: ++phase.confirmRound, chosen }
  toAcceptors(state, { type: 'heartbeat', ballot, round: phase.confirmRound, chosen }, out)
  out.setTimer('tick', state.place.tuning.heartbeatMs)
}

/** [FR11] The notice needs no response, and does not postpone the next tick. */
export function announceChosen(
  { place }: ProposerState,
  phase: Leading,
  nodes: readonly NodeId[] | undefined,
  out: Outbox,
): void {
  const { ballot, chosen, spares } = phase
  const members = place.others.filter(({ node }) => nodes?.includes(node) ?? true)
  if (spares.some(spare => members.includes(spare))) sendToSpares(phase, out)
  const notice: AcceptorMessage = { type: 'chosen', ballot, chosen }
  for (const { acceptor } of members) out.send(acceptor, notice)
}

function resend(state: ProposerState, phase: Leading, out: Outbox): void {
  const { ballot, chosen } = phase
  for (const [slot, commander] of phase.commanders) {
    if (commander.isChosen || phase.ticks < commander.resendTick) continue
    commander.resendTicks = Math.min(commander.resendTicks * 2, maxResendTicks)
    commander.resendTick = phase.ticks + commander.resendTicks
    // [PX50] The slot was sent just before the end of its tick, at the latest.
    const waitedMs = (phase.ticks - commander.sentTick - 1) * state.place.tuning.heartbeatMs
    for (const { node, acceptor } of state.place.members) {
      if (commander.votes.has(node) || waitedMs < linkTimeoutMs(out, node)) continue
      out.send(
        acceptor,
        { type: 'accept', ballot, slot, value: commander.value, chosen },
        `${phase.term} ${slot}`,
      )
    }
  }
}

/**
 * Once the preferred member has kept up for a while, hands the lead over to it, so that leaders spread over the nodes
 * again. A lead that somebody asked for stays where it is (PX29).
 */
function returnLead(state: ProposerState, phase: Leading, out: Outbox): void {
  const { preferred, node, tuning } = state.place
  if (preferred === node || state.reason === 'asked') return
  const isReady =
    keepsUp(phase, preferred, tuning.window) && !isSlowerThanLeader(phase.heard.get(preferred)?.delays, out)
  phase.handOverTicks = isReady ? phase.handOverTicks + 1 : 0
  if (phase.handOverTicks * tuning.heartbeatMs < tuning.handOverMs) return
  phase.handOverTicks = 0
  transfer(state, phase, preferred, {}, out)
}

/** [PX61] Hands leadership to an up-to-date member whose disk or event loop is much faster. */
function leaveIfSlow(state: ProposerState, phase: Leading, out: Outbox): void {
  const { others, preferred, tuning } = state.place
  const candidates = others
    .filter(({ node }) => keepsUp(phase, node, tuning.window))
    .map(({ node }) => ({ node, delays: phase.heard.get(node)?.delays }))
  const successor = successorOfSlowLeader(phase, candidates, preferred, tuning, out)
  if (successor !== undefined) transfer(state, phase, successor.node, { slow: successor.cause }, out)
}

/** [PX29] Somebody wants `to` to lead. */
export function onHandOver(state: ProposerState, { to }: { readonly to: NodeId }, out: Outbox): void {
  const { phase, place } = state
  if (phase.name !== 'leading') return
  if (to === place.node) state.reason = 'asked'
  else if (keepsUp(phase, to, place.tuning.window)) transfer(state, phase, to, { isAsked: true }, out)
}

function transfer(
  { place }: ProposerState,
  phase: Leading,
  to: NodeId,
  { slow, ...asked }: { readonly isAsked?: true; readonly slow?: DelayCause },
  out: Outbox,
): void {
  const target = place.members.find(member => member.node === to)
  if (target === undefined) return
  phase.heldUntilTick = phase.ticks + holdTicks
  sendToSpares(phase, out)
  out.note('hands over', { group: place.group, to, ...(slow && { slow }) })
  const message: ProposerMessage = { type: 'transfer', ballot: phase.ballot, ...asked }
  out.send(target.proposer, message)
}

/** Members say how far they are when they answer a heartbeat. Hundreds of slots may have been chosen since. */
function keepsUp(phase: Leading, node: NodeId, slots: number): boolean {
  const heard = phase.heard.get(node)
  return (
    heard !== undefined && phase.ticks - heard.tick <= 2 && heard.vouched >= phase.sinceBeat.chosen - slots
  )
}
