/** A rolling restart of a local cluster's nodes, and then its dashboard, into the release and the code that are installed now. */

import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { outputLog } from '@synod/cluster/launcher/application/program.ts'
import type { ClusterView } from '@synod/cluster/launcher/http.ts'
import { type RunningCluster, type RunningNodeEntry, readRunning } from '@synod/cluster/launcher/running.ts'
import type { LeadershipRequest } from '@synod/cluster/node/admin/leadership.ts'
import type { NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'
import { isConverting } from '@synod/cluster/process/conversion-marker.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { isAlive, type ProcessId, signal } from '@synod/cluster/process/process-id.ts'
import { healthStatusOf } from '../overview/health/status.ts'
import type { HealthInput, Overview } from '../overview/overview.ts'
import { askOne } from './ask-nodes.ts'
import { answerOf, type FoundCluster, getJson, request } from './find-cluster.ts'
import { overviewOf } from './observer.ts'

/** A node with much data must replay its log first. */
const readyWithinMs = 180_000
const pollMs = 200
/** How long a new process of an application must keep running before the next member follows. */
const minReadyMs = 2000

interface Watched extends FoundCluster {
  /** Throws `Failure` if a member has exited by itself. */
  readonly checkExits?: () => Promise<void>
}

/** Restarts `found.nodes`, except read replicas that are down. Throws `Failure` as soon as a process does not come back. */
export async function rollingRestart(
  found: FoundCluster,
  data: string,
  report: (line: string) => void,
): Promise<void> {
  const { nodes } = found
  const { restart } = running(data)
  if ((await countVoters(found)) < 3 || restart === false) {
    const why =
      restart === false
        ? 'automatic restarts are disabled (--no-restart)'
        : 'a single-node cluster is unavailable during a restart'
    throw new Failure(`${why}: stop and start the cluster`)
  }
  const isApplication = running(data).service !== undefined
  const repaired = isApplication ? await startDownMembers(found, data, report) : []
  const watched: Watched = { ...found, ...(isApplication && { checkExits: await watchExits(found, data) }) }
  for (const { id } of nodes.filter(node => !repaired.includes(node.id))) {
    if (isDownReadReplica(await overviewOf(found), id)) {
      report(
        `${id} skipped: the read replica is not ready; restart or drain it before you finalize an upgrade`,
      )
      continue
    }
    await restartNode(watched, data, id)
    report(`${id} restarted`)
  }
  if (running(data).dashboardProcess === undefined) return
  await restartDashboard(found, data)
  report('the dashboard restarted')
}

/** A failed deployment leaves a member down, and the cluster cannot become healthy before that one runs again. */
async function startDownMembers(
  found: FoundCluster,
  data: string,
  report: (line: string) => void,
): Promise<string[]> {
  const { nodes } = await viewOf(found)
  const down = found.nodes
    .map(({ id }) => id)
    .filter(id => nodes.find(node => node.id === id)?.state !== 'ready')
  // Together, because none becomes ready without a majority.
  await Promise.all(down.map(id => restartProcess(data, id)))
  for (const id of down) report(`${id} restarted`)
  return down
}

/** New code that starts, and crashes a moment later, must not reach the remaining members. */
async function watchExits(found: FoundCluster, data: string): Promise<() => Promise<void>> {
  const before = new Map((await viewOf(found)).nodes.map(({ id, restarts }) => [id, restarts]))
  return async () => {
    const failed = (await viewOf(found)).nodes.find(
      ({ id, state, restarts }) => state === 'waiting' || restarts > (before.get(id) ?? restarts),
    )
    if (failed !== undefined) throw exitedEarly(data, failed.id)
  }
}

async function viewOf({ launcher, token }: FoundCluster): Promise<ClusterView> {
  return (await getJson(`${launcher}/api/cluster`, token)) as ClusterView
}

export async function countVoters(found: FoundCluster): Promise<number> {
  const { nodes } = await overviewOf(found)
  return found.nodes.filter(({ id }) => nodes[id]?.readReplica === undefined).length
}

function isDownReadReplica({ nodes }: Overview, id: string): boolean {
  return nodes[id]?.readReplica !== undefined && nodes[id].state !== 'ready'
}

export async function restartDashboard(found: FoundCluster, data: string): Promise<void> {
  const { dashboardProcess } = running(data)
  if (dashboardProcess === undefined) return
  signal(dashboardProcess, 'SIGTERM')
  await until('the dashboard has restarted', async () => {
    const { dashboard } = await viewOf(found)
    return dashboard?.state === 'ready' && dashboard.pid !== dashboardProcess.pid
  })
}

/** Transfers the node's leaderships away for the restart, and back afterwards. */
export async function restartNode(found: Watched, data: string, id: string): Promise<void> {
  const overview = await untilHealthy(found, `before the restart of ${id}`)
  if (isDownReadReplica(overview, id)) {
    throw new Failure(
      `the read replica ${id} is not ready, so it was not restarted; repeat the command when it is ready or stopped`,
    )
  }
  const { groups } = overview
  await requireUsableCertificate(found, id)
  const led = Object.entries(groups).flatMap(([group, { leader }]) => (leader === id ? [group] : []))
  for (const group of led) await transferLeadership(found, group, successor(groups, group, id))
  await found.checkExits?.()
  await restartProcess(data, id)
  await untilHealthy(found, `after the restart of ${id}`, id, join(data, id))
  // [ND21] The status reports a lagging replica only after two seconds.
  const readyz = `${found.nodes.find(node => node.id === id)?.url}/readyz`
  try {
    await until(`${id} has caught up`, async () => (await request(readyz, { token: found.token })).ok)
    for (const group of led) await transferLeadership(found, group, id)
  } finally {
    // An exit is the better explanation of a request that failed.
    await found.checkExits?.()
  }
}

/** A running node keeps its previous certificate if the files are invalid, but it cannot start with them. */
async function requireUsableCertificate(found: FoundCluster, id: string): Promise<void> {
  const { tls } = await askOne<Pick<NodeStatusReport, 'tls'>>(found, id, '/status')
  if (tls?.reloadError === undefined) return
  throw new Failure(
    `${id} was not restarted, because it could not start again: ${tls.reloadError}; correct the files, and repeat the command`,
  )
}

export async function restartProcess(data: string, id: string): Promise<void> {
  if (running(data).service !== undefined) return restartMember(data, id)
  const old = entry(data, id).process
  signal(old, 'SIGTERM')
  await until(`${id} restarted`, () => !isAlive(old) && isNew(entry(data, id).process, old))
}

/** The launcher restarts the process of an application itself, because it has the output of a start that fails. */
async function restartMember(data: string, id: string): Promise<void> {
  const { launcherUrl, adminToken: token } = running(data)
  const url = `${launcherUrl}/api/nodes/${id}/restart`
  const response = await request(url, { method: 'POST', token, timeoutMs: readyWithinMs })
  await answerOf(response, url).catch(({ message }: Error) => {
    throw new Failure(`${message}\n\n${stoppedAt(id)}`)
  })
  const started = entry(data, id).process
  await pause(minReadyMs)
  if (!isAlive(started)) throw exitedEarly(data, id)
}

function exitedEarly(data: string, id: string): Failure {
  return new Failure(
    `${id} exited after it had started; see ${join(data, id, outputLog)}\n\n${stoppedAt(id)}`,
  )
}

function stoppedAt(id: string): string {
  return `The rolling restart stopped at ${id}, and the other members keep running. Correct or revert the code, and repeat the command.`
}

function running(data: string): RunningCluster {
  const cluster = readRunning(data)
  if (cluster === undefined) throw new Failure(`the cluster in ${data} has stopped`)
  return cluster
}

function entry(data: string, id: string): RunningNodeEntry {
  const node = running(data).nodes.find(one => one.id === id)
  if (node === undefined) throw new Failure(`the cluster in ${data} no longer has a node ${id}`)
  return node
}

const isNew = (now: ProcessId, old: ProcessId) => now.pid !== 0 && now.pid !== old.pid && isAlive(now)

/** The follower with the least lag. */
function successor(groups: Overview['groups'], group: string, leader: string): string {
  const { members = [], behind = {} } = groups[group] ?? {}
  const [first] = members
    .filter(member => member !== leader)
    .sort((a, b) => (behind[a] ?? 0) - (behind[b] ?? 0))
  if (first === undefined) throw new Failure(`${group} has no member besides ${leader}`)
  return first
}

/** Spares requests the wait for failure detection. Retries, because a restarted member may lack recent slots. */
function transferLeadership({ nodes, token }: FoundCluster, group: string, to: string): Promise<void> {
  const url = `${nodes.find(({ id }) => id === to)?.url}/admin/leads`
  const order: LeadershipRequest = { group, node: to }
  return until(`${to} leads ${group}`, async () => {
    const { ok } = await request(url, { method: 'POST', body: order, token })
    return ok
  })
}

/** Ignores read replicas other than `restarted`, because no quorum depends on them. */
export async function untilHealthy(
  found: Watched,
  when: string,
  restarted?: string,
  folder?: string,
): Promise<Overview> {
  let overview = await overviewOf(found)
  await until(
    `the cluster is healthy ${when}`,
    async () => {
      await found.checkExits?.()
      overview = await overviewOf(found)
      // Failing backups, alerts and checks do not make a restart unsafe, and a restart may be their remedy.
      const { backup: _backup, alerts: _alerts, proof: _proof, verdict, ...availability } = overview
      return (
        verdict.level === 'fine' ||
        healthStatusOf(withoutDelays(withoutReadReplicas(availability, restarted))).level === 'fine'
      )
    },
    folder,
  )
  return overview
}

function withoutReadReplicas(overview: HealthInput, except: string | undefined): HealthInput {
  const nodes = Object.entries(overview.nodes).filter(([id, node]) => id === except || !node.readReplica)
  return { ...overview, nodes: Object.fromEntries(nodes) }
}

/** Slow links and injected faults do not block a restart, as long as every node takes part and none lags. */
function withoutDelays(overview: HealthInput): HealthInput {
  const links = Object.entries(overview.links).map(([name, { isDelayed: _, ...link }]) => [name, link])
  return { ...overview, faults: {}, links: Object.fromEntries(links) }
}

/** [LV11] The timeout restarts while a node converts the data in `folder`. */
async function until(what: string, isMet: () => boolean | Promise<boolean>, folder?: string): Promise<void> {
  let deadline = performance.now() + readyWithinMs
  while (!(await isMet())) {
    if (folder !== undefined && isConverting(folder)) deadline = performance.now() + readyWithinMs
    if (performance.now() > deadline) {
      throw new Failure(
        `timed out after ${readyWithinMs / 1_000} s waiting until ${what}; check the cluster status`,
      )
    }
    await pause(pollMs)
  }
}
