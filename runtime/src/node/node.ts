/**
 * The production host of one node, with SQLite below, the mesh around, and the kernel's turns in between. It starts
 * its actors once it has settled its standing (membership/SPEC.md). If a peer shows later that the node forgot
 * something, the actors restart under a new incarnation (AM10).
 */
import { isDeepStrictEqual } from 'node:util'
import type { Json } from '../actor.ts'
import { type Address, type NodeId, nodeId, nodeOf } from '../address.ts'
import { type AlignedInterval, alignedInterval } from '../aligned-interval.ts'
import { newestClusterVersion, oldestClusterVersion } from '../cluster-version.ts'
import type { CrashRule } from '../faults/crash-steps.ts'
import { NodeFaults } from '../faults/node-faults.ts'
import { SlowedStorage } from '../faults/slowed-storage.ts'
import { Kernel } from '../kernel/kernel.ts'
import type { Answer, DeadLetterReason, Envelope, KernelPorts } from '../kernel/ports.ts'
import type { Wait } from '../membership/data-loss-detection.ts'
import type { ExchangeMessage } from '../mesh/exchange.ts'
import type { Claim } from '../mesh/frame.ts'
import type { Met } from '../mesh/handshake.ts'
import { Mesh } from '../mesh/mesh.ts'
import type { LinkStatus } from '../mesh/options.ts'
import { DiskFull } from '../storage/disk-space.ts'
import type { Identity, Storage, StoreSpace } from '../storage/storage.ts'
import { machineClock, monotonicMs, wallMs } from './clock.ts'
import { DataLossCheck } from './data-loss-check.ts'
import { DiskWatch } from './disk-watch.ts'
import { FaultFilter } from './fault-filter.ts'
import { TurnLoop } from './loop.ts'
import type { MemberAddress, NodeOptions, RunningNode } from './options.ts'

const defaultSightingsMs = 1_000

/** Takes part from `begin` on. If `begin` throws, call `stop`. */
export class ProductionNode implements RunningNode {
  readonly node: NodeId
  readonly faults: NodeFaults | undefined
  readonly whenReady: Promise<void>
  kernel: Kernel | undefined
  writtenVersion = oldestClusterVersion
  readonly #options: NodeOptions
  readonly #storage: Storage
  readonly #dataLoss: DataLossCheck
  readonly #mesh: Mesh
  readonly #faultFilter: FaultFilter
  readonly #loop: TurnLoop
  readonly #disk: DiskWatch
  #flushes: AlignedInterval | undefined
  #becameReady: () => void = () => {}
  #ended = false
  #disconnection: Promise<void> | undefined

