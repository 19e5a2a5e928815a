/**
 * One simulated node: the production kernel over memory, virtual time and the seeded network. It lives like a
 * process: it boots, settles its standing (amnesia rule), runs turns, dies at any moment and boots again.
 *
 * A commit takes virtual time, during which turns continue. A crash in between loses the commit or keeps it.
 */
import type { Now, Placement } from '../../actor.ts'
import type { ActorId, Address, NodeId } from '../../address.ts'
import { newestClusterVersion } from '../../cluster-version.ts'
import { errorMessage } from '../../errors.ts'
import { Kernel } from '../../kernel/kernel.ts'
import type { Answer, Envelope, KernelPorts } from '../../kernel/ports.ts'
import type { DataLossResult } from '../../membership/data-loss-detection.ts'
import { DamagedRow } from '../../storage/corruption.ts'
import { MemoryStorage } from '../../storage/memory.ts'
import type { Identity, Sighting } from '../../storage/storage.ts'
import { crashCause, type PlannedCrash, SimulatedCrash } from '../crash-points.ts'
import type { SimulatedFrame, TurnFrame } from '../network.ts'
import { epochMs } from '../options.ts'
import { PausedInbox } from '../paused-inbox.ts'
import { StateDisk } from '../state-disk.ts'
import { watched } from '../watched.ts'
import type { World } from '../world.ts'
import { SimCommits } from './sim-commits.ts'
import { SimMembership } from './sim-membership.ts'

/** How long a turn takes. */
const turnMs = { from: 0.005, to: 0.03 }

export class SimNode {
  readonly id: NodeId
  readonly index: number
  storage: MemoryStorage
  readonly stateDisk: StateDisk
  kernel: Kernel | undefined
  status: 'down' | 'settling' | 'running' = 'down'
  /** Counts the lives of the process. */
  boot = 0
  /** Every commit takes this much longer. */
  slowDiskMs = 0
  /** Every turn takes this much longer. */
  slowTurnMs = 0
  wallSkewMs = 0
  /** What its actors write and say (../../cluster-version.ts). */
  clusterVersion = newestClusterVersion
  /** The time that the wall clock shows while it stands still. */
  stoppedWallMs: number | undefined
  /** No commit succeeds. */
  diskFull = false
  /** The damaged row that the store reported. The node cannot start until its disk is replaced. */
  damage: DamagedRow | undefined
  plannedEnd: PlannedCrash | undefined
  /** Whether the kernel is running a turn or starting its actors. */
  isHandling = false
  /** Actors that run here after every boot. */
  readonly placed: Placement[] = []
  readonly #world: World
  #isCommitFailing = false
  readonly #random
  readonly #membership: SimMembership
  /** The callbacks of the requests from outside that have no answer yet. */
  readonly #asks = new Set<(answer: Answer) => void>()
  #monotonicOrigin = 0
  #pausedUntil = 0
  #busyUntil = 0
  #turnDue = Number.POSITIVE_INFINITY
  readonly #commits: SimCommits
  #outgoing: { peer: NodeId; envelopes: readonly Envelope[] }[] = []
  #answers: (() => void)[] = []
  readonly #inbox: PausedInbox
  readonly #suspects = new Set<NodeId>()

