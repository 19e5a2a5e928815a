import { expect, test } from 'vitest'
import { DashboardAddress } from './dashboard-address.ts'

test('[CL15] errors name a dashboard while it runs', () => {
  let nowMs = 0
  const address = new DashboardAddress(undefined, () => nowMs)
  expect(address.url).toBeUndefined()
  address.report('http://10.0.0.1:8000')
  nowMs += 9_000
  expect(address.url).toBe('http://10.0.0.1:8000')
  nowMs += 9_000
  expect(address.url).toBeUndefined()
})
