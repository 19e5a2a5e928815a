/** `cluster drain`: a node gives its groups away, and may then be stopped for good. It may be dead. */
import { type ShardMap, votesFor } from '@synod/actors'
import type { NodeOrder } from '@synod/cluster/node/members/nodes.ts'
import { listed } from '@synod/cluster/text/format.ts'
import type { NodeId } from '@synod/runtime/protocol'
import { orderAny } from '../admin-client/ask-nodes.ts'
import { drainNode } from '../admin-client/drain-node.ts'
import { findCluster, type WhereOptions, whereOptions } from '../admin-client/find-cluster.ts'
import { followPlan, tellingSteps } from '../admin-client/follow-plan.ts'
import type { CommandDefinition } from '../program/command.ts'
import { print, printJson } from '../program/output.ts'

interface Options extends WhereOptions {
  readonly back?: true
  readonly json?: true
}

export const drain: CommandDefinition = {
  examples: ['drain n2', 'drain n2 --back'],
  define(command) {
    command.argument('<node>', 'node to decommission')
    whereOptions(command)
      .option('--back', 'undo the drain, so that the node receives replicas again')
      .option('--json', 'print JSON')
      .action((node: string, options: Options) => act(node, options))
  },
}

async function act(node: string, options: Options): Promise<void> {
  const found = await findCluster(options)
  const order: NodeOrder = { node, leaves: options.back !== true }
  const say = options.json === true ? () => undefined : print
  if (options.back === true) {
    await orderAny(found, '/nodes', order)
    await followPlan(found, tellingSteps(say))
    say(`${node} is back in service`)
  } else say(goodbye(await drainNode(found, node, tellingSteps(say)), node as NodeId))
  if (options.json === true) printJson(order)
}

function goodbye(map: ShardMap, node: NodeId): string {
  const needed = votesFor(map, node)
  const still =
    needed.length === 0 ? '' : `, but still votes in the quorum keyspaces ${listed(needed)}: keep it running`
  return `${node} is drained${still}`
}
