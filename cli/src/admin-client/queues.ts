/** Lists and controls the queues of an application, for the command line and the dashboard. */
import type {
  DrainStatus,
  PurgeBody,
  PurgeStatus,
  QueueCommandBody,
  QueueCommandName,
  QueueList,
  QueueStatus,
} from '@synod/cluster/node/admin/saga-messages.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { answerOf, type FoundCluster, type NodeAt, request } from './find-cluster.ts'
import { operationTimeoutMs, outcomeUnknownExitCode, post, queryString, readFromAny } from './sagas.ts'

export interface QueueDrain extends DrainStatus {
  /** The member that runs the drain. */
  readonly node: string
}

/** Throws `Failure` if no node can read the queues. */
export async function listQueues(found: FoundCluster): Promise<QueueList> {
  return (await readFromAny<QueueList>(found, '/queues')).body
}

/** The current status, and the node that could read it. Throws `Failure` if none can, or if there is no such queue. */
export async function readQueue(
  found: FoundCluster,
  name: string,
): Promise<{ readonly node: NodeAt; readonly queue: QueueStatus }> {
  const { node, body } = await readFromAny<QueueList>(found, '/queues')
  const queue = body.queues.find(one => one.name === name)
  if (queue === undefined)
    throw new Failure(`there is no queue ${name}: no run has used it; no changes were applied`)
  return { node, queue }
}

/** Throws `Failure`; unless it has `outcomeUnknownExitCode`, no changes were applied. */
export async function commandQueue(
  found: FoundCluster,
  command: QueueCommandName,
  body: QueueCommandBody,
): Promise<void> {
  await post(found, (await readQueue(found, body.name)).node, command, body, 'queue')
}

/** Sends the request once, because a second drain would also cancel newer runs. Throws as `commandQueue` does. */
export async function startQueueDrain(found: FoundCluster, name: string): Promise<QueueDrain> {
  const { node } = await readQueue(found, name)
  return { ...(await post<DrainStatus>(found, node, 'drain', { name }, 'queue')), node: node.id }
}

/** The member delays its response for a few seconds while the drain runs. Throws `Failure`. */
export async function pollQueueDrain(found: FoundCluster, { node, id }: QueueDrain): Promise<QueueDrain> {
  return { ...(await poll<DrainStatus>(found, 'drain', node, id)), node }
}

/** Sends the request once, and polls until the purge has ended. `onPending` gets the member that runs a long one. */
export async function purgeQueue(
  found: FoundCluster,
  body: PurgeBody,
  onPending: (node: string) => void,
): Promise<PurgeStatus> {
  const { node } = await readQueue(found, body.name)
  let status = await post<PurgeStatus>(found, node, 'purge', body, 'queue')
  if (status.deleted === undefined) onPending(node.id)
  while (status.deleted === undefined) status = await poll<PurgeStatus>(found, 'purge', node.id, status.id)
  return status
}

async function poll<Status>(
  { nodes, token }: FoundCluster,
  command: 'drain' | 'purge',
  node: string,
  id: string,
): Promise<Status> {
  try {
    const member = nodes.find(one => one.id === node)
    if (member === undefined) throw new Failure(`${node} is not running`)
    const url = `${member.url}/admin/sagas/queues/${command}?${queryString({ id })}`
    const response = await request(url, { token, timeoutMs: operationTimeoutMs })
    return (await answerOf(response, url)) as Status
  } catch (error) {
    const message = `${(error as Error).message}; the ${command} may be incomplete: check the depth of the queue`
    throw new Failure(message, outcomeUnknownExitCode)
  }
}
