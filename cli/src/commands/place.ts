/** `cluster place`: a group goes on under other members, while it serves. */

import type { PlacedGroup, PlaceOrder } from '@synod/cluster/node/members/place.ts'
import { listed } from '@synod/cluster/text/format.ts'
import { orderAny } from '../admin-client/ask-nodes.ts'
import { findCluster, type WhereOptions, whereOptions } from '../admin-client/find-cluster.ts'
import type { CommandDefinition } from '../program/command.ts'
import { print, printJson } from '../program/output.ts'

export const place: CommandDefinition = {
  examples: ['place orders.0 n1,n3,n5', 'place directory n2,n3,n4 --json'],
  define(command) {
    command
      .argument('<group>', 'replication group, as listed by `groups`')
      .argument('<nodes>', 'comma-separated new members; must include at least one current member')
    whereOptions(command)
      .option('--json', 'print JSON')
      .action((group: string, nodes: string, options: WhereOptions & { readonly json?: true }) =>
        move({ group, members: nodes.split(',') }, options),
      )
  },
}

async function move(order: PlaceOrder, options: WhereOptions & { readonly json?: true }): Promise<void> {
  const placed = await orderAny<PlacedGroup>(await findCluster(options), '/place', order)
  if (options.json === true) printJson(placed)
  else print(`${placed.group} is now on ${listed(placed.members)}, with leader ${placed.leader}`)
}
