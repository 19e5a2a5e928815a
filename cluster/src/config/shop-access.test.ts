import { expect, test } from 'vitest'
import { isShopOpen } from './shop-access.ts'

test('[ND9] the shop is open only on loopback, without an access token and without requireToken', () => {
  expect([isShopOpen('127.0.0.1', undefined), isShopOpen('::1', undefined, false)]).toEqual([true, true])
  expect(isShopOpen('0.0.0.0', undefined, false)).toBe(false)
  expect(isShopOpen('127.0.0.1', 'token')).toBe(false)
  expect(isShopOpen('127.0.0.1', undefined, true)).toBe(false)
})
