/** Lists and controls the queues of an application, for the command line and the dashboard. */
import type {
  DrainStatus,
  QueueCommandBody,
  QueueCommandName,
  QueueList,
  QueueStatus,
} from '../node/admin/saga-messages.ts'
import { Failure } from '../process/failure.ts'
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
export async function pollQueueDrain(
  { nodes, token }: FoundCluster,
  { node, id }: QueueDrain,
): Promise<QueueDrain> {
  try {
    const member = nodes.find(one => one.id === node)
    if (member === undefined) throw new Failure(`${node} is not running`)
    const url = `${member.url}/admin/sagas/queues/drain?${queryString({ id })}`
    const response = await request(url, { token, timeoutMs: operationTimeoutMs })
    return { ...((await answerOf(response, url)) as DrainStatus), node }
  } catch (error) {
    const message = `${(error as Error).message}; the drain may be incomplete: check the depth of the queue`
    throw new Failure(message, outcomeUnknownExitCode)
  }
}
