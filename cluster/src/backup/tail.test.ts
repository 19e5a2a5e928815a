/** Bit flips and truncations of a file with restore points. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { catalogOf } from './catalog.ts'
import { readBackup } from './file.ts'
import { type BackupFrame, backupFormat, encodeFrame } from './format.ts'
import { tailIn } from './tail.ts'
import { parseTimestamp } from './time-format.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-tail-'))
const file = join(folder, 'new.synod')
afterAll(() => rmSync(folder, { recursive: true }))

const encoded = (...frames: BackupFrame[]) => Buffer.concat(frames.map(encodeFrame))
const map = { epoch: 1, keyspaces: {}, groups: {} }
const base = (madeMs: number) =>
  encoded(
    { type: 'begin', format: backupFormat, id: 'b', cluster: 'c', madeMs, map },
    { type: 'keys', keyspace: 'k', entries: [] },
    { type: 'end', groups: [] },
  )
const point = (atMs: number) =>
  encoded(
    { type: 'log', group: 'g', slot: 1, packed: Buffer.from('log') },
    { type: 'moment', atMs, cuts: {} },
  )
const bytes = Buffer.concat([base(2_000), point(3_000), point(4_000)])
const lastPointAt = bytes.length - point(4_000).length
writeFileSync(join(folder, 'old.synod'), base(1_000))

function flipped(bit: number): Buffer {
  const copy = Buffer.from(bytes)
  copy.writeUInt8(copy.readUInt8(bit >> 3) ^ (1 << (bit % 8)), bit >> 3)
  return copy
}
const tail = (all: Buffer) =>
  tailIn({ size: all.length, read: async (at, length) => all.subarray(at, at + length) })

test('[BU15] no bit flip in a restore point passes for an interrupted append, even next to one', async () => {
  for (let bit = base(2_000).length * 8; bit < bytes.length * 8; bit++) {
    for (const torn of [0, 20]) {
      const damaged = Buffer.concat([flipped(bit), point(5_000).subarray(0, torn)])
      expect(await tail(damaged), `bit ${bit}`).toBeUndefined()
    }
  }
})

test('[BU15, BU16] a flip in any frame is reported, and the suggested --at restores an intact point', async () => {
  // BIT_STEP=1 tries every bit.
  for (let bit = 0; bit < bytes.length * 8; bit += Number(process.env.BIT_STEP ?? 29)) {
    writeFileSync(file, flipped(bit))
    await expect(readBackup(file), `bit ${bit}`).rejects.toThrow(file)
    expect((await catalogOf(file)).errors).toEqual([expect.stringContaining(file)])
    const message = await readBackup(folder).then(() => 'restored', String)
    const atMs = parseTimestamp(/add --at '(.*)'/.exec(message)?.[1] ?? '', 0)
    const intactParts = [0, base(2_000).length, lastPointAt].filter(end => end * 8 <= bit)
    expect(atMs, `bit ${bit}: ${message}`).toBe(intactParts.length * 1_000)
    expect((await readBackup(folder, atMs)).begin.madeMs).toBe(atMs)
  }
})

test('[BU15] a truncated or zero-filled tail is named, and the last complete point is used', async () => {
  const cuts = Array.from({ length: point(4_000).length - 1 }, (_, at) => bytes.subarray(0, -1 - at))
  for (const cut of [...cuts, Buffer.from(bytes).fill(0, lastPointAt)]) {
    writeFileSync(file, cut)
    const warnings = [expect.stringContaining('new.synod is truncated')]
    expect(await readBackup(folder)).toMatchObject({ begin: { madeMs: 3_000 }, warnings })
    expect(await catalogOf(file)).toMatchObject({ errors: [], warnings })
    expect(await tail(cut)).toMatchObject({ bytes: lastPointAt })
  }
})

test('[BU15] a pipe is read to its last restore point, and must be complete', async () => {
  const through = async (name: string, content: Buffer) => {
    const pipe = join(folder, name)
    execFileSync('mkfifo', [pipe])
    return (await Promise.all([readBackup(pipe), writeFile(pipe, content)]))[0]
  }
  expect((await through('complete', bytes)).begin.madeMs).toBe(4_000)
  await expect(through('short', bytes.subarray(0, lastPointAt + 3))).rejects.toThrow('is truncated')
})
