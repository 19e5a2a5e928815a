import { expect, test, vi } from 'vitest'
import { searchLimits } from './cache.ts'

vi.mock(import('@synod/cluster/node/capacity/heap-limit.ts'), async original => ({
  ...(await original()),
  oldLimitBytes: () => 96 << 20,
}))

test('the memory limit is a share of the old generation', () => {
  expect(searchLimits.bytes).toBe(32 << 20)
})
