/** `cluster join`: one more node, which takes its part of the groups while they serve. */

import { Failure } from '@synod/cluster/process/failure.ts'
import { findCluster, type WhereOptions, whereOptions } from '../admin-client/find-cluster.ts'
import { followPlan, tellingSteps } from '../admin-client/follow-plan.ts'
import { howToStart, joinNode, whenCaughtUp } from '../admin-client/join-node.ts'
import type { CommandDefinition } from '../program/command.ts'
import { print, printResult } from '../program/output.ts'

interface Options extends WhereOptions {
  readonly readReplica?: true
  readonly json?: true
}

export const join: CommandDefinition = {
  examples: ['join', 'join --read-replica', 'join --data .synod'],
  define(command) {
    whereOptions(command)
      .option('--read-replica', 'replicate all groups asynchronously, without a vote')
      .option('--json', 'print JSON')
      .action((options: Options) => act(options))
  },
}

async function act(options: Options): Promise<void> {
  const found = await findCluster(options)
  const { launcher } = found
  const isReadReplica = options.readReplica === true
  if (launcher === undefined) {
    throw new Failure(
      `in a multi-machine cluster, a node joins when you start it.\n${howToStart(found, 'NAME', isReadReplica)}`,
    )
  }
  const { id, url } = await joinNode({ ...found, launcher }, new Set(), isReadReplica)
  const say = options.json === true ? () => undefined : print
  say(`${id} has joined${isReadReplica ? ' as a read replica' : ''}: ${url}`)
  if (isReadReplica) await whenCaughtUp(found, id)
  else await followPlan(found, tellingSteps(say))
  printResult(options, { id, url }, isReadReplica ? `${id} has caught up` : 'replica placement is complete')
}
