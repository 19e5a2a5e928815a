import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Budget } from '@synod/runtime/protocol'
import { expect, onTestFinished, test } from 'vitest'
import { DiskReservation, DiskShortage } from './disk-space.ts'
import { writeBackup } from './file.ts'
import { encodeFrame } from './format.ts'
import { isChainLong, logLimits } from './scheduled/schedule.ts'
import { withScratch } from './scratch.ts'

test('[BU47] a backup to the data disk needs its estimated size, and leaves nothing behind', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-space-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const budget = new Budget({ diskBytes: () => 1e6 })
  const map = { epoch: 1, keyspaces: {}, groups: {} }
  const pieces = [
    encodeFrame({ type: 'begin', format: 1, id: 'b', cluster: 'shop', madeMs: 0, map }),
    encodeFrame({ type: 'end', groups: [] }),
  ]
  const write = (name: string, estimatedBytes: number) =>
    writeBackup(join(folder, name), ReadableStream.from(pieces), {
      dataDisk: { folder, budget },
      estimatedBytes,
    })
  await expect(write('large', 2e6)).rejects.toThrow('use a folder on another disk')
  await write('small', 1e6)
  expect(readdirSync(folder)).toEqual(['small'])
  expect(budget.activities()).toEqual([])
})

test('[BU47] a command leaves a reserve, and a full node can still write to another disk', async () => {
  const options = {
    name: 'file',
    folder: '/backups',
    measure: async () => ({ device: -1, totalBytes: 800, freeBytes: 300 }),
  }
  await new DiskReservation(options).take(200)
  await expect(new DiskReservation(options).take(201)).rejects.toThrow(DiskShortage)
  const dataDisk = { folder: tmpdir(), budget: new Budget({ diskBytes: () => 0 }) }
  await new DiskReservation({ ...options, dataDisk }).take(300)
  await expect(withScratch(scratch => scratch.reserve(2 ** 70))).rejects.toThrow('set TMPDIR')
})

test('[BU48] the restore points of a file scale with its base backup and the free space', () => {
  expect(logLimits(1e6, 1e12).rotateBytes).toBe(512 << 20)
  expect(logLimits(6e9, 1e12)).toEqual({ rotateBytes: 6e9, maxBytes: 24e9 })
  expect(logLimits(6e9, 17e9)).toEqual({ rotateBytes: 18e9, maxBytes: 24e9 })
})

test.each([
  { bytes: 1e6, inherited: undefined, limit: 2_500 },
  { bytes: 2 ** 30, inherited: undefined, limit: 16_384 },
  { bytes: 1e12, inherited: undefined, limit: 50_000 },
  { bytes: 1e6, inherited: 16, limit: 2_484 },
  { bytes: 2 ** 30, inherited: 1_000, limit: 15_384 },
  { bytes: 1e6, inherited: 17, limit: -1 },
])(
  '[BU139] $bytes bytes with $inherited inherited segments take $limit more',
  ({ bytes, inherited, limit }) => {
    const base = {
      name: 'base',
      segments: 1,
      depth: 2,
      fullBackupMs: 0,
      chainSegments: inherited ?? 0,
      dataBytes: bytes,
    }
    const backup = inherited === undefined ? { bytes } : { bytes: 100, base }
    expect(isChainLong(backup, limit + 1)).toBe(true)
    if (limit >= 0) expect(isChainLong(backup, limit)).toBe(false)
  },
)

test('[BU139] a full backup is due long before a chain is too deep for another delta', () => {
  const base = { name: 'base', segments: 1, fullBackupMs: 0, dataBytes: 1e10 }
  expect([7, 8].map(depth => isChainLong({ bytes: 100, base: { ...base, depth } }, 0))).toEqual([false, true])
})
