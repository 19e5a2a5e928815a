/**
 * The contract between a replicated log and the replica beside it, on one node. A log (Paxos or VR) decides which value
 * stands in which slot, and who leads. The replica applies the values to the group's state machine and hosts its leader
 * side. The two share no state and talk only in these messages, so any log can carry any state machine.
 *
 * A log has two addresses: that of the actor that keeps the values, and that of the actor that leads. They may be the
 * same.
 */

import type { AnyActorType, NodeId, Request, Rows } from '@synod/runtime/protocol'
import type { Endorsement } from './endorsement.ts'
import type { GroupConfig } from './group.ts'

/** One leadership: a ballot, or a view. Replicas only compare terms for equality, and show them. */
export type Term = string

/**
 * Replica → both actors of a log beside it. `begin`, with the log's configuration, starts a log that succeeds another
 * one. A log that runs may ignore it. Its leader gets that of the next log, and had better tell the others at once what
 * is chosen (RP19). After `end` nobody needs the log any more: it erases its rows and is silent.
 */
export type LogLife = ({ readonly type: 'begin' } & LogConfig) | { readonly type: 'end' }

/** Replica → the log beside it. */
export type ToLog =
  | LogLife
  /**
   * Send me the chosen values from slot `from` on. My state is durable up to `flushed`. The log may know of less, after a
   * restart of its own or when I have installed a snapshot: then it goes on from there.
   */
  | { readonly type: 'replay'; readonly from: number; readonly flushed: number }
  /** The applied state is durable up to `slot`. The log may forget everything up to there. */
  | { readonly type: 'flushed'; readonly slot: number; readonly retention?: Retention }
  /** Asks for values to show in the log view. Answered by `log.read`. */
  | { readonly type: 'readLog'; readonly from: number; readonly to: number; readonly request: Request }

/** What decides how much of the flushed log is kept. Each report replaces the previous one. */
export interface Retention {
  /** The first slot that another replica lacks, which may be down. */
  readonly missingFrom?: number
  /** The first slot that a running read replica needs. */
  readonly leasedFrom?: number
  /** [PG4] The slots up to this one may contain erased data. Only a lease retains them. */
  readonly purgeTo?: number
  /** The size of the group's state. */
  readonly dataBytes?: number
  /** The free disk space, and the part of it above the disk reserve. Missing: unlimited. */
  readonly freeBytes?: number
  readonly availableBytes?: number
}

/** Replica → the leading actor of the log beside it. */
export type ToLead =
  | LogLife
  /**
   * Commands for the log, and tokens for a read point. `side` identifies the leader side that asks, `term` the
   * leadership that it was started under. `timeMs` is the group's clock.
   */
  | {
      readonly type: 'propose'
      readonly term: Term
      readonly side: number
      readonly commands: readonly unknown[]
      readonly tokens: readonly number[]
      /** Further tokens. Only a log with `endorsesReads` gets any. */
      readonly endorsed?: readonly (readonly [token: number, Endorsement])[]
      readonly timeMs: number
      /** A read or a subscription waits: tell the other members now what is chosen. */
      readonly announce?: true
      /** The members on which it waits. A log may also tell the others. */
      readonly announceTo?: readonly NodeId[]
    }
  /** I have just started: tell me who leads. */
  | { readonly type: 'replicaStarted' }
  /**
   * Asks for `to` as the leader. A log with a fixed leader ignores it. With `abstainMs`, the log should instead leave
   * the election to the other members, by ignoring them for that long (RP29).
   */
  | { readonly type: 'handOver'; readonly to: NodeId; readonly abstainMs?: number }

/**
 * The log → the replica beside it. These types have a prefix, because every other message to a replica belongs to its
 * state machine.
 */
