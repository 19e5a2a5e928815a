/** The interface of the places that hold backups: folders and buckets. Files are named by their full path or URL. */
import { join } from 'node:path'
import { isBucket } from '../../config/backup.ts'
import { codeOf, Failure } from '../../process/failure.ts'

export interface FileEntry {
  readonly name: string
  readonly size: number
  readonly mtimeMs: number
}

export interface Listing {
  readonly files: readonly FileEntry[]
  readonly folders: readonly string[]
}

/** The caller may reuse the bytes when it resolves. */
export type Write = (bytes: Uint8Array) => Promise<void>

/** A missing file or folder is an error with the code `ENOENT`. A missing prefix is empty. */
export interface ReadableStorage {
  /** Only the names that start with `prefix`, in any order. */
  list(folder: string, prefix?: string): Promise<Listing>
  /** The lowest name that starts with `prefix`, in a folder without subfolders. A bucket lists only that one. */
  firstFile(folder: string, prefix: string): Promise<string | undefined>
  read(file: string): AsyncGenerator<Uint8Array>
  /** Does not wait for pending operations. */
  close(): void
}

export interface NewFile {
  /** A folder takes the first name that is free. A bucket takes the first, and replaces any object there. */
  name(attempt: number): string
  /** A name that ends in `.partial`. It exists while the write is unfinished, and removing it discards the write. */
  readonly draft: string
  readonly estimatedBytes?: number | undefined
  fill(write: Write): Promise<void>
  /** Reads the stored bytes back, and throws if they are wrong. */
  check(file: string): Promise<void>
}

export interface BackupStorage extends ReadableStorage {
  /** Creates the folder on the first call. Returns its free bytes. */
  prepare(folder: string): Promise<number>
  /** Streams a file of any size, which appears only when it is complete. After an error, remove the draft. */
  write(file: NewFile): Promise<string>
  /** Stores a small file atomically and durably. Returns false if it exists. */
  create(file: string, bytes: Uint8Array): Promise<boolean>
  /**
   * [BU130] Whether at most one of several concurrent calls of `create` succeeds. A bucket is probed once, by writing
   * `probeFile`, which stays there. Call this before `create`. Throws `BucketError` if the bucket is not writable.
   */
  isCreateAtomic(probeFile: string): Promise<boolean>
  /** Updates the modification time of a local draft or an empty file. */
  touch(file: string): Promise<void>
  /** Removes a file or an empty folder, if it exists. */
  remove(file: string): Promise<void>
}

/** [BU84] A failed request. It says nothing about the backups in the bucket, unless `code` is `ENOENT`. */
export class BucketError extends Failure {
  readonly code: string
  constructor(message: string, code: string) {
    super(message)
    this.code = code
  }
}

/** Whether an error of a reader is about the bytes that it has read. */
export function isContentError(error: unknown): error is Failure {
  return error instanceof Failure && !(error instanceof BucketError)
}

export function ignoring(...codes: readonly string[]): (error: unknown) => undefined {
  return error => {
    if (!codes.includes(codeOf(error))) throw error
  }
}

export function within(folder: string, name: string): string {
  return isBucket(folder) ? `${folder}/${name}` : join(folder, name)
}

/** [BU80] Any other URL is a prefix. */
export function namesObject(url: string): boolean {
  return /^s3:\/\/.+\/.*(\.synod|\.age|Z-[\da-f]{8}\.delta)$/.test(url)
}

export async function readAll(pieces: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = []
  for await (const piece of pieces) all.push(piece)
  return Buffer.concat(all)
}

/** Collects pieces of any size into blocks, each of which is full except the last. */
export class BlockWriter {
  readonly #send: Write
  readonly #blockBytes: () => number
  #block: Buffer = Buffer.alloc(0)
  #filled = 0

  constructor(blockBytes: () => number, send: Write) {
    this.#blockBytes = blockBytes
    this.#send = send
  }

  /** The last block, which the caller sends. */
  get rest(): Buffer {
    return this.#block.subarray(0, this.#filled)
  }

  readonly write: Write = async bytes => {
    for (let at = 0; at < bytes.length; ) {
      if (this.#filled === this.#block.length) {
        if (this.#filled > 0) await this.#send(this.#block)
        if (this.#block.length !== this.#blockBytes()) this.#block = Buffer.allocUnsafe(this.#blockBytes())
        this.#filled = 0
      }
      const part = bytes.subarray(at, at + this.#block.length - this.#filled)
      this.#block.set(part, this.#filled)
      this.#filled += part.length
      at += part.length
    }
  }
}
