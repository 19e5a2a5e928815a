/**
 * The ports of the kernel: all that it needs from the world to run a node's turns. The production node connects them
 * to SQLite, WebSockets and the machine's clock, the simulator to virtual ones.
 */
import type { Json, Now, Placement, Request } from '../actor.ts'
import type { ActorId, Address, NodeId } from '../address.ts'
import type { Sighting, Storage, Write } from '../storage/storage.ts'

/** A message in flight. `request` is set on a request and on its answer (`isReply`). */
export interface Envelope {
  readonly to: Address
  /** Empty for a request from outside the actors. */
  readonly from: Address
  readonly message: unknown
  readonly request?: Request
  readonly isReply?: true
  /** The W3C traceparent of the span that caused the message. */
  readonly trace?: string
  /**
   * For recordings, and never sent. Here: the event that sent the message. On the receiving node: the message's position
   * on its link (recorder/README.md).
   */
  readonly cause?: number
}

/** The `type` of a message, as faults and dead letters name it: `reply` for the answer to a request, else nothing. */
export function messageType({ message, isReply }: Pick<Envelope, 'message' | 'isReply'>): string {
  if (isReply) return 'reply'
  if (typeof message !== 'object' || message === null || !('type' in message)) return ''
  return typeof message.type === 'string' ? message.type : ''
}

/**
 * The end of a request. `refused` is definite: none of its effects happened. `timeout` is indefinite: no answer came
 * in time, or, if there is a reason, the answer could not be sent.
 */
export type Answer =
  | { readonly outcome: 'answered'; readonly result: unknown }
  | { readonly outcome: 'refused'; readonly reason: DeadLetterReason }
  | { readonly outcome: 'timeout'; readonly reason?: DeadLetterReason }

/**
 * `failed`: the actor threw while handling the request, and none of its effects happened. `cannot be sent`: the
 * message is too long for any link, or cannot be encoded. `late reply`: the request was already answered or had timed
 * out.
 */
export type DeadLetterReason =
  | 'no such actor'
  | 'overloaded'
  | 'stopped'
  | 'failed'
  | 'unreachable'
  | 'cannot be sent'
  | 'fault'
  | 'late reply'

/** Tells the host what happens, for the event feed, metrics and traces. Must not throw or re-enter the kernel. */
export interface Observer {
  /** `actor` is the node itself for what concerns no actor, such as links. */
  note?(actor: Address | NodeId, name: string, attributes: Readonly<Record<string, Json>>, now: Now): void
  deadLetter?(envelope: Envelope, reason: DeadLetterReason): void
  failed?(actor: Address, error: Error, restarts: number): void
  /** The actor failed too often. */
  escalated?(actor: Address, error: Error, step: Escalation): void
  /** At the end of a turn, before its messages leave. */
  turnEnded?(turn: TurnReport): void
  /** A peer answered a heartbeat. Told by hosts that have links. */
  roundTrip?(peer: NodeId, tookMs: number): void
}

/** The consequence, on this node, of an actor that failed too often. After `nodeEnds` the kernel is dead. */
export type Escalation = 'groupRestarted' | 'groupStopped' | 'nodeEnds'

export interface TurnReport {
  /** The number of the last durable commit. */
  readonly turn: number
  readonly events: number
  readonly sent: number
  /** Of the commit that ended in this turn, or 0. */
  readonly writes: number
  readonly commitMs: number
  /** For how long the turn occupied the event loop. Messages that arrive meanwhile wait. */
  readonly tookMs: number
}

export interface Limits {
  /** How many events one turn handles, local deliveries included. */
  readonly turnEvents: number
  /** How long a turn handles events. */
  readonly turnMs: number
  readonly mailbox: number
  readonly requests: number
  /** How many groups may stop on this node within 10 minutes before the node ends (KN35). */
  readonly stoppedGroups: number
  /** An actor pauses when the rows and held effects of its commit reach this size (KN49). */
  readonly commitBytes: number
}

