/** `cluster status`: the verdict on the cluster, and the state of its nodes. */
import type { GuardedConstraint } from '@synod/actors'
import { clusterLine } from '@synod/cluster/config/command.ts'
import type { ClusterView } from '@synod/cluster/launcher/http.ts'
import type { StuckSaga } from '@synod/cluster/node/admin/admin.ts'
import { activityTitle } from '@synod/cluster/node/capacity/activity-text.ts'
import { inMb, ofLimit } from '@synod/cluster/node/capacity/messages.ts'
import type { CapacityStatus } from '@synod/cluster/node/capacity/monitor.ts'
import type { TlsStatus } from '@synod/cluster/node/metrics/tls-metrics.ts'
import type { SecretStatus } from '@synod/cluster/node/secret-rotation.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { duration } from '@synod/cluster/text/format.ts'
import { displayedState } from '@synod/cluster/text/run-state.ts'
import type { LinkStatus } from '@synod/runtime/host'
import { answered, askAll, type NodeAnswer } from '../admin-client/ask-nodes.ts'
import { type FoundCluster, getJson, sameCluster } from '../admin-client/find-cluster.ts'
import { overviewOf } from '../admin-client/observer.ts'
import { healthLines } from '../format/health-lines.ts'
import { secretLines } from '../format/secret-lines.ts'
import { tlsLines } from '../format/tls-lines.ts'
import { healthStatusOf } from '../overview/health/status.ts'
import type { HealthStatus, Overview } from '../overview/overview.ts'
import { type ReadReplicaLags, readReplicaLags, readReplicaText } from '../overview/read-replicas.ts'
import { clocksApart } from '../program/clocks.ts'
import { checkCode, type Health, healthOf } from '../program/health-check.ts'
import { type Column, printable, state, table } from '../program/output.ts'
import { type QueryCommandOptions, queryCommand } from '../program/query-command.ts'
import { replicaSetLines } from '../program/replica-sets.ts'

interface NodeLine {
  readonly id: string
  readonly url: string
  readonly pid: number | null
  readonly restarts: number | null
  readonly state: string
  readonly detail: string
}
interface Seen {
  readonly verdict: HealthStatus
  readonly health: Health
  /** How nodes come in and leave, and groups move. Null if everything is in its place. */
  readonly progress: string | null
  readonly cluster: string
  readonly data: string | null
  readonly faults: readonly string[] | null
  /** What is wrong with the dashboard. Null if it works or starts, or if the cluster has none. */
  readonly dashboard: string | null
  readonly nodes: readonly NodeLine[]
  readonly groups: { readonly total: number; readonly led: number }
  /** For each set of replicas without a log: its votes, and what it takes now. Absent if there are none. */
  readonly replicaSets?: readonly string[]
  /** Absent if there are none. */
  readonly readReplicas?: ReadReplicaLags | undefined
  /** Node → how full it is. */
  readonly fullness: Readonly<Record<string, CapacityStatus>>
  /** The sagas of an application that are parked, or have made no progress for a minute. */
  readonly sagas: readonly string[]
  /** Present in a drill or a staging copy, until its runs are resumed. */
  readonly areRunsPaused?: true
  /** The unique constraints that are pending. Absent if there are none. */
  readonly constraints?: readonly string[]
  /** The last good backup that the cluster made by itself. Null if it makes none. */
  readonly backup: string | null
  /** Present until an upgrade is finalized. */
  readonly canRollBack?: true
  /** Why nodes have not started their actors, with the remedy. Absent if none waits. */
  readonly waiting?: readonly string[]
  readonly unlisted?: Overview['unlisted']
  /** Between nodes with different configurations. */
  readonly disagreements: readonly string[]
  /** The nodes whose wall clock is wrong. */
  readonly clocks: readonly string[]
  /** Node → its step in a rotation of the secret. */
  readonly secret: Readonly<Record<string, SecretStatus>>
  /** The nodes that reject this command's credentials, although others accept them. */
  readonly unauthorized: readonly string[]
  /** Each node's TLS mode and certificate, and links that TLS prevents. */
  readonly tls: readonly string[]
}

/** Reported by the launcher, if there is one. */
type Processes = Pick<Seen, 'cluster' | 'data' | 'faults' | 'dashboard' | 'nodes'>

