import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { openDeferredFile, openStateFile } from './sqlite/standalone.ts'
import { batchOf, newFolder, numbered, type Row, rowsOf, textOf } from './sqlite.fixture.ts'
import { StateCorrupt } from './state-files.ts'

const value = 'v'.repeat(500)
const rows = numbered(6_000, value)

function streamOf(contents: readonly Row[]): Buffer {
  const file = openStateFile(join(newFolder(), 'a.db'), 'scratch')
  onTestFinished(() => file.close())
  file.writeSync(batchOf(contents))
  return Buffer.from(file.stream().read(0, 1 << 30).data)
}

function imported(bytes: Buffer) {
  const source = {
    name: 'the source',
    readBytes: 0,
    read(offset: number, length: number): Buffer {
      source.readBytes += length
      return bytes.subarray(offset, offset + length)
    },
  }
  const file = openDeferredFile(join(newFolder(), 'b.db'), source)
  onTestFinished(() => file.close())
  for (let at = 0; at < bytes.length; at += 100_001)
    file.writeSync({ ...batchOf([]), blocks: bytes.subarray(at, at + 100_001) })
  return { file, source }
}

test.each([false, true])('[DF12] reads load only the blocks that they need (reverse: %s)', reverse => {
  const bytes = streamOf(rows)
  const { file, source } = imported(bytes)
  expect(source.readBytes).toBe(0)
  expect(textOf(file.get('k003000'))).toBe(value)
  expect(source.readBytes).toBeLessThan(bytes.length / 4)
  expect(rowsOf(file, reverse)).toEqual(reverse ? rows.toReversed() : rows)
  expect(source.readBytes).toBe(bytes.length)
})

test('[DF12] writes merge with blocks that were not loaded', () => {
  const { file } = imported(streamOf(rows))
  // The last block can only merge with its predecessor, and the first only with its successor.
  for (const [key] of [...rows.slice(4_000).reverse(), ...rows.slice(0, 1_500)])
    file.writeSync(batchOf([[key, undefined]], false))
  file.writeSync(batchOf([]))
  file.verify()
  expect(rowsOf(file)).toEqual(rows.slice(1_500, 4_000))
})

test('[DF12] all blocks are checked during the import, and again when they are loaded', () => {
  const bytes = streamOf(rows)
  expect(() => imported(Buffer.from(bytes).fill(1, 2e6, 2e6 + 1))).toThrow(StateCorrupt)
  expect(() => imported(bytes.subarray(0, -1)).file.get('k000000')).toThrow(StateCorrupt)
  const { file } = imported(bytes)
  streamOf(numbered(6_000, 'w'.repeat(500))).copy(bytes)
  expect(() => file.get('k003000')).toThrow('the source changed while it was read')
})
