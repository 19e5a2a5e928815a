/** Chooses which version leads in a mixed cluster. */
import { until } from '../processes/cluster.fixture.ts'
import type { Nodes } from '../processes/nodes.fixture.ts'

/** Transfers the leadership of every group to a node. An election can interrupt a transfer, so it is repeated. */
export async function leadAll(nodes: Nodes, node: string): Promise<void> {
  const url = new URL('/admin/leads', nodes.url(node))
  await until(`${node} has taken over each group`, async () => {
    for (const { group, leader } of await nodes.groups(node))
      if (leader !== node) await nodes.admin(url, { method: 'POST', body: JSON.stringify({ group, node }) })
    return true
  })
}
