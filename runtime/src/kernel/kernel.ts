/**
 * The kernel runs the turns of one node: batches of events, whose rows are committed while later turns run.
 * Its ports are its only sockets, files and clocks, so production and the simulator run the very same code. The
 * rules are in SPEC.md, the parts of a turn in turn.ts, the life of an actor in lifecycle.ts.
 */
import { assert, type Figures, type Placement } from '../actor.ts'
import { type ActorId, type Address, actorId, type NodeId } from '../address.ts'
import type { NodeDelays } from '../delays.ts'
import { bury, type Core, createCore, hasWork, nextTurnAt } from './core.ts'
import type { DeadLetter } from './dead-letters.ts'
import * as exchange from './external-requests.ts'
import * as life from './lifecycle.ts'
import type { Answer, DeadLetterReason, Envelope, KernelPorts } from './ports.ts'
import { commit, handle, release } from './turn.ts'
import { type ActorSummary, type ActorView, summary, view } from './view.ts'

type Phase = 'idle' | 'handling' | 'releasing' | 'dead'

/** Reading rows waits for the running commit, so an inspection omits them if that commit is older. */
const maxInspectWaitMs = 100

export interface KernelStats {
  readonly turns: number
  readonly commits: number
  readonly events: number
  readonly sent: number
  readonly received: number
  readonly pendingRequests: number
  readonly timers: number
  readonly actors: number
}

export class Kernel {
  readonly #core: Core
  readonly #counts = { turns: 0, commits: 0, events: 0, sent: 0, received: 0 }
  #phase: Phase = 'idle'
  #cause: unknown
  #woken = false

  constructor(ports: KernelPorts) {
    this.#core = createCore(ports, (to, first) => life.activate(this.#core, to, first))
  }

  /** Starts an actor at once. Its effects belong to the next turn. */
  spawn(placement: Placement): void {
    this.#enter()
    const core = this.#core
    const id = actorId(placement.type.type, placement.name)
    const before = core.cells.get(id)
    assert(before === undefined || before.status === 'stopped', `actor ${id} is already running`)
    const cell = life.create(core, placement)
    core.now = core.ports.clock()
    this.#orDie(() => life.start(core, cell))
    core.ports.wake()
  }

