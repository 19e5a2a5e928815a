/**
 * Decides when to try to lead: random time-outs, the pre-vote, preemption, hand-over. This matters for progress, not
 * for safety (Paxos Made Simple §2.4: a distinguished proposer; PMMC §3 "liveness").
 */
import { type Address, type Now, nodeOf, type Outbox, type PeerEvent } from '@synod/runtime/protocol'
import { eraseLog } from '../replicated/log-lifecycle.ts'
import { type Ballot, compareBallots, maxBallot, openerOf, printBallot, sameBallot } from './ballot.ts'
import { awaitLeader, stepDown } from './following.ts'
import type { ProposerMessage } from './messages.ts'
import {
  firstRound,
  ownBallot,
  type ProposerState,
  type Reason,
  tellWhoLeads,
  toOwnAcceptor,
} from './proposer-state.ts'
import { startScout } from './scout.ts'

/** A leader that was heard so recently was not silent when its link broke. */
const maxMissedBeats = 3
/** After more retries, another leader may have been elected since the grant was sent. */
const maxLateRetries = 10

type Of<Type extends ProposerMessage['type']> = Extract<ProposerMessage, { type: Type }>

/** At the start, the preferred member of a new log leads at once, because there is nobody to disturb. */
export function startElections(state: ProposerState, out: Outbox): void {
  const { preferred, node, others, tuning, after } = state.place
  const isPreferred = preferred === node
  const isNew = state.round === firstRound(state.place)
  const isFirst = isNew && (after?.heir ?? preferred) === node
  if (state.votes && (others.length === 0 || isFirst)) campaign(state, 'first start', out)
  // The heir may be away.
  else if (isNew && after !== undefined) awaitLeader(state, tuning.retryMs, tuning.retryMs * 2, out)
  else if (isPreferred) awaitLeader(state, tuning.electionMinMs, tuning.electionMinMs * 1.25, out)
  else awaitLeader(state, tuning.electionMinMs * 1.25, tuning.electionMaxMs * 1.25, out)
  if (!state.votes) toOwnAcceptor(state, { type: 'doYouVote' }, out)
}

/** The group has gone on with another log. */
export function endElections(state: ProposerState, out: Outbox): void {
  state.phase = { name: 'following' }
  for (const timer of ['tick', 'election']) out.cancelTimer(timer)
  state.hasEnded = true
  eraseLog(state.place.after, out)
}

/** Nobody has led for too long, or the last campaign failed. */
export function onElectionTimer(state: ProposerState, out: Outbox): void {
  campaign(state, 'silence', out)
}

function campaign(state: ProposerState, reason: Reason, out: Outbox): void {
  const { tuning } = state.place
  if (!state.votes) {
    toOwnAcceptor(state, { type: 'doYouVote' }, out)
    awaitLeader(state, tuning.electionMinMs, tuning.electionMaxMs, out)
    return
  }
  state.campaign++
  if (state.phase.name === 'following') state.firstCampaign = state.campaign
  state.reason = reason
  state.phase = { name: 'asking' }
  toOwnAcceptor(state, { type: 'preVote', campaign: state.campaign }, out)
  out.setTimer('election', tuning.retryMs + out.random() * tuning.retryMs)
}

export function onPreVoted(state: ProposerState, from: Address, message: Of<'preVoted'>, out: Outbox): void {
  const { phase, place } = state
  const isOwn = nodeOf(from) === place.node
  // [PX70] On a slow network, every response arrives after the next retry.
  const oldest = isOwn ? state.campaign : Math.max(state.firstCampaign, state.campaign - maxLateRetries)
  if (message.campaign < oldest || message.campaign > state.campaign) return
  if (message.behind) {
    toOwnAcceptor(state, { type: 'catchUp', node: nodeOf(from), slot: message.vouched }, out)
  }
  if (phase.name === 'asking' && isOwn) {
    askOthers(state, message, out)
    return
  }
  if (phase.name !== 'preVoting' || !message.granted) return
  phase.granted.add(nodeOf(from))
  if (phase.granted.size >= place.majority) startScout(state, phase.vouched + 1, out)
}

