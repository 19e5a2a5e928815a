/** `cluster place`: a group goes on under other members, while it serves. */

import type { PlacedGroup, PlaceOrder } from '@synod/cluster/node/members/place.ts'
import { listed } from '@synod/cluster/text/format.ts'
import { orderAny } from '../admin-client/ask-nodes.ts'
import { queryCommand } from '../program/query-command.ts'

export const place = queryCommand<object, PlacedGroup>({
  examples: ['place orders.0 n1,n3,n5', 'place directory n2,n3,n4 --json'],
  define: command =>
    command
      .argument('<group>', 'replication group, as listed by `groups`')
      .argument('<nodes>', 'comma-separated new members; must include at least one current member'),
  fetch: (found, _options, [group = '', nodes = '']) =>
    orderAny(found, '/place', { group, members: nodes.split(',') } satisfies PlaceOrder),
  show: ({ group, members, leader }) => `${group} is now on ${listed(members)}, with leader ${leader}`,
})
