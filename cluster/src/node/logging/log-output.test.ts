import { execFileSync, spawnSync } from 'node:child_process'
import {
  closeSync,
  constants,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { logTo } from './log.ts'
import { LogOutput, maxLogBytes } from './log-output.ts'

let folder = ''
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-log-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

const linesOf = (file: string) => readFileSync(file, 'utf8').trimEnd().split('\n')

/** A disk with a limited number of free bytes, which can change. */
function smallDisk() {
  const disk = { room: Number.POSITIVE_INFINITY }
  const write = (descriptor: number, bytes: Uint8Array, from: number) => {
    if (disk.room <= 0) throw Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' })
    const written = writeSync(descriptor, bytes, from, Math.min(bytes.length - from, disk.room))
    disk.room -= written
    return written
  }
  return { disk, write: write as typeof writeSync }
}

test('[ND1] lost lines are counted, and reported once when there is room again', () => {
  const file = join(folder, 'node.log')
  const { disk, write } = smallDisk()
  const output = new LogOutput(file, write)
  const log = logTo(output, { node: 'n1' })
  log('info', 'before')
  disk.room = 10
  for (let times = 0; times < 3; times++) log('error', 'nobody will know')
  expect(output.lost).toBe(3)
  disk.room = Number.POSITIVE_INFINITY
  log('info', 'after')
  log('info', 'later')
  const [before, torn = '', ...rest] = linesOf(file)
  expect(JSON.parse(before ?? '')).toMatchObject({ msg: 'before' })
  // A truncated line spoils no other line.
  expect(torn).toHaveLength(10)
  expect(rest.map(line => JSON.parse(line))).toMatchObject([
    { msg: 'after' },
    { level: 40, node: 'n1', lines: 3, why: 'Error: ENOSPC: no space left on device' },
    { msg: 'later' },
  ])
  expect(output.lost).toBe(3)
})

test('[ND1] a log file that cannot be opened does not keep a node from starting', () => {
  const said: string[] = []
  const write = (_: number, bytes: Uint8Array) => said.push(String(bytes)) && bytes.length
  const log = logTo(new LogOutput(folder, write as typeof writeSync), {})
  log('info', 'on standard output')
  expect(said.map(line => JSON.parse(line))).toMatchObject([
    { msg: 'on standard output' },
    { why: expect.stringContaining('EISDIR') },
  ])
})

test('[ND2] a log file has a size limit, and a second file keeps older lines', () => {
  const file = join(folder, 'node.log')
  const output = new LogOutput(file)
  const line = (name: string) => `${name.padEnd(maxLogBytes / 4 - 1)}\n`
  for (const name of ['a', 'b', 'c', 'd']) output.write(line(name))
  expect(statSync(file).size).toBe(maxLogBytes)
  output.write(line('e'))
  const names = (of: string) => linesOf(of).map(one => one.trim())
  expect([names(`${file}.1`), names(file)]).toEqual([['a', 'b', 'c', 'd'], ['e']])
  // The next process continues where this one ended.
  const next = new LogOutput(file)
  for (const name of ['f', 'g', 'h', 'i']) next.write(line(name))
  expect([names(`${file}.1`), names(file)]).toEqual([['e', 'f', 'g', 'h'], ['i']])
})

test('[ND2] the limit holds even if there is no room for the older lines', () => {
  const file = join(folder, 'node.log')
  mkdirSync(`${file}.1`)
  const output = new LogOutput(file)
  const log = logTo(output, {})
  output.write(`${' '.repeat(maxLogBytes - 1)}\n`)
  log('info', 'after')
  expect(linesOf(file).map(line => JSON.parse(line))).toMatchObject([
    { msg: 'after' },
    { lines: 0, why: expect.stringContaining('EISDIR') },
  ])
})

test('[ND3] a reader that has stopped reading does not stop the node', () => {
  const pipe = join(folder, 'pipe')
  execFileSync('mkfifo', [pipe])
  const reader = openSync(pipe, constants.O_RDWR | constants.O_NONBLOCK)
  const writer = openSync(pipe, 'w')
  expect(() => {
    for (;;) writeSync(reader, Buffer.alloc(4096))
  }).toThrow('EAGAIN')
  const child = spawnSync(process.execPath, [join(import.meta.dirname, 'log-output.fixture.ts')], {
    stdio: ['ignore', writer, 'pipe'],
    timeout: 60_000,
  })
  for (const descriptor of [reader, writer]) closeSync(descriptor)
  expect(String(child.stderr)).toBe('1 lost')
})