  constructor(options: NodeOptions, storage: Storage) {
    this.#options = options
    this.node = options.node
    this.faults = options.faults && new NodeFaults(rule => this.#crash(rule))
    for (const rule of options.faults ?? []) this.faults?.add(rule)
    const { disk } = this.faults ?? {}
    this.#storage = disk === undefined ? storage : new SlowedStorage(storage, disk, monotonicMs)
    this.#dataLoss = new DataLossCheck(options, this.#storage)
    this.whenReady = new Promise(resolve => {
      this.#becameReady = resolve
    })
    this.#loop = new TurnLoop(monotonicMs, error => this.#suspendOrDie(error))
    this.#disk = new DiskWatch(storage, options.log, error => this.#die(error))
    this.#faultFilter = this.#makeFaultFilter()
    this.#mesh = this.#makeMesh()
  }

  begin(): void {
    this.#mesh.attach(this.#options.server)
    this.#mesh.start()
    this.#disk.start()
    this.#flushes = alignedInterval(
      () =>
        this.#orDie(() => {
          this.kernel?.commitSightings()
          // The host's reason to wait can expire without any message, and `initialize` can find a new one.
          if (this.#dataLoss.wait?.reason !== undefined || this.identity === undefined) this.#settle()
        }),
      this.#options.limits?.sightingsMs ?? defaultSightingsMs,
    )
    this.#settle()
  }

  get identity(): Identity | undefined {
    return this.#dataLoss.identity
  }

  ready(): boolean {
    return this.kernel !== undefined
  }

  waitsFor(): Wait | undefined {
    return this.#dataLoss.wait
  }

  turn(): number {
    return this.#storage.turn()
  }

  space(): StoreSpace {
    const none = { usedBytes: 0, spareBytes: 0 }
    return this.#ended ? none : (this.#storage.space?.() ?? none)
  }

  storedVersion(): number {
    return this.#ended ? oldestClusterVersion : (this.#storage.clusterVersion?.() ?? newestClusterVersion)
  }

  raiseStore(version: number): void {
    this.#orSuspend(() => this.#storage.raise?.(version))
  }

  links(): LinkStatus[] {
    return this.#mesh.links()
  }

  meet(nodes: readonly MemberAddress[]): void {
    if (this.#ended || this.#disconnection !== undefined) return
    this.#mesh.meet(nodes.map(node => ({ ...node, id: nodeId(node.id) })))
  }

  async exchange(to: MemberAddress, text: string): Promise<ExchangeMessage | undefined> {
    return this.#ended ? undefined : this.#mesh.exchange({ ...to, id: nodeId(to.id) }, text)
  }

  isDuplicate(name: string, process: string | undefined): boolean {
    return this.#mesh.isDuplicate(name, process)
  }

  note(name: string, attributes: Readonly<Record<string, Json>>): void {
    const { observer, recorder } = this.#options
    recorder?.note(this.node, name, attributes)
    observer?.note?.(this.node, name, attributes, machineClock())
  }

  tell(to: Address, message: unknown, trace?: string): void {
    this.kernel?.tell(to, message, trace)
  }

  ask(to: Address, message: unknown, timeoutMs: number, trace?: string): Promise<Answer> {
    return new Promise(resolve => this.request(to, message, timeoutMs, resolve, trace))
  }

  request(
    to: Address,
    message: unknown,
    timeoutMs: number,
    done: (answer: Answer) => void,
    trace?: string,
  ): void {
    const { kernel } = this
    const target = nodeOf(to)
    if (kernel === undefined || (target !== this.node && !this.#mesh.connected(target))) {
      done({ outcome: 'refused', reason: 'unreachable' })
    } else kernel.ask(to, message, timeoutMs, done, trace)
  }

  runTurn(): void {
    this.#loop.runNow()
  }

  disconnect(): Promise<void> {
    this.#disconnection ??= this.#mesh.stop()
    return this.#disconnection
  }

  async stop(): Promise<void> {
    if (!this.#end()) return
    await this.disconnect()
    this.#storage.close()
  }

  /** Settles with the answers so far, and starts the actors once enough have come (AM1). */
  #settle(): void {
    const before = this.#dataLoss.wait
    const standing = this.#dataLoss.settle()
    if (!standing.settled) {
      if (!isDeepStrictEqual(before, standing.wait)) this.#options.observer?.waits?.(standing.wait)
      return
    }
    const { how, identity } = standing
    const { incarnation, amnesiac } = identity
    this.#options.log(how === 'lost' ? 'warn' : 'info', standingText[how], { incarnation, amnesiac })
    this.note('takes part', { memory: how, incarnation })
    this.#startActors(identity)
  }

  /**
   * Starts a new kernel over the same rows. The previous one, if any, is discarded with everything that waited in it.
   */
  #startActors(identity: Identity): void {
    const { port } = this.#options
    port?.close()
    this.#loop.stop()
    this.#faultFilter.clear()
    this.kernel?.abandon()
    this.#storage.awaitCommit?.()
    const kernel = new Kernel(this.#kernelPorts(identity))
    this.kernel = kernel
    for (const actor of this.#options.actors) kernel.spawn(actor)
    kernel.startStored()
    for (const { peer, reachable } of this.#mesh.links()) if (reachable) kernel.peer(peer, true)
    this.#loop.run(kernel)
    if (port === undefined) this.#becameReady()
    else
      port.open().then(
        () => this.#reopened(),
        error => this.#die(error),
      )
  }

  #reopened(): void {
    if (this.#ended) return
    this.#mesh.knock()
    this.#becameReady()
  }

  #kernelPorts({ incarnation, amnesiac }: Identity): KernelPorts {
    const { observer, recorder, activate, freeze, limits } = this.#options
    return {
      node: this.node,
      incarnation,
      amnesiac,
      storage: this.#storage,
      clock: machineClock,
      random: Math.random,
      clusterVersion: () => this.writtenVersion,
      transmit: (peer, envelopes) => this.#mesh.transmit(peer, envelopes),
      linkTimeoutMs: peer => this.#mesh.timeoutMs(peer),
      sightings: (hasRows = true) => this.#dataLoss.takeSightings(hasRows),
      wake: this.#loop.wake,
      ...(observer && { observer }),
      recorder,
      steps: this.faults?.crashes,
      ...(activate && { activate }),
      ...(freeze !== undefined && { freeze }),
      ...(limits?.kernel && { limits: limits.kernel }),
    }
  }

  #makeFaultFilter(): FaultFilter {
    return new FaultFilter({
      node: this.node,
      faults: this.faults?.messages,
      monotonicMs,
      receive: (peer, envelopes) => this.kernel?.receive(peer, envelopes),
      dropped: envelope => this.kernel?.deadLetter(envelope, 'fault'),
    })
  }

  #makeMesh(): Mesh {
    const { cluster, secret, members, agreement, recorder, log, limits } = this.#options
    return new Mesh({
      cluster,
      node: this.node,
      secret,
      acceptedSecret: this.#options.acceptedSecret,
      peers: members
        .filter(member => member.id !== this.node)
        .map(member => ({ ...member, id: nodeId(member.id) })),
      claim: () => this.#dataLoss.claim(),
      testimony: () => this.#dataLoss.testimony(),
      claimed: (peer, { incarnation, turn }) => this.#dataLoss.sightings.claimed(peer, incarnation, turn),
      witnessed: met => this.#orDie(() => this.#witnessed(met)),
      confirmed: (peer, claim, askedMs) => this.#confirmed(peer, claim, askedMs),
      deliver: (peer, envelopes) => this.#faultFilter.deliver(peer, envelopes),
      lost: (envelopes, why) => this.#lost(envelopes, why),
      reachable: (peer, reachable) => this.kernel?.peer(peer, reachable),
      agreement,
      tlsAgent: this.#options.tlsAgent,
      onExchange: this.#options.onExchange,
      faults: this.faults?.messages,
      recorder,
      note: (name, attributes) => this.note(name, attributes),
      monotonicMs,
      wallMs,
      random: Math.random,
      log,
      ...(limits?.mesh && { limits: limits.mesh }),
    })
  }

  #witnessed(met: Met): void {
    if (this.#ended || !this.#dataLoss.witnessed(met, monotonicMs())) return
    this.#settle()
    // For witnesses that have not settled either, it matters whether they are still there now (AM13).
    if (!this.#dataLoss.settled) this.#mesh.ping()
  }

  #confirmed(peer: NodeId, claim: Claim, askedMs: number): boolean {
    this.#options.observer?.roundTrip?.(peer, monotonicMs() - askedMs)
    if (this.#ended || this.#dataLoss.settled) return true
    if (!this.#dataLoss.confirmed(peer, claim, askedMs)) return false
    this.#orDie(() => this.#settle())
    return true
  }

  #lost(envelopes: readonly Envelope[], why: DeadLetterReason): void {
    for (const envelope of envelopes) this.kernel?.unsent(envelope, why)
  }

  #orDie(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.#die(error)
    }
  }

  /** Ends the process like `kill -9`. The system keeps what was recorded of the running turn. */
  #crash(rule: CrashRule): void {
    this.#options.recorder?.flush()
    this.#options.onCrash?.(rule)
    process.kill(process.pid, 'SIGKILL')
  }

  /** From now on, nothing may leave the node, because its messages might rest on rows that are not on its disk. */
  #die(error: unknown): void {
    if (!this.#end()) return
    this.#mesh.abort()
    this.#options.onFatal(error)
  }

  #orSuspend(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.#suspendOrDie(error)
    }
  }

  /** [ST64] To the actors and their peers, a full disk is a crash after the commit, and a restart. */
  #suspendOrDie(error: unknown): void {
    if (!(error instanceof DiskFull) || this.#ended) {
      this.#die(error)
      return
    }
    this.#discardKernel()
    this.#disk.retryLater(error, () =>
      this.#orSuspend(() => {
        const { identity, settled } = this.#dataLoss
        if (this.kernel !== undefined || !settled || identity === undefined) return
        this.#storage.awaitCommit?.()
        error.repeatCommit?.()
        this.#startActors(identity)
        this.#options.log('info', 'the node has resumed after a full disk', {})
      }),
    )
  }

  /** Returns false if the node had already ended. */
  #end(): boolean {
    if (this.#ended) return false
    this.#ended = true
    this.#flushes?.stop()
    this.#disk.stop()
    this.#discardKernel()
    return true
  }

  #discardKernel(): void {
    this.#loop.stop()
    this.#faultFilter.clear()
    const { kernel } = this
    this.kernel = undefined
    kernel?.abandon()
  }
}

const standingText = {
  first: 'first start of this node',
  kept: 'this node resumes from its durable state',
  lost: 'this node has lost durable state that its peers observed: it starts a new incarnation',
}
