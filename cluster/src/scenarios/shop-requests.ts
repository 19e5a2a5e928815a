/** What users of a story ask the shop for. Each throws `Unexpected` if the answer is another one. */
import { type Answered, type Scene, Unexpected } from './scenario.ts'

const decidedWithinMs = 30_000
const betweenTriesMs = 100

/** Resolves to a new item, at a price of 1. */
export async function stocked(scene: Scene, count: number): Promise<string> {
  const post = (path: string) => must<{ item_id: string }>(scene.call(scene.nodes[0] ?? '', 'POST', path))
  const { item_id: item } = await post('/stock/item/create/1')
  await post(`/stock/add/${item}/${count}`)
  return item
}

/** A new user, who can pay for one of the item, and has it in an order. */
export async function orderOf(
  scene: Scene,
  node: string,
  item: string,
): Promise<{ readonly user: string; readonly order: string }> {
  const post = <Body>(path: string) => must<Body>(scene.call(node, 'POST', path))
  const { user_id: user } = await post<{ user_id: string }>('/payment/create_user')
  await post(`/payment/add_funds/${user}/1`)
  const { order_id: order } = await post<{ order_id: string }>(`/orders/create/${user}`)
  await post(`/orders/addItem/${order}/${item}/1`)
  return { user, order }
}

/** A checkout may be sent again until its answer is definite. It pays at most once. */
export async function isPaid(scene: Scene, node: string, order: string): Promise<boolean> {
  const until = Date.now() + decidedWithinMs
  for (;;) {
    const { status, body } = await scene.call(node, 'POST', `/orders/checkout/${order}`)
    if (status === 200) return true
    if (status === 400) return false
    if (Date.now() > until)
      throw new Unexpected(`the payment status of an order is unknown: ${detailOf(body)}`)
    await scene.pause(betweenTriesMs)
  }
}

export async function must<Body>(answer: Promise<Answered>): Promise<Body> {
  const { status, body } = await answer
  if (status !== 200) throw new Unexpected(detailOf(body))
  return body as Body
}

function detailOf(body: unknown): string {
  const { detail } = (body ?? {}) as { readonly detail?: string }
  return detail ?? JSON.stringify(body)
}
