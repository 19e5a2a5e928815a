/** `cluster lead`: a node takes the lead of a group. */

import type { LeadershipRequest, LeadershipResult } from '@synod/cluster/node/admin/leadership.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { termLabel } from '@synod/cluster/recording/event-log/term-label.ts'
import { nodeNamed, stoppedNodes } from '../admin-client/ask-nodes.ts'
import { answerOf, request } from '../admin-client/find-cluster.ts'
import { queryCommand } from '../program/query-command.ts'

export const lead = queryCommand<object, LeadershipResult>({
  examples: ['lead orders.0 n2', 'lead directory n1 --json'],
  define: command =>
    command
      .argument('<group>', 'replication group, as listed by `groups`')
      .argument('<node>', 'new leader; it keeps the leadership until it fails'),
  async fetch(found, _options, [group = '', node = '']) {
    const { id, url } = nodeNamed(found, node)
    const state = (await stoppedNodes(found)).get(id)
    if (state !== undefined) throw new Failure(`${id} is ${state} and cannot lead`)
    const path = `${url}/admin/leads`
    const body: LeadershipRequest = { group, node }
    const answer = await request(path, { method: 'POST', body, token: found.token })
    return (await answerOf(answer, path)) as LeadershipResult
  },
  json: ({ group, node, ballot }) => ({ group, node, ballot }),
  show: ({ group, node, ballot }) => `${node} leads ${group}, ${termLabel(ballot)}`,
})
