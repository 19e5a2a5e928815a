/** The disk under a simulated node's state files: writes take virtual time, and faults strike at reads and commits. */
import type { ActorId } from '../address.ts'
import type { WorkPriority } from '../budget/activities.ts'
import { Budget } from '../budget/budget.ts'
import { checksumError, defaultMemoryBudget, type MemoryStateFiles } from '../state-files/memory-files.ts'
import type { StateBatch, StateBudget } from '../state-files/state-files.ts'
import { StorageError } from '../storage/storage.ts'
import { availableBytes, batchBytes, type DiskLimit } from './disk-space.ts'
import type { SimNode } from './node/sim-node.ts'
import type { Random } from './random.ts'
import type { World } from './world.ts'

/** Each ends the node, at one of its next reads or writes. */
export type StateFailure = 'read error' | 'write error' | 'crash before commit' | 'crash after commit'

/** Who detects the corruption of a file. For `start` and `missing`, the node must be down. */
export type Corruption = 'read' | 'write' | 'scrub' | 'start' | 'missing'

/** How long each step of the background writer takes. */
const stepMs = { from: 0.05, to: 1 }
/** So that an error also strikes in the middle of a command or a scan. */
const readErrorChance = 0.4
/** Causes the reads and writes for which a planned fault waits. */
const provokingBudget: StateBudget = { cacheBytes: 0, dirtyBytes: 1_000 }

export class StateDisk {
  /** Each step of the writer takes up to this much longer. */
  slowMs = 0
  /** Actors that start without a limit get no budget. */
  limit: DiskLimit | undefined
  readonly #owners = new Set<ActorId>()
  readonly #work = new Budget({
    diskBytes: priority => this.availableBytes(priority),
    nowMs: () => this.#world.scheduler.now,
  })
  #failure: StateFailure | undefined
  #budget = defaultMemoryBudget
  readonly #corruptions = new Map<ActorId, Corruption>()
  readonly #attached = new Set<MemoryStateFiles>()
  readonly #world: World
  readonly #node: SimNode
  readonly #random: Random

  constructor(world: World, node: SimNode, random: Random) {
    this.#world = world
    this.#node = node
    this.#random = random
  }

  setBudget(budget: StateBudget): void {
    this.#budget = budget
    for (const files of this.#attached) files.budget = budget
  }

  files(actor: ActorId): MemoryStateFiles {
    const files = this.#node.storage.files(actor)
    if (this.#attached.has(files)) return files
    this.#attached.add(files)
    files.budget = this.#budget
    this.#owners.add(actor)
    if (this.limit !== undefined) files.activities = this.#work.of(actor)
    files.disk = {
      hasSpace: (_name, batch) =>
        this.limit === undefined || batchBytes(batch) <= Math.max(0, this.availableBytes('reclaim')),
      schedule: step => this.#world.scheduler.after(this.#stepMs(), step),
      readError: name => this.#readError(actor, name),
      writeError: (name, batch) => this.#writeError(actor, name, batch),
      committed: () => {
        if (!this.#node.isHandling && this.#strikes('crash after commit')) {
          this.#node.crash('killed by a fault after the commit of a state file')
        }
      },
    }
    return files
  }

  availableBytes(priority: WorkPriority): number {
    return this.limit === undefined
      ? Number.POSITIVE_INFINITY
      : availableBytes(this.limit, this.#node.storage, this.#owners, priority)
  }

  fail(failure: StateFailure): void {
    this.#failure = failure
    for (const files of this.#attached) files.budget = provokingBudget
  }

  corrupt(actor: ActorId, how: Corruption): void {
    if (how === 'read' || how === 'write') {
      this.#corruptions.set(actor, how)
      this.files(actor).budget = provokingBudget
      return
    }
    const files = this.#node.storage.files(actor)
    for (const name of files.names()) {
      this.#world.happened.add(`state file: corrupt (${how})`)
      if (how === 'missing') files.remove(name)
      else files.corrupt(name)
    }
    if (how === 'scrub') files.scrub()
  }

  closeSnapshots(): void {
    for (const files of this.#attached) {
      if (files.openSnapshots > 0) this.#world.happened.add('state file: snapshot closed')
      files.closeSnapshots()
    }
  }

  /** The process has ended. */
  detach(): void {
    for (const files of this.#attached) files.reset()
    this.#attached.clear()
    this.#corruptions.clear()
    this.#failure = undefined
  }

  heal(): void {
    this.setBudget(this.#budget)
    this.slowMs = 0
    this.#failure = undefined
    this.#corruptions.clear()
  }

  #stepMs(): number {
    if (this.slowMs > 0) this.#world.happened.add('state file: late write')
    return this.#random.between(stepMs.from, stepMs.to + this.slowMs)
  }

  /** Reads between turns never fail, because invariants and workloads read the same files. */
  #readError(actor: ActorId, name: string): StorageError | undefined {
    const isPlanned = this.#failure === 'read error' || this.#corruptions.get(actor) === 'read'
    if (!isPlanned || !this.#node.isHandling || !this.#random.chance(readErrorChance)) return undefined
    return this.#strikes('read error') ? ioError(name) : this.#corruption(actor, name, 'read')
  }

  #writeError(actor: ActorId, name: string, { commit }: StateBatch): StorageError | undefined {
    if (this.#node.diskFull || this.#strikes('write error')) return ioError(name)
    if (commit && !this.#node.isHandling && this.#strikes('crash before commit')) {
      this.#node.crash('killed by a fault before the commit of a state file')
      return ioError(name)
    }
    return this.#corruption(actor, name, 'write')
  }

  #corruption(actor: ActorId, name: string, how: Corruption): StorageError | undefined {
    if (this.#corruptions.get(actor) !== how) return undefined
    this.#corruptions.delete(actor)
    this.#world.happened.add(`state file: corrupt (${how})`)
    return checksumError(name)
  }

  #strikes(failure: StateFailure): boolean {
    if (this.#failure !== failure) return false
    this.#failure = undefined
    this.#world.happened.add(`state file: ${failure}`)
    return true
  }
}

export class SimulatedIoError extends StorageError {}

function ioError(name: string): StorageError {
  return new SimulatedIoError(`state file ${name}: I/O error`)
}
