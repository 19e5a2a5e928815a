/** An order as it is stored in the keyspace `orders`, and the pure steps that change it. */
import type { Json } from '@synod/runtime/protocol'
import { type Decision, type Held, type Key, transact } from '../services/logic.ts'
import type { Operation } from '../transactions/operations.ts'
import { ordersKeyspace, paymentKeyspace, stockKeyspace } from './keyspaces.ts'
import { refused } from './refusal.ts'

/** Item, quantity, and the price of one unit that was agreed when the item was added. */
export type OrderLine = readonly [item: string, quantity: number, price: number]
export interface Order {
  readonly user: string
  readonly items: readonly OrderLine[]
  readonly total: number
  /** Stock and credit have been taken. */
  readonly paid: boolean
  /**
   * The amount that was taken from the user's credit before the checkout, and is held here
   * (`/payment/pay/{user}/{order}/{amount}`).
   */
  readonly prepaid?: number
}

export const orderKey = (order: string): Key => ({ keyspace: ordersKeyspace, key: order })
export const priceKey = (item: string): Key => ({ keyspace: stockKeyspace, key: `${item}/price` })
export const countKey = (item: string): Key => ({ keyspace: stockKeyspace, key: `${item}/count` })
export const creditKey = (user: string): Key => ({ keyspace: paymentKeyspace, key: user })

/** Undefined if the value is not an order. */
export function orderOf(value: Json | undefined): Order | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined
  const { user, items, total, paid, prepaid } = value as { readonly [key: string]: Json }
  const sound = typeof user === 'string' && Array.isArray(items) && typeof total === 'number'
  if (!sound || typeof paid !== 'boolean' || !items.every(isLine)) return undefined
  return {
    user,
    items: items as unknown as readonly OrderLine[],
    total,
    paid,
    ...(typeof prepaid === 'number' ? { prepaid } : {}),
  }
}

function isLine(line: Json): boolean {
  return Array.isArray(line) && typeof line[0] === 'string' && typeof line[1] === 'number'
}

/** Decides from the order as it was read, or refuses if there is none. */
export function withOrder(id: string, held: Held | undefined, decide: (order: Order) => Decision): Decision {
  if (held === undefined || held.version === 0) return refused('unknownOrder', `there is no order ${id}`)
  const order = orderOf(held.value)
  return order === undefined
    ? refused('badRequest', `the value stored as order ${id} is not an order`)
    : decide(order)
}

/**
 * Changes the order if it is still as it was read. The operation on the credit always has the same position, so that a
 * recorded refusal can be explained by its position (refusal.ts).
 */
export function change(
  id: string,
  held: Held | undefined,
  next: Order | undefined,
  credit: { readonly user: string; readonly amount: number } | undefined,
  more: readonly Operation[] = [],
): Decision {
  const key = orderKey(id)
  return transact(
    { op: 'check', ...key, version: held?.version ?? 0 },
    next === undefined ? { op: 'delete', ...key } : { op: 'put', ...key, value: json(next) },
    credit === undefined || credit.amount === 0
      ? { op: 'get', ...key }
      : { op: 'add', ...creditKey(credit.user), amount: credit.amount, min: 0 },
    ...more,
  )
}

/** Goods or money enter or leave the shop. The result must not be negative. */
export function adjust(key: Key, amount: number): Decision {
  return transact({ op: 'add', ...key, amount, min: 0, external: true })
}

export function json(order: Order): Json {
  return order as unknown as Json
}

/** The units of each item, summed over all lines, in order of first appearance. */
function quantities(order: Order): Map<string, number> {
  const sums = new Map<string, number>()
  for (const [item, quantity] of order.items) sums.set(item, (sums.get(item) ?? 0) + quantity)
  return sums
}

export function units(order: Order): number {
  return order.items.reduce((sum, [, quantity]) => sum + quantity, 0)
}

/** What a checkout adds to the credit of the user: nothing, or less than nothing if the order is not paid in advance. */
export function chargeFor({ prepaid = 0, total }: Order): number {
  return prepaid - total
}

/** What a checkout takes from the stock. */
export function takesFor(order: Order): Operation[] {
  return [...quantities(order)].map(([item, quantity]) => ({
    op: 'add',
    ...countKey(item),
    amount: -quantity,
    min: 0,
  }))
}

/** Lines of the same item at the same price become one line. */
export function withItem(order: Order, item: string, quantity: number, price: number): Order {
  const at = order.items.findIndex(line => line[0] === item && line[2] === price)
  const items: OrderLine[] = [...order.items]
  const line = items[at]
  if (line === undefined) items.push([item, quantity, price])
  else items[at] = [item, line[1] + quantity, price]
  return { ...order, items, total: order.total + quantity * price }
}

/** Removes one unit from the line that was added last. Undefined if the order has no such item. */
export function withoutItem(order: Order, item: string): Order | undefined {
  const at = order.items.findLastIndex(line => line[0] === item)
  const line = order.items[at]
  if (line === undefined) return undefined
  const [, quantity, price = 0] = line
  const items =
    quantity > 1
      ? order.items.with(at, [item, quantity - 1, price])
      : order.items.filter((_, index) => index !== at)
  return { ...order, items, total: order.total - price }
}
