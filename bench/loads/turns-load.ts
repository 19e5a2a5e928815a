/** Checkouts turn by turn, in their own process. The first turn prepares the shop. */
import { ShopUser } from '../../cli/src/workloads/shop-user.ts'
import type { Workload } from '../../cli/src/workloads/workload.ts'
import { measureCheckouts, prepareShop, type ShopSize } from '../checkouts.ts'
import type { Measured } from '../figures/figure.ts'

export interface TurnLoad extends ShopSize {
  readonly seconds: number
  /** Processes whose time counts as that of the nodes. */
  readonly beside: readonly number[]
  /** Checks out the same orders over and over. The first turn pays them. */
  readonly again?: true
}

let shop: Pick<Workload, 'step'> | undefined

async function load({ seconds, beside, again, ...size }: TurnLoad): Promise<Measured> {
  if (shop === undefined) {
    const prepared = await prepareShop(size)
    shop = again === true ? sameOrders(size) : prepared
  }
  const servers = [...size.nodes.map(node => node.pid), ...beside]
  const { outcomes, ...measured } = await measureCheckouts(shop, { users: size.users, seconds, servers })
  return measured
}

function sameOrders({ nodes, users, orders }: ShopSize): Pick<Workload, 'step'> {
  const shoppers = Array.from({ length: users }, (_, user) => new ShopUser(nodes, user))
  let next = 0
  return {
    async step(user) {
      const answered = await shoppers[user]?.post(`/orders/checkout/${next++ % orders}`, 'paid')
      if (answered === undefined) throw new Error(`there is no user ${user}`)
      return answered.step
    },
  }
}

process.on('message', async (options: TurnLoad) => process.send?.(await load(options)))
