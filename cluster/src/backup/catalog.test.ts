import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { findRestorePoint, type RestoreRange, rangesIn } from './catalog.ts'
import { type Begin, backupFormat, encodeFrame } from './format.ts'
import { hasFulfilled, readPrefix } from './head/earlier-restores.ts'

const minuteMs = 60_000
const map = { epoch: 1, keyspaces: {}, groups: {} }
const nine = Date.parse('2026-12-24T09:00:00Z')

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-ranges-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

/** A backup of this minute after nine, with moments at others. */
function write(name: string, made: number, moments: readonly number[], about: Partial<Begin> = {}): string {
  const madeMs = nine + made * minuteMs
  const file = join(folder, name)
  const frames = [
    encodeFrame({ type: 'begin', format: backupFormat, id: name, cluster: 'shop', madeMs, map, ...about }),
    // Large parts are skipped.
    encodeFrame({ type: 'entries', group: 'kv.0', entries: Buffer.alloc(200_000) }),
    encodeFrame({ type: 'end', groups: [] }),
    ...moments.map(minute => encodeFrame({ type: 'moment', atMs: nine + minute * minuteMs, cuts: {} })),
  ]
  writeFileSync(file, Buffer.concat(frames))
  return file
}
const at = (minute: number) => findRestorePoint(folder, nine + minute * minuteMs)

test('[BU9] a folder gives the last moment that is not later, from the newest file that has it', async () => {
  const first = write('a.synod', 0, [1, 2, 3, 4, 5])
  const second = write('b.synod', 4, [5, 7])
  write('by-hand.synod', 6, [])
  const minutes = ({ fromMs, toMs }: RestoreRange) =>
    `${(fromMs - nine) / minuteMs} to ${(toMs - nine) / minuteMs}`
  expect((await rangesIn(folder)).map(minutes)).toEqual(['0 to 5', '4 to 7', '6 to 6'])
  expect(await at(3.5)).toMatchObject({ file: first, atMs: nine + 3 * minuteMs })
  expect(await at(4.5)).toMatchObject({ file: second, atMs: nine + 4 * minuteMs })
  expect(await at(6.5)).toMatchObject({ file: second, atMs: nine + 5 * minuteMs })
  expect(await findRestorePoint(folder)).toMatchObject({ file: second, atMs: nine + 7 * minuteMs })
  await expect(at(8)).rejects.toThrow(/has no restore point at 2026-12-24 .*:08:00 .*\nCluster shop/)
  await expect(findRestorePoint(first, nine + 6 * minuteMs)).rejects.toThrow('has no restore point')
})

test('[BU9] of several clusters, only one may have the moment', async () => {
  const shop = write('a.synod', 0, [1, 5])
  write('b.synod', 3, [4], { cluster: 'bank' })
  expect(await at(2)).toMatchObject({ file: shop, atMs: nine + minuteMs })
  await expect(at(3.5)).rejects.toThrow(/--timeline.*Cluster shop.*Cluster bank/s)
  await expect(findRestorePoint(folder)).rejects.toThrow('--timeline')
  expect(await findRestorePoint(folder, undefined, 'shop')).toMatchObject({ file: shop })
})

const timeline = { id: '3fa9c001', name: 'drill', forkedAtMs: nine + minuteMs }

function corrupt(file: string, offset: number): void {
  const bytes = readFileSync(file)
  bytes.set([(bytes.at(offset) ?? 0) ^ 1], (bytes.length + offset) % bytes.length)
  writeFileSync(file, bytes)
}

test.each([5, 9])(
  '[BU17] neither a fork nor its parent, which ends at minute %i, wins by default',
  async end => {
    const parent = write('a.synod', 0, [1, end])
    const fork = write('b.synod', 6, [7], { timeline })
    await expect(findRestorePoint(folder)).rejects.toThrow(
      /--timeline.*original.*drill \(ID 3fa9c001\), restored from/s,
    )
    for (const [selector, file] of Object.entries({ original: parent, drill: fork, '3fa9': fork })) {
      expect(await findRestorePoint(folder, undefined, selector)).toMatchObject({ file })
    }
    expect(await at(2)).toMatchObject({
      file: parent,
      warnings: [expect.stringContaining('timeline original')],
    })
    await expect(findRestorePoint(folder, undefined, 'other')).rejects.toThrow('has no timeline other')
  },
)

