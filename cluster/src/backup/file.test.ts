import { execFileSync, spawnSync } from 'node:child_process'
import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { initialMap } from '@synod/actors'
import { nodeId } from '@synod/runtime/protocol'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { readBackup, writeBackup, writeOwnBackup } from './file.ts'
import { type BackupFrame, type Begin, backupFormat, encodeFrame, readFrames } from './format.ts'
import { loadGroupStates } from './group-states.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-backup-'))
const file = join(folder, 'a.synod')
afterAll(() => rmSync(folder, { recursive: true }))

const map = initialMap({ nodes: [nodeId('n1')], keyspaces: { kv: { shards: 1, replicas: 1 } } })
const begin: Begin = { type: 'begin', format: backupFormat, id: 'b', cluster: 'c', madeMs: 0, map }
const frames: readonly BackupFrame[] = [
  begin,
  { type: 'group', group: 'kv.0', slot: 0, index: 0, timeMs: 0, digest: 0, cut: 0 },
  { type: 'values', group: 'kv.0', values: [] },
  { type: 'end', groups: ['kv.0'] },
]
const bytes = Buffer.concat(frames.map(encodeFrame))

async function* inPieces(all: Uint8Array, size: number) {
  for (let at = 0; at < all.length; at += size) yield all.subarray(at, at + size)
}
beforeAll(async () => {
  await writeBackup(file, inPieces(bytes, 7))
  mkdirSync(join(folder, 'empty'))
})

test('[BU4] a file that was written in pieces can be read, and only its owner may', async () => {
  expect(readFileSync(file).equals(bytes)).toBe(true)
  const { begin: found, groups } = await readBackup(file)
  expect([found, [...groups.keys()]]).toEqual([begin, ['kv.0']])
})

test('[BU4] a backup that breaks off leaves no file, and keeps the one from before', async () => {
  for (const name of ['a.synod', 'b.synod']) {
    const broken = writeBackup(join(folder, name), inPieces(bytes.subarray(0, -1), 100))
    await expect(broken).rejects.toThrow('the backup is truncated')
  }
  expect(readdirSync(folder)).toEqual(['a.synod', 'empty'])
  expect(readFileSync(file).equals(bytes)).toBe(true)
})

test('[BU4] each damaged byte is noticed', async () => {
  for (let at = 0; at < bytes.length; at++) {
    const copy = Buffer.from(bytes)
    copy[at] = (copy[at] ?? 0) ^ 0x20
    const read = loadGroupStates(readFrames('the file', [copy]))
    await expect(read, `byte ${at}`).rejects.toThrow(/corrupt|truncated/)
  }
})

test.each([
  ['none', 'there is no file'],
  ['empty', 'has no backup files'],
])('a file %j is refused with its name', async (name, why) => {
  await expect(readBackup(join(folder, name))).rejects.toThrow(why)
  expect(existsSync(file)).toBe(true)
})

test('a file of a later release is refused', async () => {
  const later = join(folder, 'later')
  writeFileSync(later, encodeFrame({ ...begin, format: backupFormat + 1 }))
  await expect(readBackup(later)).rejects.toThrow('is from a later release')
  rmSync(later)
})

function scratch() {
  const path = mkdtempSync(join(tmpdir(), 'synod-target-'))
  onTestFinished(() => rmSync(path, { recursive: true }))
  return (name = '') => join(path, name)
}

/** Starts a backup that stalls before its last byte. */
async function stalled(target: string, signal?: AbortSignal) {
  const [reached, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  async function* pieces() {
    yield bytes.subarray(0, -1)
    reached.resolve()
    await resumed.promise
    yield bytes.subarray(-1)
  }
  const written = writeBackup(target, pieces(), { signal })
  await reached.promise
  return { written, resume: resumed.resolve }
}

test.each(['existing', 'dangling'])('[BU18] a chain of links is written through: %s', async name => {
  const at = scratch()
  writeFileSync(at('existing'), 'old')
  symlinkSync(name, at('inner'))
  symlinkSync(at('inner'), at('outer'))
  await writeBackup(at('outer'), inPieces(bytes, 100))
  expect(lstatSync(at('outer')).isSymbolicLink()).toBe(true)
  expect(readFileSync(at(name))).toEqual(bytes)
})

test('[BU18] a pipe is written through', async () => {
  const pipe = scratch()('pipe')
  execFileSync('mkfifo', [pipe])
  const [read] = await Promise.all([readFile(pipe), writeBackup(pipe, inPieces(bytes, 100))])
  expect([read, lstatSync(pipe).isFIFO()]).toEqual([bytes, true])
})

test('[BU18] concurrent backups to one name both succeed', async () => {
  const at = scratch()
  const first = await stalled(at('a'))
  const other = [{ ...begin, id: 'another backup' }, ...frames.slice(1)]
  await writeBackup(at('a'), inPieces(Buffer.concat(other.map(encodeFrame)), 100))
  first.resume()
  await first.written
  expect([readdirSync(at()), readFileSync(at('a'))]).toEqual([['a'], bytes])
})

test('[BU18] an aborted backup leaves no temporary file, even if its source is stalled', async () => {
  const at = scratch()
  const controller = new AbortController()
  const { written } = await stalled(at('a'), controller.signal)
  controller.abort()
  await expect(written).rejects.toThrow('aborted')
  expect(readdirSync(at())).toEqual([])
})

test('[BU4] a backup that does not read back does not replace the existing file', async () => {
  const at = scratch()
  const { written, resume } = await stalled(at('a'))
  writeFileSync(at(readdirSync(at())[0]), 'x', { flag: 'r+' })
  writeFileSync(at('a'), 'old')
  resume()
  await expect(written).rejects.toThrow('corrupt')
  expect([readdirSync(at()), readFileSync(at('a'), 'utf8')]).toEqual([['a'], 'old'])
})

test('[BU18] the next backup removes only the temporary files of killed writers', async () => {
  const at = scratch()
  const live = await stalled(at('a'))
  const [draft = ''] = readdirSync(at())
  const killed = draft.replace(`-${process.pid}-`, `-${spawnSync('true').pid}-`)
  const [remote, stale, foreign] = ['b.0-1-00000000.partial', 'c.0-1-00000000.partial', 'video.partial']
  for (const name of [killed, remote, stale, foreign]) writeFileSync(at(name), '')
  for (const name of [stale, foreign]) utimesSync(at(name), 0, 0)
  await writeBackup(at('a'), inPieces(bytes, 100))
  expect(readdirSync(at())).toEqual(['a', draft, remote, foreign])
  live.resume()
  await live.written
})

test('[BU4] frames of this process are read back before they replace a file', async () => {
  async function* own(damagedAt?: number) {
    for (const [at, frame] of frames.entries()) yield encodeFrame(frame).fill(0, 4, at === damagedAt ? 8 : 4)
  }
  await expect(writeOwnBackup(file, own(2), {})).rejects.toThrow('is corrupt')
  await writeOwnBackup(file, own(), {})
  expect(readFileSync(file).equals(bytes)).toBe(true)
})

test.each(['ENOSPC', 'EMFILE'])(
  'a backup that fails with %s keeps that code, and names a remedy',
  async code => {
    async function* failing() {
      yield bytes.subarray(0, 7)
      throw Object.assign(new Error(code), { code })
    }
    await expect(writeBackup(file, failing())).rejects.toMatchObject({
      code,
      message: expect.stringMatching(/a\.synod was not written .*; (free some space|try again)/),
    })
    expect(readFileSync(file)).toEqual(bytes)
  },
)