  constructor(world: World, id: NodeId, index: number) {
    this.id = id
    this.index = index
    this.#world = world
    this.#random = world.random.fork(`node ${id}`)
    this.storage = new MemoryStorage(id)
    this.#membership = new SimMembership(world, this, this.#random.fork('membership'))
    this.stateDisk = new StateDisk(world, this, this.#random.fork('state files'))
    this.#commits = new SimCommits(world, this, this.#random.fork('commits'), error => this.#died(error))
    this.#inbox = new PausedInbox(world.scheduler, this.#random, this)
  }

  get paused(): boolean {
    return this.#pausedUntil > this.#world.scheduler.now
  }

  /** Up, settled and not paused, so that others hear it. */
  get audible(): boolean {
    return this.status === 'running' && !this.paused
  }

  now(): Now {
    const { now } = this.#world.scheduler
    return {
      monotonicMs: this.#monotonicOrigin + now,
      wallMs: this.stoppedWallMs ?? epochMs + now + this.wallSkewMs,
    }
  }

  start(): void {
    if (this.status !== 'down') throw new Error(`${this.id} is already up`)
    this.boot += 1
    this.status = 'settling'
    if (this.#world.planted === 'damageIgnored') this.storage.dropDamaged()
    this.#monotonicOrigin = this.#random.integer(0, 1_000_000)
    this.#busyUntil = 0
    this.#pausedUntil = 0
    this.#world.recording?.begin(this)
    this.#world.recording?.note(this.id, 'starts', { pid: this.boot })
    this.#record('boot', this.boot, this.storage.turn())
    this.#membership.begin()
  }

  /** The process dies: uncommitted rows and unsent messages are lost. */
  crash(why: string): void {
    if (this.status === 'down') return
    this.status = 'down'
    this.storage = this.#commits.crash()
    this.#record('crash', this.boot, this.storage.turn(), { why })
    this.#world.recording?.note(this.id, 'ended', { why })
    this.#membership.clear()
    this.#inbox.clear()
    this.#suspects.clear()
    this.#world.network.disconnect(this.id)
    this.#endLife()
    this.#world.changed()
  }

  /** Cancels everything that the ending life had begun. Askers that still wait get an indefinite answer. */
  #endLife(): void {
    this.#world.recording?.of(this.id)?.died()
    this.boot += 1
    this.kernel = undefined
    this.stateDisk.detach()
    this.plannedEnd = undefined
    this.#isCommitFailing = false
    this.#turnDue = Number.POSITIVE_INFINITY
    this.#outgoing = []
    this.#answers = []
    for (const done of this.#asks) {
      this.#world.scheduler.after(0, () => done({ outcome: 'timeout' }))
    }
  }

  /** Like SIGSTOP: clocks run on, nothing is handled, and arriving messages wait. */
  pause(ms: number): void {
    const until = this.#world.scheduler.now + ms
    if (until <= this.#pausedUntil) return
    this.#pausedUntil = until
    this.#world.recording?.note(this.id, 'paused', { why: 'by a fault' })
    const { boot } = this
    this.#world.scheduler.at(until, () => {
      if (boot === this.boot && this.#pausedUntil <= until) this.resume()
    })
    this.#world.changed()
  }

  resume(): void {
    const { scheduler, recording } = this.#world
    if (this.#pausedUntil >= scheduler.now) recording?.note(this.id, 'resumed', {})
    if (this.#pausedUntil > scheduler.now) this.#pausedUntil = scheduler.now
    this.#inbox.wake()
    this.#schedule()
    this.#world.changed()
  }

  spawn(actor: Placement): void {
    this.kernel?.spawn(this.#watched(actor))
  }

  #watched(actor: Placement): Placement {
    const { trace, scheduler } = this.#world
    return trace.written ? watched(actor, this.id, trace, scheduler) : actor
  }

  state(actor: ActorId): unknown {
    return this.kernel?.state(actor)
  }

  ask(to: Address, message: unknown, timeoutMs: number, done: (answer: Answer) => void): void {
    const kernel = this.kernel
    if (kernel === undefined || this.status !== 'running') {
      this.#world.scheduler.after(0.1, () => done({ outcome: 'refused', reason: 'unreachable' }))
      return
    }
    const request = this.#world.recording?.of(this.id)?.asked(to, message)
    const once = (answer: Answer): void => {
      if (!this.#asks.delete(once)) return
      request?.answered(answer)
      done(answer)
    }
    this.#asks.add(once)
    const ask = () => kernel.ask(to, message, timeoutMs, answer => this.#answered(() => once(answer)))
    this.#inbox.take(undefined, request === undefined ? ask : () => request.asking(ask), () => {})
  }

  peer(node: NodeId, reachable: boolean): void {
    if (reachable) this.#suspects.delete(node)
    else this.#suspects.add(node)
    this.kernel?.peer(node, reachable)
  }

  deliver(from: NodeId, frame: SimulatedFrame): void {
    const lose = () => this.#lose(frame, 'the node is down')
    if (this.status === 'down') lose()
    else this.#inbox.take(from, () => this.#handle(from, frame), lose)
  }

  #lose(frame: SimulatedFrame, reason: string): void {
    if (frame.kind === 'turn') this.#world.recording?.lost(this.id, frame.envelopes, reason)
  }

  #handle(from: NodeId, frame: SimulatedFrame): void {
    switch (frame.kind) {
      case 'turn':
        this.#receive(from, frame)
        break
      case 'hello':
        this.#membership.onHello(from, frame)
        break
      case 'seen':
        this.#membership.onSeen(from, frame)
    }
  }

  #receive(from: NodeId, frame: TurnFrame): void {
    this.#world.recording?.received(from, this.id, frame.envelopes)
    if (!this.#membership.admit(from, frame)) {
      this.#lose(frame, 'an older life')
      return
    }
    this.#record('deliver', frame.turn, frame.envelopes.length)
    if (this.kernel === undefined) this.#lose(frame, 'the node is starting')
    else this.kernel.receive(from, frame.envelopes)
  }

  /** Called at first, and again after a late witness. `learnt`: the sightings that a new identity takes over. */
  settled(
    standing: Extract<DataLossResult, { settled: true }>,
    learnt?: ReadonlyMap<NodeId, Sighting>,
  ): void {
    this.#commits.finish()
    if (this.status === 'down') return
    if (standing.how !== 'kept') this.storage.setIdentity(standing.identity, learnt)
    this.#record('settled', this.boot, this.storage.turn(), { ...standing })
    if (this.status === 'settling') this.#world.recording?.note(this.id, 'ready', {})
    else {
      // A late witness: the actors start again in place, like those of a node without memory.
      this.#endLife()
      this.#membership.beginAgain()
    }
    this.#run(standing.identity)
  }

  #run(identity: Identity): void {
    this.status = 'running'
    this.#turnDue = Number.POSITIVE_INFINITY
    this.kernel = new Kernel(this.#ports(identity))
    this.isHandling = true
    try {
      for (const actor of this.placed) this.spawn(actor)
      this.kernel.startStored()
    } catch (error) {
      this.#died(error)
      return
    } finally {
      this.isHandling = false
    }
    for (const peer of this.#membership.links()) this.linked(peer)
    this.#schedule()
    this.#world.changed()
  }

  /** Tells a peer this life's incarnation and durable turn, as a heartbeat does. */
  linked(peer: NodeId): void {
    this.#transmit(peer, this.storage.turn(), [])
  }

  /**
   * No frame leaves before the handshake: the peer must tell its sightings before it can see anything of this life.
   */
  #transmitLinked(peer: NodeId, turn: number, envelopes: readonly Envelope[]): void {
    if (this.#membership.isLinked(peer)) this.#transmit(peer, turn, envelopes)
    else this.#world.recording?.lost(this.id, envelopes, 'unreachable')
  }

  #transmit(peer: NodeId, turn: number, envelopes: readonly Envelope[]): void {
    const { boot } = this
    const incarnation = this.storage.identity()?.incarnation ?? ''
    this.#world.network.send(this.id, peer, { kind: 'turn', boot, incarnation, turn, envelopes })
  }

  #ports(identity: Identity): KernelPorts {
    const random = this.#random.fork(`boot ${this.boot} ${identity.incarnation}`)
    const { activate, limits } = this.#world
    return {
      node: this.id,
      incarnation: identity.incarnation,
      amnesiac: identity.amnesiac,
      storage: this.#commits.storage(),
      clock: () => this.now(),
      random: () => random.next(),
      clusterVersion: () => this.clusterVersion,
      transmit: (peer, envelopes, early) => {
        if (!early) this.#outgoing.push({ peer, envelopes })
        else this.#transmitLinked(peer, this.storage.turn(), envelopes)
      },
      linkTimeoutMs: peer => (this.#suspects.has(peer) ? 0 : this.#world.network.timeoutMs(this.id, peer)),
      sightings: () => this.#membership.news(),
      wake: () => {
        if (!this.isHandling) this.#schedule()
      },
      activate: (actor, first) => {
        const found = activate?.(this.id, actor, first)
        return found && this.#watched(found)
      },
      observer: this.#world.observerOf(this),
      recorder: this.#world.recording?.of(this.id),
      ...(limits === undefined ? {} : { limits }),
      freeze: true,
      crashPoint: at => {
        if (at === this.plannedEnd) throw new SimulatedCrash(at)
        if (at === 'afterCommit') return
        if (this.plannedEnd === 'failedCommit') this.storage.failNextCommit('error')
        if (this.diskFull) this.storage.failNextCommit('full')
        this.#isCommitFailing = this.diskFull || this.plannedEnd === 'failedCommit'
      },
    }
  }

  /** Plans the next turn. A later turn that was planned before becomes stale. */
  #schedule(): void {
    if (this.kernel === undefined || this.isHandling) return
    const wanted = this.kernel.nextTurnAt()
    if (wanted === Number.POSITIVE_INFINITY) return
    const due = Math.max(
      this.#world.scheduler.now,
      wanted - this.#monotonicOrigin,
      this.#busyUntil,
      this.#pausedUntil,
    )
    if (due >= this.#turnDue) return
    this.#turnDue = due
    const { boot } = this
    this.#world.scheduler.at(due, () => {
      if (boot === this.boot && due === this.#turnDue) this.#turn()
    })
  }

  #turn(): void {
    const { scheduler } = this.#world
    this.#turnDue = Number.POSITIVE_INFINITY
    const kernel = this.kernel
    if (kernel === undefined) return
    if (this.paused || scheduler.now < this.#busyUntil) {
      this.#schedule()
      return
    }
    this.isHandling = true
    try {
      kernel.turn()
    } catch (error) {
      this.#died(error)
      return
    } finally {
      this.isHandling = false
    }
    this.#busyUntil = scheduler.now + this.#random.between(turnMs.from, turnMs.to) + this.slowTurnMs
    this.#record('turn', this.storage.turn(), this.#outgoing.length)
    this.#releaseLater()
    this.#world.turnEnded(this)
    this.#schedule()
  }

