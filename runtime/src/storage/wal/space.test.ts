import { fstatSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import * as diskSpace from '../disk-space.ts'
import * as fsync from '../fsync.ts'
import { cleanUp, newFolder } from '../sqlite/sqlite.fixture.ts'
import { reserveWal } from './space.ts'

afterEach(cleanUp)

test.each([
  [0, [0]],
  [2 ** 40, [0, 100]],
])('[PG5] with %i free bytes, a truncated log is flushed before it grows', (freeBytes, expected) => {
  const file = join(newFolder(), 'node.db')
  writeFileSync(`${file}-wal`, '')
  const flushedSizes: number[] = []
  onTestFinished(() => void vi.restoreAllMocks())
  vi.spyOn(diskSpace, 'freeBytesAt').mockReturnValue(freeBytes)
  vi.spyOn(fsync, 'syncDescriptor').mockImplementation(log => void flushedSizes.push(fstatSync(log).size))
  reserveWal(file, 100)
  expect(flushedSizes).toEqual(expected)
})
