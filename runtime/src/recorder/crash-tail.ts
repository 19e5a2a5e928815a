/** At startup, archives the last records of the previous process, which could not do so when it crashed. */
import { BlockWriter } from './format/block-writer.ts'
import { header } from './format/layout.ts'
import { RawBlock } from './format/raw-block.ts'
import { BlockReader } from './format/reader.ts'
import type { RingFile } from './ring-file.ts'

const tailMs = 1_000

/** Returns whether a block was added. A corrupt recording must not prevent the start. */
export function archiveCrashTail(detail: RingFile, archive: RingFile): boolean {
  try {
    return copyTail(detail, archive)
  } catch {
    return false
  }
}

function copyTail(detail: RingFile, archive: RingFile): boolean {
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
    words: archive.blockBytes / 4,
    first: archive.next,
    clock: { monotonicMs: () => block.beganMs, wallMs: () => wallMs },
    sink: archive,
    about: () => about,
  })
  block.each(endMs - tailMs, always, record => {
    if (target.sequence === archive.next) block.copy(record, target)
  })
  target.flush()
  return true
}
