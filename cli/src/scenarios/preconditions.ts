/** Rejects a cluster on which a scenario cannot run, or could not distinguish its own faults from others. */

import { clusterLine } from '@synod/cluster/config/command.ts'
import type { ClusterView } from '@synod/cluster/launcher/http.ts'
import type { GroupRow } from '@synod/cluster/node/admin/admin.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { answered, askAll } from '../admin-client/ask-nodes.ts'
import { type FoundCluster, getJson } from '../admin-client/find-cluster.ts'

const minNodes = 3

export interface ScenarioCluster extends FoundCluster {
  readonly launcher: string
  /** The data folder. */
  readonly data: string | null
}

/** Throws `Failure`. */
export async function checkPreconditions(found: FoundCluster): Promise<ScenarioCluster> {
  const { launcher, token } = found
  if (launcher === undefined)
    throw usageError('fault injection requires the launcher: use --url with the base port')
  const view = (await getJson(`${launcher}/api/cluster`, token)) as ClusterView
  const why = unmetPrecondition(view)
  if (why !== undefined) throw usageError(why)
  const rows = answered(await askAll<readonly GroupRow[]>(found, '/groups')).flatMap(({ answer }) => answer)
  if (rows.some(({ group }) => group.startsWith('orders.'))) return { ...found, launcher, data: view.data }
  throw usageError('fault scenarios require the example shop, which is disabled in this cluster')
}

const usageError = (why: string) => new Failure(why, exitCode.usage)

export function unmetPrecondition({ nodes, faults, faultsAllowed, data }: ClusterView): string | undefined {
  if (!faultsAllowed) {
    const again = clusterLine('start', '--faults', ...(data === null ? [] : ['--data', data]))
    return `fault injection is disabled; stop the cluster, then run: ${again} (the data is kept)`
  }
  if (nodes.length < minNodes) {
    return `fault scenarios require at least ${minNodes} nodes, and this cluster has ${nodes.length}`
  }
  const broken = [
    ...faults.map(({ text }) => text),
    ...nodes.filter(({ state }) => state !== 'ready').map(({ id, state }) => `${id} is ${state}`),
  ]
  if (broken.length === 0) return undefined
  return `the cluster already has faults: ${broken.join(', ')}; clear them first: ${clusterLine('fault', 'reset')}`
}
