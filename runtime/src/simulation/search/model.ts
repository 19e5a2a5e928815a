/**
 * The input of a bounded search: the nodes and actors, the possible events and their bounds, and the rules that must
 * hold.
 */
import type { Placement } from '../../actor.ts'
import { type Address, actorOf, type NodeId, nodeOf } from '../../address.ts'
import type { SearchNode } from './turns.ts'

/** A message in flight. Equal messages have the same hash. */
export interface Flight {
  readonly from: Address
  readonly to: Address
  readonly message: unknown
  readonly hash: number
}

export interface Bounds {
  /** Restarts of a node, at any commit point or between turns, over all nodes. */
  readonly crashes: number
  /** Messages that get lost. A late message needs no loss, because any message may wait forever. */
  readonly losses: number
  /** Messages that stay in flight after they are delivered. */
  readonly copies: number
  /** Steps whose commit keeps running, so that its end is a step of its own. Default: 0. */
  readonly slowCommits?: number
  /**
   * How often a timer may fire over all nodes, by `type name` ("proposer election"). `*` is the bound of each timer that
   * is not listed; without it, they never fire.
   */
  readonly timers: Readonly<Record<string, number>>
}

export interface SearchModel<Ghost> {
  readonly name: string
  readonly about: string
  /** Nodes and their actors, in the order in which they start. */
  readonly nodes: readonly { readonly node: NodeId; readonly actors: readonly Placement[] }[]
  /**
   * Messages from outside that are handled before the search begins, one after the other, with all their
   * consequences.
   */
  readonly prelude?: readonly Pick<Flight, 'from' | 'to' | 'message'>[]
  /** Messages from outside that may arrive at any time, each once. */
  readonly inputs: readonly Pick<Flight, 'from' | 'to' | 'message'>[]
  readonly bounds: Bounds
  /**
   * The time on a node's wall clock when it starts, by default the same for all. Different times make their messages
   * different.
   */
  readonly wallMs?: (node: NodeId) => number
  /** How far a firing timer moves its node's clocks, by `type name`; default 0. */
  readonly advanceMs?: Readonly<Record<string, number>>
  /**
   * Whether a message can no longer change anything, in this world or any later one, or does not matter to the
   * question. Such a message is removed at once, which halves the number of states to come.
   */
  readonly isOver?: (flight: Flight, world: World<Ghost>) => boolean
  /** Whether a message arrives in the same step that sends it, so that a question and its answer are one step. */
  readonly isPrompt?: (flight: Flight) => boolean
  /** Timers that fire in the same step that arms them, by `type name`. */
  readonly promptTimers?: readonly string[]
  /**
   * The history that the rules need to remember. It is part of the state: plain data that is never changed in place.
   */
  readonly ghost: Ghost
  readonly remember?: (ghost: Ghost, seen: Seen<Ghost>) => Ghost
  /** Rule → throws if the rule is broken. Checked in every state. */
  readonly rules: Readonly<Record<string, (world: World<Ghost>) => void>>
  /** Rule → throws if a node must not change in this way within one step, a restart included. */
  readonly turnRules?: Readonly<Record<string, (before: SearchNode, after: SearchNode) => void>>
  /**
   * Situations that must be reached at least once; otherwise the search would prove nothing. Checked with every step
   * to a new state.
   */
  readonly goals: Readonly<Record<string, (seen: Seen<Ghost>) => boolean>>
  /** A message in the words of its protocol. */
  readonly tell?: (message: unknown) => string
  /**
   * The condition that must hold after the faults end. Starting from a state, everything in flight is delivered and
   * timers fire, in rounds, until `holds` no longer throws. Tried for one in `every` states.
   */
  readonly settled?: {
    readonly rule: string
    readonly every: number
    readonly rounds: number
    /** The timers that fire in each round, by `type name`, or `*` for all. */
    readonly timers: readonly string[]
    readonly holds: (world: World<Ghost>) => void
    /**
     * Whether this must also hold without any one node. Each in turn dies in that state, with all that it has in flight,
     * and never returns.
     */
    readonly withoutOne?: true
  }
}

/** One step as the rules see it. */
export interface Seen<Ghost> {
  readonly before: World<Ghost>
  readonly after: World<Ghost>
  readonly step: Step
  /** Messages of this step to a node outside the model, for example to a client. */
  readonly outside: readonly Flight[]
}

/** How the turn of a step ends. `running`: its commit has not ended yet. */
export type End = 'whole' | 'running' | 'beforeCommit' | 'afterCommit'

export type Step =
  | {
      readonly kind: 'deliver'
      readonly node: NodeId
      readonly flight: Flight
      readonly stays: boolean
      readonly end: End
    }
  | { readonly kind: 'lose'; readonly flight: Flight }
  | {
      readonly kind: 'timer'
      readonly node: NodeId
      readonly actor: Address
      readonly name: string
      readonly end: End
    }
  /** A running commit ends. */
  | { readonly kind: 'commit'; readonly node: NodeId }
  | { readonly kind: 'crash'; readonly node: NodeId }
  /** The node never returns. */
  | { readonly kind: 'leave'; readonly node: NodeId }

/** How much of the bounds is used up. */
export interface Used {
  readonly crashes: number
  readonly losses: number
  readonly copies: number
  readonly slowCommits?: number
  readonly timers: Readonly<Record<string, number>>
}

/** One state of everything. It never changes: steps make new worlds that share all unchanged parts. */
export class World<Ghost = unknown> {
  readonly nodes: readonly SearchNode[]
  /** Ordered by hash. */
  readonly flights: readonly Flight[]
  /** Frozen, and so is the ghost. */
  readonly used: Used
  readonly ghost: Ghost

  constructor(nodes: readonly SearchNode[], flights: readonly Flight[], used: Used, ghost: Ghost) {
    this.nodes = nodes
    this.flights = flights
    this.used = used
    this.ghost = ghost
  }

  /** The live state of an actor, as in the simulator, so that the same predicates work on both. */
  state(actor: Address): unknown {
    return this.node(nodeOf(actor))?.states.get(actorOf(actor))
  }

  node(id: NodeId): SearchNode | undefined {
    return this.nodes.find(node => node.id === id)
  }
}
