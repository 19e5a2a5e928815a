/** The simulator: a cluster of nodes in virtual time, with faults, from one seed. */

export type { Application, ApplicationNode } from './application.ts'
export { drawMix, faultKinds, kindsOf, type NemesisMix, weatherKinds, without } from './nemesis/mix.ts'
export { drawStateBudgets, drawStateFaults, stateFaultKinds } from './nemesis/state-faults.ts'
export { fairWeather } from './network.ts'
export type { Describe } from './node/sim-recorder.ts'
export { epochMs, type SimulationOptions } from './options.ts'
export { type Random, seededRandom } from './random.ts'
export { Recording } from './recording.ts'
export * from './search/index.ts'
export { Simulation } from './simulation.ts'
export type { Corruption } from './state-disk.ts'
export type { TraceLine, TraceSink } from './trace.ts'