  /** Starts each actor that has rows and is not here yet, if the host knows it (KN40). */
  startStored(): void {
    const { cells, ports } = this.#core
    if (ports.activate === undefined) return
    for (const id of ports.storage.actors()) {
      const found = cells.has(id) ? undefined : life.placementOf(this.#core, id)
      if (found !== undefined) this.spawn(found)
    }
  }

  /** Stops an actor. Its state is gone and its rows stay; its waiting messages become dead letters. */
  stop(id: ActorId): void {
    this.#enter()
    const cell = this.#core.cells.get(id)
    if (cell === undefined || cell.status === 'stopped') return
    life.stop(this.#core, cell)
    // Its timers are gone, so the next turn may be due later.
    this.#core.dueMs = Number.POSITIVE_INFINITY
    this.#core.ports.wake()
  }

  /** Takes in envelopes from the network. */
  receive(_peer: NodeId, envelopes: readonly Envelope[]): void {
    this.#enter()
    this.#counts.received += envelopes.length
    for (const envelope of envelopes) exchange.receive(this.#core, envelope)
    this.#poke()
  }

  /** Passes a hint that a peer is reachable, or no longer is, to the actors that asked for such hints. */
  peer(node: NodeId, reachable: boolean): void {
    this.#enter()
    for (const cell of this.#core.observers) this.#core.delivery.observe(cell, node, reachable)
    this.#poke()
  }

  /** Sends a message from outside the actors. */
  tell(to: Address, message: unknown, trace?: string): void {
    this.#enter()
    exchange.tell(this.#core, to, message, trace)
    this.#poke()
  }

  /**
   * Sends a request to an actor here or on a peer. `done` is called once, at the end of a turn. It
   * may ask again, but must not throw.
   */
  ask(
    to: Address,
    message: unknown,
    timeoutMs: number,
    done: (answer: Answer) => void,
    trace?: string,
  ): void {
    this.#enter()
    exchange.ask(this.#core, to, message, timeoutMs, done, trace)
    this.#poke()
  }

  /** Commits the host's sightings soon, even if no actor writes. */
  commitSightings(): void {
    this.#enter()
    this.#core.wantsCommit = true
    this.#poke()
  }

  /** Called by a host that discards this kernel, dead or alive. Every open request ends as a timeout. */
  abandon(): void {
    this.#core.requests.abandon()
  }

  /** Called by the host for an envelope that a fault rule removed. */
  deadLetter(envelope: Envelope, reason: DeadLetterReason): void {
    bury(this.#core, envelope, reason)
  }

  /** Called by the host, from within `transmit`, for an envelope that it did not and will not send. */
  unsent(envelope: Envelope, reason: DeadLetterReason): void {
    exchange.onUnsent(this.#core, envelope, reason)
  }

  /** The time of the next turn (`monotonicMs`): -Infinity if work is ready, Infinity if the kernel is idle. */
  nextTurnAt(): number {
    this.#alive()
    return nextTurnAt(this.#core)
  }

  /**
   * Runs one turn. Errors of the storage or of a crash point pass through, and the kernel is dead afterwards. Its
   * memory is then ahead of its disk, so only a new kernel over the same storage may continue.
   */
  turn(): void {
    this.#enter()
    assert(this.#phase === 'idle', 'turns must not nest')
    this.#woken = false
    this.#orDie(() => {
      this.#phase = 'handling'
      handle(this.#core)
      const report = commit(this.#core)
      this.#phase = 'releasing'
      release(this.#core, report)
      this.#phase = 'idle'
      this.#counts.turns++
      this.#counts.events += report.events
      this.#counts.sent += report.sent
      if (report.writes > 0) this.#counts.commits++
    })
  }

  get isInTurn(): boolean {
    return this.#phase === 'handling' || this.#phase === 'releasing'
  }

  actors(): ActorSummary[] {
    return [...this.#core.cells.values()].map(summary)
  }

  inspect(id: ActorId, withRows = true): ActorView | undefined {
    const cell = this.#core.cells.get(id)
    if (cell === undefined) return undefined
    const { storage, clock } = this.#core.ports
    const isReadable = withRows && this.commitAgeMs() < maxInspectWaitMs
    return view(cell, isReadable ? storage.rows(id) : undefined, clock().monotonicMs)
  }

  /** Undefined while the disk and the event loop are normal. */
  delays(): NodeDelays | undefined {
    return this.#core.delays.delays
  }

  /** Of the running commit, or 0. */
  commitAgeMs(): number {
    const { commit, ports } = this.#core
    return commit === undefined ? 0 : Math.max(0, ports.clock().monotonicMs - commit.beganMs)
  }

  /** The numbers of all running actors that have some. No actor handles an event for it, so a busy node answers, too. */
  figures(): ReadonlyMap<ActorId, Figures> {
    const now = this.#core.ports.clock()
    const found = new Map<ActorId, Figures>()
    for (const { id, type, status, state } of this.#core.cells.values()) {
      if (status === 'running' && type.figures !== undefined) found.set(id, type.figures(state, now))
    }
    return found
  }

  /** Peer → group → how many messages its actors here have sent there, since the kernel began. */
  sentByGroups(): ReturnType<Core['delivery']['sentByGroups']> {
    return this.#core.delivery.sentByGroups()
  }

  /** The live state itself, for readers outside the actor. It may be ahead of the actor's durable rows. Undefined once one of its state files has failed. */
  state(id: ActorId): unknown {
    const cell = this.#core.cells.get(id)
    return cell === undefined || this.#core.stateErrors.has(cell) ? undefined : cell.state
  }

  deadLetters(): {
    readonly counts: Readonly<Record<DeadLetterReason, number>>
    readonly recent: readonly DeadLetter[]
  } {
    const { deadLetters } = this.#core
    return { counts: { ...deadLetters.counts }, recent: deadLetters.recent() }
  }

  stats(): KernelStats {
    const { requests, timers } = this.#core
    return {
      ...this.#counts,
      pendingRequests: requests.size,
      timers: timers.size,
      actors: this.#core.cells.size,
    }
  }

  #alive(): void {
    if (this.#phase === 'dead') throw new Error('this kernel is dead', { cause: this.#cause })
  }

  /** Actors and observers must not call the kernel from within a turn. Only the callback that gets an answer may. */
  #enter(): void {
    this.#alive()
    assert(this.#phase !== 'handling', 'the kernel must not be called while actors handle events')
  }

  #orDie(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.#phase = 'dead'
      this.#cause = error
      throw error
    }
  }

  /** Wakes the host once for everything that comes in between two turns. */
  #poke(): void {
    if (this.#woken || this.#phase !== 'idle' || !hasWork(this.#core)) return
    this.#woken = true
    this.#core.ports.wake()
  }
}
