/**
 * The state of a proposer. In PMMC, the leader spawns scouts and commanders as separate processes. Here they are phases
 * and slots in the state of one actor.
 */
import type { Delays } from '@synod/runtime/protocol'
import { type NodeId, type Outbox, type Rows, type Start, unreachable } from '@synod/runtime/protocol'
import type { Abstention } from '../replicated/abstention.ts'
import type { Incarnations } from '../replicated/incarnations.ts'
import type { FromLog, Term } from '../replicated/log.ts'
import { hasEnded } from '../replicated/log-lifecycle.ts'
import { type Ballot, noBallot, type Pvalue, printBallot, roundIn } from './ballot.ts'
import { type PaxosConfig, type PaxosMember, type PaxosMembership, placeOf, remembers } from './config.ts'
import type { AcceptorMessage } from './messages.ts'

export interface ProposerState extends Abstention {
  readonly place: PaxosMembership
  /** The opener of our ballots: `<node>.<incarnation>`. */
  readonly by: string

  // Durable.
  /** The highest round that this proposer ever opened. */
  round: number
  /** The group has gone on with another log. This one is silent. */
  hasEnded: boolean

  // Volatile.
  /** Whether the acceptor beside us votes. False while it recovers from a loss of memory. */
  votes: boolean
  /** The highest ballot that this proposer has ever seen. */
  highest: Ballot
  leader: NodeId | undefined
  /** The leader's ballot, as far as known. */
  leaderBallot: Ballot
  /** When the leader was last heard. */
  heardAt: number
  /** The link to the leader broke while the leader was heard, so it is no silence that ended the lead. */
  lostLink: boolean
  /** Votes from older lives than these do not count (rule PX22). */
  lives: Incarnations
  /** Numbers our campaigns, to distinguish late answers from current ones. */
  campaign: number
  /** The first campaign since we last followed. The later ones are its retries. */
  firstCampaign: number
  /** The reason for the last campaign. */
  reason: Reason
  /** The factor of a scout's timeout. Default: 1. */
  scoutBackoff?: number
  phase: ProposerPhase
}

export type ProposerPhase = Following | Asking | PreVoting | Scouting | CatchingUp | Leading

export interface Following {
  readonly name: 'following'
}
/** Asks its own acceptor how many slots it knows to be chosen, and whether it hears a leader. */
export interface Asking {
  readonly name: 'asking'
}
/**
 * The leader is silent; or this is the preferred member of a group that may be new; or the leader hands over to us, by
 * itself or because somebody asked for it.
 */
