/** The state of a running cluster in one value, and its health status. Nothing here needs Node.js. */
export type { FaultOrderInput } from '../launcher/faults/fault-requests.ts'
export {
  longWaitMs,
  type NodeStatusReport,
  type NodeStatusReport as NodeNow,
  type ReplicaSetView,
  type ReplicaView,
} from '../node/status/node-status.ts'
export { faultText, faultText as faultWords } from '../recording/event-log/fault-text.ts'
export { displayedState, matchesState } from '../text/run-state.ts'
export { faultLine } from './fault-line.ts'
export { blocks } from './faults.ts'
export { type DebouncedStatus as Steady, debounceStatus as steady } from './health/debounce.ts'
export { undoOf } from './health/remedies.ts'
export { isSlow } from './health/slow.ts'
export { healthStatusOf as verdictOf } from './health/status.ts'
export { isAside, isDown, takesPart } from './majority.ts'
export type {
  ChecksView,
  ChecksView as ProofView,
  HealthInput,
  HealthInput as Judged,
  HealthStatus,
  HealthStatus as Verdict,
  Remedy,
  Remedy as WayOut,
} from './overview.ts'
export * from './overview.ts'
export { linesAfterMs, linesBeforeMs, orderOfRecorded, overviewAt } from './past.ts'
export { readReplicaText } from './read-replicas.ts'
export { canRead, canWrite, sumOfVotes } from './replica-sets.ts'
export { hasShop, isApplication } from './services.ts'
