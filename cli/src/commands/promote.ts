/** `synod promote`: a read replica becomes a voter, and receives its share of the groups. */
import type { ShardMap } from '@synod/actors'
import type { NodeOrder } from '@synod/cluster/node/members/nodes.ts'
import { listed } from '@synod/cluster/text/format.ts'
import type { NodeId } from '@synod/runtime/protocol'
import { askAny, orderAny } from '../admin-client/ask-nodes.ts'
import { findCluster, type WhereOptions, whereOptions } from '../admin-client/find-cluster.ts'
import { followPlan, tellingSteps } from '../admin-client/follow-plan.ts'
import type { CommandDefinition } from '../program/command.ts'
import { print, printJson } from '../program/output.ts'

interface Options extends WhereOptions {
  readonly json?: true
}

export const promote: CommandDefinition = {
  examples: ['promote n4'],
  define(command) {
    command.argument('<node>', 'read replica to promote')
    whereOptions(command)
      .option('--json', 'print JSON')
      .action((node: string, options: Options) => act(node, options))
  },
}

async function act(node: string, options: Options): Promise<void> {
  const found = await findCluster(options)
  await orderAny(found, '/nodes', { node, promote: true } satisfies NodeOrder)
  await followPlan(found, tellingSteps(options.json === true ? () => undefined : print))
  const map = await askAny<ShardMap>(found, '/map')
  const groups = Object.values(map.groups).flatMap(({ group, members }) =>
    members.includes(node as NodeId) ? [group] : [],
  )
  if (options.json === true) printJson({ node, groups })
  else if (groups.length > 0) print(`${node} is a voter in ${listed(groups)}`)
  else print(`${node} is a voter, but no group needs another member yet`)
}
