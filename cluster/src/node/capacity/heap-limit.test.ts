import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { HeapGauge } from './heap-gauge.ts'
import { oldLimitBytes } from './heap-limit.ts'

const mb = 2 ** 20
const oldMb = (total: number, { memory = 65_536, flags = '', v8Major = 13, worker = {} }) =>
  oldLimitBytes({ totalBytes: total * mb, memoryBytes: memory * mb, flags, v8Major, worker }) / mb

// The totals were measured with Node 22.18 and 24.21.
test.for([
  [256, 256, 259, 259],
  [512, 256, 259, 259],
  [600, 300, 312, 348],
  [1024, 512, 524, 560],
  [2048, 1024, 1048, 1120],
  [3000, 1500, 1548, 1692],
  [8192, 2048, 2096, 2240],
  [65_536, 4096, 4144, 4288],
] as const)('with %i MB of memory, the heap limit is %i MB', ([memory, old, node22, node24]) => {
  expect([oldMb(node22, { memory, v8Major: 12 }), oldMb(node24, { memory })]).toEqual([old, old])
})

test('flags and resource limits count if they took effect', () => {
  expect(oldMb(312, { flags: '--max-old-space-size=80 --max_old_space_size=120' })).toBe(120)
  expect(oldMb(4120, { flags: '--max-semi-space-size=5' })).toBe(4096)
  expect(oldMb(2602, { flags: '--max-old-space-size-percentage=10' })).toBe(2410)
  expect(oldMb(4288, { flags: '--max-old-space-size=8000' })).toBe(4096)
  const worker = { maxOldGenerationSizeMb: 100, maxYoungGenerationSizeMb: 20 }
  expect([oldMb(124, { worker }), oldMb(324, { worker })]).toEqual([100, 300])
})

test('a collection does not expose `gc` to the application', () => {
  const before = runInNewContext('typeof gc')
  const gauge = new HeapGauge()
  expect(gauge.collect()).toBe(true)
  gauge.stop()
  expect(runInNewContext('typeof gc')).toBe(before)
})
