/**
 * When a node starts again, the detail still ends with the last moment of its previous life. It is copied before it is
 * lost, because nobody could ask for it when the process died (RC11).
 */
import { BlockWriter } from './format/block-writer.ts'
import { header } from './format/layout.ts'
import { RawBlock } from './format/raw-block.ts'
import { BlockReader } from './format/reader.ts'
import type { RingFile } from './ring-file.ts'

const lastMs = 1_000

/** Returns whether a block was added to `kept`. A damaged recording must not keep the node from its start. */
export function keepLastMoment(detail: RingFile, kept: RingFile): boolean {
  try {
    return copyLastMoment(detail, kept)
  } catch {
    return false
  }
}

function copyLastMoment(detail: RingFile, kept: RingFile): boolean {
  const bytes = detail.read(detail.next - 1)
  if (bytes === undefined) return false
  const block = new RawBlock(bytes)
  let endMs = block.beganMs
  const always = Number.POSITIVE_INFINITY
  block.each(-always, always, record => {
    endMs = block.timeOf(record)
  })
  const { about } = new BlockReader(bytes)
  const wallMs = new DataView(bytes.buffer, bytes.byteOffset).getFloat64(header.wallMs * 4, true)
  const target = new BlockWriter({
    words: kept.blockBytes / 4,
    first: kept.next,
    clock: { monotonicMs: () => block.beganMs, wallMs: () => wallMs },
    sink: kept,
    about: () => about,
  })
  block.each(endMs - lastMs, always, record => {
    if (target.sequence === kept.next) block.copy(record, target)
  })
  target.flush()
  return true
}