export type Reason = 'silence' | 'first start' | 'transfer' | 'asked'
export interface PreVoting {
  readonly name: 'preVoting'
  readonly vouched: number
  readonly granted: Set<NodeId>
}
/** PMMC Fig. 5, the scout: phase 1. */
export interface Scouting {
  readonly name: 'scouting'
  readonly ballot: Ballot
  /** Every slot below is chosen, and known to our own acceptor. */
  readonly from: number
  readonly promises: Map<NodeId, Promised>
  /** Slot → the accepted value of the highest ballot reported. */
  readonly pvalues: Map<number, Pvalue>
  ticks: number
}
export interface Promised {
  /** The slot to continue with; undefined when everything is reported. */
  next: number | undefined
  base: number
  life: number
}
/** A majority has promised, but some of its members have compacted slots that we do not know yet. */
export interface CatchingUp {
  readonly name: 'catchingUp'
  readonly ballot: Ballot
  readonly base: number
  readonly pvalues: Map<number, Pvalue>
  ticks: number
}
export interface Leading {
  readonly name: 'leading'
  readonly ballot: Ballot
  /** The ballot, as the replica knows it. */
  readonly term: Term
  /**
   * Every slot up to here is chosen: first those that we knew when we were adopted, then those of our own commanders
   * only (PX9).
   */
  chosen: number
  nextSlot: number
  /** The first slot of our own: a no-op after the slots that earlier leaders left. */
  ownSlot: number
  /** Values of earlier ballots, with no-ops in the gaps, in slot order. They are proposed before anything new. */
  readonly inherited: Uint8Array[]
  /** Slot → its commander (PMMC Fig. 5). */
  readonly commanders: Map<number, Commander>
  /** The bytes of the values in flight. */
  bytesInFlight: number
  /** [PX32] The members that the last majority did not need, and what they have yet to get. */
  spares: readonly PaxosMember[]
  readonly unsent: Exclude<AcceptorMessage, { type: 'abstain' }>[]
  /** How many of these messages were sent since the last heartbeat, its round, and what it said is chosen. */
  sinceBeat: { accept: number; confirm: number; readonly round: number; readonly chosen: number }
  /** Commands that wait for a slot. */
  waiting: unknown[]
  /** The group's clock when the last of them was proposed. */
  timeMs: number
  /** Tokens that wait for a confirmation round. */
  tokens: number[]
  /** Those that need only the confirmation of our own acceptor. */
  endorsedTokens: number[]
  /** The replica's leader side that last proposed something. */
  side: number
  /** The number of proposals so far, which shows whether more arrive in this turn. */
  asked: number
  flushing: boolean
  /** [PX64] Whether new commands wait for the open slots. */
  isCollecting: boolean
  /** The number of the last heartbeat or confirmation round. */
  confirmRound: number
  /** The highest round that a majority has confirmed, and the other members that the next read round asks. */
  confirmedRound: number
  readQuorum: readonly PaxosMember[]
  readonly reads: ReadRound[]
  readonly endorsedReads: ReadRound[]
  readonly heard: Map<NodeId, Heard>
  ticks: number
  /** Consecutive ticks with nothing to do, and the time of the last one if the next is postponed (PX67). */
  idleTicks: number
  idleSinceMs: number | undefined
  /** Ticks since a majority last answered. */
  silentTicks: number
  /** Ticks for which the preferred member has been up to date. */
  handOverTicks: number
  /** See `successorOfSlowLeader`. */
  slowTicks: number
  /** Until this tick nothing new is proposed, because the lead was handed over. */
  heldUntilTick: number
}
export interface Commander {
  readonly value: Uint8Array
  /** Member → the life in which it voted. */
  readonly votes: Map<NodeId, number>
  isChosen: boolean
  readonly sentTick: number
  /** When to send the slot again, and how long to wait after that. */
  resendTick: number
  resendTicks: number
}
/** Tokens that were requested before `round` started. At that time, everything up to `chosen` was chosen. */
export interface ReadRound {
  readonly round: number
  readonly side: number
  readonly tokens: readonly number[]
  readonly chosen: number
}
/** A member's last answer to a heartbeat or a confirmation. */
export interface Heard {
  readonly round: number
  readonly vouched: number
  readonly tick: number
  readonly delays: Delays | undefined
}

export function startProposer(start: Start<PaxosConfig>, rows: Rows): ProposerState {
  const place = placeOf(start)
  return {
    place,
    by: `${start.node}.${start.incarnation}`,
    round: (rows.get('round') as number | undefined) ?? firstRound(place),
    hasEnded: hasEnded(rows),
    votes: remembers(start, place),
    highest: noBallot,
    leader: undefined,
    leaderBallot: noBallot,
    heardAt: start.now.monotonicMs,
    lostLink: false,
    lives: {},
    campaign: 0,
    firstCampaign: 0,
    reason: 'silence',
    phase: { name: 'following' },
  }
}

/** The round that this proposer has before it opens one. Ballots go on from those of the former log. */
export function firstRound({ after }: PaxosMembership): number {
  return after === undefined ? 0 : roundIn(after.term)
}

export function toAcceptors(state: ProposerState, message: AcceptorMessage, out: Outbox): void {
  for (const member of state.place.members) out.send(member.acceptor, message)
}

export function toOwnAcceptor(state: ProposerState, message: AcceptorMessage, out: Outbox): void {
  out.send(state.place.own.acceptor, message)
}

export function toReplica(state: ProposerState, message: FromLog, out: Outbox): void {
  out.send(state.place.own.replica, message)
}

/**
 * [PX13, PX23] The replica has restarted. Its next leader side begins after everything that the previous one proposed.
 */
export function endSide({ phase }: ProposerState): void {
  if (phase.name !== 'leading') return
  phase.waiting = []
  phase.tokens = []
  phase.endorsedTokens = []
  phase.ownSlot = Math.max(phase.ownSlot, phase.nextSlot - 1)
}

export function tellWhoLeads(state: ProposerState, out: Outbox): void {
  const { phase, leader, votes } = state
  if (phase.name === 'leading') {
    toReplica(state, { type: 'log.lead', term: phase.term, slot: phase.ownSlot }, out)
  } else {
    const known = leader === undefined ? {} : { leader }
    toReplica(state, { type: 'log.follow', ...known, term: printBallot(state.leaderBallot), votes }, out)
  }
}

/** The ballot that this proposer is working with, if any. */
export function ownBallot(phase: ProposerPhase): Ballot | undefined {
  switch (phase.name) {
    case 'following':
    case 'asking':
    case 'preVoting':
      return undefined
    case 'scouting':
    case 'catchingUp':
    case 'leading':
      return phase.ballot
    default:
      return unreachable(phase)
  }
}
