/**
 * The contract between a replicated group and the state machine that it replicates. Every replication protocol hosts
 * the same state machines.
 *
 * A state machine is deterministic: its state is a `Store`, and only `apply` changes it. The work of a leader (queues,
 * time-outs, talking to other groups) belongs to the machine's leader side. The leader side is volatile: it starts when
 * this member becomes leader, and is gone when the member no longer leads.
 */

import type { Event, Figures, Json, NodeId, Outbox } from '@synod/runtime/protocol'
import type { Endorsement } from './endorsement.ts'
import type { GroupConfig } from './group.ts'
import type { IndexDefinition } from './store/indexes.ts'
import type { Walk } from './store/walk.ts'

/** Rows by name. Values are frozen: to change one, put a new one. */
export interface ReadonlyTable<Row = unknown> {
  get(name: string): Row | undefined
  has(name: string): boolean
  /** Rows in the order of their names, from `from` (included) to `to` (excluded). Without bounds, all rows. */
  scan(from?: string, to?: string): Iterable<readonly [name: string, row: Row]>
  readonly size: number
}

export interface Table<Row = unknown> extends ReadonlyTable<Row> {
  put(name: string, row: Row): void
  delete(name: string): void
}

/** The applied state, read-only. */
export interface ReadonlyStore extends ReadonlyTable {
  /**
   * The rows of one kind that the machine declares in `tables`. Row `a` of table `lock` has the key `lock/a` in the
   * store.
   */
  table(kind: string): ReadonlyTable
}

/** The applied state during one `apply`. If a command throws, its writes are undone. */
export interface Store extends ReadonlyStore, Table {
  table(kind: string): Table
}

export interface ApplyContext {
  /** The command's position in the group's history: 1 for the first, and the same on every member. */
  readonly index: number
  /**
   * The group's clock, for anything that must expire. It is the same on every member, never goes back, advances as time
   * passes, and stands still while the group is stopped.
   */
  readonly timeMs: number
  /** The date by the proposer's wall clock, the same on every member. Only show it: it may be wrong, and may jump. */
  readonly wallMs: number
  /**
   * The cluster version at which the command was proposed. Replicas replay an old command as that version applied it.
   */
  readonly clusterVersion: number
  /**
   * The digest of the log before the command's slot. So two histories that differ before that slot are told apart. It is
   * for the host of a replica, and has no effect on `apply`.
   */
  readonly history?: number
  /** For recordings, on the leader only: what a transaction changes. It has no effect. */
  readonly changed?: TellChange | undefined
  /** Reports to the host of a replica the value that a write replaces, and its index labels. It has no effect. */
  readonly onWrite?:
    | ((item: string, previous: Json | undefined, labels?: readonly (number | string)[]) => void)
    | undefined
}

/** Null stands for a missing value, undefined for one that is too long to be told. */
export type TellChange = (
  transaction: string,
  key: string,
  before: Json | undefined,
  after: Json | undefined,
) => void

/**
 * The result of a command, or the reason why `apply` threw. A command that throws does so on every member, and changes
 * nothing.
 */
export type Applied<Result> =
  | { readonly ok: true; readonly result: Result }
  | { readonly ok: false; readonly failed: string }

/** `step` is a word for people, such as `prepared`. */
export type TellStep = (transaction: unknown, step: string) => void

