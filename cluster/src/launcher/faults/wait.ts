/** Polls the nodes until a fault has taken effect, or until a group has a leader. */
import { setTimeout as sleep } from 'node:timers/promises'
import { directoryGroup } from '@synod/actors'
import { errorMessage } from '@synod/runtime/errors'
import type { GroupStatusReport, NodeStatusReport } from '../../node/status/node-status.ts'
import { exitCode, Failure } from '../../process/failure.ts'
import { isSuspended } from '../../process/process-id.ts'
import type { NodeStatus } from '../node-process.ts'
import type { Crash, FaultOrder } from './fault-requests.ts'
import type { Faults } from './faults.ts'
import { known } from './placed-rules.ts'
import {
  canElect,
  groupsOf,
  leaderOf,
  type Observation,
  type ObservedNode,
  pendingRecovery,
} from './recovery.ts'
import { effectTimeoutMs } from './timeout.ts'

export interface WatchedCluster {
  view(): { readonly nodes: readonly NodeStatus[] }
  readonly adminToken?: string
  readonly faults: Pick<Faults, 'rules' | 'isUpdating'> | undefined
}

const responseTimeoutMs = 3_000
const firstPollMs = 20
const maxPollMs = 250

/** `before`: the nodes before the order. Throws `Failure` if the effect cannot be reached. */
export function waitForEffect(
  cluster: WatchedCluster,
  order: FaultOrder | { readonly kind: 'reset' },
  before: readonly NodeStatus[],
  signal: AbortSignal,
): Promise<void> {
  const until = (pending: () => Promise<string | undefined>): Promise<void> =>
    poll(pending, signal).catch(error => {
      throw new Failure(`the ${order.kind} took effect, but ${errorMessage(error)}`)
    })
  const recovery = (returns: (node: NodeStatus) => boolean): Promise<void> =>
    until(async () => {
      const { nodes } = cluster.view()
      const starting = before.filter(returns).map(was => pendingStart(was, nodes))
      return (
        starting.find(reason => reason !== undefined) ??
        pendingRecovery(await observe(cluster)) ??
        pendingRules(cluster)
      )
    })
  switch (order.kind) {
    case 'kill':
    case 'pause':
      return until(async () => {
        const { pid, state } = cluster.view().nodes.find(({ id }) => id === order.node) as NodeStatus
        if (pid === null) return undefined
        const isPending = state === 'killed' || (state === 'paused' && !isSuspended(pid))
        return isPending ? `${order.node} is still running` : undefined
      })
    case 'restart':
    case 'resume':
      return recovery(({ id }) => id === order.node)
    case 'end':
      return recovery(({ id }) => order.fault === `kill-${id}`)
    case 'heal':
      return recovery(() => false)
    case 'reset':
      // A reset does not start a node that has exited on its own and stays down, as with `--no-restart`.
      return recovery(({ state }) => state !== 'stopped')
    default:
      // The ready nodes have already acknowledged their rules, unlike those that are starting.
      return until(async () => pendingRules(cluster))
  }
}

/** Without a name, the group is the first one that stores data. */
export async function waitForLeader(
  cluster: WatchedCluster,
  name: string | undefined,
  signal: AbortSignal,
): Promise<string> {
  let leader: string | undefined
  await poll(async () => {
    const seen = await observe(cluster)
    if (seen.running.length === 0) throw new Failure('there is no leader, because no node is running')
    const groups = groupsOf(seen)
    if (groups.length === 0) return 'no node responds'
    const wanted = name ?? groups.find(({ group }) => group !== directoryGroup)?.group ?? directoryGroup
    const group = groupNamed(wanted, groups)
    if (!canElect(seen, group)) {
      throw new Failure(
        `${wanted} cannot have a leader: no majority of ${group.members.join(', ')} is running and connected; clear a fault first`,
      )
    }
    leader = leaderOf(seen, group)
    return leader === undefined ? `${wanted} has no leader` : undefined
  }, signal)
  return leader as string
}

/** A program chooses its groups, so only its members know them. A crash in any other group would never happen. */
export async function checkCrashGroup(cluster: WatchedCluster, { node, group }: Crash): Promise<void> {
  if (group === undefined) return
  const groups = groupsOf(await observe(cluster))
  if (groups.length === 0) throw new Failure(`cannot look up the group ${group}, because no node responds`)
  const { members } = groupNamed(group, groups)
  if (!members.includes(node))
    throw new Failure(`${node} has no replica of ${group}, which is on ${members.join(', ')}`, exitCode.usage)
}

function groupNamed(name: string, groups: readonly GroupStatusReport[]): GroupStatusReport {
  const names = groups.map(({ group }) => group)
  return groups[names.indexOf(known('group', name, names))] as GroupStatusReport
}

const isRunning = ({ state }: NodeStatus): boolean => state === 'starting' || state === 'ready'

function pendingRules(cluster: WatchedCluster): string | undefined {
  const node = cluster.view().nodes.find(one => isRunning(one) && cluster.faults?.isUpdating(one.id))
  return node && `${node.id} has not received its fault rules`
}

/** Throws if the node cannot start. One exit proves nothing, because the launcher restarts the node. */
function pendingStart(was: NodeStatus, nodes: readonly NodeStatus[]): string | undefined {
  const node = nodes.find(({ id }) => id === was.id) as NodeStatus
  const { id, state, pid, detail, restarts } = node
  if (isRunning(node) || state === 'killed' || state === 'paused') return undefined
  const hasFailed = state !== 'waiting' || restarts > was.restarts
  if (hasFailed && pid === null) throw new Failure(`${id} is not running: ${detail || state}`)
  return `${id} is not running: ${detail || state}`
}

async function observe(cluster: WatchedCluster): Promise<Observation> {
  const nodes = cluster.view().nodes.filter(isRunning)
  const running = await Promise.all(nodes.map(node => observeNode(node, cluster.adminToken)))
  return { running, rules: cluster.faults?.rules() ?? [] }
}

async function observeNode({ id, url, state, detail }: NodeStatus, token = ''): Promise<ObservedNode> {
  const get = (path: string): Promise<Response> =>
    fetch(url + path, {
      headers: { Authorization: `Bearer ${token}` },
      signal: AbortSignal.timeout(responseTimeoutMs),
    })
  try {
    const status = await get('/admin/now')
    if (!status.ok) return { id, problem: `HTTP ${status.status}: ${await status.text()}` }
    const report = (await status.json()) as NodeStatusReport
    const readiness = await get('/readyz')
    const body = (await readiness.json()) as { readonly detail?: string }
    if (!readiness.ok) return { id, report, problem: body.detail ?? `HTTP ${readiness.status}` }
    return { id, report, problem: state === 'ready' ? undefined : detail || 'it is starting' }
  } catch (error) {
    return { id, problem: errorMessage(error) }
  }
}

/** `pending` describes what is missing. `signal` aborts when the client has gone. */
async function poll(pending: () => Promise<string | undefined>, signal: AbortSignal): Promise<void> {
  const deadline = performance.now() + effectTimeoutMs
  for (let pollMs = firstPollMs; ; pollMs = Math.min(2 * pollMs, maxPollMs)) {
    const reason = await pending()
    if (reason === undefined) return
    if (performance.now() > deadline) throw new Failure(`after ${effectTimeoutMs / 1000} s, ${reason}`)
    await sleep(pollMs, undefined, { signal })
  }
}
