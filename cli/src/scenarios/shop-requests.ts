/** The shop requests of scenarios. Each throws `Unexpected` if it fails. */
import { type NodeResponse, type ScenarioContext, Unexpected } from './scenario.ts'

const checkoutTimeoutMs = 30_000
const retryMs = 100

/** Resolves to a new item, at a price of 1. */
export async function stocked(context: ScenarioContext, count: number): Promise<string> {
  const post = (path: string) => must<{ item_id: string }>(context.call(context.nodes[0] ?? '', 'POST', path))
  const { item_id: item } = await post('/stock/item/create/1')
  await post(`/stock/add/${item}/${count}`)
  return item
}

/** Creates a user with an order for one unit of the item, and the credit to pay for it. */
export async function orderOf(
  context: ScenarioContext,
  node: string,
  item: string,
): Promise<{ readonly user: string; readonly order: string }> {
  const post = <Body>(path: string) => must<Body>(context.call(node, 'POST', path))
  const { user_id: user } = await post<{ user_id: string }>('/payment/create_user')
  await post(`/payment/add_funds/${user}/1`)
  const { order_id: order } = await post<{ order_id: string }>(`/orders/create/${user}`)
  await post(`/orders/addItem/${order}/${item}/1`)
  return { user, order }
}

/** Retries the checkout until its outcome is definite. An order is paid at most once. */
export async function isPaid(context: ScenarioContext, node: string, order: string): Promise<boolean> {
  const until = Date.now() + checkoutTimeoutMs
  for (;;) {
    const { status, body } = await context.call(node, 'POST', `/orders/checkout/${order}`)
    if (status === 200) return true
    if (status === 400) return false
    if (Date.now() > until)
      throw new Unexpected(`the payment status of an order is unknown: ${detailOf(body)}`)
    await context.pause(retryMs)
  }
}

export async function must<Body>(response: Promise<NodeResponse>): Promise<Body> {
  const { status, body } = await response
  if (status !== 200) throw new Unexpected(detailOf(body))
  return body as Body
}

function detailOf(body: unknown): string {
  const { detail } = (body ?? {}) as { readonly detail?: string }
  return detail ?? JSON.stringify(body)
}
