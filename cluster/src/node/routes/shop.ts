/** The shop's HTTP contract: orders, stock, payment. Amounts are in the path, and there are no bodies. */
import type { Asking, OrdersRequest, PaymentRequest, StockRequest } from '@synod/actors'
import type { TransactingNode } from '../gateway/node.ts'
import type { Method, Route } from '../gateway/route.ts'
import { serveShop } from './shop-answer.ts'
import {
  amount,
  created,
  done,
  found,
  id,
  loaded,
  type PathValues,
  paid,
  prefix,
  shopParameters,
  text,
} from './shop-schemas.ts'

/** `batch_init` works in chunks and takes long. */
export const bulkDeadlineMs = 120_000

type Ask<Request> = Request extends unknown ? Omit<Request, keyof Asking> : never
type Entry<Request = object> = readonly [
  method: Method,
  path: string,
  operationId: string,
  summary: string,
  result: object,
  request: (path: PathValues) => Ask<Request>,
]

const orders: readonly Entry<OrdersRequest>[] = [
  [
    'POST',
    '/create/{user_id}',
    'createOrder',
    'Create an order; the user need not exist yet',
    created.order,
    path => ({ type: 'create', user: id(path, 'user_id') }),
  ],
  [
    'GET',
    '/find/{order_id}',
    'getOrder',
    'Get an order',
    found.order,
    path => ({ type: 'find', order: id(path, 'order_id') }),
  ],
  [
    'POST',
    '/addItem/{order_id}/{item_id}/{quantity}',
    'addOrderItems',
    'Add units of an item at its current price',
    text,
    path => ({
      type: 'addItem',
      order: id(path, 'order_id'),
      item: id(path, 'item_id'),
      quantity: amount(path, 'quantity'),
    }),
  ],
  [
    'POST',
    '/addItem/{order_id}/{item_id}',
    'addOrderItem',
    'Add one unit of an item',
    text,
    path => ({ type: 'addItem', order: id(path, 'order_id'), item: id(path, 'item_id'), quantity: 1 }),
  ],
  [
    'DELETE',
    '/removeItem/{order_id}/{item_id}',
    'removeOrderItem',
    'Remove one unit of an item',
    text,
    path => ({ type: 'removeItem', order: id(path, 'order_id'), item: id(path, 'item_id') }),
  ],
  [
    'DELETE',
    '/remove/{order_id}',
    'removeOrder',
    'Remove an order',
    text,
    path => ({ type: 'remove', order: id(path, 'order_id') }),
  ],
  [
    'POST',
    '/checkout/{order_id}',
    'checkoutOrder',
    'Atomically deduct stock and credit, and mark the order as paid; a repeat charges nothing',
    text,
    path => ({ type: 'checkout', order: id(path, 'order_id') }),
  ],
  ...batch('/batch_init/{n}/{n_items}/{n_users}/{item_price}', 'initOrders', 'orders', path => ({
    orders: amount(path, 'n'),
    items: amount(path, 'n_items'),
    users: amount(path, 'n_users'),
    price: amount(path, 'item_price'),
  })),
]

const stock: readonly Entry<StockRequest>[] = [
  [
    'POST',
    '/item/create/{price}',
    'createItem',
    'Create an item',
    created.item,
    path => ({ type: 'create', price: amount(path, 'price') }),
  ],
  [
    'GET',
    '/find/{item_id}',
    'getItem',
    'Get the stock and price of an item',
    found.item,
    path => ({ type: 'find', item: id(path, 'item_id') }),
  ],
  [
    'POST',
    '/add/{item_id}/{amount}',
    'addStock',
    'Add stock',
    text,
    path => ({ type: 'add', item: id(path, 'item_id'), amount: amount(path, 'amount') }),
  ],
  [
    'POST',
    '/subtract/{item_id}/{amount}',
    'subtractStock',
    'Subtract stock',
    text,
    path => ({ type: 'subtract', item: id(path, 'item_id'), amount: amount(path, 'amount') }),
  ],
  ...batch('/batch_init/{n}/{starting_stock}/{item_price}', 'initItems', 'items', path => ({
    items: amount(path, 'n'),
    stock: amount(path, 'starting_stock'),
    price: amount(path, 'item_price'),
  })),
]

