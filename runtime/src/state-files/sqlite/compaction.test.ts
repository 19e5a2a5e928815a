import { existsSync, readFileSync, statSync } from 'node:fs'
import Sqlite from 'better-sqlite3'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Budget } from '../../budget/budget.ts'
import { DiskFull } from '../../storage/disk-space.ts'
import { BlockReader } from '../block-reader.ts'
import { BlockWriter } from '../block-writer.ts'
import { batchOf, newFolder, numbered, type Row, rowsOf, start } from '../sqlite.fixture.ts'
import { packBatch } from '../writer-protocol.ts'
import { FileWriter } from './writer.ts'

const value = 'v'.repeat(10_000)
const eager = { scrubStepMs: 5, minCompactionBytes: 100_000 }
const eventually = (read: () => unknown) => expect.poll(read, { timeout: 60_000, interval: 5 })

/** A closed file of 1 MB. */
function filled({ isOld = false } = {}) {
  const { folder, path, files, directory } = start()
  files.create('a').writeSync(batchOf(numbered(100, value)))
  directory.close()
  if (isOld) new Sqlite(path).exec('PRAGMA auto_vacuum = NONE; VACUUM').close()
  return { folder, path }
}

function writerOf(path: string) {
  const writer = new FileWriter(Sqlite, { path, maxFileBytes: undefined })
  const write = (rows: Row[], commit = true) =>
    writer.execute({
      type: 'write',
      batch: packBatch(batchOf(rows, commit)),
      mayBuffer: false,
      mayWait: true,
    })
  return { writer, write }
}

function verifiedRows(folder: string): Row[] {
  const file = start(folder).files.open('a')
  expect(file.snapshot().verify(Infinity)).toBe(true)
  return rowsOf(file)
}

test('[DF61] a file shrinks after a deletion, without a reservation', async () => {
  const { folder, path } = filled()
  const { write, directory } = start(folder, { ...eager, budget: new Budget({ diskBytes: () => 0 }) })
  await write(batchOf(numbered(90, undefined)))
  await eventually(() => statSync(path).size).toBeLessThan(200_000)
  directory.close()
  expect(verifiedRows(folder)).toEqual(numbered(100, value).slice(90))
})

test('[DF62] a file without incremental vacuum shrinks once its copy fits', async () => {
  const { folder, path } = filled({ isOld: true })
  let freeBytes = 0
  const budget = new Budget({ diskBytes: () => freeBytes })
  const { write, files, errors } = start(folder, { ...eager, budget })
  await write(batchOf(numbered(90, undefined)))
  await eventually(() => budget.activities()).toMatchObject([
    { name: 'compaction', paused: { lacks: 'disk' } },
  ])
  freeBytes = 1e9
  await eventually(() => statSync(path).size).toBeLessThan(200_000)
  await write(batchOf([['z', 'later']]))
  expect(rowsOf(files.open('a'))).toEqual([...numbered(100, value).slice(90), ['z', 'later']])
  expect([errors, budget.activities()]).toEqual([[], []])
})

test('[DF62] a copy includes the changes between its steps, and a crash leaves the old file', () => {
  const { folder, path } = filled({ isOld: true })
  const { writer, write } = writerOf(path)
  expect(writer.execute({ type: 'copy', maxBytes: 500_000 })).toMatchObject({
    compacted: { isComplete: false },
  })
  write([...numbered(70, undefined), ...numbered(10, 'changed'), ['a', value]])
  writer.execute({ type: 'copy', maxBytes: 1e9 })
  write([
    ['k000099', undefined],
    ['z', value],
  ])
  const crashed = newFolder(folder)
  expect(writer.execute({ type: 'installCopy' })).toEqual({ isInstalled: true })
  expect(statSync(path).size).toBeLessThan(600_000)
  const expected = [['a', value], ...numbered(10, 'changed'), ...numbered(99, value).slice(70), ['z', value]]
  for (const one of [folder, crashed]) expect(verifiedRows(one)).toEqual(expected)
  expect(existsSync(`${path.replace(folder, crashed)}-new`)).toBe(false)
})

test('[DF25] a deletion beyond the limit bypasses the write-ahead log, and truncating removes its values', () => {
  const { path } = filled()
  const database = new Sqlite(path)
  const writer = Object.assign(new BlockWriter(database), { maxZeroedBytes: 20_000 })
  writer.write(batchOf(numbered(100, undefined)))
  expect([writer.hasUnzeroedPages, statSync(`${path}-wal`).size < 400_000]).toEqual([true, true])
  database.exec('PRAGMA incremental_vacuum').close()
  expect(readFileSync(path).includes('vvvvvvvv')).toBe(false)
})

test('[DF60] a transaction that does not fit waits with its successors, and is then written whole', () => {
  const { folder, path } = filled()
  const { writer, write } = writerOf(path)
  write(numbered(100, undefined), false)
  const full = vi.spyOn(BlockWriter.prototype, 'write').mockImplementation(() => {
    throw new Sqlite.SqliteError('full', 'SQLITE_FULL')
  })
  onTestFinished(() => full.mockRestore())
  for (const key of ['a', 'b']) expect(write([[key, key]])).toEqual({ isWaiting: true })
  expect(writer.execute({ type: 'retry' })).toEqual({ isWaiting: true })
  full.mockRestore()
  expect(writer.execute({ type: 'retry' })).not.toHaveProperty('isWaiting')
  writer.execute({ type: 'close', isLast: true })
  expect(verifiedRows(folder)).toEqual([
    ['a', 'a'],
    ['b', 'b'],
  ])
})

function failOnce(target: object, method: string): void {
  const spy = vi.spyOn(target as Record<string, () => void>, method).mockImplementationOnce(() => {
    throw new Sqlite.SqliteError('full', 'SQLITE_FULL')
  })
  onTestFinished(() => spy.mockRestore())
}

test('[DF60] a scrub that lacks space for the pages of an open transaction loses none of its batches', () => {
  const { folder, path } = filled()
  const { writer, write } = writerOf(path)
  write(numbered(100, undefined), false)
  failOnce(BlockReader.prototype, 'scrub')
  expect(writer.execute({ type: 'scrub', maxBytes: 1e6 })).toEqual({})
  expect(write([['a', 'a']])).not.toHaveProperty('error')
  writer.execute({ type: 'close', isLast: true })
  expect(verifiedRows(folder)).toEqual([['a', 'a']])
})

test('[DF60] a file whose writer has failed for lack of space is usable after a restart of its actor', () => {
  const { files } = start(filled().folder)
  const file = files.open('a')
  failOnce(BlockWriter.prototype, 'write')
  expect(() => file.writeSync(batchOf([['a', 'lost']]))).toThrow(DiskFull)
  files.reset(() => {})
  files.open('a').writeSync(batchOf([['b', 'kept']]))
  expect(rowsOf(files.open('a'))).toEqual([['b', 'kept'], ...numbered(100, value)])
})
