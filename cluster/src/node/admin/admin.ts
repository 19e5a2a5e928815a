/**
 * The routes under `/admin`, on every node: inspection for the command line and the dashboard, and the message faults
 * of a node that was started with them. Access is checked earlier (http/auth/access.ts).
 */

import type { GuardedConstraint } from '@synod/actors'
import {
  type GroupLog,
  type GroupStatus,
  hostsReplica,
  quorumReplicaType,
  quorumVersions,
  replicaAddress,
  replicaAudit,
  replicaType,
  type ShardMap,
} from '@synod/actors'
import type { Answer, Kernel, RunningNode } from '@synod/runtime/host'
import { type ActorId, actorId, StateCorrupt } from '@synod/runtime/protocol'
import { type Context, Hono } from 'hono'
import { readerProblem } from '../../backup/format.ts'
import type { BackupSource } from '../../backup/source.ts'
import { release } from '../../config/release.ts'
import { Failure } from '../../process/failure.ts'
import type { CapacityStatus } from '../capacity/monitor.ts'
import type { ClusterVersion } from '../cluster-version/cluster-version.ts'
import type { DashboardAddress } from '../gateway/dashboard-address.ts'
import { principalIn } from '../gateway/http-request.ts'
import type { GatewayNode } from '../gateway/node.ts'
import { parse } from '../gateway/parse.ts'
import { HttpProblem, notFound, problem } from '../gateway/problem.ts'
import { isViewer, rejectViewer } from '../gateway/viewer-access.ts'
import { deleteKeyspace, putKeyspace } from '../keyspaces/keyspaces.ts'
import type { LogLine } from '../logging/recent-lines.ts'
import { currentMap } from '../members/directory.ts'
import type { Step } from '../members/next-step.ts'
import { changeNode, type NodesPorts } from '../members/nodes.ts'
import { isQuiet, type MembersPorts, placeGroup } from '../members/place.ts'
import { areWitnessesSettled } from '../members/witnesses.ts'
import { type FunctionWindows, functionsQuery } from '../metrics/function-windows.ts'
import { switchBalance, tellBalance } from '../shards/balance.ts'
import { moveShard } from '../shards/move.ts'
import type { ShardsPorts } from '../shards/ports.ts'
import { mergeShards, splitShard } from '../shards/split-merge.ts'
import type { MismatchRecord } from '../status/mismatch-record.ts'
import type { NodeStatusReport } from '../status/node-status.ts'
import { type TokenPorts, tokenRoutes } from '../tokens/routes.ts'
import { auditActions } from './audit-log.ts'
import { changeClusterVersion } from './cluster-version.ts'
import { askedEvents, type EventSource, wholeOr } from './event-query.ts'
import { faultRoutes } from './faults.ts'
import { toJson } from './json.ts'
import { serveLeadershipTransfer } from './leadership.ts'
import { mismatchRoutes } from './mismatch.ts'
import { actorRows } from './purposes.ts'
import { findRequests } from './recorded-requests.ts'
import { type RecordingSource, sendBlocks, sendRecording, switchRecording } from './recording.ts'
import { auditAtSlot, ReplicaAudits } from './replica-audit.ts'
import { type RunRoutePorts, runRoutes } from './sagas.ts'

export interface AdminNode
  extends Omit<GatewayNode, 'request' | 'memory' | 'edge'>,
    Pick<RunningNode, 'faults' | 'note' | 'links' | 'turn'> {
  /** Undefined until the node has settled its standing. */
  readonly kernel:
    | Pick<Kernel, 'actors' | 'figures' | 'inspect' | 'state' | 'deadLetters' | 'stats'>
    | undefined
  readonly identity: { readonly incarnation: string; readonly amnesiac: boolean } | undefined
}
/** A saga of the application in this process that is parked, or has made no progress for a while. */
export interface StuckSaga {
  /** Like `placings order-7`. */
  readonly saga: string
  /** The step, and the reason. */
  readonly why: string
  readonly forMs: number
  readonly isParked: boolean
  readonly phase: string
}

