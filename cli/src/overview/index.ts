/** The state of a running cluster in one value, and its health status. Nothing here needs Node.js. */
export type { FaultOrderInput } from '@synod/cluster/launcher/faults/fault-requests.ts'
export {
  longWaitMs,
  type NodeStatusReport,
  type ReplicaSetView,
  type ReplicaView,
} from '@synod/cluster/node/status/node-status.ts'
export { faultText } from '@synod/cluster/recording/event-log/fault-text.ts'
export { displayedState, matchesState } from '@synod/cluster/text/run-state.ts'
export { faultLine } from './fault-line.ts'
export { blocks } from './faults.ts'
export { isSlow } from './health/slow.ts'
export { isAside, isDown, takesPart } from './majority.ts'
export * from './overview.ts'
export { linesAfterMs, linesBeforeMs, mapValues, orderOfRecorded, overviewAt } from './past.ts'
export { readReplicaText } from './read-replicas.ts'
export { canRead, canWrite, sumOfVotes } from './replica-sets.ts'
export { hasShop, isApplication } from './services.ts'
