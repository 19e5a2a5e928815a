/** The two ways to store restore points: at the end of a backup file (SPEC.md, BU10), or in segments (BU81). */
import { randomBytes } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { DataDisk } from './disk-space.ts'
import { encrypt } from './encryption.ts'
import { RangeEnded } from './follow.ts'
import { encodeFrame, type Moment, type Positions, type SegmentLabel } from './format.ts'
import { ConcurrentWrite, type IsolatedFs } from './scheduled/isolated-fs.ts'
import {
  layoutOf,
  listSegments,
  readHeader,
  readSegmentLabel,
  removeBackup,
  segmentFile,
} from './segments.ts'
import { Disk } from './storage/disk.ts'
import { type BackupStorage, ignoring, isContentError, readAll } from './storage/storage.ts'
import { tailIn } from './tail.ts'

/** A place in the log of a backup. */
export interface LogCursor {
  readonly file: string
  /** The size of the base backup. 0 in a spool, which receives the log while no backup can be continued. */
  readonly backupBytes: number
  readonly logBytes: number
  readonly segments: number
}

export interface LogEnd {
  readonly cursor: LogCursor
  readonly layout: string
  /** The time of the last restore point. */
  readonly atMs: number
  readonly cuts: Positions
  /** Call it before appending. Removes what an interrupted append has left. */
  trim?(): Promise<void>
}

/** The log after an append: a new restore point, or only its positions and the time of the previous point. */
type LogState = Moment | Pick<Moment, 'atMs' | 'cuts'>

/** A write throws `ConcurrentWrite` unless its cursor is the end of the log, and returns the new end. */
export interface ArchiveLog {
  /** Whether written parts never change, so that they can be copied while the log grows. */
  readonly isImmutable: boolean
  /** Replaces the previous spool. */
  createSpool(): Promise<LogCursor>
  removeSpool(): Promise<void>
  /** For a backup that has no log yet. */
  start(file: string): Promise<LogCursor>
  /** Undefined if the backup cannot be continued. */
  findEnd(file: string): Promise<LogEnd | undefined>
  /** Adds `log` frames, and then `state` if it is a restore point. */
  append(end: LogCursor, frames: Uint8Array, state: LogState, nextInMs?: number): Promise<LogCursor>
  /** Appends a part of another log. */
  copy(end: LogCursor, from: LogCursor, to: LogCursor): Promise<LogCursor>
}

function emptyLog(file: string, backupBytes: number): LogCursor {
  return { file, backupBytes, logBytes: 0, segments: 0 }
}

function pointFrames(state: LogState): Uint8Array[] {
  return 'type' in state ? [encodeFrame(state)] : []
}

function offsetOf({ backupBytes, logBytes }: LogCursor): number {
  return backupBytes + logBytes
}

export class AppendedLog implements ArchiveLog {
  readonly isImmutable = false
  readonly #fs: IsolatedFs
  readonly #disk: Disk
  readonly #spool: string

  constructor(fs: IsolatedFs, spool: string, dataDisk?: DataDisk) {
    this.#fs = fs
    this.#disk = new Disk(fs, dataDisk)
    this.#spool = spool
  }

