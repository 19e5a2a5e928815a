/** Opens a started node to clients and operators: HTTP, `/admin` and the socket of the client library. */

import type { GuardedConstraint } from '@synod/actors'
import { anchorsOf, hasShop } from '@synod/actors'
import { type NodeId, nodeId } from '@synod/runtime/protocol'
import type { BackupSource } from '../backup/source.ts'
import type { NodeConfig } from '../config/config.ts'
import { urlOfMember } from '../config/endpoint.ts'
import { type AdminOptions, adminApp } from './admin/admin.ts'
import { auditWrites } from './admin/audit-log.ts'
import { transferLeadership } from './admin/leadership.ts'
import type { RunAdmin } from './admin/sagas.ts'
import type { ClientRequest } from './capacity/growth.ts'
import type { CommitGrowth } from './capacity/monitor.ts'
import { Admission, admitting, defaultAdmission } from './gateway/admission.ts'
import { DashboardAddress } from './gateway/dashboard-address.ts'
import type { RawWriteGuard } from './gateway/node.ts'
import { RequestRecorder } from './gateway/request-recorder.ts'
import { adminToken, isAdmin } from './http/auth/access.ts'
import { Relay } from './http/relay.ts'
import { type NodeServer, pathOf } from './http/server.ts'
import { type Log, logMetrics } from './logging/log.ts'
import type { LogOutput } from './logging/log-output.ts'
import { recentLines, redact } from './logging/recent-lines.ts'
import { AppMember } from './members/app-member.ts'
import { leadsDirectory } from './members/directory.ts'
import { isQuiet, place } from './members/place.ts'
import { Planner } from './members/planner.ts'
import { changeWitnesses } from './members/witnesses.ts'
import type { ImpactSum } from './metrics/client-impact.ts'
import { FunctionWindows } from './metrics/function-windows.ts'
import type { Latencies } from './metrics/latencies.ts'
import { clusterInfo, type Metric } from './metrics/metric.ts'
import { recorderMetrics } from './metrics/recorder-metrics.ts'
import { residentBytes } from './metrics/resident-memory.ts'
import { tlsMetrics } from './metrics/tls-metrics.ts'
import { watchArchive } from './purge/archive-watch.ts'
import type { ActorRoutePorts, ActorService } from './routes/actors.ts'
import { createGateway } from './routes/app.ts'
import { shopRoutes } from './routes/shop.ts'
import { directShop } from './routes/shop-direct.ts'
import { SecretRotation } from './secret-rotation.ts'
import { Mover } from './shards/mover.ts'
import { Surveyor } from './shards/survey.ts'
import type { ApplicationHandler } from './socket/client-socket.ts'
import { serveClients } from './socket/socket.ts'
import type { StartedActors } from './start-actors.ts'
import { startBackups } from './start-backups.ts'
import { HealthMonitor } from './status/health-monitor.ts'
import { MismatchRecord } from './status/mismatch-record.ts'
import type { KnownNode } from './status/node-status.ts'
import { Readiness } from './status/readiness.ts'
import { StatusReporter } from './status/reporter.ts'
import { UnlistedMembers } from './status/unlisted-members.ts'
import type { TokenService } from './tokens/token-service.ts'

export interface Logs {
  readonly log: Log
  readonly output: LogOutput
}

/** What an application adds to the admin routes and the metrics of its node. */
interface ApplicationAdmin {
  readonly sagas: RunAdmin
  readonly actors: ActorService
  readonly rawWriteGuard: RawWriteGuard
  readonly commitGrowth: CommitGrowth
  readonly stuck: AdminOptions['stuck']
  pendingConstraints(): readonly GuardedConstraint[]
  waitingCallBytes(): number
  metrics(): readonly Metric[]
}

