/** `cluster order demo`: sells something, step by step, and shows that everything changed together. */

import { clusterLine } from '@synod/cluster/config/command.ts'
import { duration } from '@synod/cluster/text/format.ts'
import { callAny } from '../admin-client/call-node.ts'
import {
  type FoundCluster,
  findCluster,
  sameCluster,
  type WhereOptions,
  whereOptions,
} from '../admin-client/find-cluster.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { colour, print, printJson } from '../program/output.ts'
import { orderSomething, type Post } from '../workloads/order-something.ts'

type Options = WhereOptions & { readonly json?: true }

export const order: CommandDefinition = {
  examples: ['order demo', 'order demo --json'],
  define(command) {
    const demo = command.command('demo').description('create a user, two items and an order, then check out')
    whereOptions(demo).option('--json', 'print the final state as JSON').action(act)
  },
}

async function act(options: Options): Promise<void> {
  const shop = await stepper(options)
  const { order: id, user, items, trace } = await orderSomething(shop.post)
  const [tea, cup] = items
  await shop.post('repeat the checkout: already paid, no second charge', `/orders/checkout/${id}`)
  const end = {
    order: await shop.get(`/orders/find/${id}`),
    user: await shop.get(`/payment/find_user/${user}`),
    tea: await shop.get(`/stock/find/${tea}`),
    cup: await shop.get(`/stock/find/${cup}`),
  }
  if (options.json === true) {
    printJson({ ...end, trace })
    return
  }
  for (const [name, state] of Object.entries(end)) print(`${name.padEnd(6)} ${JSON.stringify(state)}`)
  print(`request trace: ${clusterLine('trace', trace, ...sameCluster(options))}`)
}

interface Shop {
  readonly post: Post
  get(path: string): Promise<unknown>
}

async function stepper(options: Options): Promise<Shop> {
  const found: FoundCluster = await findCluster(options, { isDataOnly: true })
  if (found.nodes.some(({ url }) => url.endsWith('/_synod')))
    throw usageError(
      `order demo needs the example shop, and this cluster runs an application; call its actors with: ${clusterLine('app', 'call', '--help')}`,
    )
  return {
    async post(what, path, headers = {}) {
      const begun = performance.now()
      const { body } = await callAny(found, path, { method: 'POST', headers })
      if (options.json !== true) {
        print(`${what.padEnd(52)} ${colour.dim(`POST ${path}  ${duration(performance.now() - begun)}`)}`)
      }
      return body
    },
    get: async path => (await callAny(found, path)).body,
  }
}
