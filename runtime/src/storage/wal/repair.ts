/** [ST50] Corrects a write-ahead log in place, where its checksums leave only one explanation for the damage. */
import { writeSync } from 'node:fs'
import { withDescriptor } from '../fsync.ts'
import { Frames, frameHeaderBytes, headerBytes, readHeader } from './format.ts'

const maxPageBytes = 1 << 16
const formatVersion = 3_007_000

export interface RepairedWal {
  /** Undefined if it is still invalid. */
  readonly header: Buffer | undefined
  readonly repairs: string[]
}

/** `knownHeader` is a header that the log had at some time. */
export function repairWal(path: string, knownHeader: Buffer | undefined): RepairedWal {
  return withDescriptor(path, 'r+', log => {
    const repairs: string[] = []
    const found = readHeader(log)
    const header = new Frames(found).isLog ? found : correctedHeader(log, found, knownHeader)
    if (header === undefined) return { header, repairs }
    if (header !== found) {
      writeSync(log, header, 0, headerBytes, 0)
      repairs.push(`restored the header of ${path}`)
    }
    const frames = new Frames(header)
    for (let frame = frames.peek(log); frame !== undefined; frame = frames.peek(log)) {
      const { offset } = frames
      if (frames.fit(frame) > 0) continue
      correctFrame(frames, frame)
      if (frames.fit(frame) === 0) break
      writeSync(log, frame, 0, frame.length, offset)
      repairs.push(`corrected the frame at byte ${offset} of ${path}`)
    }
    return { header, repairs }
  })
}

/** The checksum of the first frame continues that of the header, and so confirms it. */
function correctedHeader(log: number, found: Buffer, known: Buffer | undefined): Buffer | undefined {
  const flipped = Array.from({ length: 8 * headerBytes }, (_, bit) => {
    const header = Buffer.from(found)
    header[bit >> 3] = header.readUInt8(bit >> 3) ^ (1 << (bit & 7))
    return header
  })
  return [...(known ? [known] : []), ...flipped].find(header => {
    const frames = new Frames(header)
    const first = frames.isLog && header.readUInt32BE(8) <= maxPageBytes && frames.peek(log)
    return first && frames.fit(first) > 0 && header.readUInt32BE(4) === formatVersion
  })
}

/**
 * The checksum is linear: each pair of words (x, y) takes (a, b) to (a + b + x, a + 2b + x + y). So an error e leaves
 * the difference (e, e) if it is in x, and (0, e) if it is in y. Running the final difference backwards finds that pair.
 * The highest bits of a word repeat their pattern within a page, and cannot be located.
 */
function correctFrame(frames: Frames, frame: Buffer): void {
  if (!frames.hasSalts(frame)) {
    // The checksum depends on the salts in the header, so it still rejects a frame of another generation.
    frames.salts.copy(frame, 8)
    return
  }
  const [first, second] = frames.checksumOf(frame)
  let a = (frame.readUInt32BE(16) - first) | 0
  let b = (frame.readUInt32BE(20) - second) | 0
  const { isLittleEndian } = frames
  const candidates: { at: number; error: number; isLittleEndian: boolean }[] = []
  if (a === 0 || b === 0) candidates.push({ at: a === 0 ? 20 : 16, error: -(a | b), isLittleEndian: false })
  for (let at = frame.length - 8; at >= 0; at -= at === frameHeaderBytes ? frameHeaderBytes : 8) {
    if (a === b || a === 0) candidates.push({ at: a === 0 ? at + 4 : at, error: b, isLittleEndian })
    b = (b - a) | 0
    a = (a - b) | 0
  }
  const [only] = candidates
  if (only === undefined || candidates.length > 1) return
  const words = new DataView(frame.buffer, frame.byteOffset, frame.length)
  const word = words.getInt32(only.at, only.isLittleEndian)
  const changed = word ^ (word + only.error)
  if ((changed & (changed - 1)) === 0) words.setInt32(only.at, word ^ changed, only.isLittleEndian)
}
