import { readFileSync, writeFileSync } from 'node:fs'
import Sqlite from 'better-sqlite3'
import { expect, test } from 'vitest'
import { scanStateFile } from './sqlite/damage-scan.ts'
import { pageBytes } from './sqlite/schema.ts'
import {
  batchOf,
  dropChecksumTable,
  newFolder,
  numbered,
  pathIn,
  type Row,
  start,
  textOf,
} from './sqlite.fixture.ts'

const rowsWith = (version: string): Row[] => [
  ...numbered(30, version.repeat(100), 'd'),
  ['dlarge', version.repeat(2_000)],
  ...numbered(40, 'index entry'.repeat(10), 'l'),
  ['m', version],
]
const rows = rowsWith('new')

/** Returns the image of the closed file. */
function write(folder: string, hasChecksums: boolean, changes: readonly Row[]): Buffer {
  const { files, directory, path } = start(folder)
  ;(files.names().length > 0 ? files.open('a') : files.create('a')).writeSync(batchOf(changes))
  directory.close()
  if (!hasChecksums) dropChecksumTable(path)
  return readFileSync(path)
}

function scanned(folder: string, image?: Buffer) {
  if (image) writeFileSync(pathIn(folder), image)
  const scan = scanStateFile(pathIn(folder))
  let report = scan.step()
  while (report === undefined) report = scan.step()
  const found: Row[] = []
  for (let from: string | undefined = ''; from !== undefined; ) {
    const { keys, values, next } = scan.read(from, 10_000)
    found.push(...keys.map((key, at): Row => [key, textOf(values[at])]))
    from = next
  }
  scan.close()
  const { lost } = report
  const expected = rows.filter(([key]) => !lost.some(({ from, to = '~' }) => from <= key && key < to))
  return { ...report, isExact: found.join() === expected.join() }
}

const complete = { lost: [], isVerified: true, isExact: true }
const pagesOf = (image: Buffer) => Array.from({ length: image.length / pageBytes }, (_, at) => at * pageBytes)

test('[DF51] one flipped bit loses nothing, wherever it is', () => {
  const folder = newFolder()
  const image = write(folder, true, rows)
  for (const page of pagesOf(image)) {
    const cell = image.readUInt16BE(page + 8) % pageBytes
    const places = [0, 3, 4, 8, 9, 2_000, 4_095, ...Array.from({ length: 9 }, (_, at) => cell + at)]
    for (const at of places.map(place => page + (place % pageBytes))) {
      const damaged = Buffer.from(image)
      damaged.writeUInt8(image.readUInt8(at) ^ (1 << ((at % 251) % 8)), at)
      expect(scanned(folder, damaged), `byte ${at}`).toEqual(complete)
    }
  }
})

test.each([false, true])(
  '[DF50] after a zeroed page or a truncation, a key is intact or reported, checksum table: %s',
  hasChecksums => {
    const folder = newFolder()
    const image = write(folder, hasChecksums, rows)
    for (const page of pagesOf(image)) {
      const { lost, isExact, isVerified } = scanned(
        folder,
        Buffer.from(image).fill(0, page, page + pageBytes),
      )
      const hasEntries = /new|index entry/.test(image.toString('latin1', page, page + pageBytes))
      expect([isExact, isVerified || !hasChecksums, hasEntries || lost.length === 0]).toEqual([
        true,
        true,
        true,
      ])
      expect(scanned(folder, image.subarray(0, page + 100)).isExact).toBe(true)
    }
  },
)

test.each([false, true])(
  '[DF52] a stale block never counts as verified, also with other damage, checksum table: %s',
  hasChecksums => {
    const folder = newFolder()
    const old = write(folder, hasChecksums, rowsWith('old'))
    const image = write(folder, hasChecksums, rows)
    const page = old.indexOf('d000003old') & -pageBytes
    old.copy(image, page, page, page + pageBytes)
    expect(scanned(folder, image)).toMatchObject({ isVerified: hasChecksums, isExact: hasChecksums })
    for (const other of pagesOf(old)) {
      for (const bytes of [0, old.subarray(other, other + pageBytes)]) {
        const { isVerified, isExact } = scanned(
          folder,
          Buffer.from(image).fill(bytes, other, other + pageBytes),
        )
        expect(isExact || !isVerified).toBe(true)
      }
    }
  },
)

test('[DF52] old blocks on free pages are ignored', () => {
  const folder = newFolder()
  write(folder, false, rowsWith('old'))
  new Sqlite(pathIn(folder)).exec(`VACUUM INTO '${folder}/old'`).close()
  write(folder, false, rows)
  new Sqlite(pathIn(folder))
    .exec(`ATTACH '${folder}/old' AS old; CREATE TABLE gone (id INTEGER PRIMARY KEY, low, data)`)
    .exec('INSERT INTO gone SELECT * FROM old.blocks; DROP TABLE gone')
    .close()
  expect(readFileSync(pathIn(folder)).includes('oldold')).toBe(true)
  expect(scanned(folder)).toEqual(complete)
})

test('[DF53] a scan includes the commits in the write-ahead log', () => {
  const folder = newFolder()
  write(folder, true, rowsWith('old'))
  start(folder).files.open('a').writeSync(batchOf(rows))
  expect(scanned(newFolder(folder))).toEqual(complete)
})

test('[DF54] damage to entries with one first character spares the others', () => {
  const folder = newFolder()
  const image = write(folder, false, rows).toString('latin1').replaceAll('index entry', 'overwritten')
  expect(scanned(folder, Buffer.from(image, 'latin1'))).toEqual({
    ...complete,
    lost: [{ from: 'l', to: 'm' }],
  })
})

test('[DF54] the checksum table gains the blocks of a file that had none', () => {
  const folder = newFolder()
  write(folder, false, rows)
  const image = write(folder, true, rows.slice(-1))
  const page = image.indexOf('l000003index') & -pageBytes
  expect(scanned(folder, image.fill(0, page, page + pageBytes))).toMatchObject({ isVerified: true })
})

test('[DF55] a free list that names a live page is found before the page is overwritten', () => {
  const folder = newFolder()
  write(folder, true, rows)
  new Sqlite(pathIn(folder)).exec('CREATE TABLE gone AS SELECT zeroblob(20000); DROP TABLE gone').close()
  expect(start(newFolder(folder)).files.open('a').get('m')).toBeDefined()
  const image = readFileSync(pathIn(folder))
  const live = Math.ceil(image.indexOf('d000003new') / pageBytes)
  image.writeUInt32BE(live, (image.readUInt32BE(32) - 1) * pageBytes + 8)
  expect(scanned(folder, image)).toEqual(complete)
  expect(() => start(folder).files.open('a')).toThrow('its free list is invalid')
})
