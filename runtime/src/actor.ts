/**
 * The contract between a protocol and its host.
 *
 * A protocol is a synchronous deterministic function over plain state. It never awaits, opens a file, reads a clock
 * or rolls dice: it records what should happen in an outbox, and the host makes it happen, durable before visible.
 * The same code runs in a production node, in the simulator, in a bounded search and in a unit test.
 */
import type { Address, NodeId } from './address.ts'
import type { NodeDelays } from './delays.ts'
import type { StateEffect, StateFiles } from './state-files/state-files.ts'

export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json }

/** Two clock readings, taken after the event arrived. */
export interface Now {
  /** For time-outs: never goes back within one incarnation of a node. Milliseconds, arbitrary origin. */
  readonly monotonicMs: number
  /** The node's wall clock. For display only, because it may be wrong by any amount (docs/explanation/clocks.md). */
  readonly wallMs: number
}

/** Identifies one request. Opaque to protocols, and only good for `reply`. Lost when the node restarts. */
export interface Request {
  readonly node: NodeId
  readonly id: number
}

export interface MessageEvent<Message> {
  readonly kind: 'message'
  readonly from: Address
  readonly message: Message
  readonly now: Now
}
/** A message from outside the actors (gateway, CLI, test). Its sender awaits one reply until a deadline. */
export interface RequestEvent<Message> {
  readonly kind: 'request'
  readonly request: Request
  readonly message: Message
  readonly now: Now
}
export interface TimerEvent {
  readonly kind: 'timer'
  readonly name: string
  readonly now: Now
}
/** A link came up or went down, or a peer became suspect. Only a hint: no decision may rest on it alone. */
export interface PeerEvent {
  readonly kind: 'peer'
  readonly node: NodeId
  readonly reachable: boolean
  readonly now: Now
}
export type Event<Message> = MessageEvent<Message> | RequestEvent<Message> | TimerEvent | PeerEvent

/** From `from` (included) to `to` (excluded), in the order of UTF-16 code units. */
export interface KeyRange {
  readonly from: string
  readonly to: string
}

export interface SaveOptions {
  /** False if nothing that the actor sends depends on this row, so its messages need not wait for it. */
  readonly closesGate?: boolean
}

/**
 * Records the effects that an actor asks for. When `receive` throws, all of them are dropped. Otherwise messages,
 * replies and notes leave once the actor's rows are durable. Do not change a value after passing it in.
 */
export interface Outbox<Message = unknown> {
  /** The cluster version that all nodes support (cluster-version.ts). The default is the newest of this release. */
  readonly clusterVersion?: number
  /** Undefined while this node's disk and event loop are normal. */
  readonly delays?: NodeDelays | undefined
  /**
   * Delivers at most once, and unordered across peers. A message is lost when the peer is unreachable or full, so
   * protocols send again. Give the copies of a possibly large message the same `dedupKey`: the host then drops a copy
   * while the previous one may still be in transit.
   */
  send(to: Address, message: Message, dedupKey?: string | number): void
  /** Use the function `linkTimeoutMs`. */
  linkTimeoutMs?(node: NodeId): number
  /** Answers a request. A second reply to the same request is ignored. */
  reply(request: Request, result: unknown): void
  /**
   * Writes one of this actor's durable rows. The value is anything that can be structured-cloned, `Uint8Array`
   * included, of at most `maxRowBytes`: a longer value ends the node.
   */
  save(key: string, value: unknown, options?: SaveOptions): void
  erase(key: string | KeyRange): void
  /** Reads one of this actor's rows, durable or not. It may wait for the disk: see `ActorType.readsRows`. */
  read?(key: string): unknown
  /** Writes or removes one of this actor's state files, after all earlier rows of the node are durable. */
  state(effect: StateEffect): void
  /**
   * Arms a timer, or re-arms it. Timers are volatile: `start` must arm them again. A delay of 0 fires in the next
   * turn. In `start`, a delay of 0 or less means that the timer was due that long ago: it fires before any message
   * that waits for the actor.
   */
  setTimer(name: string, delayMs: number): void
  cancelTimer(name: string): void
  /** Uniform in [0, 1), drawn from the node's seeded stream. */
  random(): number
  /** Adds an event to the current span and to the event feed. */
  note(name: string, attributes?: Readonly<Record<string, Json>>): void
  /**
   * Says that a slot of this actor's log holds work of a transaction, so that the transaction's trace shows the slot.
   * For recordings only, and without an effect. `transaction` is an id, or its text form `session:sequence`; `step`
   * says what became of it, such as `prepared`. An actor without a log uses `batchSteps`.
   */
  concerns?(transaction: unknown, slot: number, step: string): void
  /**
   * Says that a transaction has changed a key, for the story of its request. Like `concerns`, it has no effect. Null
   * stands for a missing value, undefined for one that is too long to be told.
   */
  changed?(transaction: string, key: string, before: Json | undefined, after: Json | undefined): void
}