export interface AdminOptions
  extends RunRoutePorts,
    Pick<TokenPorts, 'tokens' | 'tokenFence'>,
    Pick<MembersPorts, 'first' | 'isEverywhere'>,
    Pick<ShardsPorts, 'room' | 'surveyor' | 'isApplication'> {
  readonly node: AdminNode
  readonly cluster: string
  /** All nodes of the cluster. */
  readonly members: () => readonly { readonly id: string; readonly url: string }[]
  readonly ids: NodesPorts['ids']
  /** The latest map that this node knows. The directory's map counts, and this one helps to find the directory. */
  readonly map: () => ShardMap
  /** See `KeyspacesPorts`. */
  readonly anchors: string
  /** From memory: for those who ask several times a second. */
  readonly now: () => NodeStatusReport
  /** The next change of members, as far as this node knows. */
  readonly next: () => Step | undefined
  /** The node's step in a rotation of the cluster secret. */
  readonly secret?: () => unknown
  readonly mismatch: Pick<MismatchRecord, 'set' | 'clear'>
  readonly events: EventSource
  readonly logLines: () => Promise<readonly LogLine[]>
  readonly functions: Pick<FunctionWindows, 'report'>
  readonly fullness: () => CapacityStatus
  readonly residentBytes: () => number
  /** By the local replica. Undefined without an application. */
  readonly pendingConstraints?: () => readonly GuardedConstraint[] | undefined
  /** The most urgent first. */
  readonly stuck: (limit: number) => { readonly sagas: readonly StuckSaga[]; readonly count: number }
  readonly clusterVersion: Pick<
    ClusterVersion,
    'status' | 'report' | 'absentFounders' | 'incarnations' | 'storedMapEpochs' | 'confirm'
  >
  readonly backups: Pick<BackupSource, 'begin'>
  readonly recordings: RecordingSource
  readonly dashboard: Pick<DashboardAddress, 'report'>
  readonly monotonicMs: () => number
  readonly onDefect: (error: Error, path: string) => void
}

const askMs = 3000
const maxSlots = 1000
const maxStuckSagas = 20
const shownVersions = 12

/** Serves all paths that begin with `/admin`. */
export function adminApp(options: AdminOptions): Hono {
  const { node } = options
  const app = new Hono().basePath('/admin')
  app.use(auditActions(options.log))
  app.get('/status', c => json(c, { ...statusOf(options), role: principalIn(c)?.role }))
  app.get('/now', c => json(c, options.now()))
  app.get('/actors', c => json(c, actorRows(node, options.map())))
  app.get('/inspect/:type/:name', c => inspect(c, options))
  app.get('/links', c => json(c, node.links()))
  app.get('/deadletters', c => json(c, node.kernel?.deadLetters() ?? { counts: {}, recent: [] }))
  app.get('/events', c => json(c, askedEvents(c, options.events)))
  app.get('/logs', c =>
    options.logLines().then(
      lines => json(c, lines),
      (error: Error) => problem(c, 503, 'unavailable', `cannot read the log: ${error.message}`),
    ),
  )
  app.get('/functions', c => c.json(options.functions.report(parse(functionsQuery, c.req.query()).windowMs)))
  app.get('/recording', c => {
    const dashboard = c.req.query('dashboard')
    // Other callers see this address in their error messages.
    if (dashboard !== undefined && !isViewer(principalIn(c))) options.dashboard.report(dashboard)
    return sendRecording(c, options.recordings)
  })
  app.get('/requests', async c => json(c, await findRequests(c, options.recordings)))
  app.put('/recording', c => switchRecording(c, options.recordings))
  app.get('/map', c => shardMap(c, options))
  app.get('/backup', c => sendBackup(c, options))
  app.get('/groups', async c => json(c, await groupStatuses(options)))
  app.get('/versions/:set', c => versions(c, options))
  const audits = new ReplicaAudits()
  app.get('/audit/:group', c => auditGroup(c, options, audits))
  app.route('/mismatch', mismatchRoutes(options.mismatch))
  app.get('/log/:group', c => log(c, options))
  // Only a leader knows the transactions in flight. Another member answers `notLeader` with the leader it knows.
  app.get('/txns/:group', c => askGroup(c, options, { type: 'transactions' }))
  app.post('/leads', c => serveLeadershipTransfer(c, options))
  app.get('/plan', async c => {
    const isOver = areWitnessesSettled(options) && (await isQuiet(options))
    return json(c, { next: options.next() ?? null, isQuiet: isOver })
  })
  app.post('/place', c => placeGroup(c, options))
  app.post('/move', c => moveShard(c, options))
  app.post('/split', c => splitShard(c, options))
  app.post('/merge', c => mergeShards(c, options))
  app.get('/balance', c => tellBalance(c, options))
  app.post('/balance', c => switchBalance(c, options))
  app.post('/nodes', c => changeNode(c, options))
  app.put('/keyspaces/:name', c => putKeyspace(c, options))
  app.delete('/keyspaces/:name', c => deleteKeyspace(c, options))
  app.get('/level', c => json(c, options.clusterVersion.status()))
  app.post('/level', c => changeClusterVersion(c, options.clusterVersion))
  app.route('/', tokenRoutes(options))
  app.route('/sagas', runRoutes(options))
  app.route('/faults', faultRoutes(node, options.monotonicMs))
  app.onError((error, c) => {
    if (error instanceof HttpProblem) return problem(c, error.status, error.type, error.message)
    options.onDefect(error, c.req.path)
    const members = error instanceof StateCorrupt ? { reason: 'stateCorrupt' } : {}
    return problem(c, 500, 'internal-error', `the request failed with an internal error: ${error.message}`, {
      members,
    })
  })
  app.notFound(c => problem(c, 404, 'no-such-route', `there is no ${c.req.method} ${c.req.path}`))
  return app
}

