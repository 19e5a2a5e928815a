/** Finds the restore points of a backup file, and distinguishes an interrupted append from corruption (SPEC.md, BU15). */
import { open, stat } from 'node:fs/promises'
import { crc32 } from 'node:zlib'
import { decode, encode } from '@synod/runtime/protocol'
import {
  type BackupFrame,
  type Begin,
  backupFormat,
  headerBytes,
  laterRelease,
  type Moment,
  maxFrameBytes,
  signature,
  signatureProblem,
} from './format.ts'

/** The intact part of a file. */
export interface Tail {
  readonly begin: Begin
  /** Where the base backup ends. */
  readonly backupBytes: number
  readonly last?: Moment
  /** Where the last restore point ends, or the base backup if there is none. */
  readonly bytes: number
}

export interface Damage {
  /** Completes a sentence that starts with the name of the file. */
  readonly reason: string
  /** The time of the last restore point found behind the damage, in Unix milliseconds. */
  readonly lastSeenMs?: number | undefined
}

/** `bytes` is absent unless the base backup is intact. */
export interface Inspection extends Partial<Tail> {
  readonly damage?: Damage
  /** The size of an incomplete restore point at the end of the file. */
  readonly tornBytes?: number
}

export interface InspectOptions {
  /** Stops at the first restore point after this time, in Unix milliseconds. */
  readonly untilMs?: number | undefined
  /** Skips the checksums of the data in the base backup. Restore points are always checked. */
  readonly skipBase?: boolean
}

/** Throws only I/O errors. */
export async function inspectBackup(file: string, options: InspectOptions = {}): Promise<Inspection> {
  const found = await withFile(file, source => inspect(new FrameReader(source), options))
  if (found === undefined) return { damage: { reason: 'is not a regular file' } }
  // Without the checksums, the damage may have been noticed far behind its cause.
  const isImprecise = options.skipBase === true && found.bytes === undefined
  return isImprecise ? inspectBackup(file, { ...options, skipBase: false }) : found
}

/** Random access to a file, for callers that do their own I/O. */
export interface ByteSource {
  readonly size: number
  /** The result may be a part of `spare`. */
  read(at: number, length: number, spare?: Buffer): Promise<Buffer>
}

/** Where to append. Undefined if a restore point is corrupt, so truncating to `bytes` never removes an intact one. */
export async function tailIn(source: ByteSource): Promise<Tail | undefined> {
  const { damage, tornBytes: _, ...tail } = await inspect(new FrameReader(source), { skipBase: true })
  return damage === undefined ? (tail as Tail) : undefined
}

/**
 * The first `size` bytes of a file, in pieces that end at frames. A `blocks` frame is valid only until the next piece: a
 * new buffer for each would double the CPU time, through garbage collection.
 */
export async function* framesInPlace(file: string, size: number): AsyncGenerator<Buffer> {
  const handle = await open(file)
  // The next piece is read into one buffer while the caller uses the other.
  const spares = [Buffer.alloc(2 * blockBytes), Buffer.alloc(2 * blockBytes)]
  const marker = markerOf('blocks')
  const headBytes = typeOffset + marker.length
  /** With the head of the following frame. */
  const read = (at: number, length: number, isTransient: boolean): Promise<Buffer> => {
    const spare = spares.reverse()[0] as Buffer
    const total = length + headBytes
    const into = isTransient && total <= spare.length ? spare : Buffer.alloc(total)
    const result = handle.read(into, 0, total, at).then(({ bytesRead }) => into.subarray(0, bytesRead))
    // Its error is thrown when the caller requests the piece.
    result.catch(() => {})
    return result
  }
  try {
    let length = signature.length
    let next: Promise<Buffer> | undefined = read(0, length, false)
    for (let at = 0, isBase = true; next !== undefined; ) {
      const bytes: Buffer = await next
      const [piece, head] = [bytes.subarray(0, length), bytes.subarray(length)]
      if (piece.length === 0) return
      at += piece.length
      // Restore points are small, so they are read in bulk.
      isBase &&= head.length > typeOffset && head.indexOf(markerOf('end'), typeOffset) !== typeOffset
      length = Math.min(isBase ? headerBytes + head.readUInt32LE(0) : blockBytes, size - at, maxFrameBytes)
      next = at < size ? read(at, length, isBase && marker.equals(head.subarray(typeOffset))) : undefined
      yield piece
    }
  } finally {
    // This waits for a running read.
    await handle.close()
  }
}

