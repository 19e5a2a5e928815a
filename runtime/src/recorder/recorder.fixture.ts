/** A recorder whose blocks stay in memory, for tests. */
import { type BlockSink, BlockWriter } from './format/block-writer.ts'
import { maxRecordWords } from './format/layout.ts'
import { BlockReader } from './format/reader.ts'
import type { RecordingEntry } from './format/records.ts'
import { Recorder } from './recorder.ts'
import type { MessageSubjects } from './subjects.ts'

export class MemorySink implements BlockSink {
  readonly blocks = new Map<number, Uint8Array>()
  writes = 0
  readonly #bytes: number

  constructor(bytes: number) {
    this.#bytes = bytes
  }

  write(sequence: number, offset: number, bytes: Uint8Array): void {
    this.writes++
    const block = this.blocks.get(sequence) ?? new Uint8Array(this.#bytes)
    block.set(bytes, offset)
    this.blocks.set(sequence, block)
  }

  entries(): RecordingEntry[] {
    return [...this.blocks.values()].flatMap(block => [...new BlockReader(block).entries()])
  }
}

export const smallBlock = maxRecordWords * 2

export function recorded(subjects: MessageSubjects = {}, words = smallBlock) {
  const sink = new MemorySink(words * 4)
  const time = { ms: 1_000 }
  const clock = { monotonicMs: () => time.ms, wallMs: () => 5_000_000 + time.ms }
  const about = () => ({ node: 'n1', process: 'p' })
  const block = new BlockWriter({ words, first: 1, clock, sink, about })
  return { recorder: new Recorder(block, subjects, clock.monotonicMs), sink, time }
}
