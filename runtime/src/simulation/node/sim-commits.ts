/** The commits of a simulated node. Each one ends in an event of its own, while the kernel runs further turns. */
import type { NodeId } from '../../address.ts'
import type { MemoryStorage } from '../../storage/memory.ts'
import type { CommitResult, Sighting, Storage, Write } from '../../storage/storage.ts'
import type { Random } from '../random.ts'
import type { World } from '../world.ts'
import type { SimNode } from './sim-node.ts'

const commitMs = { from: 0.05, to: 1 }
/** A few commits take much longer, so that whole rounds of a protocol fit into them. */
const tail = { share: 0.01, maxMs: 20 }

interface Commit {
  readonly turn: number
  readonly writes: readonly Write[]
  readonly sightings: ReadonlyMap<NodeId, Sighting> | undefined
  readonly beganMs: number
  readonly done: (result: CommitResult) => void
}

export class SimCommits {
  readonly #world: World
  readonly #node: SimNode
  readonly #random: Random
  /** Ends the node at once, because its failed store no longer even has an identity. */
  readonly #onFailure: (error: unknown) => void
  #running: Commit | undefined
  /** The disk without the last commit. Only used with the planted fault. */
  #beforeCommit: MemoryStorage | undefined

  constructor(world: World, node: SimNode, random: Random, onFailure: (error: unknown) => void) {
    this.#onFailure = onFailure
    this.#world = world
    this.#node = node
    this.#random = random
  }

  /** The storage as the kernel sees it, with its state files on the simulated disk. */
  storage(): Storage {
    const { storage, stateDisk } = this.#node
    return {
      files: actor => stateDisk.files(actor),
      identity: () => storage.identity(),
      setIdentity: (identity, sightings) => storage.setIdentity(identity, sightings),
      turn: () => storage.turn(),
      rows: actor => storage.rows(actor),
      actors: () => storage.actors(),
      commit: (turn, writes, sightings) => storage.commit(turn, writes, sightings),
      beginCommit: (turn, writes, sightings, done) =>
        this.#begin({ turn, writes, sightings, done, beganMs: this.#world.scheduler.now }),
      awaitCommit: () => this.finish(),
      sightings: () => storage.sightings(),
      close: () => storage.close(),
    }
  }

  /** Ends the running commit now. */
  finish(): void {
    const commit = this.#running
    this.#running = undefined
    if (commit === undefined) return
    const result = this.#write(commit)
    if ('error' in result) this.#onFailure(result.error)
    else commit.done(result)
  }

  /** The disk after a crash, which may or may not have the running commit. */
  crash(): MemoryStorage {
    const commit = this.#running
    this.#running = undefined
    if (commit !== undefined && this.#random.chance(0.5)) this.#write(commit)
    const disk = this.#beforeCommit ?? this.#node.storage
    this.#beforeCommit = undefined
    return disk.crash()
  }

  #begin(commit: Commit): void {
    const tailMs = this.#random.chance(tail.share) ? this.#random.between(0, tail.maxMs) : 0
    const tookMs = this.#random.between(commitMs.from, commitMs.to) + tailMs + this.#node.slowDiskMs
    this.#running = commit
    this.#world.scheduler.after(tookMs, () => {
      if (this.#running === commit) this.finish()
    })
  }

  #write({ turn, writes, sightings, beganMs }: Commit): CommitResult {
    const { trace, scheduler, planted } = this.#world
    const { storage, id: node } = this.#node
    try {
      if (planted === 'ackBeforeCommit') this.#beforeCommit = storage.copy()
      storage.commit(turn, writes, sightings)
    } catch (error) {
      return { error }
    }
    if (trace.written) trace.line({ at: scheduler.now, kind: 'commit', node, turn, writes })
    return { tookMs: scheduler.now - beganMs }
  }
}
