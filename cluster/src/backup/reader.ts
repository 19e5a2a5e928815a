/** Inspects backups wherever they are, and streams those without random access: objects, age files and segments. */
import { stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { isBucket } from '../config/backup.ts'
import { Failure } from '../process/failure.ts'
import { mayBeScheduled } from '../upgrade/backup/old-headers.ts'
import { isEncrypted, Keyring, MissingKey, readHead } from './encryption.ts'
import { FileFailure } from './file-failure.ts'
import {
  type BackupFrame,
  type BackupHeader,
  type DeltaBase,
  readEncodedFrames,
  readFrames,
  type SegmentLabel,
} from './format.ts'
import {
  isDeltaName,
  listSegments,
  logSuffix,
  maxConcurrentRequests,
  readBegin,
  readHeader,
  readSegmentLabel,
  type Segment,
  segmentFile,
  segmentFrames,
} from './segments.ts'
import { Bucket } from './storage/bucket.ts'
import { readOnlyDisk } from './storage/disk.ts'
import { ignoring, isContentError, type ReadableStorage, readAll, within } from './storage/storage.ts'
import { type Inspection, type InspectOptions, inspectBackup } from './tail.ts'

/** The part of a streamed backup that leads to a restore point. */
export interface Extent {
  /** Restore points in the file itself, as in one that was uploaded from a folder. */
  readonly appendedPoints: number
  readonly segments: number
}

export interface Contents extends Pick<Inspection, 'bytes' | 'damage' | 'tornBytes'> {
  readonly begin?: BackupHeader | undefined
  readonly last?: Pick<SegmentLabel, 'atMs' | 'nextInMs'>
  /** Absent for a plain local file. */
  readonly extent?: Extent
  /** The `damage` is only the lack of a key. */
  readonly lacksKey?: boolean
}

const maxPrefetchBytes = 8 << 20
const usualMaxSegmentBytes = 1 << 20

export async function withReader<Result>(
  path: string,
  identity: string | undefined,
  use: (reader: BackupReader) => Promise<Result>,
): Promise<Result> {
  const reader = new BackupReader(isBucket(path) ? new Bucket() : readOnlyDisk, await Keyring.open(identity))
  try {
    return await use(reader)
  } finally {
    reader.storage.close()
  }
}

export class BackupReader {
  readonly storage: ReadableStorage
  readonly keyring: Keyring

  constructor(storage: ReadableStorage, keyring: Keyring) {
    this.storage = storage
    this.keyring = keyring
  }

  /** The range of restore points, from as few bytes as possible. For a streamed backup, `bytes` omits the base backup. */
  async outline(file: string): Promise<Contents> {
    if (!(await this.#isStreamed(file))) return inspectBackup(file, { skipBase: true })
    try {
      const begin = await this.#header(file)
      const { segments, hasGap } = await listSegments(this.storage, file)
      if (!hasGap && !mayHaveAppendedPoints(file, begin))
        return { begin, ...(await this.#lastPoint(segments)) }
    } catch (error) {
      // The inspection describes it.
      if (!isContentError(error)) throw error
    }
    return this.inspect(file, { skipBase: true })
  }

  /** Checks the contents. Throws only I/O errors. */
  async inspect(file: string, options: InspectOptions = {}): Promise<Contents> {
    if (!(await this.#isStreamed(file))) return inspectBackup(file, options)
    const { untilMs = Number.POSITIVE_INFINITY, skipBase = false } = options
    let found: Contents = {}
    try {
      const begin = await this.#header(file)
      found = { begin }
      if (begin.base && !skipBase) await this.#baseOf(file, begin.base)
      for await (const point of this.#points(file, skipBase && !mayHaveAppendedPoints(file, begin))) {
        if (point.last !== undefined && point.last.atMs > untilMs) break
        found = { begin, ...point }
      }
      return found
    } catch (error) {
      if (!isContentError(error)) throw error
      const reason =
        error instanceof FileFailure && error.file === file ? error.reason : `is incomplete: ${error.message}`
      const lacksKey = error instanceof MissingKey
      return { ...(lacksKey ? { begin: found.begin, lacksKey } : found), damage: { reason } }
    }
  }

  /**
   * For a delta, they include the frames of its base. `onFrame` receives only those of `file` and its segments. Throws
   * `Failure` if they are corrupt.
   */
  async *frames(
    file: string,
    extent: Extent,
    onFrame?: (frame: BackupFrame) => void,
  ): AsyncGenerator<BackupFrame> {
    let isDelta = false
    for await (const frame of this.#ownFrames(file, extent)) {
      onFrame?.(frame)
      if (frame.type === 'begin' && frame.base !== undefined) {
        const { base, ...begin } = frame
        isDelta = true
        yield begin
        yield* this.#baseFrames(file, base)
      } else if (!isDelta || frame.type !== 'end') yield frame
    }
  }

  /** The frames of the segments from `start` to before `end`, which must exist. It lists nothing. */
  async *segmentRange(file: string, start: number, end: number): AsyncGenerator<BackupFrame> {
    const segments = Array.from({ length: Math.max(0, end - start) }, (_, at) => ({
      file: segmentFile(file, start + at),
      size: usualMaxSegmentBytes,
    }))
    for await (const { frames } of this.#readSegments(segments)) yield* frames
  }

  async *#baseFrames(delta: string, base: DeltaBase): AsyncGenerator<BackupFrame> {
    const extent = { appendedPoints: 0, segments: base.segments }
    for await (const frame of this.frames(await this.#baseOf(delta, base), extent)) {
      // The header of the delta has the tokens at its fork.
      if (frame.type === 'moment') yield { type: 'moment', atMs: frame.atMs, cuts: frame.cuts }
      else if (frame.type !== 'begin') yield frame
    }
  }

  /** Returns the path of the base. Throws `Failure` if a part of it is missing. */
  async #baseOf(delta: string, { name, segments }: DeltaBase): Promise<string> {
    const file = within(dirname(delta), name)
    const { files } = await this.storage.list(dirname(delta), name)
    const exists = files.some(entry => entry.name === name)
    if (exists && (await listSegments(this.storage, file)).segments.length >= segments) return file
    throw new FileFailure(
      delta,
      `continues ${file}, ${exists ? 'which lacks some of its segments' : 'which is missing'}: recover the deleted files, or restore another backup (synod backup --list shows them)`,
    )
  }

  async *#ownFrames(file: string, extent: Extent): AsyncGenerator<BackupFrame> {
    let points = 0
    for await (const frame of readFrames(file, this.#plaintext(file), true)) {
      yield frame
      if (frame.type === 'moment') points++
      if ((frame.type === 'end' || frame.type === 'moment') && points === extent.appendedPoints) break
    }
    const { segments } = await listSegments(this.storage, file)
    if (points < extent.appendedPoints || segments.length < extent.segments)
      throw new FileFailure(file, 'changed while it was read: try again')
    for await (const { frames } of this.#readSegments(segments.slice(0, extent.segments))) yield* frames
  }

  async #isStreamed(file: string): Promise<boolean> {
    if (isBucket(file) || isDeltaName(file)) return true
    if (!(await stat(file)).isFile()) return false
    if ((await stat(file + logSuffix).catch(ignoring('ENOENT', 'ENAMETOOLONG')))?.isDirectory()) return true
    const source = this.storage.read(file)
    return isEncrypted(await readHead(source).finally(() => source.return(undefined)))
  }

  #plaintext(file: string): AsyncGenerator<Uint8Array> {
    return this.keyring.decrypt(file, this.storage.read(file))
  }

  async #header(file: string): Promise<BackupHeader> {
    return (await readHeader(this.storage, file)) ?? readBegin(file, this.#plaintext(file))
  }

  async #lastPoint(segments: readonly Segment[]): Promise<Contents> {
    for (let count = segments.length; count > 0; count--) {
      const last = await readSegmentLabel(this.storage, (segments[count - 1] as Segment).file)
      if (!last.hasPoint) continue
      const bytes = segments.slice(0, count).reduce((sum, { size }) => sum + size, 0)
      return { last, bytes, extent: { appendedPoints: 0, segments: count } }
    }
    return { bytes: 0, extent: { appendedPoints: 0, segments: 0 } }
  }

  /** The end of the base backup, and then each restore point. */
  async *#points(file: string, skipBase: boolean): AsyncGenerator<Contents> {
    const extent = { appendedPoints: 0, segments: 0 }
    let bytes = 0
    if (skipBase) yield { bytes, extent: { ...extent } }
    else {
      for await (const { frame, parts } of readEncodedFrames(file, this.#plaintext(file), true)) {
        for (const { length } of parts) bytes += length
        if (frame.type === 'end') yield { bytes, extent: { ...extent } }
        if (frame.type !== 'moment') continue
        extent.appendedPoints++
        yield { last: frame, bytes, extent: { ...extent } }
      }
    }
    const { segments, hasGap } = await listSegments(this.storage, file)
    for await (const { frames, size } of this.#readSegments(segments)) {
      bytes += size
      extent.segments++
      const last = frames.at(-1)
      if (last?.type === 'moment') yield { last, bytes, extent: { ...extent } }
    }
    if (hasGap) throw new Failure(`${segmentFile(file, segments.length)} is missing`)
  }

  /** A day has thousands of small segments, so several are requested at once. */
  async *#readSegments(
    segments: readonly Segment[],
  ): AsyncGenerator<Segment & { readonly frames: BackupFrame[] }> {
    const pending: Promise<Buffer>[] = []
    let pendingBytes = 0
    for (const [index, { file, size }] of segments.entries()) {
      for (const next of segments.slice(index + pending.length, index + maxConcurrentRequests)) {
        if (pendingBytes >= maxPrefetchBytes) break
        const reading = readAll(this.#plaintext(next.file))
        // Its error is thrown when its turn comes.
        reading.catch(() => {})
        pending.push(reading)
        pendingBytes += next.size
      }
      pendingBytes -= size
      yield { file, size, frames: await segmentFrames(file, await (pending.shift() as Promise<Buffer>)) }
    }
  }
}

/** True for a copy of a scheduled backup from a plain folder. */
function mayHaveAppendedPoints(file: string, header: BackupHeader): boolean {
  // An operator may also have joined and renamed the parts of a segmented backup.
  if (/\d{8}T\d{6}Z-[\da-f]{8}\.(synod|delta)(\.age)?$/.test(file)) return false
  return mayBeScheduled(header)
}
