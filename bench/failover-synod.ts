/** Our own cluster under kills: processes are killed by id, and the launcher restarts them at once. */

import { locate, type ShardMap } from '@synod/actors'
import { answered, askAll, askAny } from '../cli/src/admin-client/ask-nodes.ts'
import { answerOf, findCluster, getJson, request } from '../cli/src/admin-client/find-cluster.ts'
import type { ClusterView } from '../cluster/src/launcher/http.ts'
import type { GroupRow } from '../cluster/src/node/admin/admin.ts'
import { connectAsOwner } from '../test/as-owner.fixture.ts'
import { startSynod } from './harness/synod-cluster.ts'
import type { KillTarget, MemberView } from './kills.ts'

const keyspace = 'kv'
const key = 'failover'

export async function startSynodTarget(): Promise<KillTarget> {
  const cluster = await startSynod({ faults: true })
  const found = await findCluster({ data: cluster.data })
  const { launcher, token } = found
  const map = await askAny<ShardMap>(found, '/map')
  const group = locate(map, keyspace, key)?.group
  if (launcher === undefined || group === undefined) throw new Error(`no group holds ${keyspace}/${key}`)
  const client = connectAsOwner(cluster.nodes.map(node => node.url))
  const processOf = async (node: string) => {
    const { nodes } = (await getJson(`${launcher}/api/cluster`, token)) as ClusterView
    return nodes.find(one => one.id === node)?.pid ?? undefined
  }
  return {
    name: 'Synod',
    members: map.groups[group]?.members.length ?? 0,
    async put(number) {
      await client.put(keyspace, key, number)
    },
    async views() {
      const told = answered(await askAll<readonly GroupRow[]>(found, '/groups'))
      return told.flatMap(({ answer }) => answer.flatMap(row => viewOf(row, group)))
    },
    pidOf: processOf,
    // By itself, the launcher waits one second, then two, then four. That wait is not part of the measurement.
    async restart(node) {
      if ((await processOf(node)) !== undefined) return
      const url = `${launcher}/api/faults`
      await answerOf(await request(url, { method: 'POST', body: { kind: 'restart', node }, token }), url)
    },
    async stop() {
      client.close()
      await cluster.stop()
    },
  }
}

function viewOf(row: GroupRow, group: string): MemberView[] {
  if ('problem' in row || row.group !== group) return []
  const { node, role, chosen, applied } = row
  return [{ node, leads: role === 'leader', chosen, applied }]
}
