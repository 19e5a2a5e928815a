/** Reads and writes backups in files, buckets, pipes and devices (SPEC.md, BU4 and BU18). All I/O is asynchronous. */
import { randomBytes } from 'node:crypto'
import { constants, createReadStream } from 'node:fs'
import { type FileHandle, open, readdir, readlink, realpath, rename, rm, stat } from 'node:fs/promises'
import { hostname } from 'node:os'
import { basename, dirname, join, resolve } from 'node:path'
import { crc32 } from 'node:zlib'
import { syncHandle } from '@synod/runtime/fsync'
import { freeBuffer } from '@synod/runtime/protocol'
import { isBucket } from '../config/backup.ts'
import { abortable } from '../process/async.ts'
import { codeOf, exitCode, Failure } from '../process/failure.ts'
import { BackgroundSync } from './background-sync.ts'
import type { BlockLocations } from './block-locations.ts'
import { findWith } from './catalog.ts'
import { DiskReservation, type ReservationOptions } from './disk-space.ts'
import { type EncryptionOptions, encodeBackup, sendBackup, type Written } from './encode.ts'
import { checkSha256 } from './encryption.ts'
import { type BackupFrame, readEncodedFrames, salvageWarnings, signature } from './format.ts'
import { type GroupStates, type LoadOptions, loadGroupStates } from './group-states.ts'
import { type BackupReader, withReader } from './reader.ts'
import { readOnlyDisk } from './storage/disk.ts'
import { ignoring, isContentError, type Write } from './storage/storage.ts'
import { framesInPlace, inspectBackup } from './tail.ts'
import { uploadBackup } from './upload.ts'

export interface Backup extends GroupStates {
  readonly file: string
  /** Problems that do not prevent a restore. Callers must show them. */
  readonly warnings: readonly string[]
}

export interface ReadOptions extends LoadOptions {
  readonly identity?: string | undefined
  /** For a backup with segments: the frames that follow the selected point, which is after this many segments. */
  readonly follow?: ((reader: BackupReader, segments: number) => AsyncIterable<BackupFrame>) | undefined
}

/**
 * The state at the point that `findRestorePoint` selects from a file or folder, or at the last one in a pipe. `-` is
 * standard input. Throws `Failure` if the backup is missing, corrupt or ambiguous.
 */
export function readBackup(
  path: string,
  atMs?: number,
  timeline?: string,
  options?: ReadOptions,
): Promise<Backup> {
  return withReader(path, options?.identity, async reader => {
    const { file, frames, warnings } = await openBackup(reader, path, atMs, timeline, options)
    const copies = await loadGroupStates(frames, options)
    return { ...copies, file, warnings: warnings ?? salvageWarnings(copies.begin) }
  })
}

interface OpenedBackup {
  readonly file: string
  readonly frames: AsyncIterable<BackupFrame>
  /** Absent for a stream, which cannot be inspected in advance. */
  readonly warnings?: readonly string[]
}

/** The frames that `readBackup` reads. */
async function openBackup(
  reader: BackupReader,
  path: string,
  atMs?: number,
  timeline?: string,
  options?: ReadOptions,
): Promise<OpenedBackup> {
  if (path !== '-' && !(await isStream(path))) {
    const inode = await inodeOf(path)
    const { file, bytes, extent, warnings } = await findWith(reader, path, atMs, timeline, {
      checksFrames: true,
    })
    async function* frames(): AsyncGenerator<BackupFrame> {
      try {
        if (extent !== undefined) return yield* reader.frames(file, extent, options?.onFrame)
        // Temporary files keep no reference to the blocks.
        yield* framesOf(
          file,
          () =>
            options?.scratch
              ? framesInPlace(file, bytes)
              : createReadStream(file, { end: bytes - 1, highWaterMark: 1 << 20 }),
          options?.scratch?.deferBlocksOf(file),
        )
      } catch (error) {
        // A newer backup has replaced the file since its length was read.
        if (error instanceof Failure && inode !== (await inodeOf(path)))
          throw new Failure(`${file} changed while it was read: try again`)
        // The full check throws a more precise error.
        if (isContentError(error)) await findWith(reader, path, atMs, timeline)
        throw error
      }
    }
    async function* followed(segments: number): AsyncGenerator<BackupFrame> {
      yield* frames()
      for await (const frame of options?.follow?.(reader, segments) ?? []) {
        options?.onFrame?.(frame)
        yield frame
      }
    }
    return { file, frames: extent && options?.follow ? followed(extent.segments) : frames(), warnings }
  }
  if (atMs !== undefined || timeline !== undefined) {
    throw new Failure('--at and --timeline need a file or folder: save the stream to a file', exitCode.usage)
  }
  const file = path === '-' ? 'standard input' : path
  return {
    file,
    frames: framesOf(file, () =>
      reader.keyring.decrypt(file, path === '-' ? process.stdin : createReadStream(path)),
    ),
  }
}