export const status = queryCommand<QueryCommandOptions & { readonly check?: true }, Seen>({
  examples: ['status', 'status --json', 'status --check', 'status --url http://127.0.0.1:8001'],
  define: command =>
    command.option(
      '--check',
      'exit with 0 if healthy, 1 unreachable, 3 unavailable, 4 degraded, 5 backups failing, stale or missing',
    ),
  exitCode: ({ health }, { check }) => checkCode[check === true ? health : 'healthy'],
  async fetch(found, options) {
    const [overview, violation, links, statuses, top] = await Promise.all([
      overviewOf(found),
      failedCheck(found, options),
      askAll<readonly LinkStatus[]>(found, '/links'),
      askAll<StatusAnswer>(found, '/status'),
      found.launcher === undefined ? fromNodes(found) : fromLauncher(found, found.launcher),
    ])
    const answers = answered(statuses).map(({ answer }) => answer)
    const verdict = violation ?? withParkedRuns(overview, answers)
    const { progress = null, groups, replicaSets } = overview
    const led = Object.values(groups).filter(({ leader }) => leader !== undefined).length
    const fullness = Object.fromEntries(
      answered(statuses).flatMap(({ id, answer }) => (answer.fullness ? [[id, answer.fullness]] : [])),
    )
    const constraints = pendingConstraints(answers, sameCluster(options))
    const waiting = Object.entries(overview.nodes).flatMap(([id, { state, detail, isFenced }]) =>
      state === 'starting' && detail && !isFenced ? [`${id}: ${detail}`] : [],
    )
    return {
      verdict,
      health: healthOf({ ...overview, verdict }, answers.length),
      progress,
      ...top,
      // The launcher and `/status` report only whether the process has started its actors.
      nodes: top.nodes.map(node => (overview.nodes[node.id]?.isFenced ? { ...node, state: 'fenced' } : node)),
      readReplicas: readReplicaLags(overview),
      groups: { total: Object.keys(groups).length, led },
      ...(replicaSets && { replicaSets: replicaSetLines(overview) }),
      fullness,
      sagas: stuckSagas(answers, sameCluster(options)),
      ...(answers.some(answer => answer.areRunsPaused) && { areRunsPaused: true }),
      ...(constraints.length > 0 && { constraints }),
      backup: lastBackup(overview),
      ...(overview.canRollBack && { canRollBack: true }),
      ...(waiting.length > 0 && { waiting }),
      unlisted: overview.unlisted,
      disagreements: disagreementsIn(links),
      clocks: clocksApart(links),
      secret: Object.fromEntries(
        answered(statuses).flatMap(({ id, answer }) => (answer.secret ? [[id, answer.secret]] : [])),
      ),
      unauthorized: statuses.flatMap(one => ('problem' in one && one.isUnauthorized ? [one.id] : [])),
      tls: tlsLines(answered(statuses), answered(links)),
    }
  },
  show(seen, options) {
    const { verdict, cluster, data, faults, dashboard, nodes, fullness } = seen
    const allowed =
      faults === null ? 'off' : faults.length === 0 ? 'enabled, none injected' : faults.join('; ')
    const capacityColumn = (title: string, text: (capacity: CapacityStatus) => string): Column<NodeLine> => ({
      title,
      right: true,
      value: ({ id }) => fullness[id] && text(fullness[id]),
    })
    const body = table(nodes, [
      { title: 'node', value: node => node.id },
      { title: 'url', value: node => node.url },
      { title: 'pid', value: node => node.pid },
      { title: 'restarts', right: true, value: node => node.restarts },
      capacityColumn('heap', ({ heap }) => ofLimit(heap)),
      capacityColumn('data', ({ disk, heap }) => `${inMb((disk.state ?? heap).usedBytes)} MB`),
      capacityColumn('disk free', ({ disk }) => `${inMb(disk.freeBytes)} MB`),
      { title: 'state', value: node => state(node.state) + (node.detail === '' ? '' : ` (${node.detail})`) },
    ])
    const head = [
      ...healthLines(verdict, sameCluster(options), data !== null),
      ...(seen.progress === null ? [] : [seen.progress]),
      '',
      `cluster  ${cluster}`,
      ...(data === null ? [] : [`data     ${data}`]),
      `faults   ${allowed}`,
      ...Object.entries(seen.readReplicas ?? {}).map(
        ([id, lag]) => `replica  ${id}: ${readReplicaText(lag)}`,
      ),
      ...(seen.replicaSets ?? []).map(text => `quorum   ${text}`),
    ]
    const refusal = Object.values(fullness).find(({ refusal }) => refusal !== null)?.refusal
    const odd = [
      ...(seen.backup === null ? [] : [`backup   ${seen.backup}`]),
      ...(dashboard === null ? [] : [`dashboard ${dashboard}`]),
      ...(refusal === undefined ? [] : [`full     writes that add data are rejected: ${refusal}`]),
      ...Object.entries(fullness).flatMap(([id, { activities = [] }]) =>
        activities.map(activity =>
          printable(`work     ${id}: ${activityTitle(activity)}: ${activity.detail}`),
        ),
      ),
      ...(seen.canRollBack
        ? [`upgrade  not finalized; see: ${clusterLine('upgrade', ...sameCluster(options))}`]
        : []),
      ...(seen.waiting ?? []).map(text => `waiting  ${text}`),
      ...(seen.areRunsPaused
        ? [
            `runs     paused in this copy of production; to resume them: ${clusterLine('saga', 'resume-all', ...sameCluster(options))}`,
          ]
        : []),
      ...seen.sagas.map(text => `run      ${text}`),
      ...(seen.constraints ?? []).map(text => `unique   ${text}`),
      ...(seen.unlisted && seen.unlisted.remedy !== verdict.requests
        ? [`config   ${seen.unlisted.remedy}`]
        : []),
      ...seen.disagreements.map(text => `mismatch ${text}`),
      ...seen.tls.map(text => `tls      ${text}`),
      ...secretLines(seen.secret).map(text => `secret   ${text}`),
      ...seen.unauthorized.map(
        id =>
          `secret   ${id}: rejects this command's secret or token; in a rotation, the new secret works from step 1, and the old one until step 3`,
      ),
      ...seen.clocks.map(text => `clock    ${text}`),
    ]
    return [...head, ...odd, '', body].join('\n')
  },
})

