/** The state of a running cluster in one value, and its health status. Nothing here needs Node.js. */
export type { FaultOrderInput } from '../launcher/faults/fault-requests.ts'
export {
  longWaitMs,
  type NodeNow,
  type ReplicaSetView,
  type ReplicaView,
} from '../node/status/node-status.ts'
export { faultWords } from '../recording/event-log/fault-text.ts'
export { faultLine } from './fault-line.ts'
export { type Steady, steady } from './health/debounce.ts'
export { undoOf } from './health/remedies.ts'
export { isSlow } from './health/slow.ts'
export { verdictOf } from './health/status.ts'
export { isAside, takesPart } from './majority.ts'
export type { Judged, ProofView, Verdict, WayOut } from './overview.ts'
export * from './overview.ts'
export { linesAfterMs, linesBeforeMs, overviewAt } from './past.ts'
export { readReplicaText } from './read-replicas.ts'
export { canRead, canWrite, sumOfVotes } from './replica-sets.ts'
export { hasShop, isApplication } from './services.ts'
