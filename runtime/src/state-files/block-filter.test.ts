import { expect, test } from 'vitest'
import { encodeBlock, InvalidData, maxKey, mergeEntries, noBytes } from './block.ts'
import { BlockFilter, type EntryEdits } from './block-filter.ts'
import { blockRecord, parseBlocks, streamStart } from './block-stream.ts'

const large = 'x'.repeat(20_000)
type Blocks = [low: string, entries: Record<string, string>][]

function streamOf(blocks: Blocks, digestError = 0): Buffer {
  let digest = digestError
  const records = blocks.flatMap(([low, rows], at) => {
    const next = blocks[at + 1]
    const changes = Object.entries(rows).map(([key, value]) => ({
      key: Buffer.from(key),
      value: Buffer.from(value),
    }))
    const high = next ? Buffer.from(next[0]) : maxKey
    const data = Buffer.from(
      encodeBlock({ low: Buffer.from(low), high, entries: mergeEntries(noBytes, changes) }),
    )
    digest = (digest + data.readUInt32LE(0)) >>> 0
    return blockRecord(data, next ? undefined : digest)
  })
  return Buffer.concat(records)
}

const input: Blocks = [
  ['', { da: '1' }],
  ['db erased', { dc: '2', dd: 'secret' }],
  ['de erased', {}],
  ['df', { df: large }],
  ['df\0', {}],
  ['dg', { dg: large }],
  ['dg\0', {}],
  ['l', { 'l1:erased': '' }],
  ['l1:f', { 'l1:f': '', 'l2:a': '' }],
  ['l2:erased', {}],
]
const edits: EntryEdits = { dd: () => Buffer.from('redacted'), 'l1:': () => undefined }

test.each([7, 50, 1 << 20])('[BU43] fences derive from the remaining keys, in pieces of %i bytes', size => {
  const [stream, filter] = [streamOf(input), new BlockFilter(edits)]
  const output: Buffer[] = []
  for (let at = 0; at < stream.length; at += size) {
    output.push(filter.push(stream.subarray(at, at + size)))
    // The caller may free each piece.
    stream.subarray(at, at + size).fill(0)
  }
  const expected = streamOf([
    ['', {}],
    ['d', { da: '1' }],
    ['dc', { dc: '2', dd: 'redacted' }],
    ...input.slice(3, 7),
    ['l', { 'l2:a': '' }],
  ])
  expect(Buffer.concat(output).toString('latin1')).toBe(expected.toString('latin1'))
  expect(filter.isComplete).toBe(true)
})

test('[BU43] a stream with a stale block gets no new digest', () => {
  const [stream, filter] = [streamOf(input, 1), new BlockFilter(edits)]
  expect(parseBlocks(streamStart, filter.push(stream.subarray(0, -1)), () => {}).isComplete).toBe(false)
  expect(() => filter.push(stream.subarray(-1))).toThrow(InvalidData)
})