function json(c: Context, value: unknown): Response {
  return c.body(toJson(value), 200, { 'Content-Type': 'application/json' })
}

function statusOf({
  now,
  node,
  cluster,
  members,
  fullness,
  stuck,
  secret,
  residentBytes,
  pendingConstraints,
  sagas,
}: AdminOptions) {
  const stuckSagas = stuck(maxStuckSagas)
  return {
    cluster,
    release,
    node: node.node,
    ready: node.ready(),
    incarnation: node.identity?.incarnation ?? '',
    amnesiac: node.identity?.amnesiac ?? false,
    pid: process.pid,
    uptimeMs: Math.round(process.uptime() * 1000),
    memoryBytes: residentBytes(),
    fullness: fullness(),
    tls: now().tls,
    stuck: stuckSagas.sagas,
    stuckCount: stuckSagas.count,
    ...(sagas()?.arePaused() && { areRunsPaused: true }),
    pendingConstraints: pendingConstraints?.(),
    kernel: node.kernel?.stats() ?? null,
    turn: node.turn(),
    faults: node.faults === undefined ? null : node.faults.rules().length,
    /** By peer: its wall clock minus this node's. */
    clocks: Object.fromEntries(node.links().map(({ peer, clock }) => [peer, clock ?? null])),
    nodes: members(),
    secret: secret?.(),
  }
}

/** Whether the response includes the part that this parameter selects. By default it does, except for a viewer. */
function wantsStorage(c: Context, parameter: string, what: string): boolean {
  const given = c.req.query(parameter)
  if (given === undefined) return !isViewer(principalIn(c))
  if (given !== 'false') rejectViewer(principalIn(c), what)
  return given !== 'false'
}

function inspect(c: Context, { node }: AdminOptions): Response {
  const id: ActorId = actorId(c.req.param('type') ?? '', c.req.param('name') ?? '')
  const view = node.kernel?.inspect(id, wantsStorage(c, 'rows', 'the stored rows of runtime actors'))
  return view === undefined
    ? problem(c, 404, 'not-found', `no actor ${id} on node ${node.node}; see: synod actors`)
    : json(c, view)
}

interface LocalOptions {
  readonly node: Omit<GatewayNode, 'request' | 'memory' | 'edge'>
  readonly map: () => ShardMap
}

/** The groups with a member on this node. */
function localGroups({ node, map }: LocalOptions): string[] {
  const own = Object.values(map().groups).filter(({ group }) => hostsReplica(map(), node.node, group))
  return own.map(group => group.group)
}

export type GroupRow = GroupStatus | { readonly group: string; readonly problem: string }

/** The status of each group, as its member on this node reports it. */
export async function groupStatuses(options: LocalOptions): Promise<GroupRow[]> {
  return Promise.all(
    localGroups(options).map(async group => {
      const answer = await askLearner(options.node, group, { type: 'group.status' })
      return answer.outcome === 'answered'
        ? (answer.result as GroupStatus)
        : { group, problem: whyNot(answer) }
    }),
  )
}