const dashboardTimeoutMs = 3_000

/** Reads the dashboard's metric first, because reading its overview would start a consistency check. */
async function failedCheck(
  { launcher, token }: FoundCluster,
  options: QueryCommandOptions,
): Promise<HealthStatus | undefined> {
  if (launcher === undefined) return undefined
  const get = (url: string): Promise<unknown> => getJson(url, token, dashboardTimeoutMs)
  try {
    const url =
      options.url === undefined
        ? ((await get(`${launcher}/api/cluster`)) as ClusterView).dashboard?.url
        : launcher
    if (url === undefined) return undefined
    if (!/^synod_consistency_check_failed\{.*\} 1$/m.test(String(await get(`${url}/metrics`))))
      return undefined
    const { verdict } = (await get(`${url}/api/views/overview`)) as Overview
    return verdict.trouble === 'violated' ? verdict : undefined
  } catch (error) {
    // The status of the nodes does not depend on a dashboard, whose problems have their own line.
    if (error instanceof Failure) return undefined
    throw error
  }
}

interface StatusAnswer {
  readonly secret?: SecretStatus
  readonly tls?: TlsStatus
  readonly fullness?: CapacityStatus
  readonly stuck?: readonly StuckSaga[]
  readonly stuckCount?: number
  readonly areRunsPaused?: true
  readonly pendingConstraints?: readonly GuardedConstraint[]
}

function pendingConstraints(answers: readonly StatusAnswer[], where: readonly string[]): string[] {
  const lines = answers
    .flatMap(answer => answer.pendingConstraints ?? [])
    .map(({ type, index, rejectsOtherWriters }) => {
      const command = clusterLine('app', 'enforce', type, index, '--module', 'FILE', ...where)
      const others = rejectsOtherWriters ? 'are rejected' : 'can create duplicates'
      return printable(`${type} ${index} is pending, and writers without it ${others}; run: ${command}`)
    })
  return [...new Set(lines)]
}

/** The health rules run at intervals, and the headline must not contradict the sagas listed below it. */
function withParkedRuns(overview: Overview, answers: readonly StatusAnswer[]): HealthStatus {
  const parked = answers.flatMap(answer => answer.stuck ?? []).filter(({ isParked }) => isParked === true)
  if (parked.length === 0) return overview.verdict
  const subjects = [...new Set(parked.flatMap(({ saga }) => saga.split(' ', 1)))]
  return healthStatusOf({ ...overview, alerts: { SagaParked: { nodes: [], subjects }, ...overview.alerts } })
}

