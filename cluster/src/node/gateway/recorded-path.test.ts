import { expect, test } from 'vitest'
import { recordedPath } from './recorded-path.ts'

test.each([
  ['PUT /kv/:keyspace/:key', 'http://a:1/kv/users/ann?token=x', '/kv/users/ann'],
  ['POST /stock/add/:item_id/:amount', 'http://a:1/stock/add/apple/5', '/stock/add/apple/:amount'],
  ['POST /payment/create_user', 'http://a:1/payment/create_user', '/payment/create_user'],
])('of %s, the recording has the keys, but neither query nor values', (route, url, expected) => {
  expect(recordedPath(route, url)).toBe(expected)
})
