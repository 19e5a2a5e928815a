/** The load of the checkout bench, in its own process. */
import { type CheckoutResult, measureCheckouts, prepareShop, type ShopSize } from '../checkouts.ts'
import { scriptArgument } from '../harness/children.ts'

export interface CheckoutLoad extends ShopSize {
  readonly warmUpSeconds: number
  readonly seconds: number
  /** Processes whose time counts as that of the nodes. */
  readonly beside?: readonly number[]
}

async function load({ warmUpSeconds, seconds, beside = [], ...size }: CheckoutLoad): Promise<CheckoutResult> {
  const shop = await prepareShop(size)
  const servers = [...size.nodes.map(node => node.pid), ...beside]
  const measured = (howLong: number) =>
    measureCheckouts(shop, { users: size.users, seconds: howLong, servers })
  try {
    if (warmUpSeconds > 0) await measured(warmUpSeconds)
    return await measured(seconds)
  } finally {
    shop.close()
  }
}

process.stdout.write(JSON.stringify(await load(scriptArgument<CheckoutLoad>())))
