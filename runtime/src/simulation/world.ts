/** The parts of the simulation that a simulated node can use. */
import type { NodeId } from '../address.ts'
import type { Limits, Observer } from '../kernel/ports.ts'
import type { Network } from './network.ts'
import type { SimNode } from './node/sim-node.ts'
import type { SimulationOptions } from './options.ts'
import type { Random } from './random.ts'
import type { Recording } from './recording.ts'
import type { Scheduler } from './scheduler.ts'
import type { Tally } from './tally.ts'
import type { Trace } from './trace.ts'

/**
 * Deliberate faults of the host itself. `ackBeforeCommit`: messages leave although a crash may still lose their turn.
 * `damageIgnored`: rows with a wrong checksum are read as if they had never existed. `sightingsNotLearnt`: a node
 * that lost its memory does not take over the sightings of others. `beginsWithMajority`: new nodes begin a cluster without
 * the members that are missing.
 */
export type PlantedFault = 'ackBeforeCommit' | 'damageIgnored' | 'sightingsNotLearnt' | 'beginsWithMajority'

export interface World {
  readonly nodes: readonly NodeId[]
  readonly scheduler: Scheduler
  readonly network: Network
  readonly random: Random
  readonly trace: Trace
  readonly happened: Tally
  readonly recording: Recording | undefined
  readonly limits: Partial<Limits> | undefined
  readonly activate: SimulationOptions['activate']
  readonly planted: PlantedFault | undefined
  observerOf(node: SimNode): Observer
  turnEnded(node: SimNode): void
  /** A change that may affect which nodes hear each other. */
  changed(): void
  /** Ends the simulation because of an error that no fault explains. */
  fail(what: string, cause: unknown): never
}
