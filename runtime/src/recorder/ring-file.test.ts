import { mkdtempSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import fc from 'fast-check'
import { expect, onTestFinished, test } from 'vitest'
import type { Address } from '../address.ts'
import { excerpt } from './excerpt.ts'
import { BlockWriter } from './format/block-writer.ts'
import { maxRecordWords } from './format/layout.ts'
import { BlockReader, RecordingError } from './format/reader.ts'
import { recorded } from './recorder.fixture.ts'
import { Recorder } from './recorder.ts'
import { readRecording } from './recordings.ts'
import { RingFile } from './ring-file.ts'

const a = 'n1/type/a' as Address
const blockBytes = maxRecordWords * 4 * 4

function temporary(): string {
  const folder = mkdtempSync(join(tmpdir(), 'recording-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return join(folder, 'detail.rec')
}

function open(path: string) {
  const file = new RingFile(path, blockBytes, 3)
  const clock = { monotonicMs: () => performance.now(), wallMs: () => Date.now() }
  const about = () => ({ node: 'n1', process: `from ${file.next}` })
  const block = new BlockWriter({ words: blockBytes / 4, first: file.next, clock, sink: file, about })
  const recorder = new Recorder(block, {}, clock.monotonicMs)
  const record = (type: string) => {
    recorder.began(a, 'type', { kind: 'message', message: { type } }, undefined)
    recorder.ended(false, false)
    recorder.flush()
  }
  return { file, record }
}

function types(file: RingFile): string[] {
  return file.sequences().flatMap(sequence => {
    const bytes = file.read(sequence)
    const entries = bytes === undefined ? [] : [...new BlockReader(bytes).entries()]
    return entries.flatMap(entry => (entry.kind === 'handled' ? [entry.type] : []))
  })
}

test('a file keeps its size and its newest blocks, across lives of the process', () => {
  const path = temporary()
  const numbers = Array.from({ length: 3_000 }, (_, number) => `message ${number}`)
  const first = open(path)
  for (const name of numbers.slice(0, 1_500)) first.record(name)
  first.file.close()
  const second = open(path)
  for (const name of numbers.slice(1_500)) second.record(name)
  const kept = types(second.file)
  expect(kept.length).toBeGreaterThan(500)
  expect(kept).toEqual(numbers.slice(-kept.length))
  expect(statSync(path).size).toBeLessThanOrEqual(3 * blockBytes)
  second.file.close()
})

test('a reader that tells how far it is gets only the rest, and reads it all', () => {
  const { file, record } = open(temporary())
  const seen: string[] = []
  let sent = 0
  let last: BlockReader | undefined
  const ask = () => {
    for (const bytes of excerpt(file, 0, Date.now(), last?.end)) {
      last = new BlockReader(bytes, last)
      sent += bytes.length
      for (const entry of last.entries()) if (entry.kind === 'handled') seen.push(entry.type)
    }
  }
  const names = Array.from({ length: 900 }, (_, number) => `message ${number % 90}`)
  for (const name of names) {
    record(name)
    ask()
  }
  expect(seen).toEqual(names)
  expect([...excerpt(file, 0, Date.now(), last?.end)]).toEqual([])
  const all = [...excerpt(file, 0, Date.now())].reduce((sum, { length }) => sum + length, 0)
  expect(sent).toBeLessThan(2 * all)
  file.close()
})

test('a position of another file leaves out nothing', () => {
  const { file, record } = open(temporary())
  record('first')
  expect([...excerpt(file, 0, Date.now(), { sequence: 9, words: 50 })]).toHaveLength(1)
  expect([...excerpt(file, 0, Date.now(), { sequence: 1, words: 5_000, beganAt: -1 })]).toHaveLength(1)
  file.close()
})

test('a file that cannot be written only counts what is lost', () => {
  const { file, record } = open(temporary())
  file.close()
  record('lost')
  expect(file.lostBytes).toBeGreaterThan(0)
})

test('a cut file is read up to its end', () => {
  const path = temporary()
  const { file, record } = open(path)
  for (let number = 0; number < 50; number++) record(`message ${number}`)
  truncateSync(path, 1_000)
  expect(types(file).length).toBeLessThan(50)
  file.close()
})

test('long texts are cut, and the record stays readable', () => {
  const { recorder, sink } = recorded()
  const long = '€'.repeat(5_000)
  recorder.began(a, 'type', { kind: 'message', from: long as Address, message: { type: long } }, undefined)
  recorder.note(a, 'long', { long })
  recorder.flush()
  expect(sink.entries()).toMatchObject([
    { type: '€'.repeat(66) },
    { attributes: { cut: expect.any(String) } },
  ])
})

test('whatever the bytes hold, the reader ends', () => {
  const { recorder, sink } = recorded()
  for (let number = 0; number < 20; number++) recorder.note(a, `name ${number}`, { number })
  recorder.flush()
  const [block = new Uint8Array()] = sink.blocks.values()
  const change = fc.array(fc.tuple(fc.nat(1_000), fc.nat(255)), { maxLength: 20 })
  fc.assert(
    fc.property(change, fc.nat(2_000), (changes, length) => {
      const bytes = block.slice(0, length)
      for (const [at, value] of changes) bytes[at] = value
      try {
        for (const entry of new BlockReader(bytes).entries()) expect(entry.node).toBeTypeOf('string')
      } catch (error) {
        expect(error).toBeInstanceOf(RecordingError)
      }
    }),
    { numRuns: 2_000, examples: [[[[326, 1]], 328]] },
  )
})

test.each(['tape', 'detail'] as const)('reading a missing %s recording creates nothing', name => {
  const folder = dirname(temporary())
  for (const path of [folder, join(folder, 'deleted')]) {
    expect([...readRecording(path, name, 0, Date.now())]).toEqual([])
    expect(readdirSync(folder)).toEqual([])
  }
})
