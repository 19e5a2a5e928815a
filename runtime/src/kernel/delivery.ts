/**
 * Routes messages: into the mailbox of an actor here, to a peer at the end of the turn, or to the dead letters.
 * Actors with messages queue up and take turns, so that a flooded actor cannot starve the others.
 */

import type { Request } from '../actor.ts'
import type { Address, NodeId } from '../address.ts'
import { nodeOf } from '../address.ts'
import { type Cell, Peer } from './cell.ts'
import { estimateBytes } from './gate.ts'
import { notYet, type WaitingEvent, type WaitingMessage } from './mailbox.ts'
import type { Answer, DeadLetterReason, Envelope, KernelPorts } from './ports.ts'
import { Ring } from './ring.ts'

/** How many remote addresses are remembered with their peer. Beyond this number, all are forgotten at once. */
const rememberedRoutes = 100_000

export class Delivery {
  /** Actors with messages in their normal lane, and in their urgent lane. */
  readonly ready = new Ring<Cell>()
  readonly readyUrgent = new Ring<Cell>()
  readonly #node: NodeId
  readonly #cells = new Map<Address, Cell>()
  readonly #remote = new Map<Address, Peer>()
  readonly #peers = new Map<NodeId, Peer>()
  #leaving: Peer[] = []
  /** Envelopes that leave in this turn. */
  leaving = 0
  /** The cause of the messages that come now, for recordings; see `Envelope`. */
  cause = 0
  /** The group of the actor that sends now, for counts. */
  group: string | undefined = undefined
  readonly #paused: Cell[] = []
  /** Of the messages that peers have sent to the paused actors. */
  #backlogBytes = 0
  readonly #maxBacklogBytes: number
  readonly #activate: (to: Address, first: unknown) => Cell | undefined
  readonly #deadLetter: (envelope: Envelope, reason: DeadLetterReason) => void

  constructor(
    node: NodeId,
    maxBacklogBytes: number,
    activate: (to: Address, first: unknown) => Cell | undefined,
    deadLetter: (envelope: Envelope, reason: DeadLetterReason) => void,
  ) {
    this.#node = node
    this.#maxBacklogBytes = maxBacklogBytes
    this.#activate = activate
    this.#deadLetter = deadLetter
  }