  /** Ends the running commit now if a fault makes it fail, which ends the node. */
  endFailingCommit(): void {
    if (this.#isCommitFailing) this.#commits.finish()
  }

  #died(error: unknown): void {
    const end = crashCause(error, this.diskFull)
    if (end === undefined) this.#world.fail(`the kernel of ${this.id} threw`, error)
    else this.#world.happened.add(end)
    if (error instanceof DamagedRow) this.damage = error
    this.crash(errorMessage(error))
  }

  /** Messages and answers leave when the turn is over, unless the node has died in the meantime. */
  #releaseLater(): void {
    if (this.#outgoing.length === 0 && this.#answers.length === 0) return
    const outgoing = this.#outgoing
    const answers = this.#answers
    this.#outgoing = []
    this.#answers = []
    const { boot } = this
    const turn = this.storage.turn()
    this.#world.scheduler.at(this.#busyUntil, () => {
      if (boot !== this.boot) return
      const dies = this.plannedEnd === 'whileReleasing'
      const sent = dies ? this.#random.integer(0, outgoing.length) : outgoing.length
      for (const { peer, envelopes } of outgoing.slice(0, sent)) {
        this.#transmitLinked(peer, turn, envelopes)
      }
      if (dies) this.#died(new SimulatedCrash('whileReleasing'))
      else for (const answer of answers) answer()
    })
  }

  #answered(tell: () => void): void {
    if (this.isHandling) this.#answers.push(tell)
    else this.#world.scheduler.after(0, tell)
  }

  #record(
    kind: 'boot' | 'crash' | 'deliver' | 'settled' | 'turn',
    a: number,
    b: number,
    more: Readonly<Record<string, unknown>> = {},
  ): void {
    const { trace, scheduler } = this.#world
    trace.event(kind, scheduler.now, this.index, a, b)
    if (trace.written) trace.line({ at: scheduler.now, kind, node: this.id, a, b, ...more })
  }
}
