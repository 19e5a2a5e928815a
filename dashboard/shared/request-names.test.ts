import { expect, test } from 'vitest'
import { nameOfRequest, titleOfRequest } from './request-names.ts'

test.each([
  ['POST /orders/checkout/:order_id', '/orders/checkout/a%2Fb', 'Checkout of order a/b', 'checkout a/b'],
  [
    'POST /orders/checkout/:order_id',
    '/orders/checkout/1f2e3d4c~a-7',
    'Checkout of order 1f2e3d4c~a-7',
    'checkout 1f2e3d4c~a-7',
  ],
  ['PUT /kv/:keyspace/:key', '/kv/kv/greeting', 'Write of kv/greeting', 'put kv/greeting'],
  ['POST /payment/pay/:user_id/:amount', '/payment/pay/ann/:amount', 'Payment of user ann', 'payment of ann'],
  ['POST /payment/create_user', '/payment/create_user', 'New user', 'create user'],
  ['POST /stock/batch_init/:n/:price', '/stock/batch_init/:n/:price', 'New items', 'create items'],
  ['transact', 'kv/a', 'Transaction on kv/a', 'transaction on kv/a'],
  ['POST /tx', '/tx', 'Transaction', 'transaction'],
  ['placings undo', 'order-7', 'placings undo order-7', 'placings undo order-7'],
  ['POST /new/:thing', '/new/7', 'POST /new/7', 'POST /new/7'],
])('%s on %s is called %s', (route, path, title, name) => {
  expect(titleOfRequest({ route, path })).toBe(title)
  expect(nameOfRequest({ route, path })).toBe(name)
})