async function withFile<Result>(
  file: string,
  use: (source: ByteSource) => Promise<Result>,
): Promise<Result | undefined> {
  // Opening a pipe would block.
  if (!(await stat(file)).isFile()) return undefined
  const handle = await open(file)
  const read: ByteSource['read'] = async (at, length, spare) => {
    const { buffer, bytesRead } = await handle.read(spare ?? Buffer.alloc(length), 0, length, at)
    return buffer.subarray(0, bytesRead)
  }
  try {
    return await use({ size: (await handle.stat()).size, read })
  } finally {
    await handle.close()
  }
}

async function inspect(reader: FrameReader, options: InspectOptions): Promise<Inspection> {
  const { untilMs = Number.POSITIVE_INFINITY, skipBase = false } = options
  const reason = signatureProblem(await reader.read(0, 512))
  if (reason !== undefined) return { damage: { reason } }
  let found: Inspection = {}
  let at = signature.length
  for (let header = await reader.header(at); header !== undefined; header = await reader.header(at)) {
    const { type, end } = header
    const isSkipped = skipBase && found.bytes === undefined && type === undefined && reader.contains(header)
    if ((type === 'begin') !== (at === signature.length)) break
    if (!isSkipped && !(await reader.isIntact(header))) break
    if (type === 'begin') {
      const begin = await reader.decode<Begin>(header)
      if (begin.format > backupFormat) return { damage: { reason: laterRelease } }
      found = { begin }
    } else if (type === 'end') found = { ...found, backupBytes: end, bytes: end }
    else if (type === 'moment' && found.bytes !== undefined) {
      const last = await reader.decode<Moment>(header)
      if (last.atMs > untilMs) return found
      found = { ...found, last, bytes: end }
    }
    at = end
  }
  return found.bytes === reader.size ? found : { ...found, ...(await diagnose(reader, at, found.bytes)) }
}

/** Explains why there is no intact frame at `at`. */
async function diagnose(reader: FrameReader, at: number, intactBytes?: number): Promise<Inspection> {
  const lastSeenMs = await lastPointAfter(reader, at)
  if (lastSeenMs !== undefined || !(await isTorn(reader, at, intactBytes !== undefined))) {
    return { damage: { reason: `is corrupt in the frame at byte ${at}`, lastSeenMs } }
  }
  if (intactBytes !== undefined) return { tornBytes: reader.size - intactBytes }
  return { damage: { reason: `is truncated: the base backup is incomplete after byte ${at}` } }
}

/** An interrupted write leaves the start of a frame or, after a power failure, zeros. */
async function isTorn(reader: FrameReader, at: number, isAfterBase: boolean): Promise<boolean> {
  const header = await reader.header(at)
  if (header === undefined) return true
  const { type, start, end } = header
  if (start === end) {
    for await (const block of reader.blocks(at)) if (block.some(byte => byte !== 0)) return false
    return true
  }
  if (end <= reader.size || end - start > maxFrameBytes) return false
  if (type === undefined) return !isAfterBase || reader.size - start < typeBytes
  return type === 'log' || !(await hasWrongLength(reader, header))
}

/** No checksum covers the length. It is wrong if a shorter payload matches the checksum. */
async function hasWrongLength(reader: FrameReader, { start, sum }: Header): Promise<boolean> {
  const bytes = await reader.read(start, blockBytes)
  for (let at = 0, running = 0; at < bytes.length; at++) {
    running = crc32(bytes.subarray(at, at + 1), running)
    if (running === sum) return true
  }
  return false
}