export type FromLog =
  /** I have just started: how far is your state? */
  | { readonly type: 'log.started' }
  /** Chosen values, contiguous from `from`. `more`: others are waiting. */
  | {
      readonly type: 'log.decided'
      readonly from: number
      readonly values: readonly Uint8Array[]
      readonly more: boolean
      /** The last slot that is known to be chosen. This member may lack some of the slots below. */
      readonly chosen: number
    }
  /**
   * This member leads. The leader side starts once `slot` is applied, because the state then holds every value chosen
   * before.
   */
  | { readonly type: 'log.lead'; readonly term: Term; readonly slot: number }
  /**
   * This member does not lead; `leader` does, if known. Without `votes` this member has lost its memory, and takes no
   * part in choosing values until it has recovered. Then the message is repeated.
   */
  | { readonly type: 'log.follow'; readonly term: Term; readonly leader?: NodeId; readonly votes: boolean }
  /** This member still led after these tokens were requested. At that time, everything up to `chosen` was chosen. */
  | {
      readonly type: 'log.confirmed'
      readonly side: number
      readonly tokens: readonly number[]
      readonly chosen: number
    }
  /** The log cannot hold this command. */
  | {
      readonly type: 'log.refused'
      readonly side: number
      readonly command: unknown
      readonly why: string
    }
  /** The log no longer has the values up to `base`. */
  | { readonly type: 'log.compacted'; readonly base: number }
  /** Only a snapshot, at `slot` or later, can fill the gap on this member. `node` may have one. */
  | { readonly type: 'log.needSnapshot'; readonly node: NodeId | undefined; readonly slot: number }
  | {
      readonly type: 'log.read'
      readonly request: Request
      readonly base: number
      readonly chosen: number
      readonly slots: readonly LoggedSlot[]
    }
export interface LoggedSlot {
  readonly slot: number
  readonly term: Term
  readonly value: Uint8Array
}

/** Everything that a protocol's folder exports: one log. The table of logs is in `actors/src/replications.ts`. */
export interface Replication {
  readonly name: string
  /** The guarantees for users, as shown by `cluster promises`. */
  readonly promise: string
  /** The types of the actor that keeps the values, and of the actor that leads. */
  readonly log: string
  readonly lead: string
  /** Whether the actor that keeps the values responds to `Endorse`. */
  readonly endorsesReads?: true
  /** All actors of one member except its replica. Each is spawned under the group's name. */
  readonly actors: readonly AnyActorType[]
  readonly messages: Messages
  /**
   * The values that follow a slot in the rows of the actor that keeps them, without a gap. A majority may not have
   * confirmed the last ones.
   */
  readonly stored?: (rows: Rows, after: number) => Uint8Array[]
  /** The last slot known to be chosen, from the state of the actor that keeps the values. It may lack these slots. */
  readonly chosen?: (state: unknown) => number
}

export interface LogConfig {
  readonly group: GroupConfig
  readonly tuning?: object
  /** Missing: this is the first log of the group. */
  readonly after?: FormerLog
}

/** Where the former log of a group ended, as far as a member knows. */
export interface FormerLog {
  /** Every slot up to this one is chosen, and the new log begins with the next one or later. */
  readonly slot: number
  readonly term: Term
  /** The member that is to lead first, because it has the state. */
  readonly heir: NodeId | undefined
}

/**
 * The subjects of messages, for faults and recordings: by the type of the receiving actor, then by the message's own
 * type.
 */
export type Messages = Readonly<Record<string, Readonly<Record<string, MessageKind>>>>
export interface MessageKind {
  readonly reach: 'between nodes' | 'local'
  readonly about:
    | 'log'
    | 'election'
    | 'heartbeat'
    | 'read'
    | 'snapshot'
    | 'transaction'
    | 'shard map'
    | 'register'
  /** The names of the message's fields that hold the slot, the term, the transaction, and lists of transactions. */
  readonly slot?: string
  readonly term?: string
  readonly transaction?: string
  readonly transactions?: readonly string[]
  /** The message has a `tag`: that of a call by its sender (`asks`), or by its receiver (`answers`). */
  readonly call?: 'asks' | 'answers'
}
