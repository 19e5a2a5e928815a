/** One more node, which joins a cluster while the others serve: the launcher starts it, or somebody on another machine. */
import { setTimeout as pause } from 'node:timers/promises'
import type { ShardMap } from '@synod/actors'
import { clusterLine } from '@synod/cluster/config/command.ts'
import type { NodeStatus } from '@synod/cluster/launcher/node-process.ts'
import type { NodeOrder } from '@synod/cluster/node/members/nodes.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import type { NodeId } from '@synod/runtime/protocol'
import { hasMajority, takesPart } from '../overview/majority.ts'
import type { Overview } from '../overview/overview.ts'
import { askAny, orderAny } from './ask-nodes.ts'
import { answerOf, type FoundCluster, type NodeAt, request } from './find-cluster.ts'
import { overviewOf } from './observer.ts'

/** A node of a large cluster first reads much. */
const readyWithinMs = 150_000
/** The directory takes in a node. Electing its leader takes seconds on a busy machine. */
const electionMs = 10_000
const lookMs = 250
const copyTimeoutMinutes = 10
const caughtUpMs = 2_000

/**
 * Resolves when the node is ready. One that has left and still runs takes part again, unless it is among `guests`. So the
 * processes are as many as there ever were at a time. Throws `Failure`.
 */
export async function joinNode(
  found: FoundCluster & { readonly launcher: string },
  guests: ReadonlySet<string> = new Set(),
  isReadReplica = false,
): Promise<NodeAt> {
  const { nodes } = await whenOpen(found)
  const map = await askAny<ShardMap>(found, '/map')
  const hasRole = (id: string): boolean => (map.nodes?.[id as NodeId]?.readReplica === true) === isReadReplica
  const back = Object.entries(nodes).find(
    ([id, { change, state, isFenced }]) =>
      change === 'left' && (state === 'ready' || isFenced) && !guests.has(id) && hasRole(id),
  )
  if (back !== undefined) {
    const [id, { url }] = back
    await orderAny(found, '/nodes', { node: id, leaves: false } satisfies NodeOrder)
    return { id, url }
  }
  const url = `${found.launcher}/api/nodes${isReadReplica ? '?readReplica=true' : ''}`
  const answer = await request(url, { method: 'POST', token: found.token, timeoutMs: readyWithinMs })
  return (await answerOf(answer, url)) as NodeStatus
}

/** Resolves when a read replica has copied all groups. */
export async function whenCaughtUp(found: FoundCluster, id: string): Promise<void> {
  const deadlineMs = performance.now() + copyTimeoutMinutes * 60_000
  while (performance.now() < deadlineMs) {
    const { nodes, groups } = await overviewOf(found)
    const isCopied = Object.values(groups).every(({ behind, chosen }) => behind[id] !== chosen)
    if (isCopied && (nodes[id]?.readReplica?.lagMs ?? caughtUpMs) < caughtUpMs) return
    await pause(lookMs)
  }
  throw new Failure(
    `${id} has joined, but has not caught up within ${copyTimeoutMinutes} minutes; it keeps trying, and synod status shows its lag`,
  )
}

/** Resolves when the directory can take a node in. Throws `Failure` with the verdict if it gets no leader. */
export async function whenOpen(found: FoundCluster): Promise<Overview> {
  const beganMs = performance.now()
  for (;;) {
    const overview = await overviewOf(found)
    const { groups, verdict, atMs } = overview
    const { directory } = groups
    if (directory?.leader !== undefined && hasMajority(overview, directory)) return overview
    if (Math.max(performance.now() - beganMs, atMs - (directory?.leaderlessSinceMs ?? atMs)) > electionMs)
      throw new Failure(`no node can join now. ${verdict.headline} ${verdict.reason}`)
    await pause(lookMs)
  }
}

/** Whether a node that somebody starts on another machine takes part within the time. */
export async function joinsWithin(found: FoundCluster, id: string, withinMs: number): Promise<boolean> {
  const deadline = performance.now() + withinMs
  // Configurations may name it, and it may run, before it is taken in.
  const isIn = async () => Object.hasOwn((await askAny<ShardMap>(found, '/map')).nodes ?? {}, id)
  while (!((await isIn()) && takesPart(await overviewOf(found), id))) {
    if (performance.now() >= deadline) return false
    await pause(lookMs)
  }
  return true
}

/** What to do on the other machine. The paths of an application's nodes begin with that of its own server. */
export function howToStart({ nodes }: FoundCluster, id: string, isReadReplica = false): string {
  if (nodes.some(({ url }) => new URL(url).pathname !== '/'))
    return isReadReplica
      ? 'The cluster of an application cannot have read replicas.'
      : `Start another process with an empty data folder and the same options as the others, except: name: '${id}', address: 'HOST:PORT'`
  return [
    'Copy the secret and the configuration of another node to the new machine, and use an empty data folder. Set',
    `  node: ${id}`,
    `  later: { ${id}: HOST:PORT }   # the address that peers connect to`,
    ...(isReadReplica ? ['  readReplica: true'] : []),
    `and run: ${clusterLine('node', '--config', 'node.yaml')}`,
  ].join('\n')
}