/** Frame boundaries are unknown behind damage, so this searches for the first bytes of restore points. */
async function lastPointAfter(reader: FrameReader, from: number): Promise<number | undefined> {
  const marker = markerOf('moment')
  let lastMs: number | undefined
  for (let at = from + typeOffset; at < reader.size; at += blockBytes) {
    const block = await reader.read(at, blockBytes + marker.length)
    for (let hit = block.indexOf(marker); hit >= 0; hit = block.indexOf(marker, hit + 1)) {
      const header = await reader.header(at + hit - typeOffset)
      if (header && (await reader.isIntact(header))) lastMs = (await reader.decode<Moment>(header)).atMs
    }
  }
  return lastMs
}

interface Header {
  /** Undefined for the data frames of the base backup. */
  readonly type: BackupFrame['type'] | undefined
  /** The offsets of the payload. */
  readonly start: number
  readonly end: number
  readonly sum: number
}

/** The type is the first field of a payload, after one byte with the number of fields. */
function markerOf(type: BackupFrame['type']): Buffer {
  return Buffer.concat([encode('type'), encode(type)])
}
const types = (['begin', 'end', 'log', 'moment'] as const).map(type => ({ type, marker: markerOf(type) }))
const typeOffset = headerBytes + 1
const typeBytes = 1 + Math.max(...types.map(({ marker }) => marker.length))
const blockBytes = 1 << 20

/** Buffered random access to frames. Ignores what is appended after the file was opened. */
class FrameReader {
  readonly size: number
  readonly #source: ByteSource
  #block: Buffer = Buffer.alloc(0)
  #spare: Buffer | undefined
  #from = 0

  constructor(source: ByteSource) {
    this.#source = source
    this.size = source.size
  }

  /** Undefined if the file ends first. */
  async header(at: number): Promise<Header | undefined> {
    const bytes = await this.read(at, headerBytes + typeBytes)
    if (bytes.length < headerBytes) return undefined
    const type = types.find(({ marker }) => bytes.indexOf(marker, typeOffset) === typeOffset)?.type
    const start = at + headerBytes
    return { type, start, end: start + bytes.readUInt32LE(0), sum: bytes.readUInt32LE(4) }
  }

  contains({ start, end }: Header): boolean {
    return start < end && end <= this.size
  }

  async isIntact(header: Header): Promise<boolean> {
    if (!this.contains(header)) return false
    let sum = 0
    const { start, end } = header
    if (end - start <= 1 << 16) return crc32(await this.read(start, end - start)) === header.sum
    this.#spare ??= Buffer.alloc(2 * blockBytes)
    for (let at = start; at < end; at += this.#spare.length)
      sum = crc32(await this.#source.read(at, Math.min(this.#spare.length, end - at), this.#spare), sum)
    return sum === header.sum
  }

  async decode<Frame extends BackupFrame>({ start, end }: Header): Promise<Frame> {
    return decode(await this.read(start, end - start)) as Frame
  }

  async *blocks(from: number, to: number = this.size): AsyncGenerator<Buffer> {
    for (let at = from; at < to; at += blockBytes) yield await this.read(at, Math.min(blockBytes, to - at))
  }

  /** Returns fewer bytes at the end of the file. */
  async read(at: number, length: number): Promise<Buffer> {
    const end = Math.min(at + length, this.size)
    if (at < this.#from || end > this.#from + this.#block.length) {
      // After a skipped frame, only the next header may be needed.
      const aheadBytes = at > this.#from + this.#block.length + (1 << 16) ? 0 : 1 << 16
      this.#block = await this.#source.read(at, Math.min(Math.max(length, aheadBytes), this.size - at))
      this.#from = at
    }
    return this.#block.subarray(at - this.#from, end - this.#from)
  }
}