/** Our own acceptor has answered. It reports how far our log is, and whether it was ever used or hears a leader. */
function askOthers(state: ProposerState, own: Of<'preVoted'>, out: Outbox): void {
  const { place, reason } = state
  if (isGiven(reason) || (own.granted && (reason === 'first start' || place.majority === 1))) {
    startScout(state, own.vouched + 1, out)
    return
  }
  if (!own.granted) return
  state.phase = { name: 'preVoting', vouched: own.vouched, granted: new Set([place.node]) }
  for (const other of place.others) {
    out.send(other.acceptor, { type: 'preVote', campaign: state.campaign, vouched: own.vouched })
  }
}

/** Our acceptor received another member's heartbeat, and has promised nothing above its ballot. */
export function onHeard(state: ProposerState, message: Of<'heard'>, now: Now, out: Outbox): void {
  const { electionMinMs, electionMaxMs } = state.place.tuning
  const own = ownBallot(state.phase)
  if (compareBallots(message.ballot, state.leaderBallot) < 0) return
  if (own !== undefined && compareBallots(own, message.ballot) > 0) return
  if (takesOver(state, message.ballot)) return
  const isNew = own !== undefined || message.leader !== state.leader
  state.highest = maxBallot(state.highest, message.ballot)
  state.leader = message.leader
  state.leaderBallot = message.ballot
  state.heardAt = now.monotonicMs
  state.lostLink = false
  if (state.scoutBackoff !== undefined) state.scoutBackoff = 1
  awaitLeader(state, electionMinMs, electionMaxMs, out)
  if (isNew) tellWhoLeads(state, out)
}

/**
 * The leader that handed over goes on until we lead. Its heartbeat may arrive before our own acceptor's answer, and
 * must not stop the campaign.
 */
function takesOver({ phase, reason, leaderBallot }: ProposerState, ballot: Ballot): boolean {
  return phase.name === 'asking' && isGiven(reason) && sameBallot(ballot, leaderBallot)
}

function isGiven(reason: Reason): boolean {
  return reason === 'transfer' || reason === 'asked'
}

/** Another proposer has a higher ballot (PMMC Fig. 6, `preempted`). A short random pause lets it win. */
export function onPreempted(state: ProposerState, ballot: Ballot, out: Outbox): void {
  state.highest = maxBallot(state.highest, ballot)
  const own = ownBallot(state.phase)
  if (own === undefined || compareBallots(ballot, own) <= 0) return
  stepDown(state, { why: 'preempted', by: openerOf(ballot), ballot: printBallot(ballot) }, out)
}

/** The leader hands over to us. Its followers still hear it, so no pre-vote is taken. */
export function onTransfer(state: ProposerState, message: Of<'transfer'>, out: Outbox): void {
  if (ownBallot(state.phase) !== undefined || compareBallots(message.ballot, state.leaderBallot) < 0) return
  state.highest = maxBallot(state.highest, message.ballot)
  // [PX69] Giving up early would leave the group without the leader that our ballot deposes.
  state.scoutBackoff = Math.max(state.scoutBackoff ?? 1, 2)
  campaign(state, message.isAsked === true ? 'asked' : 'transfer', out)
}

/** Our acceptor votes, or votes again. */
export function onVoting(state: ProposerState, out: Outbox): void {
  if (state.votes) return
  state.votes = true
  tellWhoLeads(state, out)
}

/** The link to the leader broke, so do not wait for the whole time-out. */
export function onPeer(state: ProposerState, { node, reachable, now }: PeerEvent, out: Outbox): void {
  const { node: self, preferred, tuning } = state.place
  if (reachable || node !== state.leader || state.phase.name !== 'following') return
  state.lostLink = now.monotonicMs - state.heardAt < maxMissedBeats * tuning.heartbeatMs
  const soon = self === preferred ? tuning.heartbeatMs / 4 : tuning.heartbeatMs
  out.setTimer('election', out.random() * soon)
}