async function inodeOf(path: string): Promise<number | undefined> {
  return isBucket(path) ? undefined : (await stat(path).catch(ignoring('ENOENT')))?.ino
}

/** Opens the stream on the first read, because an earlier error would have no listener. */
async function* framesOf(
  name: string,
  stream: () => AsyncIterable<Uint8Array>,
  locations?: BlockLocations,
): AsyncGenerator<BackupFrame> {
  let end = 0
  for await (const { frame, parts } of readEncodedFrames(name, stream(), true)) {
    for (const { length } of parts) end += length
    // The blocks are the last bytes of their frame.
    if (frame.type === 'blocks') locations?.add(frame.group, end - frame.blocks.length, frame.blocks.length)
    yield frame
  }
}

export async function isBackupFile(path: string): Promise<boolean> {
  if ((await stat(path).catch(ignoring('ENOENT')))?.isFile() !== true) return false
  const { buffer } = await withHandle(path, 'r', handle => handle.read(Buffer.alloc(signature.length)))
  return signature.equals(buffer) || buffer.toString().startsWith('age-encrypt')
}

/** Whether the path leads to a pipe or device. */
export async function isStream(path: string): Promise<boolean> {
  if (isBucket(path)) return false
  const found = await stat(path).catch(ignoring('ENOENT'))
  return found !== undefined && !found.isFile() && !found.isDirectory()
}

/** Throws `Failure` if the file is corrupt or its base backup is incomplete. */
async function checkBackup(file: string): Promise<void> {
  const { damage } = await inspectBackup(file)
  if (damage !== undefined) throw new Failure(`${file} ${damage.reason}`)
}

export interface WriteOptions
  extends EncryptionOptions,
    Pick<ReservationOptions, 'dataDisk' | 'estimatedBytes'> {
  /** Aborts the write and removes its temporary file, even if the source is stalled. */
  readonly signal?: AbortSignal | undefined
}

/** Writes through links, pipes and devices. A regular file is replaced only by a durable, verified backup. */
export function writeBackup(
  file: string,
  pieces: AsyncIterable<Uint8Array>,
  options: WriteOptions = {},
): Promise<Written> {
  if (isBucket(file)) return writeObject(file, pieces, options)
  let sha256: string | undefined
  const send = async (source: AsyncIterable<Uint8Array>, write: Write): Promise<Written> => {
    const written = await sendBackup(source, write, options, file)
    sha256 = written.sha256
    return written
  }
  const check = (draft: string): Promise<void> =>
    sha256 === undefined ? checkBackup(draft) : checkSha256(file, readOnlyDisk.read(draft), sha256)
  return writeOutput(file, pieces, send, { ...options, name: 'backup file', check })
}

async function writeObject(
  target: string,
  pieces: AsyncIterable<Uint8Array>,
  options: WriteOptions,
): Promise<Written> {
  const { signal } = options
  const source = pieces[Symbol.asyncIterator]()
  const next = () => abortable(() => source.next(), signal)
  try {
    const backup = await encodeBackup({ [Symbol.asyncIterator]: () => ({ next }) }, options, target)
    const url = await uploadBackup(target, backup.isEncrypted, backup.send, signal, backup.estimatedBytes)
    return { ...backup.written(), url }
  } finally {
    const closed = Promise.allSettled([source.return?.()])
    if (signal?.aborted !== true) await closed
  }
}

/** Like `writeBackup`, for frames that this process has just encoded. It frees their buffers. */
export async function writeOwnBackup(
  file: string,
  frames: AsyncIterable<Uint8Array>,
  options: WriteOptions,
): Promise<void> {
  if (options.encryption || isBucket(file) || file.endsWith('.age')) await writeBackup(file, frames, options)
  else await writeOutput(file, frames, sendFrames, { ...options, name: 'backup file', check: checkBackup })
}

/** Writes each frame while the next one is produced. */
async function sendFrames(
  frames: AsyncIterable<Uint8Array>,
  write: (bytes: Uint8Array) => Promise<void>,
): Promise<void> {
  const source = frames[Symbol.asyncIterator]()
  for (let frame = await source.next(); frame.done !== true; ) {
    const [written, next] = await Promise.allSettled([write(frame.value), source.next()])
    if (written.status === 'rejected') throw written.reason
    if (next.status === 'rejected') throw next.reason
    freeBuffer(frame.value)
    frame = next.value
  }
}

interface OutputOptions extends WriteOptions {
  /** For messages. */
  readonly name?: string
  /** Throws to keep the temporary file from replacing the target. */
  readonly check?: (draft: string) => Promise<void>
}

