/** `synod promote`: a read replica becomes a voter, and receives its share of the groups. */
import type { ShardMap } from '@synod/actors'
import type { NodeOrder } from '@synod/cluster/node/members/nodes.ts'
import { listed } from '@synod/cluster/text/format.ts'
import type { NodeId } from '@synod/runtime/protocol'
import { askAny, orderAny } from '../admin-client/ask-nodes.ts'
import { followPlan, tellingSteps } from '../admin-client/follow-plan.ts'
import { print } from '../program/output.ts'
import { queryCommand } from '../program/query-command.ts'

export const promote = queryCommand({
  examples: ['promote n4'],
  define: command => command.argument('<node>', 'read replica to promote'),
  async fetch(found, { json }, [node = '']) {
    await orderAny(found, '/nodes', { node, promote: true } satisfies NodeOrder)
    await followPlan(found, tellingSteps(json === true ? () => undefined : print))
    const map = await askAny<ShardMap>(found, '/map')
    const groups = Object.values(map.groups).flatMap(({ group, members }) =>
      members.includes(node as NodeId) ? [group] : [],
    )
    return { node, groups }
  },
  show: ({ node, groups }) =>
    groups.length > 0
      ? `${node} is a voter in ${listed(groups)}`
      : `${node} is a voter, but no group needs another member yet`,
})
