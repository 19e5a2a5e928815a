/** The simulator: a cluster of nodes in virtual time, with faults, from one seed. */

export type { Application, ApplicationNode } from './application.ts'
export { crashPoints } from './crash-points.ts'
export {
  drawMix,
  type FaultKind,
  faultKinds,
  kindsOf,
  type NemesisMix,
  noFaults,
  weatherKinds,
  without,
} from './nemesis/mix.ts'
export {
  drawStateBudgets,
  drawStateFaults,
  type StateFaultKind,
  stateFaultKinds,
} from './nemesis/state-faults.ts'
export { fairWeather, type Weather } from './network.ts'
export type { Describe } from './node/sim-recorder.ts'
export {
  type CrashOptions,
  epochMs,
  type RunLimits,
  SimulationError,
  type SimulationOptions,
} from './options.ts'
export { type Random, seededRandom } from './random.ts'
export { Recording, type RecordingOptions } from './recording.ts'
export * from './search/index.ts'
export { Simulation } from './simulation.ts'
export type { Corruption, StateFailure } from './state-disk.ts'
export type { TraceLine, TraceSink } from './trace.ts'