/** Like `writeBackup`, for any format. `send` converts the pieces to bytes. */
export async function writeOutput<Piece, Result>(
  file: string,
  pieces: AsyncIterable<Piece>,
  send: (pieces: AsyncIterable<Piece>, write: (bytes: Uint8Array) => Promise<void>) => Promise<Result>,
  options: OutputOptions = {},
): Promise<Result> {
  const { signal } = options
  const source = pieces[Symbol.asyncIterator]()
  const next = () => abortable(() => source.next(), signal)
  const fill = async (handle: FileHandle, space?: DiskReservation) => {
    const kind = await handle.stat()
    const sync =
      kind.isFile() || kind.isBlockDevice() ? new BackgroundSync(() => syncHandle(handle)) : undefined
    const written = await send({ [Symbol.asyncIterator]: () => ({ next }) }, async bytes => {
      await space?.take(bytes.length)
      // `writeFile` would split it into calls of 512 KiB.
      for (let at = 0; at < bytes.length; ) at += (await handle.write(bytes, at)).bytesWritten
      sync?.add(bytes.length)
    })
    await sync?.finish()
    return written
  }
  try {
    if (await isStream(file)) return await withHandle(file, constants.O_WRONLY, fill)
    return await replace(await linkTarget(file), fill, options)
  } catch (error) {
    // System errors name the temporary file, or no file at all.
    throw error instanceof Error && 'syscall' in error ? Object.assign(error, { path: file }) : error
  } finally {
    // A stalled source closes only after its pending read, and a broken one repeats the error thrown above.
    const closed = Promise.allSettled([source.return?.()])
    if (signal?.aborted !== true) await closed
  }
}

async function replace<Result>(
  file: string,
  fill: (handle: FileHandle, space: DiskReservation) => Promise<Result>,
  { name = 'output file', signal, check, dataDisk, estimatedBytes }: OutputOptions,
): Promise<Result> {
  const folder = dirname(file)
  const tag = `${hostTag()}-${process.pid}-${randomBytes(4).toString('hex')}`
  // Shortened, so that the tag fits within the limit for file names.
  const draft = join(folder, `${basename(file).slice(0, 64)}.${tag}.partial`)
  const space = new DiskReservation({ name, folder, dataDisk, estimatedBytes })
  try {
    await removeAbandoned(folder)
    const written = await withHandle(draft, 'wx', handle => fill(handle, space)).finally(() =>
      space.release(),
    )
    await abortable(async () => check?.(draft), signal)
    await rename(draft, file)
    // Windows cannot sync a directory.
    if (process.platform !== 'win32') await withHandle(folder, 'r', syncHandle)
    return written
  } catch (error) {
    await rm(draft, { force: true })
    throw withRemedy(error, file)
  }
}

const shortages: Readonly<Record<string, string>> = {
  ENOSPC: 'the disk is full; free some space, or choose another disk',
  EDQUOT: 'the disk quota is exceeded; free some space, or choose another disk',
  EMFILE: 'too many files are open; try again later, or raise the limit (ulimit -n)',
}

/** Keeps the `code` of the system's error, which callers may test. */
function withRemedy(error: unknown, file: string): unknown {
  const code = codeOf(error)
  if (shortages[code] === undefined) return error
  return Object.assign(new Failure(`${file} was not written (${code}): ${shortages[code]}`), {
    code,
    cause: error,
  })
}

/** Unlike `realpath`, this also follows a dangling link. The caller's `stat` has rejected loops. */
async function linkTarget(path: string): Promise<string> {
  const target = await readlink(path).catch(ignoring('ENOENT', 'EINVAL'))
  return target === undefined ? path : linkTarget(resolve(await realpath(dirname(path)), target))
}

const abandonedAfterMs = 3_600_000
const hostTag = (): string => crc32(hostname()).toString(16)

/** Removes the temporary files of killed writers. Those of other users may have to stay. */
async function removeAbandoned(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const [, host, pid] = /\.([\da-f]+)-(\d+)-[\da-f]{8}\.partial$/.exec(name) ?? []
    if (host === undefined) continue
    const found = await stat(join(folder, name)).catch(ignoring('ENOENT'))
    if (found?.isFile() !== true) continue
    if (Date.now() - found.mtimeMs > abandonedAfterMs || (host === hostTag() && hasExited(Number(pid)))) {
      await rm(join(folder, name), { force: true }).catch(ignoring('EACCES', 'EPERM'))
    }
  }
}

export function hasExited(pid: number): boolean {
  try {
    return !process.kill(pid, 0)
  } catch (error) {
    return codeOf(error) === 'ESRCH'
  }
}

async function withHandle<Result>(
  path: string,
  flags: string | number,
  use: (handle: FileHandle) => Promise<Result>,
): Promise<Result> {
  const handle = await open(path, flags, 0o600)
  try {
    return await use(handle)
  } finally {
    await handle.close()
  }
}
