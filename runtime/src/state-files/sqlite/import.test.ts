import { existsSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs'
import { dirname, join } from 'node:path'
import Sqlite from 'better-sqlite3'
import { expect, onTestFinished, test, vi } from 'vitest'
import { importedBytes } from '../block-stream.ts'
import { BlockWriter } from '../block-writer.ts'
import { batchOf, newFolder, numbered, pathIn, rowsOf, start } from '../sqlite.fixture.ts'
import { type StateBatch, StateCorrupt } from '../state-files.ts'
import { packBatch } from '../writer-protocol.ts'
import { openStateFile } from './standalone.ts'
import { FileWriter } from './writer.ts'

const mb = 1 << 20
const value = 'v'.repeat(3_000)

function source(count: number) {
  const rows = numbered(count, value)
  const file = openStateFile(join(newFolder(), 'source.db'), 'scratch')
  file.writeSync(batchOf(rows))
  const { data } = file.stream().read(0, 1 << 30)
  file.close()
  const part = (from: number, to?: number, commit = true): StateBatch => ({
    ...batchOf([], commit),
    blocks: data.subarray(from, to),
  })
  return { rows, part }
}

test('[DF33] an import bypasses the write-ahead log until it is complete', async () => {
  const { rows, part } = source(1_000)
  const { files, write, path, directory } = start()
  const file = files.create('a')
  await write(part(0, mb))
  expect(existsSync(`${path}-wal`)).toBe(false)
  expect(statSync(path).size).toBeGreaterThan(mb)
  await write(part(mb))
  await write(batchOf([['z', 'added']]))
  expect(statSync(`${path}-wal`).size).toBeLessThan(mb)
  expect(existsSync(`${path}-journal`)).toBe(false)
  expect(rowsOf(file)).toEqual([...rows, ['z', 'added']])
  directory.close()
  expect(readdirSync(dirname(path))).toHaveLength(1)
})

test('[DF33] a snapshot during an import has its last commit, and the import continues', async () => {
  const { rows, part } = source(1_000)
  const { files, write } = start()
  const file = files.create('a')
  await write(part(0, mb))
  await write(part(mb, 2 * mb, false))
  const snapshot = file.snapshot()
  await write(part(2 * mb))
  expect(importedBytes(snapshot)).toBeGreaterThan(mb - 10_000)
  expect(importedBytes(snapshot)).toBeLessThanOrEqual(mb)
  expect(rowsOf(file)).toEqual(rows)
})

test('[DF33] a crash returns to the last commit, and the open detects a lost or truncated journal', async () => {
  const { rows, part } = source(6_000)
  const first = start()
  first.files.create('a')
  await first.write(part(0, 3 * mb))
  // This transaction exceeds the page cache, so the file has some of its pages.
  await first.write(part(3 * mb, 16 * mb, false))
  expect(statSync(first.path).size).toBeGreaterThan(4 * mb)
  const { files, write } = start(newFolder(first.folder))
  const offset = importedBytes(files.open('a')) as number
  expect([offset > 3 * mb - 10_000, offset <= 3 * mb]).toEqual([true, true])
  await write(part(offset))
  expect(rowsOf(files.open('a'))).toEqual(rows)
  const damaged = newFolder(first.folder)
  rmSync(`${pathIn(damaged)}-journal`)
  expect(() => start(damaged).files.open('a')).toThrow(StateCorrupt)
  for (const share of [0.25, 0.5, 0.75]) {
    const copy = newFolder(first.folder)
    const journal = `${pathIn(copy)}-journal`
    truncateSync(journal, Math.floor(share * statSync(journal).size))
    expect(() => start(copy).files.open('a')).toThrow(StateCorrupt)
  }
})

test.each(['SQLITE_FULL', 'SQLITE_CANTOPEN'])('[DF33, DF60] an import continues after %s', code => {
  const { rows, part } = source(1_000)
  const { files, path, directory, folder } = start()
  files.create('a')
  directory.close()
  const writer = new FileWriter(Sqlite, { path, maxFileBytes: undefined })
  const write = (batch: StateBatch) =>
    writer.execute({ type: 'write', batch: packBatch(batch), mayBuffer: false, mayWait: true })
  writer.execute({ type: 'useJournal' })
  write(part(0, mb))
  write(part(mb, 2 * mb, false))
  const spy = vi.spyOn(BlockWriter.prototype, 'write').mockImplementationOnce(() => {
    throw Object.assign(new Error('planted'), { code })
  })
  onTestFinished(() => spy.mockRestore())
  const response = write(part(2 * mb))
  expect(response.isWaiting ? writer.execute({ type: 'retry' }) : response).toMatchObject({
    hasReturnedToWal: true,
  })
  writer.execute({ type: 'close', isLast: true })
  expect(rowsOf(start(folder).files.open('a'))).toEqual(rows)
})
