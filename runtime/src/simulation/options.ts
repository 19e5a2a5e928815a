/** The options of a simulation, and the error that ends one. */
import type { Placement } from '../actor.ts'
import type { ActorId, Address, NodeId } from '../address.ts'
import type { Limits, Observer } from '../kernel/ports.ts'
import type { MemoryStorage } from '../storage/memory.ts'
import type { CrashPoint } from './crash-points.ts'
import type { Weather } from './network.ts'
import type { Recording } from './recording.ts'
import type { TraceSink } from './trace.ts'
import type { PlantedFault } from './world.ts'

/** The wall time at the start of each simulation. */
export const epochMs = Date.UTC(2026, 0, 1)

export interface SimulationOptions {
  readonly seed: number
  readonly nodes: readonly string[]
  readonly network?: Partial<Weather>
  readonly observer?: Observer
  readonly limits?: Partial<Limits>
  /** Finds actors that begin while a node runs, as in production (KN16, KN40). */
  readonly activate?: (node: NodeId, id: ActorId, first?: unknown) => Placement | undefined
  /** Receives every event as a line. */
  readonly trace?: TraceSink
  /** Receives the records that real nodes would write. */
  readonly recording?: Recording
  /** Beyond this number of events, the simulation is taken for an endless loop; default 20 million. */
  readonly maxEvents?: number
  /** A deliberate fault in the host itself. Only for tests that the simulation finds it. */
  readonly planted?: PlantedFault
  /** An actor that throws ends the simulation, unless this function allows it. */
  readonly mayFail?: (actor: Address, error: Error) => boolean
}

export interface CrashOptions {
  /** Default: now, between two turns. Otherwise in the next turn that reaches this point. */
  readonly at?: CrashPoint | 'now'
  /** The disk is lost with the node. */
  readonly wipe?: boolean
  /** The folder is replaced by this older copy. */
  readonly rollback?: MemoryStorage
}

export interface RunLimits {
  /** The longest virtual time from now, in milliseconds; default 10 minutes. */
  readonly maxMs?: number
  /** Names the awaited condition in the error if it never comes true. */
  readonly awaited?: string
}

/** Ends a simulation. Always names the seed. */
export class SimulationError extends Error {
  override readonly name = 'SimulationError'
  readonly seed: number
  readonly atMs: number

  constructor(seed: number, atMs: number, what: string, cause?: unknown) {
    const why = cause instanceof Error ? `: ${cause.message}` : ''
    super(`seed ${seed}, at ${atMs.toFixed(3)} ms: ${what}${why}`, { cause })
    this.seed = seed
    this.atMs = atMs
  }
}