const maxRuns = 5

/** Each node reports the most urgent ones of its own groups, so the total is a lower bound. */
function stuckSagas(answers: readonly StatusAnswer[], where: readonly string[]): string[] {
  const reported = answers
    .flatMap(({ stuck = [] }) => stuck)
    .sort((one, other) => Number(other.isParked === true) - Number(one.isParked === true))
  const all = [...Map.groupBy(reported, ({ saga }) => saga).values()].flatMap(copies => copies.slice(0, 1))
  if (all.length === 0) return []
  const lines = all.slice(0, maxRuns).map(({ saga, why, forMs, isParked, phase }) => {
    const state = displayedState({ state: isParked === true ? 'parked' : 'unfinished', phase })
    return printable(
      `${saga} is ${state}${isParked === true ? '' : ` (no progress for ${duration(forMs)})`} at ${why}`,
    )
  })
  const total = Math.max(all.length, ...answers.map(({ stuckCount = 0 }) => stuckCount))
  if (total > maxRuns) lines.push(`and at least ${total - maxRuns} more`)
  return [
    ...lines,
    `list them: ${clusterLine('saga', 'list', '--state', 'stuck', ...where)}`,
    `fix the cause, then retry (or cancel, or skip): ${clusterLine('saga', 'retry', 'TYPE', 'KEY', ...where)}`,
  ]
}

function lastBackup({ backup }: Overview): string | null {
  if (backup === undefined) return null
  const { atMs, node, file, problem } = backup
  const failed = problem === undefined ? '' : `failing (${problem}); `
  if (atMs === undefined) return `${failed}none yet`
  // The times of moments are rounded up.
  return `${failed}${duration(Math.max(0, Date.now() - atMs))} old, on ${node}: ${file}`
}

async function fromLauncher(found: FoundCluster, url: string): Promise<Processes> {
  const view = (await getJson(`${url}/api/cluster`, found.token)) as ClusterView
  const faults = view.faultsAllowed ? view.faults.map(fault => fault.text) : null
  return { cluster: view.cluster, data: view.data, faults, dashboard: troubleOf(view), nodes: view.nodes }
}

function troubleOf({ dashboard }: ClusterView): string | null {
  if (dashboard === null) return null
  if (dashboard.state === 'ready' || dashboard.state === 'starting') return dashboard.detail || null
  return dashboard.detail === '' ? dashboard.state : `${dashboard.state} (${dashboard.detail})`
}

/** Lists each pair of nodes once, with the reason why their link is down. */
function disagreementsIn(responses: readonly NodeAnswer<readonly LinkStatus[]>[]): string[] {
  const found = new Map<string, string>()
  for (const { id, answer: links } of answered(responses)) {
    for (const link of links) {
      if (link.state === 'connected' || link.lastCloseCause !== 'disagree') continue
      found.set([id, link.peer].sort().join(' – '), String(link.lastClose).replace(/^.*?disagree: /, ''))
    }
  }
  return [...found].map(([pair, why]) => `${pair}: ${why}`)
}

interface NodeStatusAnswer {
  readonly cluster: string
  readonly ready: boolean
  readonly pid: number
  /** How many rules are active; null if faults are disabled. */
  readonly faults: number | null
}

/** For a cluster without a launcher, whose nodes run on separate machines. */
async function fromNodes(found: FoundCluster): Promise<Processes> {
  const responses = await askAll<NodeStatusAnswer>(found, '/status')
  const nodes = responses.map(one => {
    const { id, url } = one
    if ('problem' in one) return { id, url, pid: null, restarts: null, state: 'down', detail: one.problem }
    const { pid, ready } = one.answer
    return { id, url, pid, restarts: null, state: ready ? 'ready' : 'joining', detail: '' }
  })
  const cluster = answered(responses)[0]?.answer.cluster ?? 'unknown'
  return { cluster, data: null, faults: faultsOf(responses), dashboard: null, nodes }
}

/** Nodes know only the message rules. Only a launcher knows the other faults. */
function faultsOf(responses: readonly NodeAnswer<NodeStatusAnswer>[]): readonly string[] | null {
  const counts = responses.flatMap(one => ('answer' in one && one.answer.faults !== null ? [one] : []))
  if (counts.length === 0) return null
  return counts.flatMap(({ id, answer }) => (answer.faults ? [`${answer.faults} on messages at ${id}`] : []))
}