/**
 * For how long the link to `node` can explain a missing message. It grows while data is queued and moving in either
 * direction, and is about 0 on a fast link or a dead one. Compare it with the time waited whenever a timeout expires.
 */
export function linkTimeoutMs(out: Pick<Outbox, 'linkTimeoutMs'>, node: NodeId | undefined): number {
  return node === undefined ? 0 : (out.linkTimeoutMs?.(node) ?? 0)
}

/** The state files among the rows that `start` receives. */
export function filesOf({ files }: Rows): StateFiles {
  assert(files !== undefined, 'the rows of a starting actor include its state files')
  return files
}

/** The size limit of an encoded row. SQLite, as `better-sqlite3` sets it up, takes 512 MiB including the names. */
export const maxRowBytes = 511 << 20

/** An actor's own durable rows, as its last committed turn left them. */
export interface Rows {
  get(key: string): unknown
  /** In key order. Without a range: all rows. */
  entries(range?: KeyRange): Iterable<readonly [key: string, value: unknown]>
  /** The actor's state files, in the rows that `start` receives. The actor may keep them in its state. */
  readonly files?: StateFiles | undefined
}

/** The actor that starts and its circumstances, handed to `start` by the host. */
export interface Start<Config> {
  readonly config: Config
  readonly self: Address
  readonly node: NodeId
  /** Changes whenever the node could not prove that it remembers everything it ever acknowledged. */
  readonly incarnation: string
  /** True when this incarnation follows a loss of memory: an actor that votes must first recover (amnesia rule). */
  readonly amnesiac: boolean
  readonly now: Now
}

export type Figures = Readonly<Record<string, number>>

export interface ActorType<State = unknown, Message = unknown, Config = unknown> {
  /** The role as the papers name it, for example `acceptor`. */
  readonly type: string
  /** Rebuilds the state from the actor's own durable rows, which are empty on the first start. */
  start(start: Start<Config>, rows: Rows, out: Outbox): State
  receive(state: State, event: Event<Message>, out: Outbox): void
  /** Throws when an invariant of the protocol is broken. */
  check?(state: State): void
  /** A stable picture of the state for the dashboard, golden traces and bug reports. */
  describe(state: State): Json
  /** Numbers for metrics. They are read between two events, at any time, so they must take little time. */
  figures?(state: State, now: Now): Figures
  /** Marks messages such as heartbeats, which are handled before all others. */
  urgent?(message: Message): boolean
  /** Marks outgoing messages that stay true if the actor's latest rows are lost. They overtake those that wait. */
  bypassesGate?(sent: unknown): boolean
  /** Marks events that may call `out.read`. The actor then waits for the running commit, so the event loop does not. */
  readsRows?(state: State, event: Event<Message>): boolean
  /** How many messages may wait (default 10,000). Beyond the limit, messages are dropped and requests refused. */
  readonly mailboxLimit?: number
  /** Whether the actor wants `PeerEvent`s. */
  readonly observesPeers?: boolean
}

/** An actor type whose type parameters are forgotten, as hosts keep it. */
// biome-ignore lint/suspicious/noExplicitAny: state, message and configuration are private to each type.
export type AnyActorType = ActorType<any, any, any>

/** An actor to start on a node. */
export interface Placement {
  readonly type: AnyActorType
  /** The actor's id is `<type>/<name>`. */
  readonly name: string
  /** Handed to `start`. */
  readonly config?: unknown
  /**
   * Actors of one group restart and stop together. An actor without a group ends its node when it keeps failing (KN33 to
   * KN35).
   */
  readonly group?: string | undefined
}

/** Ends a `switch` over a union: a missing case does not compile, and an unexpected value throws. */
export function unreachable(value: never): never {
  throw new Error(`unreachable: ${JSON.stringify(value)}`)
}

/** Thrown by `receive` to start again from the actor's rows. The effects of the event are dropped. This is no failure. */
export class Restart extends Error {
  override readonly name = 'Restart'
}

/** Checks an invariant, also in production: a broken state must stop before it spreads. */
export function assert(condition: unknown, rule: string): asserts condition {
  if (!condition) throw new InvariantBroken(rule)
}

export class InvariantBroken extends Error {
  override readonly name = 'InvariantBroken'
}

/**
 * Steps of `Outbox.concerns` for an actor that serves several requests with one call. `queued`: this event received the
 * request that the ID stands for. `called`: the call whose tag is passed as the slot serves that request.
 */
export const batchSteps = { queued: 'queued', called: 'called' } as const
