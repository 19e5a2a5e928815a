import { expect, test } from 'vitest'
import type { Retention } from './log.ts'
import { compactionPoint } from './log-compaction.ts'
import { type LogTuning, resolveTuning } from './log-tuning.ts'

const mb = 1_000_000

/** How many slots remain of a flushed log. */
function kept(
  slots: number,
  slotBytes: number,
  retention: Retention,
  tuning: Partial<LogTuning> = {},
): number {
  const log = {
    bytesAt: () => slotBytes,
    bytes: slots * slotBytes,
    base: 0,
    evicted: 0,
    chosen: slots,
    limit: slots,
    firstLeased: Infinity,
    retention,
  }
  return slots - compactionPoint(log, resolveTuning({ trimBytes: Infinity, ...tuning })).base
}

test('[PX52] the log keeps what a replica lacks, up to half the data size', () => {
  expect(kept(100, mb, { dataBytes: 1_000 * mb })).toBe(8)
  expect(kept(100, mb, { dataBytes: 1_000 * mb, missingFrom: 31 })).toBe(70)
  expect(kept(100, mb, { dataBytes: 61 * mb, missingFrom: 31 })).toBe(30)
  expect(kept(500_000, 100, { dataBytes: 1_000 * mb, missingFrom: 1 })).toBe(500_000)
  expect(kept(100, mb, { dataBytes: 2 * mb, leasedFrom: 31 })).toBe(70)
})

test.each([{ tailSlots: 5 }, { tailBytes: 5 * mb }])('[PX52] %j is not scaled', tuning => {
  expect(kept(100, mb, { dataBytes: 1_000 * mb, missingFrom: 1 }, tuning)).toBe(5)
})

test('[PX53] retention, leases and the tail give way as the disk fills', () => {
  const behind = { dataBytes: 1_000 * mb, missingFrom: 1, availableBytes: 2 * mb }
  expect(kept(100, mb, { ...behind, freeBytes: 500 * mb })).toBe(25)
  expect(kept(400, mb, { ...behind, leasedFrom: 1, freeBytes: 201 * mb })).toBe(300)
  expect(kept(20, mb, { ...behind, leasedFrom: 1, freeBytes: 16 * mb })).toBe(2)
})

test('[PG4] a purge truncates the tail and what an absent replica lacks, but not a lease', () => {
  expect(kept(100, 10, { purgeTo: 90 })).toBe(10)
  expect(kept(100, mb, { purgeTo: 50, dataBytes: 1_000 * mb, missingFrom: 31 })).toBe(50)
  expect(kept(100, 10, { purgeTo: 90, leasedFrom: 31 })).toBe(70)
})
