/** `@synod/cluster/edge`, for the dashboard's server: the nodes' HTTP and access rules, and requests to the cluster. */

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
export { actorIn, keyspace as actorKeyspace, rowKey } from './app/model/actors/keys.ts'
export { decodeOnce, onceType } from './app/model/idempotency/once.ts'
export { decodeJournal } from './app/model/sagas/journal-format.ts'
export { statusOf as sagaStatusOf } from './app/model/sagas/status.ts'
export { clusterCommand, clusterLine, clusterProgram, isInstalled, quoted } from './config/command.ts'
export { advertisedNodes, handshakeProblem, trustCaFile, trustedCaFile } from './config/tls-client.ts'
export { loadTls } from './config/tls-material.ts'
export { baseUrl } from './launcher/addresses.ts'
export type { DashboardSettings } from './launcher/dashboard-settings.ts'
export { dashboardFiles, isDashboardFile } from './launcher/data/dashboard-files.ts'
export { effectRequestTimeoutMs } from './launcher/faults/timeout.ts'
export type { ClusterView } from './launcher/http.ts'
export type { NodeState, NodeStatus } from './launcher/node-process.ts'
export { nodeLog } from './launcher/node-yaml.ts'
export { auditActions, auditFile, onBehalfOf } from './node/admin/audit-log.ts'
export { describedTypes as messageTypes, type MessageType, subjectOf } from './node/admin/message-type.ts'
export type { ActorRow } from './node/admin/purposes.ts'
export { findRequests } from './node/admin/recorded-requests.ts'
export { sendRecording } from './node/admin/recording.ts'
export { exitAfterFailedStart, fail } from './node/exit.ts'
export { type Backend, Backends, type Health } from './node/forwarder/backends.ts'
export { Forwarder } from './node/forwarder/forwarder.ts'
export { probeNode } from './node/forwarder/probe.ts'
export { jsonBody } from './node/gateway/body.ts'
export { parse } from './node/gateway/parse.ts'
export { HttpProblem, problem } from './node/gateway/problem.ts'
export { Access, type AccessSettings, adminToken, type Caller } from './node/http/auth/access.ts'
export { RejectionLog } from './node/http/auth/rejection-log.ts'
export { RemoteTokens } from './node/http/auth/remote-tokens.ts'
export {
  cookieName,
  type Role,
  roleOf,
  sessionLifetimeMs,
  signSession,
} from './node/http/auth/signed-sessions.ts'
export { door, type GuardedApplication, guardedServer } from './node/http/guarded-server.ts'
export { listen } from './node/http/listen.ts'
export { addressedNode, Relay } from './node/http/relay.ts'
export { callerOf } from './node/http/server.ts'
export { TlsCredentials } from './node/http/tls-credentials.ts'
export { serveTls } from './node/http/tls-server.ts'
export type { Log } from './node/logging/log.ts'
export { type LogLine, readLogTail, recentLines } from './node/logging/recent-lines.ts'
export { type FunctionCounts, FunctionTable, percentile } from './node/metrics/function-counts.ts'
export { type FunctionReport, functionsQuery } from './node/metrics/function-windows.ts'
export { clusterInfo, counter, gauge, type Metric, prometheus } from './node/metrics/metric.ts'
export { tlsMetrics } from './node/metrics/tls-metrics.ts'
export { isShopPath, shopDeadlineMs } from './node/routes/shop.ts'
export type { ResourceUsage } from './node/status/resources.ts'
export { CheckScheduler } from './overview/check-scheduler.ts'
export { PollRejected } from './overview/latest.ts'
export { ClusterObserver } from './overview/observe.ts'
export { writeDurably } from './process/durable-file.ts'
export { parent } from './process/parent.ts'
export { leaveToken } from './process/port-token.ts'
export { decodeText } from './process/text-input.ts'
export { logToStderr } from './text/printable.ts'
