/**
 * The messages of Multi-Paxos, by receiver. "Local" messages pass only between the actors of one member. The messages
 * to and from the replica are in `replicated/log.ts`. The names are those of Paxos Made Moderately Complex (PMMC) where
 * it has one. Its p1a, p1b, p2a, p2b are `prepare`, `promise`, `accept`, `accepted` (Paxos Made Simple).
 */

import type { Delays, NodeId } from '@synod/runtime/protocol'
import type { Abstain } from '../replicated/abstention.ts'
import type { Endorse } from '../replicated/endorsement.ts'
import type { Incarnations } from '../replicated/incarnations.ts'
import type { ToLead, ToLog } from '../replicated/log.ts'
import type { Ballot, Pvalue } from './ballot.ts'

/** A vote names the voter's current life, and newer lives of other members that the voter knows of (rule PX22). */
export interface Vote {
  readonly incarnation: string
  /** Missing if no member has ever lost its memory. */
  readonly lives?: Incarnations
}

export type AcceptorMessage =
  | ToLog
  /** Scout → acceptors. Phase 1a: promise `ballot`, and report the values that you accepted from slot `from` on. */
  | { readonly type: 'prepare'; readonly ballot: Ballot; readonly from: number }
  /**
   * Commander → acceptors. Phase 2a. `chosen`: the leader of `ballot` says that every slot up to this one is chosen.
   */
  | {
      readonly type: 'accept'
      readonly ballot: Ballot
      readonly slot: number
      readonly value: Uint8Array
      readonly chosen: number
    }
  /** Leader → acceptors, periodic. Answered by `confirmed`. */
  | { readonly type: 'heartbeat'; readonly ballot: Ballot; readonly round: number; readonly chosen: number }
  /**
   * Leader → acceptors: do you still hold my ballot? For linearizable reads. Answered by `confirmed`. A scout sends
   * round 0, to show that it is still running (PX68).
   */
  | { readonly type: 'confirm'; readonly ballot: Ballot; readonly round: number }
  /** Leader → its own acceptor, and → a member that waits: the chosen index has moved. */
  | { readonly type: 'chosen'; readonly ballot: Ballot; readonly chosen: number }
  /** Candidate → acceptors: would you promise? Sent to its own acceptor first, without `vouched`. */
  | { readonly type: 'preVote'; readonly campaign: number; readonly vouched?: number }
  /** Acceptor → acceptor: send the chosen values from this slot on. */
  | { readonly type: 'fetch'; readonly from: number }
  /** Acceptor → acceptor: chosen values, contiguous from `from`. `vouched` is the last one that it could send. */
  | {
      readonly type: 'fetched'
      readonly from: number
      readonly pvalues: readonly Pvalue[]
      readonly vouched: number
    }
  /** Acceptor → acceptor: the requested slots are compacted, up to `base`: take a snapshot. */
  | { readonly type: 'compacted'; readonly base: number }
  /** Proposer → its own acceptor (local): another member knows chosen slots up to `slot`. */
  | { readonly type: 'catchUp'; readonly node: NodeId; readonly slot: number }
  /** Proposer → its own acceptor (local): do you vote? Answered by `voting` as soon as it does. */
  | { readonly type: 'doYouVote' }
  | Abstain
  | Endorse
  /** An acceptor without memory → the others (amnesia rule). */
  | {
      readonly type: 'recover'
      readonly nonce: string
      readonly incarnation: string
      readonly from: number
    }
  /** The answer: promise, base, and accepted values from `from` on. `next` is set if there are more. */
  | {
      readonly type: 'recovery'
      readonly nonce: string
      readonly from: number
      readonly next?: number
      readonly promise: Ballot
      readonly base: number
      /** Set if `base` includes chosen slots that the sender still has. */
      readonly logBase?: number
      readonly pvalues: readonly Pvalue[]
      readonly lives: Incarnations
    }

export type ProposerMessage =
  | ToLead
  /** To itself (local): all proposals of this turn have arrived, so make a batch of them. */
  | { readonly type: 'flush'; readonly seen: number }
  /** Acceptor → scout. Phase 1b, in pieces: `next` is the slot to continue with. */
  | ({
      readonly type: 'promise'
      readonly ballot: Ballot
      readonly from: number
      readonly next?: number
      readonly base: number
      readonly pvalues: readonly Pvalue[]
    } & Vote)
  /** Acceptor → commander. Phase 2b. */
  | ({ readonly type: 'accepted'; readonly ballot: Ballot; readonly slot: number } & Vote)
  /** Acceptor → leader: I had promised nothing above your ballot when I received round `round`. */
  | {
      readonly type: 'confirmed'
      readonly ballot: Ballot
      readonly round: number
      readonly vouched: number
      /** The sender's recent delays, unless they are normal. */
      readonly delays?: Delays
    }
  /** Acceptor → scout, commander, leader: I promised `ballot`, which is above yours. */
  | { readonly type: 'preempted'; readonly ballot: Ballot }
  /** Acceptor → candidate. `behind`: you lack too many slots that I know to be chosen, up to `vouched`. */
  | {
      readonly type: 'preVoted'
      readonly campaign: number
      readonly granted: boolean
      readonly behind: boolean
      readonly vouched: number
    }
  /** Acceptor → its own proposer (local): a valid heartbeat came from this leader. */
  | { readonly type: 'heard'; readonly leader: NodeId; readonly ballot: Ballot }
  /** Leader → the preferred member, or the one that somebody asked for: take over. */
  | { readonly type: 'transfer'; readonly ballot: Ballot; readonly isAsked?: true }
  /** Acceptor → its own proposer (local): I vote. */
  | { readonly type: 'voting' }
