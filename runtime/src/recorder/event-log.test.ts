import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { EventLog } from './event-log.ts'
import { readBlocks } from './format/reader.ts'
import { readRecording } from './recordings.ts'

function names(blocks: Iterable<Uint8Array>): string[] {
  const all = Buffer.concat([...blocks])
  return [...readBlocks(all)].flatMap(block =>
    [...block.entries()].flatMap(entry => (entry.kind === 'note' ? [`${entry.process} ${entry.name}`] : [])),
  )
}

test('a note after hours of silence has its own time', () => {
  const folder = mkdtempSync(join(tmpdir(), 'tape-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const tape = new EventLog(join(folder, 'tape.rec'), 'launcher', () => ({ node: '', process: 'first' }))
  const beganMs = Date.now()
  tape.note('n1', 'ready', {})
  vi.advanceTimersByTime(5 * 3_600_000)
  tape.note('n1', 'ended', {})
  const read = [...readBlocks(Buffer.concat([...tape.read(0, Date.now() + 1)]))]
  const hours = read.flatMap(block =>
    [...block.entries()].flatMap(entry =>
      entry.kind === 'note' ? [Math.round((entry.atMs - beganMs) / 3_600_000)] : [],
    ),
  )
  expect(hours).toEqual([0, 5])
  tape.close()
})

test('notes of several lives follow each other, also for a reader of the file', () => {
  const folder = mkdtempSync(join(tmpdir(), 'tape-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 'tape.rec')
  for (const process of ['first', 'second']) {
    const tape = new EventLog(path, 'node', () => ({ node: 'n1', process }))
    for (const name of ['a', 'b']) tape.note('n1', name, {})
    expect(names(tape.read(0, Date.now() + 1))).toContain(`${process} b`)
    tape.close()
  }
  const all = ['first a', 'first b', 'second a', 'second b']
  expect(names(readRecording(folder, 'tape', 0, Date.now() + 1))).toEqual(all)
  expect(names(readRecording(folder, 'tape', 0, 1))).toEqual([])
})
