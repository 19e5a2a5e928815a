/** `cluster move`: a shard goes to another group, while all serve. */

import { listed, size } from '@synod/cluster/text/format.ts'
import { moveShard } from '../admin-client/move-shard.ts'
import { endProgress, progress } from '../program/output.ts'
import { queryCommand } from '../program/query-command.ts'

export const move = queryCommand({
  examples: ['move kv.2 new', 'move kv.2 kv.0', 'move orders.0 orders.2 --json'],
  define(command) {
    command
      .argument('<shard>', 'shard name, as listed by `shards`')
      .argument('<group>', 'target group; `new` creates one on the nodes with the fewest groups')
  },
  fetch: (found, _, [shard = '', group = '']) =>
    moveShard(found, { shard, group }, progress).finally(endProgress),
  show: ({ shard, group, members, bytes }) =>
    `shard ${shard} is now in group ${group} on ${listed(members)}: ${size(bytes)} moved`,
})
