/**
 * How a simulated node settles its standing (amnesia rule, membership/SPEC.md), and how it hears late witnesses. A
 * link opens with a hello, and no message of this life goes to a peer before it has answered. So its answer tells
 * only of earlier lives, and is compared with the disk as it was when this life began.
 */
import type { NodeId } from '../../address.ts'
import { detectDataLoss, provesLossLater } from '../../membership/data-loss-detection.ts'
import { PeerProgressTracker } from '../../membership/peer-progress.ts'
import { type Life, Witnesses } from '../../membership/witnesses.ts'
import type { Sighting } from '../../storage/storage.ts'
import type { HelloFrame, SeenFrame, TurnFrame } from '../network.ts'
import type { Random } from '../random.ts'
import type { World } from '../world.ts'
import type { SimNode } from './sim-node.ts'

const helloEveryMs = 100

export class SimMembership {
  readonly #world: World
  readonly #node: SimNode
  readonly #random: Random
  readonly #witnesses: Witnesses
  #sightings = new PeerProgressTracker(new Map())
  /** The latest life of each peer that has opened a link. The links of its earlier lives are closed. */
  readonly #peerBoots = new Map<NodeId, number>()
  /** The turn on the disk when this life began. */
  #bootTurn = 0

  constructor(world: World, node: SimNode, random: Random) {
    this.#world = world
    this.#node = node
    this.#random = random
    this.#witnesses = new Witnesses(node.id)
  }

  /** Peers that have answered in this life. */
  links(): Iterable<NodeId> {
    return this.#witnesses.peers()
  }

  isLinked(peer: NodeId): boolean {
    return this.#witnesses.has(peer)
  }

  /** A life begins. */
  begin(): void {
    this.#bootTurn = this.#node.storage.turn()
    this.clear()
    this.#sightings = new PeerProgressTracker(this.#node.storage.sightings())
    this.#greet(this.#node.boot)
  }

  /** The same process continues as a new incarnation. It asks the peers that have not answered yet. */
  beginAgain(): void {
    this.#bootTurn = this.#node.storage.turn()
    this.#greet(this.#node.boot)
  }

  clear(): void {
    this.#witnesses.clear()
    this.#sightings = new PeerProgressTracker(new Map())
    this.#peerBoots.clear()
  }

  /** Records a peer's claim. Returns false if it comes from a life that is over. */
  admit(from: NodeId, { boot, incarnation, turn }: TurnFrame): boolean {
    if (boot < (this.#peerBoots.get(from) ?? 0)) return false
    return this.#sightings.claimed(from, incarnation, turn)
  }

  news(): ReadonlyMap<NodeId, Sighting> | undefined {
    return this.#sightings.takeUnsaved()
  }

  onHello(from: NodeId, { boot, askedMs }: HelloFrame): void {
    this.#peerBoots.set(from, Math.max(boot, this.#peerBoots.get(from) ?? 0))
    const { status } = this.#node
    const testimony = { settled: status === 'running', sightings: this.#sightings.copy() }
    const life = this.#life()
    this.#world.network.send(this.#node.id, from, { kind: 'seen', boot, askedMs, life, testimony })
  }

  onSeen(from: NodeId, { boot, askedMs, life, testimony }: SeenFrame): void {
    const witnesses = this.#witnesses
    const wasRunning = this.#node.status === 'running'
    if (boot !== this.#node.boot || (wasRunning && witnesses.has(from))) return
    // As with the pings of a production node, a peer that has answered is only asked whether it is still there.
    const isNew = !witnesses.has(from) || !witnesses.confirmed(from, life, askedMs)
    if (isNew) witnesses.heard(from, life, testimony, this.#world.scheduler.now)
    if (!wasRunning || this.#forgot(testimony.sightings.get(this.#node.id))) this.#settle()
    if (this.#node.status === 'running') this.#node.linked(from)
    else if (isNew) this.#ask()
  }

  /** As in production, a node that settles on a new identity counts as a new life. */
  #life(): Life {
    const { boot, storage } = this.#node
    const incarnation = storage.identity()?.incarnation
    const disk = incarnation === undefined ? undefined : { incarnation, turn: storage.turn() }
    return { id: `${boot} ${incarnation}`, disk }
  }

  /** Asks every peer for its sightings of this node, until all have answered. */
  #greet(boot: number): void {
    if (boot !== this.#node.boot) return
    const { id, paused, status } = this.#node
    if (!paused) {
      this.#ask()
      if (status !== 'running') this.#settle()
    }
    const witnesses = this.#witnesses
    if (this.#node.status === 'running' && this.#world.nodes.every(one => one === id || witnesses.has(one)))
      return
    this.#world.scheduler.after(helloEveryMs, () => this.#greet(boot))
  }

  /**
   * Asks the peers that have not answered. Before the node has settled, also those whose answers may stop counting.
   */
  #ask(): void {
    const { id, boot, status } = this.#node
    const witnesses = this.#witnesses
    for (const peer of this.#world.nodes) {
      const enough = status === 'running' ? witnesses.has(peer) : witnesses.isSettled(peer)
      if (peer === id || enough) continue
      this.#world.network.send(id, peer, { kind: 'hello', boot, askedMs: this.#world.scheduler.now })
    }
  }

  #settle(): void {
    const { id, storage, status } = this.#node
    const witnesses = this.#witnesses
    const standing = detectDataLoss({
      cluster: 'simulated',
      node: id,
      own: storage.identity(),
      ownTurn: this.#bootTurn,
      counted: witnesses.counted(),
      remembering: witnesses.remembering(),
      seen: witnesses.seenOfUs(),
      members: this.#world.nodes,
      begin: this.#world.planted === 'beginsWithMajority',
      runs: status === 'running',
      random: () => this.#random.next(),
    })
    if (!standing.settled) return
    const learns = standing.how !== 'kept' && this.#world.planted !== 'sightingsNotLearnt'
    this.#node.settled(standing, learns ? this.#sightings.learn(witnesses.reported) : undefined)
  }

  /** Whether a late answer proves a loss of memory. */
  #forgot(seenOfUs: Sighting | undefined): boolean {
    const own = this.#node.storage.identity()
    return seenOfUs !== undefined && provesLossLater(own, this.#bootTurn, seenOfUs)
  }
}