/** Follows the steps of each turn, so that a node can die on purpose at one of them (KN41). */
export interface TurnSteps {
  /** An actor is about to handle a message or request. `group`: of the actor. */
  handling(group: string | undefined, message: unknown): void
  /**
   * All events of the turn are handled. None of their effects is on disk or has left the node. If it returns true, the
   * turn waits for its commit and calls `committed`.
   */
  handled(): boolean
  /** The rows of the turn are on disk. Messages that waited for this have not left. */
  committed(): void
}

/** An event as it waits in a mailbox, or a timer. */
export interface Recordable {
  readonly kind: 'message' | 'request' | 'timer' | 'peer'
  readonly from?: Address
  readonly message?: unknown
  readonly request?: { readonly node: NodeId; readonly id: number }
  readonly name?: string
  readonly cause?: number
}

/** Is told of every step of a turn, on the path of every message (recorder/README.md). Must not throw. */
export interface TurnRecorder {
  /** The number of the event that is being handled: the cause of everything that it sends. */
  readonly event: number
  /** Milliseconds, as precise as the machine can tell. */
  clock(): number
  turn(monotonicMs: number): void
  /** An actor begins to handle an event. */
  began(actor: Address, actorType: string, event: Recordable, trace: string | undefined): void
  /** The actor has handled it, and its messages and answers are on their way. */
  ended(wrote: boolean, threw: boolean): void
  note(actor: string, name: string, attributes: Readonly<Record<string, Json>>): void
  /** The running event, or this slot of the actor's log, is about a transaction. */
  concerns(actor: Address, transaction: unknown, slot: number | undefined, step: string): void
  /** A transaction has changed a key. */
  changed(
    actor: Address,
    transaction: string,
    key: string,
    before: Json | undefined,
    after: Json | undefined,
  ): void
  lost(envelope: Envelope, reason: DeadLetterReason): void
  /** An actor answered a request of this node. */
  replied(actor: Address, request: Request): void
  /** A commit has ended. It contains the rows of the events that began before it. */
  committed(
    turn: number,
    writes: readonly Write[],
    beganMs: number,
    endedMs?: number,
    isBackground?: boolean,
  ): void
  /** The turn is over. Must call `answer`, which hands on the answers of the turn. */
  flushAfter(answer: () => void): void
}

export interface KernelPorts {
  readonly node: NodeId
  readonly incarnation: string
  readonly amnesiac: boolean
  readonly storage: Storage
  clock(): Now
  random(): number
  /** The cluster version that all nodes support. The default is the newest. */
  clusterVersion?(): number
  /**
   * Sends envelopes to a peer; they may get lost. Called at most twice per peer and turn: just before a commit
   * begins (`early`), and at the end of the turn.
   */
  transmit(peer: NodeId, envelopes: readonly Envelope[], early: boolean): void
  /** See `linkTimeoutMs` in ../actor.ts. Missing: links have no delay. */
  linkTimeoutMs?(peer: NodeId): number
  /** The host's sightings of its peers since the last call. They go into the next commit (amnesia rule). */
  sightings?(hasRows?: boolean): ReadonlyMap<NodeId, Sighting> | undefined
  /** There is work, or a nearer timer: the host should run a turn at `nextTurnAt()`. */
  wake(): void
  /**
   * Called when a message arrives for an actor that does not exist here. Returns the actor to start in the next turn,
   * for which the message waits. `startStored` calls it without a message, for actors that have rows.
   */
  activate?(id: ActorId, first?: unknown): Placement | undefined
  readonly observer?: Observer
  readonly recorder?: TurnRecorder | undefined
  readonly steps?: TurnSteps | undefined
  readonly limits?: Partial<Limits>
  /**
   * Deep-freezes sent and saved values, so that a protocol that changes them afterwards fails. For tests and
   * simulation.
   */
  readonly freeze?: boolean
  /** Lets a test or the simulator stop the node here, by throwing an error that the kernel lets through. */
  crashPoint?(at: 'beforeCommit' | 'afterCommit', turn: number): void
}