  async createSpool(): Promise<LogCursor> {
    await this.#fs.call('create', this.#spool)
    return emptyLog(this.#spool, 0)
  }

  removeSpool(): Promise<void> {
    return this.#disk.remove(this.#spool)
  }

  async start(file: string): Promise<LogCursor> {
    return emptyLog(file, await this.#fs.call('size', file))
  }

  async findEnd(file: string): Promise<LogEnd | undefined> {
    const size = await this.#fs.call('size', file)
    const tail = await tailIn({ size, read: (at, length) => this.#fs.call('read', file, at, length) })
    if (tail?.last === undefined) return undefined
    const { begin, last, backupBytes, bytes } = tail
    return {
      cursor: { ...emptyLog(file, backupBytes), logBytes: bytes - backupBytes },
      layout: layoutOf(begin.map, begin.level),
      atMs: last.atMs,
      cuts: last.cuts,
      ...(size > bytes && { trim: () => this.#fs.call('truncate', file, bytes) }),
    }
  }

  append(end: LogCursor, frames: Uint8Array, state: LogState): Promise<LogCursor> {
    // The log must be durable before the restore point that refers to it.
    return this.#appendEach(end, [frames, ...pointFrames(state)])
  }

  async copy(end: LogCursor, from: LogCursor, to: LogCursor): Promise<LogCursor> {
    const next = await this.#appendEach(end, this.#fs.blocks(from.file, offsetOf(from), offsetOf(to)))
    if (next.logBytes - end.logBytes !== to.logBytes - from.logBytes)
      throw new RangeEnded(`${from.file} was truncated`)
    return next
  }

  async #appendEach(end: LogCursor, blocks: AsyncIterable<Uint8Array> | Uint8Array[]): Promise<LogCursor> {
    let size = offsetOf(end)
    for await (const block of blocks) size = await this.#disk.append(end.file, size, block)
    return { ...end, logBytes: size - end.backupBytes }
  }
}

export interface SegmentedLogOptions {
  readonly storage: BackupStorage
  readonly recipients: readonly string[] | undefined
  /** The path of a spool with this unique tag. */
  spoolOf(tag: string): string
  /** The size of a base backup. */
  sizeOf(file: string): number | undefined
}

export class SegmentedLog implements ArchiveLog {
  readonly isImmutable = true
  readonly #options: SegmentedLogOptions
  #spool: string | undefined

  constructor(options: SegmentedLogOptions) {
    this.#options = options
  }

  async createSpool(): Promise<LogCursor> {
    await this.removeSpool()
    // A delayed request must not add a segment of the previous spool to this one.
    this.#spool = this.#options.spoolOf(randomBytes(6).toString('hex'))
    await this.#options.storage.create(this.#spool, Buffer.alloc(0))
    return emptyLog(this.#spool, 0)
  }

  async removeSpool(): Promise<void> {
    if (this.#spool === undefined) return
    // Restore points continue without the permission to delete. Scans report the file that stays.
    await removeBackup(this.#options.storage, this.#spool).catch(ignoring('AccessDenied'))
    this.#spool = undefined
  }

  async start(file: string): Promise<LogCursor> {
    const size = this.#options.sizeOf(file)
    if (size === undefined) throw new RangeEnded(`${file} is missing`)
    return emptyLog(file, size)
  }

  async findEnd(file: string): Promise<LogEnd | undefined> {
    const { storage, recipients } = this.#options
    try {
      const header = await readHeader(storage, file)
      // [BU93] One identity must be able to read a backup with all its restore points.
      if (header === undefined || !isDeepStrictEqual(header.recipients, recipients)) return undefined
      const { segments, hasGap } = await listSegments(storage, file)
      const last = segments.at(-1)
      if (last === undefined || hasGap) return undefined
      const { atMs, cuts } = await readSegmentLabel(storage, last.file)
      const logBytes = segments.reduce((sum, { size }) => sum + size, 0)
      const cursor = { ...(await this.start(file)), logBytes, segments: segments.length }
      return { cursor, layout: header.layout, atMs, cuts }
    } catch (error) {
      return isContentError(error) ? undefined : ignoring('ENOENT')(error)
    }
  }

  async append(end: LogCursor, frames: Uint8Array, state: LogState, nextInMs?: number): Promise<LogCursor> {
    const { storage, recipients } = this.#options
    // [BU92] The label is public, so it omits the tokens of a restore point.
    const label: SegmentLabel = {
      type: 'segment',
      hasPoint: 'type' in state,
      atMs: state.atMs,
      cuts: state.cuts,
      ...(nextInMs !== undefined && { nextInMs }),
    }
    // [BU25] Other nodes remove a spool that has stopped changing.
    if (end.file === this.#spool && label.hasPoint) await storage.touch(end.file)
    const plaintext = Buffer.concat([encodeFrame(label), frames, ...pointFrames(state)])
    return this.#add(end, recipients ? await readAll(encrypt([plaintext], recipients, label)) : plaintext)
  }

  async copy(end: LogCursor, from: LogCursor, to: LogCursor): Promise<LogCursor> {
    let next = end
    for (let index = from.segments; index < to.segments; index++)
      next = await this.#add(next, await readAll(this.#options.storage.read(segmentFile(from.file, index))))
    return next
  }

  async #add(end: LogCursor, bytes: Uint8Array): Promise<LogCursor> {
    if (!(await this.#options.storage.create(segmentFile(end.file, end.segments), bytes)))
      throw new ConcurrentWrite(`another process has written to ${end.file}`)
    return { ...end, logBytes: end.logBytes + bytes.length, segments: end.segments + 1 }
  }
}
