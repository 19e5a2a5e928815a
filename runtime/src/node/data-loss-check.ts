/** Data loss detection on a production node (../membership/SPEC.md): exchanges progress with peers, and stores the result. */
import { type NodeId, nodeId } from '../address.ts'
import {
  type DataLossResult,
  detectDataLoss,
  noIncarnation,
  provesLossLater,
  type Wait,
} from '../membership/data-loss-detection.ts'
import { PeerProgressTracker } from '../membership/peer-progress.ts'
import { type Life, type Testimony, Witnesses, type WitnessLists } from '../membership/witnesses.ts'
import type { Claim } from '../mesh/frame.ts'
import type { Met } from '../mesh/handshake.ts'
import type { Identity, Sighting, Storage } from '../storage/storage.ts'
import type { NodeOptions } from './options.ts'

export class DataLossCheck {
  readonly sightings: PeerProgressTracker
  readonly #options: NodeOptions
  readonly #storage: Storage
  /** The latest known, locally or from a peer. */
  #lists: WitnessLists
  /** The durable turn that this process found on its disk. */
  #bootTurn: number
  readonly #witnesses: Witnesses
  /** The number of the latest link to each peer. A link identifies one process of the peer. */
  readonly #links = new Map<NodeId, number>()
  #identity: Identity | undefined
  #settled = false
  #wait: Wait | undefined
  /** Set for a turn that only persists sightings. Such a turn is not claimed towards peers (AM11). */
  #unclaimed: { readonly turn: number; readonly claimed: number } | undefined

  constructor(options: NodeOptions, storage: Storage) {
    this.#options = options
    this.#storage = storage
    this.#lists = { epoch: 0, lists: [options.members.map(member => nodeId(member.id))] }
    this.#bootTurn = storage.turn()
    this.#identity = storage.identity()
    this.sightings = new PeerProgressTracker(storage.sightings())
    this.#witnesses = new Witnesses(options.node)
  }

  get identity(): Identity | undefined {
    return this.#identity
  }

  claim(): Claim {
    const turn = this.#storage.turn()
    const claimed =
      this.#unclaimed !== undefined && turn <= this.#unclaimed.turn ? this.#unclaimed.claimed : turn
    return { incarnation: this.#identity?.incarnation ?? noIncarnation, turn: claimed }
  }

  get settled(): boolean {
    return this.#settled
  }

  /** What the node waits for before it settles. */
  get wait(): Wait | undefined {
    return this.#wait
  }

  /** Sent to a peer in the handshake. */
  testimony(): Testimony {
    const asked = this.#latestLists()
    return { settled: this.#settled, sightings: this.sightings.copy(), ...(asked.epoch > 0 && { asked }) }
  }

  /**
   * Records a peer's testimony. Returns true if the node must settle, for the first time or again (AM10).
   *
   * This process claims no progress before it has settled, nor to a peer that has not responded. Until then, testimony
   * describes earlier processes, and is compared with the disk at startup. Later, it may echo this process's claims (AM12).
   */
  witnessed({ peer, claim, testimony }: Met, nowMs: number): boolean {
    if (this.#settled && this.#witnesses.has(peer)) return false
    this.#links.set(peer, (this.#links.get(peer) ?? 0) + 1)
    this.#witnesses.heard(peer, this.#processOf(peer, claim), testimony, nowMs)
    if (testimony.asked !== undefined) this.#learn(testimony.asked)
    if (!this.#settled) return true
    const seenOfUs = testimony.sightings.get(this.#options.node)
    return seenOfUs !== undefined && provesLossLater(this.#identity, this.#bootTurn, seenOfUs)
  }

  /** [AM13] A peer responded to a ping sent at `askedMs`. False if its process or incarnation has changed: query it again. */
  confirmed(peer: NodeId, claim: Claim, askedMs: number): boolean {
    return this.#settled || this.#witnesses.confirmed(peer, this.#processOf(peer, claim), askedMs)
  }

  /** Tries to settle. If it succeeds, the identity is durable. */
  settle(): DataLossResult {
    const { cluster, node, groups, begin } = this.#options
    const lists = this.#latestLists().lists.map(list => [...new Set([...list, node])])
    const result =
      this.#holdBack() ??
      this.#initialize() ??
      detectDataLoss({
        cluster,
        node,
        own: this.#identity,
        ownTurn: this.#bootTurn,
        hole: this.#storage.hole?.(),
        counted: this.#witnesses.counted(),
        remembering: this.#witnesses.remembering(),
        seen: this.#witnesses.seenOfUs(),
        members: [...new Set(lists.flat())],
        lists,
        groups,
        begin,
        runs: this.#settled,
        random: Math.random,
      })
    this.#wait = result.settled ? undefined : result.wait
    if (!result.settled) return result
    if (result.how !== 'kept') {
      this.#storage.setIdentity(result.identity, this.sightings.learn(this.#witnesses.reported))
    }
    this.#identity = result.identity
    this.#settled = true
    return result
  }

  /** [AM24] Lets the host delay the start, so that a removed node learns of its removal before it votes. */
  #holdBack(): DataLossResult | undefined {
    if (this.#settled || this.#identity === undefined) return undefined
    const reason = this.#options.whyNotStart?.(this.#latestLists())
    if (reason === undefined) return undefined
    return { settled: false, wait: { to: 'answers', missing: 0, absent: [], forgetful: [], reason } }
  }

  /** Lets the host fill an empty store, which then counts as found on the disk. Returns a result if the node must wait. */
  #initialize(): DataLossResult | undefined {
    if (this.#identity !== undefined) return undefined
    const reason = this.#options.initialize?.({
      storage: this.#storage,
      counted: this.#witnesses.counted(),
      remembering: this.#witnesses.remembering(),
      seen: this.#witnesses.seenOfUs(),
      begin: this.#options.begin === true,
    })
    if (reason !== undefined)
      return { settled: false, wait: { to: 'begin', missing: 0, absent: [], forgetful: [], reason } }
    this.#identity = this.#storage.identity()
    if (this.#identity === undefined) return undefined
    this.#bootTurn = this.#storage.turn()
    for (const [peer, { incarnation, turn }] of this.#storage.sightings())
      this.sightings.claimed(peer, incarnation, turn)
    return undefined
  }

  #latestLists(): WitnessLists {
    const known = this.#options.asked?.()
    if (known !== undefined) this.#learn(known)
    return this.#lists
  }

  #learn(asked: WitnessLists): void {
    if (asked.epoch > this.#lists.epoch) this.#lists = asked
  }

  #processOf(peer: NodeId, { incarnation, turn }: Claim): Life {
    return {
      id: `${this.#links.get(peer)} ${incarnation}`,
      disk: incarnation === noIncarnation ? undefined : { incarnation, turn },
    }
  }

  /** The sightings for the commit that begins now (AM8). None before the node has settled (AM16). */
  takeSightings(hasRows: boolean): ReadonlyMap<NodeId, Sighting> | undefined {
    const unsaved = this.#settled ? this.sightings.takeUnsaved() : undefined
    if (unsaved !== undefined && !hasRows)
      this.#unclaimed = { turn: this.#storage.turn() + 1, claimed: this.claim().turn }
    return unsaved
  }
}
