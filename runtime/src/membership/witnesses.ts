/**
 * The testimony of the other members, and which answers count (SPEC.md, AM13, AM14). Their sightings of this node
 * judge its memory. Their sightings of each other restore this node's own after a loss, and show which of them have lost
 * their memory, too.
 */
import type { NodeId } from '../address.ts'
import type { Sighting } from '../storage/storage.ts'
import { later, provesLoss } from './data-loss-detection.ts'

/** Whom a node asks after a restart (AM1, AM23). */
export interface WitnessLists {
  /** The latest lists have the highest one. */
  readonly epoch: number
  /** One, or two while they change. A majority of each must answer. */
  readonly lists: readonly (readonly NodeId[])[]
}

/** One member's answer. */
export interface Testimony {
  /** Whether the member had settled. If not, it may have lost its memory without knowing it. */
  readonly settled: boolean
  /** All its sightings of other nodes. */
  readonly sightings: ReadonlyMap<NodeId, Sighting>
  /** The latest that it knows. Missing if they have never changed. */
  readonly asked?: WitnessLists | undefined
}

/** A life of a witness. */
export interface Life {
  /** Distinguishes it from other lives of the same witness. */
  readonly id: string
  /** The incarnation and turn on its disk, by its own claim. Undefined for a new node. */
  readonly disk: Sighting | undefined
}

/** Times are by the clock of this process. */
interface Answer {
  readonly life: Life
  /** Whether the witness had settled in this life. */
  readonly takesPart: boolean
  /** Whether it had settled in this life or an earlier one. */
  readonly settled: boolean
  /** When this life was first heard. */
  readonly since: number
  /** When the latest confirmed sign of life was asked for. */
  readonly until: number
  readonly seenOfUs: Sighting | undefined
}

export class Witnesses {
  readonly #self: NodeId
  readonly #answers = new Map<NodeId, Answer>()
  readonly #reported = new Map<NodeId, Sighting>()

  constructor(self: NodeId) {
    this.#self = self
  }

  has(peer: NodeId): boolean {
    return this.#answers.has(peer)
  }

  /** Whether a new answer of this peer could not count for more. */
  isSettled(peer: NodeId): boolean {
    return this.#answers.get(peer)?.settled === true
  }

  peers(): Iterable<NodeId> {
    return this.#answers.keys()
  }

  /** Records the first answer of a life. Later signs of life go to `confirmed`. */
  heard(peer: NodeId, life: Life, { settled, sightings }: Testimony, nowMs: number): void {
    const before = this.#answers.get(peer)
    this.#answers.set(peer, {
      life,
      takesPart: settled,
      settled: settled || before?.settled === true,
      since: nowMs,
      // The answer shows that the witness was there before `since`. Only a later question can show that it still is.
      until: Number.NEGATIVE_INFINITY,
      seenOfUs: later(before?.seenOfUs, sightings.get(this.#self)),
    })
    for (const [of, sighting] of sightings) this.#learn(of, sighting)
  }

  /**
   * Records a sign of life that was asked for at `askedMs`. Returns false if the peer is in a new life, and must be
   * asked for its sightings again. The peer may have settled since, and written turns that others have seen (AM21).
   */
  confirmed(peer: NodeId, life: Life, askedMs: number): boolean {
    const answer = this.#answers.get(peer)
    if (answer === undefined) return true
    if (!answer.settled && answer.life.id !== life.id) return false
    this.#answers.set(peer, { ...answer, life, until: Math.max(answer.until, askedMs) })
    return true
  }

  /** The settled witnesses, and the largest group of unsettled ones that were all there at one moment (AM13). */
  counted(): NodeId[] {
    const answers = [...this.#answers]
    const unsettled = answers.filter(([, { settled }]) => !settled)
    let largest: typeof answers = []
    for (const [, { since: at }] of unsettled) {
      const together = unsettled.filter(([, { since, until }]) => since <= at && at <= until)
      if (together.length > largest.length) largest = together
    }
    return [...answers.filter(([, { settled }]) => settled), ...largest].map(([peer]) => peer)
  }

  /**
   * The counted witnesses that have their memory. Of those that had not settled, these are not new, and nobody saw more
   * of them than they have.
   */
  remembering(): NodeId[] {
    return this.counted().filter(peer => {
      const answer = this.#answers.get(peer)
      if (answer?.takesPart === true) return true
      const disk = answer?.life.disk
      const seen = this.#reported.get(peer)
      return disk !== undefined && (seen === undefined || !provesLoss(disk, disk.turn, seen))
    })
  }

  /** Every sighting of this node in the answers. */
  seenOfUs(): Sighting[] {
    return [...this.#answers.values()].flatMap(({ seenOfUs }) => seenOfUs ?? [])
  }

  /** The highest sighting that any witness told of each other member. */
  get reported(): ReadonlyMap<NodeId, Sighting> {
    return this.#reported
  }

  clear(): void {
    this.#answers.clear()
    this.#reported.clear()
  }

  #learn(of: NodeId, sighting: Sighting): void {
    if (of === this.#self) return
    const highest = later(this.#reported.get(of), sighting)
    if (highest !== undefined) this.#reported.set(of, highest)
  }
}