/** The group that the path names. Throws `HttpProblem` if this node has no member of it. */
function localGroup(c: Context, options: AdminOptions): string {
  const group = c.req.param('group') ?? ''
  const local = localGroups(options)
  if (local.includes(group)) return group
  throw notFound(`no member of group ${group} on node ${options.node.node}; here: ${local.join(', ')}`)
}

/** Of keys without a log. */
function versions(c: Context, { node }: AdminOptions): Response {
  const set = c.req.param('set') ?? ''
  const state = node.kernel?.state(actorId(quorumReplicaType, set))
  return state === undefined
    ? problem(c, 404, 'not-found', `no replica of ${set} on node ${node.node}`)
    : json(c, quorumVersions(state, shownVersions))
}

async function auditGroup(c: Context, options: AdminOptions, audits: ReplicaAudits): Promise<Response> {
  const group = localGroup(c, options)
  const { kernel } = options.node
  const state = (): unknown => kernel?.state(actorId(replicaType, group))
  if (state() === undefined) return problem(c, 503, 'unavailable', 'the group is starting')
  const { slot, cursor, waitMs } = c.req.query()
  const maxMs = wholeOr(waitMs, Number.POSITIVE_INFINITY)
  const walk =
    cursor !== undefined
      ? audits.resume(cursor)
      : slot === undefined
        ? replicaAudit(state(), options.map())
        : await auditAtSlot(wholeOr(slot, 0), state, query => askLearner(options.node, group, query))
  const found = walk && (await audits.run(walk, maxMs, c.req.raw.signal))
  return found === undefined ? problem(c, 503, 'unavailable', 'the audit was interrupted') : json(c, found)
}

async function askGroup(
  c: Context,
  options: AdminOptions,
  query: unknown,
  present = (result: unknown) => result,
): Promise<Response> {
  const group = localGroup(c, options)
  const answer = await askLearner(options.node, group, query)
  return answer.outcome === 'answered'
    ? json(c, present(answer.result))
    : problem(c, 503, 'unavailable', whyNot(answer))
}

/** It lists the fields to keep, because any other one may hold a value. */
function withoutValues(result: unknown): unknown {
  const log = result as GroupLog
  const slots = log.slots.map(slot => {
    const commands = slot.commands as readonly Readonly<Record<string, unknown>>[]
    return { ...slot, commands: commands.map(({ type, tx }) => ({ type, tx })) }
  })
  return { ...log, slots }
}

/** By default the newest slots. `values=false` reduces each command to its type and transaction. */
async function log(c: Context, options: AdminOptions): Promise<Response> {
  const [from, to] = [c.req.query('from'), c.req.query('to')]
  const present = wantsStorage(c, 'values', 'the values in a replicated log') ? undefined : withoutValues
  if (from !== undefined || to !== undefined) {
    const first = wholeOr(from, 1)
    const last = Math.min(wholeOr(to, first + 99), first + maxSlots - 1)
    return askGroup(c, options, { type: 'group.log', from: first, to: last }, present)
  }
  const status = await askLearner(options.node, c.req.param('group') ?? '', { type: 'group.status' })
  const chosen = status.outcome === 'answered' ? ((status.result as { chosen?: number }).chosen ?? 0) : 0
  const count = Math.min(wholeOr(c.req.query('limit'), 20), maxSlots)
  return askGroup(
    c,
    options,
    { type: 'group.log', from: Math.max(1, chosen - count + 1), to: chosen },
    present,
  )
}

/** Sends a full backup as one file (../../backup/SPEC.md). */
async function sendBackup(c: Context, { backups }: AdminOptions): Promise<Response> {
  const rejection = readerProblem(c.req.query('clusterVersion'))
  if (rejection !== undefined) throw new HttpProblem(rejection)
  try {
    return sendBlocks(await backups.begin())
  } catch (error) {
    if (error instanceof Failure) return problem(c, 503, 'unavailable', error.message)
    throw error
  }
}

async function shardMap(c: Context, options: AdminOptions): Promise<Response> {
  const { source, map } = await currentMap(options.node, options.map())
  return json(c, { source, ...map })
}

function askLearner(node: Pick<GatewayNode, 'node' | 'ask'>, group: string, query: unknown): Promise<Answer> {
  return node.ask(replicaAddress(node.node, group), query, askMs)
}

function whyNot(answer: Exclude<Answer, { outcome: 'answered' }>): string {
  return answer.outcome === 'timeout' ? `no response within ${askMs} ms` : answer.reason
}