export interface Served {
  /** For the calls of an application in this process. */
  readonly calls: {
    readonly edge: RequestRecorder
    readonly latencies: Latencies
    readonly clientImpact: ImpactSum
    readonly functions: FunctionWindows
    readonly dashboard: DashboardAddress
    attach(application: ApplicationAdmin): void
    /** Serves the application's own requests on the client socket. */
    attachClients(handler: ApplicationHandler): void
    clusterId(): string | undefined
  }
  readonly backups: BackupSource
  flushBackups(beforeDisconnect: () => void): Promise<void>
  readonly part: AppMember
  hasHeardLeader(): boolean
  isReady(): boolean
  stop(): void
}

export function serve(
  config: NodeConfig,
  actors: StartedActors,
  door: NodeServer,
  { log, output }: Logs,
  tokens: TokenService,
): Served {
  const { running, records, map, present, registers, clusterVersion, capacity, leaders, fence } = actors
  const { metrics, events, eventLog } = records
  const { recordings } = records.recording
  const { cluster, statusPage, deadlineMs, limits } = config
  /** Without those that have left and are away. */
  const members = () => {
    const linked = new Set<string>([running.node, ...running.links().map(({ peer }) => peer)])
    const listed = present.nodes().filter(({ id, hasLeft }) => hasLeft !== true || linked.has(id))
    return listed.map((member): KnownNode => {
      const leaves = present.now.nodes?.[member.id as NodeId]?.leaves === true
      const url = urlOfMember(door.tls?.agent === undefined ? member : { ...member, isSecure: true })
      return { id: member.id, url, ...(leaves && { leaves }) }
    })
  }
  const ids = () => present.ids()
  const ports = {
    node: running,
    map: () => present.now,
    members,
    ids,
    clusterVersion,
    first: config.members.map(({ id }) => nodeId(id)),
    isEverywhere: config.isEverywhere === true,
    isApplication: config.isApplication === true,
    room: (id: NodeId) => capacity.freeBytesOn(id),
    whyNoJoins: () => actors.membership.secondCluster.reason,
    isDrill: () => actors.records.data.isDrill || actors.timeline()?.takeover?.isDrill === true,
    surveyor: new Surveyor(running),
  }
  const part = new AppMember(running.node, ports, latest => {
    present.adopt(latest)
    return actors.membership.replacedDisk.reason !== undefined
  })
  const planner = new Planner({
    leads: () => leadsDirectory(running),
    map: ports.map,
    nodes: ids,
    replicas: group => wantedReplicas(config, group),
    isAble: id => clusterVersion.incarnations().has(id) && (capacity.freeBytesOn(id) ?? 1) > 0,
    isQuiet: () => isQuiet(ports),
    take: async step => void (await place(step, ports)),
    changeWitnesses: () => changeWitnesses(ports),
    track: mayReceiveGroups => present.trackGroups(mayReceiveGroups),
    tellLate: () => present.updateStalePeers(clusterVersion.storedMapEpochs()),
    log,
  })
  const mover = new Mover({
    ...ports,
    leads: () => leadsDirectory(running),
    hasPlan: () => planner.next() !== undefined,
    lead: (group, node) =>
      transferLeadership({ group, node }, { ...ports, monotonicMs: () => performance.now() }),
    note: (name, attributes) => running.note(name, attributes),
    log,
  })
  const backups = startBackups(config, actors, () => tokens.table(), log)
  const readiness = new Readiness(running, present, fence)
  actors.purge.watchArchive = () =>
    watchArchive(config.backup?.momentsMs ?? 0, () => leadsDirectory(running), backups.last)
  const now = new StatusReporter(running, readiness, {
    cluster,
    nodes: members,
    map: () => present.now,
    plan: () => planner.now(),
    isReadReplica: () => present.isReadReplica,
    registers,
    second: () => eventLog.latest,
    lastBackup: () => backups.last(),
    clusterVersion: () => clusterVersion.status(),
    refusal: () => capacity.status().refusal,
  })
  const admission = new Admission({ ...defaultAdmission, waitMs: limits.waitMs }, () => performance.now())
  leaders.subscribe(() => admission.onLeaderChange())
  let application: ApplicationAdmin | undefined
  const { rejections } = door.access
  const health = new HealthMonitor(() => [
    ...tokens.metrics(),
    ...rejections.metrics(),
    ...metrics.monitored(running),
    ...admission.metrics(),
    ...capacity.metrics(),
    ...tlsMetrics(door.tls?.status()),
    ...(application?.metrics() ?? []),
  ])
  const mismatch = new MismatchRecord(config.data, log)
  const unlisted = new UnlistedMembers(config, {
    map: ports.map,
    laterOf: id => actors.discovery.laterOf(id),
    log,
  })
  eventLog.begin(running, metrics, admission, () => {
    const state = now.report()
    // [ND21] Readiness must not depend on how often it is probed.
    readiness.whyNot(state.groups)
    health.tick(state)
    unlisted.check()
    return state
  })
  const edge = new RequestRecorder(recordings.recorder, request => {
    recordings.ended(request)
    // A call that an application serves from its cache takes less time than the write would.
    if (request.hasReachedKernel) recordings.flushSoon()
  })
  const dashboard = new DashboardAddress(statusPage, () => performance.now())
  const quorums = registers && new Set(Object.keys(registers))
  capacity.waitingCallBytes = () => application?.waitingCallBytes() ?? 0
  const options = {
    edge,
    capacityErrorFor: (request: ClientRequest) =>
      capacity.capacityErrorFor(request, application?.commitGrowth),
    quorums,
    fence,
    unconfirmedMap: actors.unconfirmedMap,
  }
  const node = {
    ...admitting(running, admission, options),
    anchors: anchorsOf(map),
    operatorTokens: [config.secret, config.acceptedSecret].flatMap(secret =>
      secret ? [adminToken(secret)] : [],
    ),
    idempotencyRetentionMs: config.idempotency?.retentionMs,
    rawWriteGuard: () => application?.rawWriteGuard,
  }
  const { memory } = node
  const onDefect = (error: Error, path: string) =>
    log('error', 'a request failed with an internal error', { path, err: error })
  if (config.isApplication) metrics.socketRole = 'attempt'
  const sockets = admitting(running, admission, { ...options, memory, latencies: metrics.sockets })
  let clientHandler: ApplicationHandler = async () => ({
    type: 'failed',
    status: 'unavailable',
    detail: 'this member is starting',
  })
  const attachClients = (handler: ApplicationHandler): void => {
    clientHandler = handler
  }
  const handle: ApplicationHandler = (request, principal) => clientHandler(request, principal)
  const closeClients = serveClients(
    door.server,
    {
      ...sockets,
      dashboard,
      leaders,
      onClientRequest: knows => clusterVersion.onClientRequest(knows),
      application: config.isApplication ? handle : undefined,
      rawWriteGuard: node.rawWriteGuard,
      onForbidden: (upgrade, detail) => rejections.record(upgrade, { status: 403, detail }),
    },
    onDefect,
  )
  const shop = hasShop(map)
  const attach = (attached: ApplicationAdmin): void => {
    application = attached
  }
  const actorPorts: ActorRoutePorts = {
    service: () => application?.actors,
    audit: auditWrites(log, 'app'),
    log: (message, fields) => log('info', message, fields),
  }
  const gateway = createGateway({
    actors: config.isApplication ? actorPorts : undefined,
    deadlineMs,
    node,
    shop,
    metrics: () => [
      ...metrics.of(running),
      ...admission.metrics(),
      ...tlsMetrics(door.tls?.status()),
      ...health.metrics(now.report()),
      ...tokens.metrics(),
      ...rejections.metrics(),
      mismatch.metric(),
      unlisted.metric(),
      clusterInfo(config.cluster, clusterVersion.report().identity?.id),
      ...memory.metrics(),
      ...capacity.metrics(),
      ...recorderMetrics(recordings),
      ...logMetrics(output),
      ...(application?.metrics() ?? []),
    ],
    notReady: () => readiness.whyNot(now.report().groups) ?? part.notReadyReason() ?? tokens.notReady(),
    restartReason: () => fence.restartReason(),
    onDefect,
  })
  const rotation = new SecretRotation(config, () => running.links(), log)
  const secrets = [config.secret, config.acceptedSecret].flatMap(key => (key ? [key, adminToken(key)] : []))
  recordings.redact = text => redact(text, [...secrets, config.token])
  const functions = new FunctionWindows({
    monotonicMs: () => performance.now(),
    wallMs: () => Date.now(),
    visible: message => (config.recordValues === false ? undefined : recordings.redact(message)),
  })
  const admin = adminApp({
    secret: () => rotation.status(),
    ...ports,
    tokens,
    tokenFence: config.backup?.leaseMs === undefined ? undefined : fence,
    anchors: node.anchors,
    cluster,
    now: () => ({
      ...now.report(),
      alerts: health.active(),
      mismatch: mismatch.current,
      unlisted: unlisted.check(),
      tls: door.tls?.status(),
    }),
    mismatch,
    next: () => planner.next(),
    logLines: async () => recentLines(await output.tail(), [...secrets, config.token]),
    events,
    residentBytes,
    fullness: () => capacity.status(),
    pendingConstraints: () => application?.pendingConstraints(),
    stuck: limit => application?.stuck(limit) ?? { sagas: [], count: 0 },
    sagas: () => application?.sagas,
    functions,
    log,
    backups: backups.source,
    recordings,
    dashboard,
    monotonicMs: () => performance.now(),
    onDefect,
  })
  // Decided here rather than by a router, so that the shop's requests pay nothing for the other routes. It uses the
  // same path as the access check, so no other path leads to `/admin`.
  door.serve((request, env) => (isAdmin(pathOf(env.incoming)) ? admin : gateway).fetch(request, env), {
    isBusy: path => mayBeRefused(path) && admission.refuses(),
    relay: new Relay({
      node: running.node,
      urlOf: id => members().find(member => member.id === id)?.url,
      clusterId: () => clusterVersion.report().identity?.id,
      tlsAgent: () => door.tls?.agent,
    }),
    ended: metrics.ended(gateway),
    direct: shop ? directShop({ node, onDefect }, shopRoutes(node, deadlineMs)) : undefined,
  })
  return {
    calls: {
      edge,
      latencies: metrics.calls,
      clientImpact: metrics.clientImpact,
      functions,
      dashboard,
      attach,
      attachClients,
      clusterId: () => clusterVersion.report().identity?.id,
    },
    backups: backups.source,
    flushBackups: backups.flush,
    part,
    hasHeardLeader: () => readiness.hasHeardLeader(now.report().groups),
    isReady: () => (readiness.whyNot(now.report().groups) ?? tokens.notReady()) === undefined,
    stop() {
      rotation.stop()
      planner.stop()
      mover.stop()
      part.stop()
      backups.stop()
      closeClients()
      rejections.flush()
    },
  }
}

/** A configuration for one node says one for all. */
function wantedReplicas({ keyspaces, members, isEverywhere }: NodeConfig, group: string): number {
  if (isEverywhere === true) return Number.POSITIVE_INFINITY
  const { replicas = usualReplicas } = keyspaces[group.slice(0, group.indexOf('.'))] ?? {}
  return members.length === 1 ? usualReplicas : replicas
}

const usualReplicas = 3

/** Operators need to see a node most when it is busy. */
const alwaysServed = new Set(['/', '/healthz', '/readyz', '/metrics', '/openapi.json'])

function mayBeRefused(path: string): boolean {
  return !alwaysServed.has(path) && !isAdmin(path)
}