export interface StateMachine<Command = unknown, Result = unknown, State = unknown, Message = unknown> {
  readonly name: string
  /**
   * Kinds of rows that are found without concatenating their keys. Tables are optional, and pay off for a machine with
   * many commands.
   */
  readonly tables?: readonly string[]
  /** The tables that may exceed memory. Their rows are read from disk through a cache; all others stay in memory. */
  readonly diskTables?: readonly string[]
  /** Indexes that each replica maintains locally. `apply` must not read them. */
  indexes?(store: ReadonlyStore): readonly IndexDefinition[]
  apply(store: Store, command: Command, context: ApplyContext): Result
  /** All commands after this one get positions above that. 0: the next ones. */
  countFrom?(command: Command): number
  /** The members of this group, if the state names them. They succeed those that the group had (../replica/SPEC.md). */
  groupIn?(store: ReadonlyStore, group: string): GroupConfig | undefined
  /** How far the wall clock has jumped while the group was running. With it, the group keeps a steady clock (RM25). */
  clockJumpsMs?(store: ReadonlyStore): number
  /** For recordings: calls `tell` with each transaction that a command is about, and what became of it. */
  steps?(command: Command, applied: Applied<Result>, tell: TellStep): void
  /** A summary for verifying the running cluster: totals, tallies, locks. Must be pure. */
  audit?(store: ReadonlyStore): Walk<Json>
  readonly leader?: LeaderSide<Command, Result, State, Message>
  readonly follower?: FollowerSide
}

/** Reads that any replica can serve from its applied state. Both functions must be pure. */
export interface FollowerSide<Query = unknown> {
  /**
   * Names unfinished work, begun at or before the command `position`, for which the query must wait. `last` is the
   * previous result for this query.
   */
  blocker(store: ReadonlyStore, query: Query, position: number, last?: string): string | undefined
  /** The response, or undefined if this state does not hold the data. */
  read(store: ReadonlyStore, group: string, query: Query): object | undefined
}

/** The group, node and store that a leader side works with. */
export interface Seat {
  readonly group: string
  readonly node: NodeId
  readonly members: readonly NodeId[]
  readonly store: ReadonlyStore
  /** The nodes that seemed to be away when the leader side started. Later hints are `peer` events. */
  readonly away?: readonly NodeId[]
}

/**
 * The outbox of a leader side. A leader side is volatile, so it saves no rows, but proposes commands and asks for read
 * points.
 */
export interface LeaderOutbox<Command> extends Omit<Outbox, 'save' | 'erase' | 'state'> {
  /** The group's current clock. A command proposed now is applied at this time, or later. */
  readonly timeMs: number
  /**
   * Proposes a command for the group's log. `applied` follows unless leadership is lost first. Commands must be safe to
   * repeat.
   */
  propose(command: Command): void
  /**
   * Asks for a read point. `confirmed` follows once two conditions hold: a quorum has confirmed, after this call, that
   * this member still leads; and everything chosen before is applied here. Answers from the store are then
   * linearizable. With an `endorsement`, the read point is only known to be later than the start of the endorsed read.
   */
  confirm(token: number, endorsement?: Endorsement): void
}

export interface LeaderSide<Command, Result, State, Message> {
  /** This member leads and has applied a slot of its own ballot, so the store is current. */
  start(seat: Seat, out: LeaderOutbox<Command>): State
  receive(state: State, seat: Seat, event: Event<Message>, out: LeaderOutbox<Command>): void
  /**
   * Called for each command applied while this member leads, in order, whoever proposed it. A command of our own that
   * no log can hold, because it cannot be encoded or is too long, ends here too, as failed.
   */
  applied(
    state: State,
    seat: Seat,
    command: Command,
    applied: Applied<Result>,
    out: LeaderOutbox<Command>,
  ): void
  confirmed(state: State, seat: Seat, token: number, out: LeaderOutbox<Command>): void
  /** Leadership is lost: tell the waiting callers. Do not propose anything here. */
  stop(state: State, seat: Seat, out: LeaderOutbox<Command>): void
  /**
   * Refuses a message on behalf of a member that does not lead, usually with `notLeader` and the leader that it knows.
   */
  refuse(seat: Seat, event: Event<Message>, leader: NodeId | undefined, out: LeaderOutbox<Command>): void
  describe(state: State): Json
  /** Numbers for metrics, as those of an actor. `nowMs`: by the monotonic clock. */
  figures?(state: State, nowMs: number, seat?: Seat): Figures
}