test.each([20, 100_000, -1])(
  '[BU17] a drill does not win because its parent is corrupt at byte %i',
  async offset => {
    corrupt(write('shop-20261224T090000Z.synod', 0, [1, 5]), offset)
    write('b.synod', 6, [7], { timeline })
    await expect(findRestorePoint(folder)).rejects.toThrow(/--timeline|is corrupt/)
  },
)

test('[BU17] clusters with one name differ by ID, but getting an ID starts no timeline', async () => {
  write('a.synod', 0, [1])
  const file = write('b.synod', 2, [3], { map: { ...map, id: 'aaaa1' } })
  expect(await findRestorePoint(folder)).toMatchObject({ file })
  write('c.synod', 4, [5], { clusterId: 'bbbb2' })
  await expect(findRestorePoint(folder)).rejects.toThrow('--timeline')
  expect(await findRestorePoint(folder, undefined, 'aaaa')).toMatchObject({ file })
})

test.each<[string, (file: string, bytes: Buffer) => void]>([
  ['is empty', file => writeFileSync(file, '')],
  ['is truncated', (file, bytes) => writeFileSync(file, bytes.subarray(0, 1_000))],
  ['is corrupt', (file, bytes) => writeFileSync(file, bytes.fill(1, 5_000, 5_001))],
  ['is compressed with gzip', (file, bytes) => writeFileSync(`${file}.gz`, gzipSync(bytes))],
  ['was re-encoded as text', (file, bytes) => writeFileSync(file, bytes.toString(), 'utf16le')],
  ['was re-encoded as text', (file, bytes) => writeFileSync(file, bytes.toString())],
  ['has converted line endings', (file, bytes) => writeFileSync(file, `${bytes}`.replaceAll('\n', '\r\n'))],
  ['cannot be read', file => symlinkSync('missing', file)],
])('[BU16] a file that %s prevents a default restore while it is the newest', async (reason, mangle) => {
  const older = write('shop-20261224T090000Z.synod', 0, [1, 5])
  const file = write('shop-20261224T090400Z.synod', 4, [5, 7])
  const bytes = readFileSync(file)
  rmSync(file)
  mangle(file, bytes)
  await expect(findRestorePoint(folder)).rejects.toThrow(new RegExp(`${reason}.*add --at '.*:05:00`, 's'))
  expect(await at(5)).toMatchObject({ file: older, warnings: [expect.stringContaining(reason)] })
  const newer = write('shop-20261224T090800Z.synod', 8, [9])
  expect(await findRestorePoint(folder)).toMatchObject({ file: newer })
})

test('[BU16] a manual backup does not hide the corrupt end of a scheduled one', async () => {
  corrupt(write('a.synod', 0, [1, 7]), -1)
  write('manual.synod', 6, [])
  await expect(findRestorePoint(folder)).rejects.toThrow('a.synod is corrupt')
})

test('[BU19] the stamp in a file name selects its base backup, unless an older file covers that time', async () => {
  const file = write('shop-20261224T090200Z.synod', 3, [4])
  expect(await at(2)).toMatchObject({
    file,
    atMs: nine + 3 * minuteMs,
    warnings: [expect.stringContaining('is later')],
  })
  await expect(at(2.5)).rejects.toThrow('has no restore point')
  const older = write('older.synod', 0, [1, 3])
  expect(await at(2)).toMatchObject({ file: older, warnings: [] })
})

const writeTimeline = (id: string, parent: string, forked: number, last: number, origin = 'a') =>
  write(`${id}.synod`, last, [], { timeline: { id, parent, origin, forkedAtMs: nine + forked * minuteMs } })

test.each([
  ['a child of that point', 'a', 5, 9, true, true],
  ['a child of another point', 'a', 4, 9, true, false],
  ['a child that forked before the last point, without a time', 'a', 4, 9, false, true],
  ['a child of a later backup than the named one', 'a', 7, 9, false, false],
  ['a drill that ended earlier, without a time', 'a', 2, 3, false, false],
  ['a later timeline whose parent was deleted', 'deleted', 7, 9, true, true],
  ['an earlier timeline whose parent was deleted', 'deleted', 2, 3, true, false],
])('[HD19] a request for minute 5, given %s', async (_, parent, forked, last, hasTime, isFulfilled) => {
  const path = write('a.synod', 0, [4, 5], { clusterId: 'a' })
  writeTimeline('b', parent, forked, last)
  writeTimeline('foreign', 'deleted', 7, 9, 'bank')
  const entries = await readPrefix(folder, undefined)
  expect(await hasFulfilled(entries, { path, atMs: hasTime ? nine + 5 * minuteMs : undefined })).toBe(
    isFulfilled,
  )
})
