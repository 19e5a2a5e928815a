/** The options that start a node, and the interface of a running one. */
import type { Server } from 'node:http'
import type { Agent } from 'node:https'
import type { Json, Placement } from '../actor.ts'
import type { ActorId, Address, NodeId } from '../address.ts'
import type { CrashRule } from '../faults/crash-steps.ts'
import type { NodeFaultRule, NodeFaults } from '../faults/node-faults.ts'
import type { Kernel } from '../kernel/kernel.ts'
import type { Answer, Limits, Observer } from '../kernel/ports.ts'
import type { Wait } from '../membership/data-loss-detection.ts'
import type { WitnessLists } from '../membership/witnesses.ts'
import type { ConfigCheck } from '../mesh/config-check.ts'
import type { ExchangeMessage } from '../mesh/exchange.ts'
import type { LinkStatus, Log, MeshLimits, PeerAddress } from '../mesh/options.ts'
import type { Recorder } from '../recorder/recorder.ts'
import type { Identity, Sighting, Storage, StoreSpace } from '../storage/storage.ts'

export interface MemberAddress extends Omit<PeerAddress, 'id'> {
  readonly id: string
}

export interface NodeObserver extends Observer {
  /** The node waits for others before it takes part. Told once for each reason. */
  waits?(wait: Wait): void
}

/** A store without an identity, and what the peers have responded so far (membership/data-loss-detection.ts). */
export interface EmptyStore {
  readonly storage: Storage
  readonly counted: readonly NodeId[]
  readonly remembering: readonly NodeId[]
  readonly seen: readonly Sighting[]
  readonly begin: boolean
}

export interface NodeOptions {
  readonly cluster: string
  readonly node: NodeId
  /** The data folder. It is created if necessary. */
  readonly folder: string
  /** Shared by all members, which prove to each other that they know it. */
  readonly secret: string
  /** A second secret that members may use, during a rotation. */
  readonly acceptedSecret?: string | undefined
  /** Terms that must be the same on all members, beyond cluster and secret. */
  readonly agreement?: ConfigCheck
  /** The members with which the cluster began, and this node. Nodes that have joined since are met later. */
  readonly members: readonly MemberAddress[]
  /**
   * The latest lists of those that tell each other what a node did before it restarted (AM1), from the node's disk.
   * Undefined as long as these are the members.
   */
  readonly asked?: (() => WitnessLists | undefined) | undefined
  /** [AM24] Why a node with data must not start its actors, given the latest lists. It is asked again every second. */
  readonly whyNotStart?: ((lists: WitnessLists) => string | undefined) | undefined
  /** The members of each group that shares data, read at each attempt to settle. Default: one group of all members. */
  readonly groups?: readonly (readonly NodeId[])[] | undefined
  /** Whether a new cluster may begin without the members that are missing, if a majority is there. */
  readonly begin?: boolean | undefined
  /**
   * Called before each attempt to settle while the store has no identity. It may fill the store and give it one, or return
   * a reason to wait.
   */
  readonly initialize?: ((store: EmptyStore) => string | undefined) | undefined
  /** Created by the caller, which also makes it listen. The node only takes the upgrades of `/mesh`. */
  readonly server: Server
  /** The server's port, if it is this node's own. It is closed while the node reads its data, and so answers nobody. */
  readonly port?: { open(): Promise<void>; close(): void } | undefined
  /** Started in this order, once the node has settled. */
  readonly actors: readonly Placement[]
  /**
   * Finds actors that begin while the node runs. Called when a message arrives for an actor that does not exist here
   * (KN16), and at each start for each other actor that has rows (KN40). Whatever the id and the first message do not
   * say belongs in the actor's rows.
   */
  readonly activate?: (id: ActorId, first?: unknown) => Placement | undefined
  /** Responds to the `exchange` of another node (MS30). Undefined rejects it. */
  readonly onExchange?: ((request: ExchangeMessage) => string | undefined) | undefined
  /** If present, every connection to another node uses TLS through this agent. */
  readonly tlsAgent?: Agent | undefined
  readonly observer?: NodeObserver
  readonly recorder?: Recorder
  /** If faults can be injected: those from the start on. */
  readonly faults?: readonly NodeFaultRule[] | undefined
  /** Told just before a crash at a step kills this process with SIGKILL. */
  readonly onCrash?: (rule: CrashRule) => void
  readonly log: Log
  readonly limits?: {
    readonly kernel?: Partial<Limits>
    readonly mesh?: Partial<MeshLimits>
    /** How long a sighting may stay unpersisted while no turn writes (AM8); default 1,000. */
    readonly sightingsMs?: number
  }
  /**
   * Called when the node has stopped because its store, or an actor that it needs, has failed. The process must then
   * end. Called at most once, and not during `startNode`, which rejects instead.
   */
  readonly onFatal: (error: unknown) => void
  /** Opens the store in the data folder. Default: SQLite, with a commit thread. */
  readonly openStorage?: (folder: string) => Storage
  /** Converts the opened store before the node uses it. The port is open meanwhile. */
  readonly prepare?: ((storage: Storage) => Promise<void>) | undefined
  /** For tests: makes protocols fail that change a value after passing it on. */
  readonly freeze?: boolean
}

export interface RunningNode {
  readonly node: NodeId
  /** Undefined until the node has settled. Do not keep it, because a restart in place replaces it. */
  readonly kernel: Kernel | undefined
  /** In a new store, undefined until the node has settled. */
  readonly identity: Identity | undefined
  /** Present if the node was started with `faults`. */
  readonly faults: NodeFaults | undefined
  /**
   * Sends a request to an actor here or on a peer. Refused at once while the node is not ready or the peer not
   * connected.
   */
  ask(to: Address, message: unknown, timeoutMs: number, trace?: string): Promise<Answer>
  /** The same without a promise. `done` is called once, perhaps at once, and must not throw. */
  request(
    to: Address,
    message: unknown,
    timeoutMs: number,
    done: (answer: Answer) => void,
    trace?: string,
  ): void
  /** Runs the next turn now if one is due, for a caller that keeps the event loop from turning. Within a turn, it does nothing. */
  runTurn(): void
  /** The message is lost if the node is not ready. */
  tell(to: Address, message: unknown, trace?: string): void
  /** Notes an event that concerns no actor, as actors note theirs. */
  note(name: string, attributes: Readonly<Record<string, Json>>): void
  links(): LinkStatus[]
  /** Links to nodes that have joined since. Those that it knows already are left as they are. */
  meet(nodes: readonly MemberAddress[]): void
  /** One authenticated request that needs no link and no actors (MS30). Undefined if that node does not respond. */
  exchange(to: MemberAddress, text: string): Promise<ExchangeMessage | undefined>
  /** Whether the name belongs to a different process: this one, or the one at the end of a link (MS31). */
  isDuplicate(name: string, process: string | undefined): boolean
  /** Whether the node has settled and started its actors. */
  ready(): boolean
  readonly whenReady: Promise<void>
  /** What the node waits for before it takes part. Undefined once it does. */
  waitsFor(): Wait | undefined
  /** The number of the last committed turn. */
  turn(): number
  space(): StoreSpace
  /** The cluster version whose format its store has (../cluster-version.ts). */
  storedVersion(): number
  /** Takes over the format of a later cluster version. Durable when it returns. */
  raiseStore(version: number): void
  /** The cluster version that its actors write and send. It starts at the oldest one, which every member understands. */
  writtenVersion: number
  /** Closes all links permanently. The actors still respond to local requests until `stop`. */
  disconnect(): Promise<void>
  stop(): Promise<void>
}
