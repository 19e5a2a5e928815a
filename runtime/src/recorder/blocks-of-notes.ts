/** Makes a recording out of notes that no node recorded, such as what its log holds. */
import type { Json } from '../actor.ts'
import { BlockWriter } from './format/block-writer.ts'
import { writeNote } from './note.ts'
import { SavedBlocks } from './saved-blocks.ts'

export interface NoteAt {
  /** Unix milliseconds. */
  readonly atMs: number
  readonly actor: string
  readonly name: string
  readonly attributes: Readonly<Record<string, Json>>
}

const blockWords = 1 << 16
const maxBytes = 64 << 20
/** A block counts microseconds in 32 bits. */
const longestMs = 30 * 60_000

/** `notes`: in the order of time. Beyond 64 MiB, the oldest are left out. */
export function blocksOfNotes(notes: readonly NoteAt[], process: string): readonly Uint8Array[] {
  const saved = new SavedBlocks(blockWords * 4, maxBytes)
  const begin = (atMs: number) =>
    new BlockWriter({
      words: blockWords,
      first: 1,
      clock: { monotonicMs: () => atMs, wallMs: () => atMs },
      sink: saved.sink(process),
      about: () => ({ node: '', process }),
    })
  let block: BlockWriter | undefined
  for (const { atMs, actor, name, attributes } of notes) {
    if (block === undefined || atMs - block.beganMs > longestMs) block = begin(atMs)
    writeNote(block, 0, atMs, actor, name, attributes)
    block.flush()
  }
  return saved.all()
}
