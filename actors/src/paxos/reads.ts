/**
 * Linearizable reads without leases. A read is safe once a majority has confirmed, after the read began, that it has
 * promised no ballot above the leader's (PX14). All read points of a turn share one numbered round of confirmations.
 *
 * The leader asks as few members as it can. A read that a follower has endorsed needs only the leader's own acceptor, so it
 * costs no message to another node (PX65). For other reads, the leader asks the members that were first to respond to the
 * previous round, and the rest only if those are late (PX66).
 */
import { type Address, nodeOf, type Outbox } from '@synod/runtime/protocol'
import type { Endorsement } from '../replicated/endorsement.ts'
import { compareBallots, sameBallot } from './ballot.ts'
import type { PaxosMember } from './config.ts'
import type { AcceptorMessage, ProposerMessage } from './messages.ts'
import { type Leading, type ProposerState, type ReadRound, toReplica } from './proposer-state.ts'

type Of<Type extends ProposerMessage['type']> = Extract<ProposerMessage, { type: Type }>

export const hedgeTimer = 'hedge'
const hedgeMs = 10

/** Whether the endorsing member and the leader's own acceptor are a majority for this ballot. */
export function isEndorsed(
  { place }: ProposerState,
  phase: Leading,
  { voter, promise }: Endorsement,
): boolean {
  return (
    place.majority === 2 &&
    place.others.some(({ acceptor }) => acceptor === voter) &&
    compareBallots(promise, phase.ballot) <= 0
  )
}

export function startReadRound(state: ProposerState, phase: Leading, out: Outbox): void {
  const { tokens, endorsedTokens, side, chosen } = phase
  if (tokens.length + endorsedTokens.length === 0) return
  const round = ++phase.confirmRound
  phase.tokens = []
  phase.endorsedTokens = []
  if (endorsedTokens.length > 0) phase.endorsedReads.push({ round, side, tokens: endorsedTokens, chosen })
  requestConfirmation(phase, [state.place.own], out)
  if (tokens.length === 0) return
  phase.reads.push({ round, side, tokens, chosen })
  requestConfirmation(phase, phase.readQuorum, out)
  if (phase.reads.length === 1) armHedge(state, phase, out)
}

/** The response to the latest round also confirms the earlier ones. */
export function onHedgeTimer({ place }: ProposerState, phase: Leading, out: Outbox): void {
  if (phase.reads.length === 0) return
  requestConfirmation(
    phase,
    place.others.filter(member => !phase.readQuorum.some(({ node }) => node === member.node)),
    out,
  )
  phase.readQuorum = place.others
}

function requestConfirmation(
  { ballot, confirmRound, sinceBeat }: Leading,
  members: readonly PaxosMember[],
  out: Outbox,
): void {
  sinceBeat.confirm++
  const request: AcceptorMessage = { type: 'confirm', ballot, round: confirmRound }
  for (const { acceptor } of members) out.send(acceptor, request)
}

function armHedge({ place }: ProposerState, phase: Leading, out: Outbox): void {
  if (phase.readQuorum.length === place.others.length) return
  if (phase.reads.length > 0) out.setTimer(hedgeTimer, hedgeMs)
  else out.cancelTimer(hedgeTimer)
}

/** An acceptor had promised nothing above our ballot when it received this round. */
export function onConfirmed(
  state: ProposerState,
  from: Address,
  message: Of<'confirmed'>,
  out: Outbox,
): void {
  const { phase, place } = state
  if (phase.name !== 'leading' || !sameBallot(message.ballot, phase.ballot)) return
  const node = nodeOf(from)
  const round = Math.max(message.round, phase.heard.get(node)?.round ?? 0)
  phase.heard.set(node, { round, vouched: message.vouched, tick: phase.ticks, delays: message.delays })
  if (node === place.node) completeReads(state, phase.endorsedReads, round, out)
  const confirmed = quorumRound(phase, place.majority)
  if (confirmed <= phase.confirmedRound) return
  phase.confirmedRound = confirmed
  phase.readQuorum = place.others.filter(other => (phase.heard.get(other.node)?.round ?? 0) >= confirmed)
  // The leader's own acceptor may be waiting for its disk, while the other members confirm a heartbeat.
  completeReads(state, phase.endorsedReads, confirmed, out)
  if (phase.reads.length === 0) return
  completeReads(state, phase.reads, confirmed, out)
  armHedge(state, phase, out)
}

function completeReads(state: ProposerState, reads: ReadRound[], round: number, out: Outbox): void {
  while (reads[0] !== undefined && reads[0].round <= round) {
    const { side, tokens, chosen } = reads[0]
    reads.shift()
    toReplica(state, { type: 'log.confirmed', side, tokens, chosen }, out)
  }
}

/** The highest round that a majority has answered, counting answers to later rounds. */
function quorumRound({ heard, confirmedRound }: Leading, majority: number): number {
  let highest = confirmedRound
  for (const { round } of heard.values()) {
    if (round <= highest) continue
    let count = 0
    for (const other of heard.values()) if (other.round >= round) count++
    if (count >= majority) highest = round
  }
  return highest
}
