/** `@synod/cli`, for the dashboard's server: what the commands that look at a cluster read from its nodes. */

export { keyspacesOf } from '@synod/cluster/config/stored-layout.ts'
export type { GroupRow } from '@synod/cluster/node/admin/admin.ts'
export {
  applicableCommands,
  historyLimits,
  listLimits,
  type QueueLimits,
  type QueueStatus,
  queueCommands,
  type RunCommandName,
  type RunDetails,
  type RunKind,
  runCommands,
  runKind,
  runStateFilters,
  type SignalBody,
  type SignalResult,
  type StepStatus,
} from '@synod/cluster/node/admin/saga-messages.ts'
export { type WorkerStatus, workerName, workerTypes } from '@synod/cluster/node/admin/worker-messages.ts'
export type { ActorSummary } from '@synod/cluster/node/routes/actor-messages.ts'
export type { Balance } from '@synod/cluster/node/shards/balance.ts'
export { Failure } from '@synod/cluster/process/failure.ts'
export type { FoundRequest, FoundRequests } from '@synod/cluster/recording/find-requests.ts'
export {
  ActorNotFound,
  findActors,
  listActors,
  listActorTypes,
  listEntries,
  listIndexes,
  readActor,
} from './admin-client/actors.ts'
export { answered, askAll, askAny } from './admin-client/ask-nodes.ts'
export { callAny } from './admin-client/call-node.ts'
export type { FoundCluster } from './admin-client/find-cluster.ts'
export { dataOption } from './admin-client/paths.ts'
export {
  commandQueue,
  listQueues,
  pollQueueDrain,
  type QueueDrain,
  startQueueDrain,
} from './admin-client/queues.ts'
export { RecordedCluster } from './admin-client/recorded.ts'
export { savedBlocks } from './admin-client/recorded-file.ts'
export { factsOf } from './admin-client/request-failure.ts'
export { recordedName } from './admin-client/request-id.ts'
export {
  commandRun,
  countRuns,
  listRuns,
  listSagas,
  outcomeUnknownExitCode,
  readHistory,
  readRun,
  signalRun,
} from './admin-client/sagas.ts'
export { type GroupTransactions, type Led, transactionsOf } from './admin-client/transactions.ts'
export { listWorkers } from './admin-client/workers.ts'
export { outcomeOf, titleOf } from './format/request.ts'
export { linesOf, type TraceLine } from './format/trace-lines.ts'
export { type Followed, follow, isRead } from './program/follow-request.ts'
export { shellWord } from './program/output.ts'
