/** Lists the workers of an application, for the command line and the dashboard. */
import { type WorkerList, type WorkerStatus, workerName } from '@synod/cluster/node/admin/worker-messages.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { answered, askAll } from './ask-nodes.ts'
import type { FoundCluster } from './find-cluster.ts'

/** Throws `Failure` if no node can list them. */
export async function listWorkers(found: FoundCluster): Promise<WorkerList> {
  const responses = await askAll<WorkerList>(found, '/sagas/workers')
  const lists = answered(responses).map(({ answer }) => answer)
  if (lists.length > 0) return mergeWorkers(lists)
  const problems = responses.flatMap(one => ('problem' in one ? `${one.id}: ${one.problem}` : []))
  throw new Failure(['no node could list the workers, which needs an application', ...problems].join('; '))
}

/** A node may have restarted or be cut off, so the latest sighting of each worker counts. Those that have gone come last. */
export function mergeWorkers(lists: readonly WorkerList[]): WorkerList {
  const byId = Map.groupBy(
    lists.flatMap(({ workers }) => workers).sort((one, other) => one.silentMs - other.silentMs),
    ({ id }) => id,
  )
  const members = new Set<string>()
  const workers = Array.from(byId.values(), sightings => {
    const { silentMs, isGone } = sightings[0] as WorkerStatus
    const announced = sightings.find(({ host }) => host !== undefined) ?? (sightings[0] as WorkerStatus)
    const { member } = announced
    // A member has one process at a time, and its latest one comes first.
    const isReplaced = member !== undefined && members.has(member)
    if (member !== undefined) members.add(member)
    return { ...announced, silentMs, isGone: isGone || isReplaced }
  })
  const rank = ({ isGone, member }: WorkerStatus): number => 2 * Number(isGone) + Number(member === undefined)
  return { workers: workers.sort((a, b) => rank(a) - rank(b) || workerName(a).localeCompare(workerName(b))) }
}
