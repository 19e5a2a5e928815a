import { readFileSync, renameSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import Sqlite from 'better-sqlite3'
import { expect, test } from 'vitest'
import { seededRandom } from '../../simulation/random.ts'
import {
  batchOf,
  dropChecksumTable,
  newFolder,
  numbered,
  type Row,
  rowsOf,
  start,
  textOf,
} from '../sqlite.fixture.ts'
import { bytesOf } from '../state-files.contract.ts'
import { StateCorrupt, type StateReader } from '../state-files.ts'
import { pageBytes } from './schema.ts'
import { openStateFile } from './standalone.ts'
import { writeMarker } from './sync-marker.ts'

const flipsPerPage = Number(process.env.SYNOD_PROPERTY_RUNS ?? 100) / 50
const random = seededRandom(process.env.SYNOD_TEST_SEED ?? 1)
const below = (limit: number) => Math.floor(random.next() * limit)
const [older, newer] = [numbered(100, 'old'.repeat(150)), numbered(100, 'new'.repeat(150))]

/** Returns whether `work` found corruption. */
function detects(work: () => void): boolean {
  try {
    work()
    return false
  } catch (error) {
    if (error instanceof StateCorrupt) return true
    throw error
  }
}

/** Each read on its own must be right or throw. */
function checkReads(file: StateReader, rows: Row[]): boolean {
  const present = rows.filter(([, value]) => value !== undefined)
  const same = (found: unknown, wanted: unknown) => {
    if (String(found) !== String(wanted)) expect(found).toEqual(wanted)
  }
  return [
    ...rows.map(([key, value]) => detects(() => same(textOf(file.get(key)), value))),
    detects(() => same(rowsOf(file), present)),
    detects(() => same(rowsOf(file, true), present.toReversed())),
  ].includes(true)
}

test('[DF20, DF24] damage to any page never yields a wrong or missing row, also after further writes', () => {
  const { files, directory, path, folder } = start()
  // Long keys give the index two levels. The second commit leaves overflow pages and free pages.
  const first = numbered(60, 'old'.repeat(250), 'k'.repeat(300))
  const rows = first.map(
    ([key], at): Row => [key, at % 20 < 7 ? undefined : `${at} `.repeat(at === 9 ? 8_500 : 250)],
  )
  const changed = rows.map(([key, value], at): Row => [key, at % 20 === 3 ? 'new'.repeat(900) : value])
  const created = files.create('a')
  for (const each of [first, rows]) created.writeSync(batchOf(each))
  directory.close()
  const intact = readFileSync(path)
  const check = (expected: Row[]) => {
    const file = openStateFile(path, 'read')
    try {
      if (checkReads(file, expected)) throw new StateCorrupt()
    } finally {
      file.close()
    }
  }
  let detected = 0
  const tryImage = (image: Buffer) => {
    for (const suffix of ['-wal', '-shm', '-sync']) rmSync(path + suffix, { force: true })
    writeFileSync(path, image)
    if (detects(() => check(rows))) detected += 1
    const node = start(folder)
    const isRejected = detects(() =>
      node.files.open('a').writeSync(batchOf(changed.filter((_, at) => at % 20 === 3))),
    )
    node.directory.close()
    if (!isRejected) detects(() => check(changed))
  }
  const pages = intact.length / pageBytes
  for (let offset = 0; offset < intact.length; offset += pageBytes) {
    for (let flip = 0; flip < flipsPerPage; flip++) {
      // Half of the flips hit the page's header and cell pointers.
      const at = offset + below(flip % 2 ? pageBytes : offset === 0 ? 116 : 24)
      tryImage(Buffer.from(intact).fill(intact.readUInt8(at) ^ (1 << below(8)), at, at + 1))
    }
    const otherPage = intact.subarray(below(pages) * pageBytes)
    tryImage(Buffer.from(intact).fill(below(2) ? otherPage : 0, offset, offset + pageBytes))
  }
  for (const length of [0, 50, pageBytes, intact.length / 2]) tryImage(intact.subarray(0, length))
  expect(detected).toBeGreaterThan(pages)
})

/** A closed file with `newer`, except for one page. */
function withLostWrite() {
  const folder = newFolder()
  const [before, after] = [older, newer].map(rows => {
    const { files, directory, path } = start(folder)
    const file = rows === older ? files.create('a') : files.open('a')
    file.writeSync(batchOf(rows))
    directory.close()
    // Without the table, only the digest reveals the stale block.
    dropChecksumTable(path)
    return readFileSync(path)
  }) as [Buffer, Buffer]
  const node = start(folder, { scrubStepMs: 1, scrubStepBytes: 8_000 })
  writeFileSync(node.path, Buffer.concat([after.subarray(0, -pageBytes), before.subarray(-pageBytes)]))
  return node
}

test.for([false, true])(
  '[DF21] the scrub finds a stale block (overwritten since: %s)',
  async isOverwritten => {
    const { files, failed } = withLostWrite()
    const file = files.open('a')
    if (isOverwritten) file.writeSync(batchOf(numbered(100, 'x')))
    expect((await failed).message).toContain('its blocks belong to different commits')
    expect(() => files.open('a')).toThrow(StateCorrupt)
    expect(rowsOf(files.create('a'))).toEqual([])
  },
)

test('[DF10] a stream with a stale block never ends', async () => {
  const { directory, folder, path } = withLostWrite()
  directory.close()
  const standalone = openStateFile(path, 'read')
  expect(() => standalone.stream().read(0, 1 << 20)).toThrow('different commits')
  standalone.close()
  const { files, failed } = start(folder)
  const stream = files.open('a').stream()
  const ended = bytesOf(files, 'a', stream, 9_000)
  expect(await Promise.race([ended, failed])).toBeInstanceOf(StateCorrupt)
})

test('[DF32] no read returns a stale row after the loss of any one page write', () => {
  const folder = newFolder()
  const changed = older.map(
    ([key], at): Row => [key, at % 30 < 9 ? undefined : 'new'.repeat(at % 7 ? 150 : 900)],
  )
  // The first commit has no checksum table.
  const versions = [older, newer, changed]
  const images = versions.map(rows => {
    const { files, directory, path } = start(folder)
    const file = rows === older ? files.create('a') : files.open('a')
    file.writeSync(batchOf(rows))
    directory.close()
    if (rows === older) dropChecksumTable(path)
    return readFileSync(path)
  })
  expect(images.map(image => image.includes('checksums'))).toEqual([false, true, true])
  for (const version of [1, 2]) {
    const [before, after] = images.slice(version - 1) as [Buffer, Buffer]
    let detected = 0
    for (let offset = 0; offset < Math.min(before.length, after.length); offset += pageBytes) {
      const { files, directory, path } = start(folder)
      writeFileSync(path, Buffer.from(after).fill(before.subarray(offset), offset, offset + pageBytes))
      detects(() => (detected += Number(checkReads(files.open('a'), versions[version] as Row[]))))
      directory.close()
    }
    expect(detected).toBeGreaterThan(5)
  }
})

test('[DF32] an open file checks reads as soon as it has gained the checksum table', async () => {
  const first = start()
  first.files.create('a').writeSync(batchOf(older))
  first.directory.close()
  dropChecksumTable(first.path)
  const { files, path, write } = start(first.folder, { walCheckpointBytes: 1 })
  const file = files.open('a')
  const other = new Sqlite(path)
  const stale = other.prepare('SELECT data, id FROM blocks ORDER BY low DESC').get()
  await write(batchOf(newer))
  other.prepare('UPDATE blocks SET data = :data WHERE id = :id').run(stale)
  other.close()
  expect(() => rowsOf(file)).toThrow('different commits')
})

test('[DF21] a file with a stale block stays rejected after a restart, until an intact one replaces it', async () => {
  const { files, failed, directory, folder, path } = withLostWrite()
  files.open('a')
  await failed
  directory.close()
  for (const _ of [1, 2]) expect(() => start(folder).files.open('a')).toThrow('different commits')
  const intact = start()
  intact.files.create('a').writeSync(batchOf(newer))
  intact.directory.close()
  writeFileSync(path, readFileSync(intact.path))
  expect(rowsOf(start(folder).files.open('a'))).toEqual(newer)
})

test.for(['older', 'newer'])('[DF23] the open rejects a file that is %s than its write-ahead log', age => {
  const { files, folder } = start(undefined, { walCheckpointBytes: 30_000 })
  const file = files.create('a')
  const [first, second] = [older, newer].map(rows => {
    file.writeSync(batchOf(rows))
    file.writeSync(batchOf(numbered(1, 'wal'.repeat(150))))
    return start(newFolder(folder))
  }) as [ReturnType<typeof start>, ReturnType<typeof start>]
  const [source, mixed] = age === 'older' ? [first, second] : [second, first]
  writeFileSync(mixed.path, readFileSync(source.path))
  for (const _ of [1, 2]) expect(() => mixed.files.open('a')).toThrow('different commits')
  expect(rowsOf(source.files.open('a'))).toHaveLength(100)
})

test('[DF23] the open checks all blocks if the write-ahead log was lost during its copy', () => {
  const { files, path } = withLostWrite()
  writeMarker(path, { commits: 2, isComplete: false })
  expect(() => files.open('a')).toThrow('different commits')
})

test('[DF22] the open after a crash reads no blocks', () => {
  const { directory, folder } = withLostWrite()
  directory.close()
  const file = start(folder, { walCheckpointBytes: 30_000 }).files.open('a')
  for (const rows of [older.slice(0, 80), newer.slice(0, 1)]) {
    file.writeSync(batchOf(rows))
    expect(() => start(newFolder(folder)).files.open('a')).not.toThrow()
  }
})

test('[DF22] a commit into a deleted write-ahead log fails, and earlier commits survive a crash', () => {
  const { files, folder, path } = start()
  const file = files.create('a')
  file.writeSync(batchOf(older))
  rmSync(`${path}-wal`)
  expect(() => file.writeSync(batchOf([]))).toThrow('was deleted while in use')
  expect(rowsOf(start(newFolder(folder)).files.open('a'))).toEqual(older)
})

test('[DF22] a commit into a file that has disappeared fails, and the file can be put back', async () => {
  const { files, directory, folder, path, write } = start()
  files.create('a')
  await write(batchOf(older))
  renameSync(path, `${folder}/moved`)
  await expect(write(batchOf(older))).rejects.toThrow(StateCorrupt)
  directory.close()
  renameSync(`${folder}/moved`, path)
  expect(rowsOf(start(folder).files.open('a'))).toEqual(older)
})

test('[DF23] the start of a write-ahead log is not replayed over newer pages', () => {
  const { files, directory, folder, path } = start()
  files.create('a').writeSync(batchOf(older))
  directory.close()
  const file = start(folder, { walCheckpointBytes: 30_000 }).files.open('a')
  file.writeSync(batchOf(newer.slice(0, 1)))
  const { size } = statSync(`${path}-wal`)
  file.writeSync(batchOf(newer))
  const crashed = start(newFolder(folder))
  truncateSync(`${crashed.path}-wal`, size)
  expect(() => crashed.files.open('a')).toThrow('its last commits are missing')
})

test('[DF23] damage before acknowledged commits in the write-ahead log is corruption, at every open', () => {
  const { files, folder } = start()
  const file = files.create('a')
  for (const rows of [older, newer, older]) file.writeSync(batchOf(rows))
  const crashed = start(newFolder(folder))
  writeFileSync(`${crashed.path}-wal`, readFileSync(`${crashed.path}-wal`).fill(7, 1_000, 1_010))
  for (const _ of [1, 2]) expect(() => crashed.files.open('a')).toThrow('its write-ahead log is damaged')
  expect(rowsOf(crashed.files.create('a'))).toEqual([])
})
