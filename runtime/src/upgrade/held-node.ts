/**
 * A node that may not open its store yet (cluster/src/node/cluster-version/SPEC.md, LV14). Until it may, it is not ready, has
 * no links, and takes part only in exchanges. Afterwards it forwards to the real node.
 */
import type { Json } from '../actor.ts'
import { type Address, type NodeId, nodeId } from '../address.ts'
import { oldestClusterVersion } from '../cluster-version.ts'
import type { NodeFaults } from '../faults/node-faults.ts'
import type { Kernel } from '../kernel/kernel.ts'
import type { Answer } from '../kernel/ports.ts'
import { noIncarnation, type Wait } from '../membership/data-loss-detection.ts'
import type { ExchangeMessage } from '../mesh/exchange.ts'
import { Mesh } from '../mesh/mesh.ts'
import type { LinkStatus } from '../mesh/options.ts'
import { monotonicMs, wallMs } from '../node/clock.ts'
import type { MemberAddress, NodeOptions, RunningNode } from '../node/options.ts'
import type { Identity, StoreSpace } from '../storage/storage.ts'

export interface Hold {
  /** Why the node must wait. It is polled until it returns undefined. */
  reason(): string | undefined
  /** Starts the real node. An error is fatal. */
  start(options: NodeOptions): Promise<RunningNode>
}

const pollMs = 100

export class HeldNode implements RunningNode {
  readonly node: NodeId
  readonly whenReady: Promise<void>
  readonly #mesh: Mesh
  readonly #timer: NodeJS.Timeout
  /** The latest addresses, for the real node. */
  readonly #met = new Map<string, MemberAddress>()
  #reason: string | undefined
  #starting: Promise<void> | undefined
  #started: RunningNode | undefined

  constructor(options: NodeOptions, hold: Hold) {
    this.node = options.node
    this.#mesh = meshWithoutPeers(options)
    this.#mesh.attach(options.server, { acceptsLinks: false })
    const ready = Promise.withResolvers<void>()
    this.whenReady = ready.promise
    const start = async (): Promise<void> => {
      // Peers may still need this node's response while it converts its store.
      const started = await hold.start({
        ...options,
        prepare: async storage => {
          await options.prepare?.(storage)
          await this.#mesh.stop()
        },
      })
      this.#started = started
      started.meet([...this.#met.values()])
      ready.resolve(started.whenReady)
    }
    this.#reason = hold.reason()
    this.#timer = setInterval(() => {
      this.#reason = hold.reason()
      if (this.#reason !== undefined) return
      clearInterval(this.#timer)
      this.#starting = start().catch(options.onFatal)
    }, pollMs)
  }

  get kernel(): Kernel | undefined {
    return this.#started?.kernel
  }

  get identity(): Identity | undefined {
    return this.#started?.identity
  }

  get faults(): NodeFaults | undefined {
    return this.#started?.faults
  }

  get writtenVersion(): number {
    return this.#started?.writtenVersion ?? oldestClusterVersion
  }

  waitsFor(): Wait | undefined {
    if (this.#started !== undefined) return this.#started.waitsFor()
    const reason = this.#reason ?? 'this node is converting its data folder'
    return { to: 'answers', missing: 0, absent: [], forgetful: [], reason }
  }

  ready(): boolean {
    return this.#started?.ready() ?? false
  }

  turn(): number {
    return this.#started?.turn() ?? 0
  }

  space(): StoreSpace {
    return this.#started?.space() ?? { usedBytes: 0, spareBytes: 0 }
  }

  storedVersion(): number {
    return this.#started?.storedVersion() ?? oldestClusterVersion
  }

  raiseStore(version: number): void {
    this.#started?.raiseStore(version)
  }

  links(): LinkStatus[] {
    return this.#started?.links() ?? []
  }

  meet(nodes: readonly MemberAddress[]): void {
    if (this.#started !== undefined) this.#started.meet(nodes)
    else for (const address of nodes) this.#met.set(address.id, address)
  }

  exchange(to: MemberAddress, text: string): Promise<ExchangeMessage | undefined> {
    return this.#started?.exchange(to, text) ?? this.#mesh.exchange({ ...to, id: nodeId(to.id) }, text)
  }

  isDuplicate(name: string, process: string | undefined): boolean {
    return (this.#started ?? this.#mesh).isDuplicate(name, process)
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
    if (this.#started === undefined) done({ outcome: 'refused', reason: 'unreachable' })
    else this.#started.request(to, message, timeoutMs, done, trace)
  }

  tell(to: Address, message: unknown, trace?: string): void {
    this.#started?.tell(to, message, trace)
  }

  note(name: string, attributes: Readonly<Record<string, Json>>): void {
    this.#started?.note(name, attributes)
  }

  runTurn(): void {
    this.#started?.runTurn()
  }

  async disconnect(): Promise<void> {
    await this.#endHold()
    await this.#started?.disconnect()
  }

  async stop(): Promise<void> {
    await this.#endHold()
    await this.#started?.stop()
  }

  async #endHold(): Promise<void> {
    clearInterval(this.#timer)
    await this.#starting
    await this.#mesh.stop()
  }
}

function meshWithoutPeers(options: NodeOptions): Mesh {
  const { cluster, node, secret, acceptedSecret, tlsAgent, onExchange, log } = options
  const unreachable = (): never => {
    throw new Error('a node without links has no peers')
  }
  return new Mesh({
    cluster,
    node,
    secret,
    acceptedSecret,
    tlsAgent,
    onExchange,
    log,
    peers: [],
    claim: () => ({ incarnation: noIncarnation, turn: 0 }),
    testimony: unreachable,
    claimed: unreachable,
    witnessed: unreachable,
    confirmed: unreachable,
    deliver: unreachable,
    lost: unreachable,
    reachable: unreachable,
    faults: undefined,
    monotonicMs,
    wallMs,
    random: Math.random,
  })
}
