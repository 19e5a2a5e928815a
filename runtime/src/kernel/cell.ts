/** The kernel's records of an actor and of a peer: the two ends that a message can have. */
import type { AnyActorType, Placement } from '../actor.ts'
import { type ActorId, type Address, actorId, address, type NodeId } from '../address.ts'
import { ChurnMap } from '../churn-map.ts'
import type { HostedStateFiles } from '../state-files/state-files.ts'
import type { Due } from './due-heap.ts'
import type { Batch } from './gate.ts'
import { Mailbox } from './mailbox.ts'
import type { Envelope } from './ports.ts'

export type Status = 'running' | 'backingOff' | 'stopped'

/** An armed timer, or one that the running turn will arm. */
export interface Timer extends Due {
  readonly cell: Cell
  readonly name: string
  delayMs: number
  /** Set by this turn and waiting for its end. */
  pending: boolean
  /** For the completion event of a write: the state file. */
  file: string | undefined
}

export class Cell {
  readonly local = true
  readonly id: ActorId
  readonly address: Address
  readonly type: AnyActorType
  /** Of `type`, for each message: actor types have so many shapes that their fields are slow to read. */
  readonly typeName: string
  readonly hasUrgent: boolean
  readonly readsRows: boolean
  readonly config: unknown
  /**
   * Actors of one node that are useless without each other. Undefined: the whole node is useless without this actor.
   */
  readonly group: string | undefined
  readonly limit: number
  readonly mailbox = new Mailbox()
  readonly urgent = new Mailbox()
  readonly timers = new ChurnMap<string, Timer>()
  state: unknown = undefined
  /** Set while the actor runs, if it uses state files. */
  files: HostedStateFiles | undefined = undefined
  status: Status = 'backingOff'
  /** Whether the actor is in the queue of actors that have messages. */
  queued = false
  queuedUrgent = false
  handled = 0
  /** The commit that contains this actor's latest rows (KN30). */
  awaits: Batch | undefined = undefined
  /** The actor handles no events until a commit begins or ends (KN48, KN49). */
  isPaused = false
  restarts = 0
  /** The times of its failures within the supervisor's window. */
  failures: number[] = []
  /** The times of its restarts for a corrupt state file, within the same window. */
  corruptions: number[] = []
  lastError: Error | undefined = undefined
  /** The actor's entry in the supervisor's heap while it backs off. */
  readonly restart: Due & { readonly cell: Cell }

  constructor(node: NodeId, placement: Placement, defaultLimit: number) {
    const { type, name, config, group } = placement
    this.id = actorId(type.type, name)
    this.address = address(node, type.type, name)
    this.type = type
    this.typeName = type.type
    this.hasUrgent = type.urgent !== undefined
    this.readsRows = type.readsRows !== undefined
    this.config = config
    this.group = group
    this.limit = type.mailboxLimit ?? defaultLimit
    this.restart = { cell: this, due: 0, place: -1, order: 0 }
  }
}

/** Another node, with the messages that leave for it in this turn. */
export class Peer {
  readonly local = false
  readonly node: NodeId
  /** The destination of answers to the peer's requests. Its kernel looks at the request, not at the address. */
  readonly asker: Address
  leaving: Envelope[] = []
  /** How many messages the groups of actors have sent here. */
  readonly sent = new Map<string, { count: number }>()

  constructor(node: NodeId) {
    this.node = node
    this.asker = address(node, 'kernel', 'asker')
  }
}
