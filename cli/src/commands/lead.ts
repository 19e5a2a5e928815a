/** `cluster lead`: a node takes the lead of a group. */

import type { LeadershipRequest, LeadershipResult } from '@synod/cluster/node/admin/leadership.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { termLabel } from '@synod/cluster/recording/event-log/term-label.ts'
import { nodeNamed, stoppedNodes } from '../admin-client/ask-nodes.ts'
import {
  answerOf,
  findCluster,
  request,
  type WhereOptions,
  whereOptions,
} from '../admin-client/find-cluster.ts'
import type { CommandDefinition } from '../program/command.ts'
import { print, printJson } from '../program/output.ts'

export const lead: CommandDefinition = {
  examples: ['lead orders.0 n2', 'lead directory n1 --json'],
  define(command) {
    command
      .argument('<group>', 'replication group, as listed by `groups`')
      .argument('<node>', 'new leader; it keeps the leadership until it fails')
    whereOptions(command)
      .option('--json', 'print JSON')
      .action((group: string, node: string, options: WhereOptions & { readonly json?: true }) =>
        move({ group, node }, options),
      )
  },
}

async function move(
  order: LeadershipRequest,
  options: WhereOptions & { readonly json?: true },
): Promise<void> {
  const found = await findCluster(options)
  const { id, url } = nodeNamed(found, order.node)
  const state = (await stoppedNodes(found)).get(id)
  if (state !== undefined) throw new Failure(`${id} is ${state} and cannot lead`)
  const path = `${url}/admin/leads`
  const answer = await request(path, { method: 'POST', body: order, token: found.token })
  const { group, node, ballot } = (await answerOf(answer, path)) as LeadershipResult
  if (options.json === true) printJson({ group, node, ballot })
  else print(`${node} leads ${group}, ${termLabel(ballot)}`)
}