const payment: readonly Entry<PaymentRequest>[] = [
  ['POST', '/create_user', 'createUser', 'Create a user', created.user, () => ({ type: 'create' })],
  [
    'GET',
    '/find_user/{user_id}',
    'getUser',
    'Get a user and their credit',
    found.user,
    path => ({ type: 'find', user: id(path, 'user_id') }),
  ],
  [
    'POST',
    '/add_funds/{user_id}/{amount}',
    'addFunds',
    'Add credit',
    done,
    path => ({ type: 'addFunds', user: id(path, 'user_id'), amount: amount(path, 'amount') }),
  ],
  [
    'POST',
    '/pay/{user_id}/{amount}',
    'pay',
    'Deduct credit',
    text,
    path => ({ type: 'pay', user: id(path, 'user_id'), amount: amount(path, 'amount') }),
  ],
  [
    'POST',
    '/pay/{user_id}/{order_id}/{amount}',
    'payOrder',
    'Deduct credit for an order',
    text,
    path => ({
      type: 'payOrder',
      user: id(path, 'user_id'),
      order: id(path, 'order_id'),
      amount: amount(path, 'amount'),
    }),
  ],
  [
    'POST',
    '/cancel/{user_id}/{order_id}',
    'cancelPayment',
    'Refund a payment that was made for an order by /payment/pay; rejected after the checkout',
    text,
    path => ({ type: 'cancel', user: id(path, 'user_id'), order: id(path, 'order_id') }),
  ],
  ...(['GET', 'POST'] as const).map(
    method =>
      [
        method,
        '/status/{user_id}/{order_id}',
        method === 'GET' ? 'getPaymentStatus' : 'postPaymentStatus',
        'Check whether an order is paid',
        paid,
        (path: PathValues) => ({
          type: 'status' as const,
          user: id(path, 'user_id'),
          order: id(path, 'order_id'),
        }),
      ] as const,
  ),
  ...batch('/batch_init/{n}/{starting_money}', 'initUsers', 'users', path => ({
    users: amount(path, 'n'),
    money: amount(path, 'starting_money'),
  })),
]

/** A batch has a second path, on which its ids begin with a prefix, so that it replaces nothing of others. */
function batch<Numbers extends object>(
  form: string,
  operationId: string,
  rows: string,
  numbers: (path: PathValues) => Numbers,
) {
  const request = (path: PathValues) => ({ type: 'batchInit' as const, ...numbers(path), ...prefix(path) })
  return [
    ['POST', form, operationId, `Replace ${rows} "0" to "n-1"`, loaded, request],
    [
      'POST',
      `${form}/{prefix}`,
      `${operationId}WithPrefix`,
      `Replace ${rows} "{prefix}0" to "{prefix}n-1"`,
      loaded,
      request,
    ],
  ] as const
}

/** Its request needs nothing but the values in the path. */
export interface ShopRoute extends Route {
  readonly request: (path: PathValues) => object
  readonly deadlineMs: number
}

const services: Readonly<Record<string, readonly Entry[]>> = { orders, stock, payment }

/** The deadline for a path of the shop. `deadlineMs` is the configured one. */
export function shopDeadlineMs(path: string, deadlineMs: number): number {
  return /^\/\w+\/batch_init\//.test(path) ? bulkDeadlineMs : deadlineMs
}

export function shopRoutes(node: TransactingNode, deadlineMs: number): readonly ShopRoute[] {
  return Object.entries(services).flatMap(([service, list]) =>
    list.map(([method, path, operationId, summary, result, request]): ShopRoute => {
      const asked = {
        tag: service,
        request,
        deadlineMs: shopDeadlineMs(`/${service}${path}`, deadlineMs),
      }
      return {
        ...asked,
        method,
        path: `/${service}${path}`,
        operationId,
        summary,
        parameters: shopParameters,
        result,
        ...(result === text ? { text: true } : {}),
        answers: {
          200: 'The request succeeded.',
          400: 'The request was rejected. No changes were applied.',
          504: 'The request timed out, and the outcome is unknown.',
        },
        handle: c => serveShop(c, node, asked),
      }
    }),
  )
}
