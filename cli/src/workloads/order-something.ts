/**
 * Buys something that nobody else knows of: a fresh user with credit, fresh goods, one order, one checkout. So it never
 * touches the data of others. Its checkout asks for its trace to be kept.
 */
import { randomBytes } from 'node:crypto'
import { noParentId } from '@synod/cluster/node/gateway/trace-context.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import type { NodeAt } from '../verify/snapshot.ts'
import { ShopUser } from './shop-user.ts'
import type { StepOutcome } from './workload.ts'

/** Posts to the shop's API. Resolves to the body of a 200, and rejects otherwise. */
export type Post = (
  what: string,
  path: string,
  headers?: Readonly<Record<string, string>>,
) => Promise<unknown>

interface Filled {
  readonly order: string
  readonly user: string
  readonly items: readonly [tea: string, cup: string]
}

export interface Ordered extends Filled {
  /** Of the checkout, in hexadecimal digits. */
  readonly trace: string
}

/** How the checkout of an order ended. */
export interface OrderOutcome extends Ordered {
  /** `unknown`: it may be paid, or may still be. */
  readonly outcome: 'paid' | Exclude<StepOutcome, 'ok'>
  /** Why it is not paid. */
  readonly detail?: string
  /** The begin of the checkout in Unix milliseconds, and its duration. */
  readonly atMs: number
  readonly tookMs: number
}

export async function orderSomething(post: Post): Promise<Ordered> {
  const filled = await fillOrder(post)
  const { trace, headers } = retainedTrace()
  const what = 'check out: update order, stock and credit atomically'
  await post(what, `/orders/checkout/${filled.order}`, headers)
  return { ...filled, trace }
}

async function fillOrder(post: Post): Promise<Filled> {
  const own = randomBytes(5).toString('hex')
  const { user_id: user } = (await post('create a user', '/payment/create_user')) as { user_id: string }
  await post('  add 100 credit', `/payment/add_funds/${user}/100`)
  await post('create an item: tea, stock 10, price 7', `/stock/batch_init/1/10/7/tea-${own}`)
  await post('create an item: cup, stock 3, price 12', `/stock/batch_init/1/3/12/cup-${own}`)
  // A batch numbers its rows.
  const [tea, cup] = [`tea-${own}0`, `cup-${own}0`]
  const { order_id: order } = (await post('create an order', `/orders/create/${user}`)) as {
    order_id: string
  }
  await post('  add 2 × tea', `/orders/addItem/${order}/${tea}/2`)
  await post('  add 1 × cup', `/orders/addItem/${order}/${cup}/1`)
  return { order, user, items: [tea, cup] }
}

/** The last digit of the header asks the nodes to keep the whole story. */
function retainedTrace(): { readonly trace: string; readonly headers: Readonly<Record<string, string>> } {
  const trace = randomBytes(16).toString('hex')
  return { trace, headers: { traceparent: `00-${trace}-${noParentId}-01` } }
}

/**
 * Orders through any node that answers, the first one if it does. Throws `Failure` if nothing was checked out.
 * `beforeCheckout`: called when the order is filled.
 */
export async function orderFrom(
  nodes: readonly NodeAt[],
  token: string,
  beforeCheckout: () => Promise<unknown> = async () => undefined,
): Promise<OrderOutcome> {
  const access = { Authorization: `Bearer ${token}` }
  const shopper = new ShopUser(nodes, 0)
  try {
    const filled = await fillOrder(async (what, path) => {
      const { step, body } = await shopper.post(path, 'ok', { headers: access })
      if (step.outcome !== 'ok') throw new Failure(`${what.trim()}: ${step.reason}: ${detailOf(body)}`)
      return body.startsWith('{') ? JSON.parse(body) : body
    })
    await beforeCheckout()
    const { trace, headers } = retainedTrace()
    const [atMs, began] = [Date.now(), performance.now()]
    const { step, body } = await shopper.post(`/orders/checkout/${filled.order}`, 'paid', {
      headers: { ...access, ...headers },
    })
    const tookMs = Math.round((performance.now() - began) * 10) / 10
    const ordered = { ...filled, trace, atMs, tookMs }
    if (step.outcome === 'ok') return { ...ordered, outcome: 'paid' }
    return { ...ordered, outcome: step.outcome, detail: body === '' ? step.reason : detailOf(body) }
  } finally {
    shopper.close()
  }
}

/** The sentence in problem details, or the whole answer. */
export function detailOf(body: string): string {
  const detail = /"detail":("(?:[^"\\]|\\.)*")/.exec(body)?.[1]
  return detail === undefined ? body : (JSON.parse(detail) as string)
}
