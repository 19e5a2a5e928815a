import { mkdtempSync, rmdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { DiskGauge, noData, type StoredData } from './disk-gauge.ts'

const mb = 1 << 20
const space = (usedMb: number, spareMb = 0) => ({ usedBytes: usedMb * mb, spareBytes: spareMb * mb })
const use = (data: Partial<StoredData>, nodes = 1) =>
  new DiskGauge(tmpdir(), nodes).use({ ...noData, ...data })

test('[FU6] the reserve covers a start and a checkpoint of each node on the disk', () => {
  expect(use({})).toMatchObject({ lowBytes: 128 * mb, untouchedBytes: 64 * mb })
  expect(use({}, 3)).toMatchObject({ lowBytes: 384 * mb, untouchedBytes: 192 * mb })
  expect(use({ state: space(10), dirtyBytes: 6 * mb })).toMatchObject({
    lowBytes: 144 * mb,
    untouchedBytes: 80 * mb,
  })
  expect(use({ state: space(5_000) })).toMatchObject({ lowBytes: 256 * mb, untouchedBytes: 192 * mb })
})

test('[FU6] rows reuse the free pages of state files', () => {
  expect(use({ state: space(0, 500) }).lowBytes).toBe(64 * mb)
})

test('a folder that disappears changes nothing', () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-gauge-'))
  const gauge = new DiskGauge(folder, 1)
  rmdirSync(folder)
  gauge.sample()
  expect(gauge.use(noData).freeBytes).toBeGreaterThan(0)
})

test('each priority leaves its own reserve', () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-gauge-'))
  const gauge = new DiskGauge(folder, 1)
  // Without the folder, the measurement stays constant.
  rmdirSync(folder)
  const { freeBytes } = gauge.use({ ...noData, state: space(5_000) })
  const priorities = ['reclaim', 'recovery', 'normal'] as const
  expect(priorities.map(priority => (freeBytes - gauge.availableBytes(priority)) / mb)).toEqual([0, 64, 256])
})

test('[FU6] when another program fills the disk, the reserve exceeds the free space but not the disk', () => {
  const gauge = new DiskGauge(tmpdir(), 1)
  const { freeBytes } = gauge.use(noData)
  vi.spyOn(gauge, 'availableBytes').mockReturnValue(10 * freeBytes)
  gauge.sample()
  expect(gauge.use(noData).lowBytes).toBe(freeBytes + 128 * mb)
})
