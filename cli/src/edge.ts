/** `@synod/cli/edge`, for the dashboard's server: the nodes' HTTP and access rules, and requests to the cluster. */

export {
  clusterCommand,
  clusterLine,
  isInstalled,
  quoted,
} from '@synod/cluster/config/command.ts'
export { isShopOpen } from '@synod/cluster/config/shop-access.ts'
export {
  advertisedNodes,
  handshakeProblem,
  trustCaFile,
  trustedCaFile,
} from '@synod/cluster/config/tls-client.ts'
export { loadTls } from '@synod/cluster/config/tls-material.ts'
export { baseUrl } from '@synod/cluster/launcher/addresses.ts'
export type { DashboardSettings } from '@synod/cluster/launcher/dashboard-settings.ts'
export { dashboardFiles, isDashboardFile } from '@synod/cluster/launcher/data/dashboard-files.ts'
export { effectRequestTimeoutMs } from '@synod/cluster/launcher/faults/timeout.ts'
export type { ClusterView } from '@synod/cluster/launcher/http.ts'
export type { NodeState, NodeStatus } from '@synod/cluster/launcher/node-process.ts'
export { nodeLog } from '@synod/cluster/launcher/node-yaml.ts'
export { auditActions, auditFile, onBehalfOf } from '@synod/cluster/node/admin/audit-log.ts'
export {
  describedTypes as messageTypes,
  type MessageType,
  subjectOf,
} from '@synod/cluster/node/admin/message-type.ts'
export type { ActorRow } from '@synod/cluster/node/admin/purposes.ts'
export { findRequests } from '@synod/cluster/node/admin/recorded-requests.ts'
export { sendRecording } from '@synod/cluster/node/admin/recording.ts'
export { exitAfterFailedStart, fail } from '@synod/cluster/node/exit.ts'
export { type Backend, Backends, type Health } from '@synod/cluster/node/forwarder/backends.ts'
export { Forwarder } from '@synod/cluster/node/forwarder/forwarder.ts'
export { probeNode } from '@synod/cluster/node/forwarder/probe.ts'
export { jsonBody } from '@synod/cluster/node/gateway/body.ts'
export { parse } from '@synod/cluster/node/gateway/parse.ts'
export { HttpProblem, problem } from '@synod/cluster/node/gateway/problem.ts'
export {
  Access,
  type AccessSettings,
  adminToken,
  type Caller,
  viewerToken,
} from '@synod/cluster/node/http/auth/access.ts'
export { RejectionLog } from '@synod/cluster/node/http/auth/rejection-log.ts'
export { RemoteTokens } from '@synod/cluster/node/http/auth/remote-tokens.ts'
export {
  cookieName,
  type Role,
  roleOf,
  sessionLifetimeMs,
  signSession,
} from '@synod/cluster/node/http/auth/signed-sessions.ts'
export { door, type GuardedApplication, guardedServer } from '@synod/cluster/node/http/guarded-server.ts'
export { listen } from '@synod/cluster/node/http/listen.ts'
export { addressedNode, Relay } from '@synod/cluster/node/http/relay.ts'
export { callerOf } from '@synod/cluster/node/http/server.ts'
export { isShopPath } from '@synod/cluster/node/http/shop-path.ts'
export { TlsCredentials } from '@synod/cluster/node/http/tls-credentials.ts'
export { serveTls } from '@synod/cluster/node/http/tls-server.ts'
export type { Log } from '@synod/cluster/node/logging/log.ts'
export { type LogLine, readLogTail, recentLines } from '@synod/cluster/node/logging/recent-lines.ts'
export {
  type FunctionCounts,
  FunctionTable,
  percentile,
} from '@synod/cluster/node/metrics/function-counts.ts'
export { type FunctionReport, functionsQuery } from '@synod/cluster/node/metrics/function-windows.ts'
export { clusterInfo, counter, gauge, type Metric, prometheus } from '@synod/cluster/node/metrics/metric.ts'
export { tlsMetrics } from '@synod/cluster/node/metrics/tls-metrics.ts'
export { shopDeadlineMs } from '@synod/cluster/node/routes/shop.ts'
export type { ResourceUsage } from '@synod/cluster/node/status/resources.ts'
export { writeDurably } from '@synod/cluster/process/durable-file.ts'
export { parent } from '@synod/cluster/process/parent.ts'
export { leaveToken } from '@synod/cluster/process/port-token.ts'
export { decodeText } from '@synod/cluster/process/text-input.ts'
export { logToStderr } from '@synod/cluster/text/printable.ts'
export { decodeOnce, onceType } from '@synod/library/data/idempotency/model/once.ts'
export { actorIn, keyspace as actorKeyspace, rowKey } from '@synod/library/data/model/actors/keys.ts'
export { decodeJournal } from '@synod/library/runs/journal/journal-format.ts'
export { statusOf as runStatusOf } from '@synod/library/runs/journal/status.ts'
export { errorMessage } from '@synod/runtime/errors'
export {
  type BlockReader,
  type RecordingEntry,
  type Requested,
  readBlocks,
  selectTraces,
} from '@synod/runtime/host'
export { getOrCreate } from '@synod/runtime/lookup'
export { restrictFolder, restrictToOwner } from '@synod/runtime/private-files'
export { sendRequest, tokenOf } from './admin-client/find-cluster.ts'
export { addRoutes, clientNodes, nextHop, setEntryPoints } from './admin-client/node-routes.ts'
export { networkFacts } from './admin-client/request-failure.ts'
export { clusterProgram } from './cli-program.ts'
export { CheckScheduler } from './overview/check-scheduler.ts'
export { PollRejected } from './overview/latest.ts'
export { ClusterObserver } from './overview/observe.ts'