  /** Peer → group → how many messages its actors here have sent there. */
  sentByGroups(): ReadonlyMap<NodeId, ReadonlyMap<string, { readonly count: number }>> {
    return new Map([...this.#peers.values()].map(({ node, sent }) => [node, sent]))
  }

  get hasWork(): boolean {
    return this.ready.length + this.readyUrgent.length + this.#leaving.length > 0
  }

  add(cell: Cell): void {
    this.#cells.set(cell.address, cell)
  }

  /** Sends a message of an actor of this node. */
  send(from: Address, to: Address, message: unknown, trace: string | undefined): void {
    if (this.deliver(from, to, message, trace)) return
    const { cause } = this
    const envelope = trace === undefined ? { to, from, message, cause } : { to, from, message, cause, trace }
    const peer = this.#route(to)
    if (peer === undefined) this.#deadLetter(envelope, 'no such actor')
    else this.#leave(peer, envelope)
  }

  /** Returns false if the actor is not on this node. */
  deliver(from: Address, to: Address, message: unknown, trace: string | undefined): boolean {
    const cell = this.#cells.get(to) ?? this.#absent(to, message)
    if (cell === undefined) return false
    const reason = this.#enqueue(
      cell,
      { kind: 'message', from, message, now: notYet, cause: this.cause },
      trace,
    )
    if (reason !== undefined) this.#deadLetter({ to, from, message, cause: this.cause }, reason)
    return true
  }

  /** Delivers a request from this node or a peer. Returns the reason if that is impossible. */
  request(
    to: Address,
    request: Request,
    message: unknown,
    trace: string | undefined,
  ): DeadLetterReason | undefined {
    const cell = this.#cells.get(to) ?? this.#absent(to, message)
    if (cell !== undefined)
      return this.#enqueue(cell, { kind: 'request', request, message, now: notYet, cause: this.cause }, trace)
    const peer = request.node === this.#node ? this.#route(to) : undefined
    if (peer === undefined) return 'no such actor'
    const envelope = { to, from: '' as Address, message, request, cause: this.cause }
    this.#leave(peer, trace === undefined ? envelope : { ...envelope, trace })
    return undefined
  }

  /** Answers a peer's request. */
  answer(from: Address, request: Request, answer: Answer, trace: string | undefined): void {
    const peer = this.#peer(request.node)
    const { cause } = this
    const envelope = { to: peer.asker, from, message: answer, request, isReply: true as const, cause }
    this.#leave(peer, trace === undefined ? envelope : { ...envelope, trace })
  }

  /** Gives a hint to an actor that watches its peers. */
  observe(cell: Cell, node: NodeId, reachable: boolean): void {
    const event: WaitingEvent = { kind: 'peer', node, reachable, now: notYet, cause: 0 }
    if (cell.status === 'stopped' || cell.urgent.length >= cell.limit) return
    cell.urgent.push(event, undefined)
    this.#queueUrgent(cell)
  }

  /** The actor runs again, so its waiting messages are due. */
  resume(cell: Cell): void {
    if (cell.mailbox.length > 0) this.#queue(cell)
    if (cell.urgent.length > 0) this.#queueUrgent(cell)
  }

  /** The actor's messages wait in its mailbox. */
  pause(cell: Cell): void {
    if (cell.isPaused) return
    cell.isPaused = true
    this.#paused.push(cell)
  }

  /** Returns the actors that were paused. */
  unpauseAll(): readonly Cell[] {
    const paused = this.#paused.splice(0)
    this.#backlogBytes = 0
    for (const cell of paused) {
      cell.isPaused = false
      this.resume(cell)
    }
    return paused
  }

  /** [KN49] False if a message from a peer must be dropped, because too many bytes wait for paused actors. */
  admits(to: Address, message: unknown): boolean {
    if (this.#paused.length === 0 || this.#cells.get(to)?.isPaused !== true) return true
    if (this.#backlogBytes >= this.#maxBacklogBytes) return false
    this.#backlogBytes += estimateBytes(message)
    return true
  }

  /** Sends the messages that have passed the gate. */
  transmit(ports: Pick<KernelPorts, 'transmit'>, isBeforeCommit: boolean): void {
    if (this.#leaving.length === 0) return
    const leaving = this.#leaving
    this.#leaving = []
    for (const peer of leaving) {
      const envelopes = peer.leaving
      peer.leaving = []
      ports.transmit(peer.node, envelopes, isBeforeCommit)
    }
  }

  #enqueue(cell: Cell, event: WaitingMessage, trace: string | undefined): DeadLetterReason | undefined {
    if (cell.status === 'stopped') return 'stopped'
    if (cell.hasUrgent && isUrgent(cell, event.message)) {
      if (cell.urgent.length >= cell.limit) return 'overloaded'
      cell.urgent.push(event, trace)
      this.#queueUrgent(cell)
      return undefined
    }
    if (cell.mailbox.length >= cell.limit) return 'overloaded'
    cell.mailbox.push(event, trace)
    this.#queue(cell)
    return undefined
  }

  #queue(cell: Cell): void {
    if (cell.queued || cell.isPaused || cell.status !== 'running') return
    cell.queued = true
    this.ready.push(cell)
  }

  #queueUrgent(cell: Cell): void {
    if (cell.queuedUrgent || cell.isPaused || cell.status !== 'running') return
    cell.queuedUrgent = true
    this.readyUrgent.push(cell)
  }

  #leave(peer: Peer, envelope: Envelope): void {
    this.leaving++
    if (this.group !== undefined) countSent(peer, this.group)
    if (peer.leaving.length === 0) this.#leaving.push(peer)
    peer.leaving.push(envelope)
  }

  /**
   * There is no such actor here. It may live on another node, be unknown, or start now because of its first message.
   */
  #absent(to: Address, message: unknown): Cell | undefined {
    if (this.#remote.has(to) || nodeOf(to) !== this.#node) return undefined
    return this.#activate(to, message)
  }

  /** The peer behind a remote address, or undefined for an address on this node. */
  #route(to: Address): Peer | undefined {
    const known = this.#remote.get(to)
    if (known !== undefined) return known
    const node = nodeOf(to)
    if (node === this.#node) return undefined
    const peer = this.#peer(node)
    if (this.#remote.size >= rememberedRoutes) this.#remote.clear()
    this.#remote.set(to, peer)
    return peer
  }

  #peer(node: NodeId): Peer {
    let peer = this.#peers.get(node)
    if (peer === undefined) {
      peer = new Peer(node)
      this.#peers.set(node, peer)
    }
    return peer
  }
}

/** Groups are few: a node has one for each member that it hosts. */
function countSent({ sent }: Peer, group: string): void {
  const known = sent.get(group)
  if (known === undefined) sent.set(group, { count: 1 })
  else known.count++
}

/**
 * If `urgent` throws on a message, the message counts as normal. `receive` then meets the error, where the supervisor
 * handles it.
 */
function isUrgent(cell: Cell, message: unknown): boolean {
  try {
    return cell.type.urgent?.(message) === true
  } catch {
    return false
  }
}
