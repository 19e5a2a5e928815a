/** Backups in S3 or a compatible object store (../SPEC.md, BU80 to BU86, and BU130 to BU137). */
import { dirname } from 'node:path/posix'
import { codeOf } from '../../process/failure.ts'
import { partBytes } from './part-size.ts'
import { firstObject, listFolder } from './s3-listing.ts'
import { type RequestLimits, S3Requests } from './s3-requests.ts'
import { serverEncryption, warnIfUnconfirmed } from './server-encryption.ts'
import {
  type BackupStorage,
  BlockWriter,
  ignoring,
  type Listing,
  type NewFile,
  readAll,
  type Write,
  within,
} from './storage.ts'

/** Small, for readers of a header. */
const firstRangeBytes = 256 << 10
const rangeBytes = 8 << 20
const draftRefreshMs = 60_000
/** A server may take minutes to assemble an object. Each part extends the timeout as this many bytes would. */
const assemblyBytesPerPart = 50_000

/** [BU83] The content of a draft. Some servers cannot list the multipart uploads under a prefix. */
export interface UploadRecord {
  readonly name: string
  readonly uploadId: string
}

export class Bucket implements BackupStorage {
  readonly #requests: S3Requests
  readonly #encryption = serverEncryption()
  /** Undefined until the probe or a rejected condition has shown it. */
  #hasConditionalWrites: boolean | undefined
  #probe: Promise<boolean> | undefined

  constructor(limits?: RequestLimits) {
    this.#requests = new S3Requests(limits)
  }

  /** Whether a request that may be slow because of its size is running. It ends within its timeouts (BU132). */
  get isUploading(): boolean {
    return this.#requests.isUploading
  }

  async prepare(): Promise<number> {
    return Number.POSITIVE_INFINITY
  }

  list(folder: string, prefix = ''): Promise<Listing> {
    return listFolder(this.#requests, { folder, prefix, after: '' })
  }

  firstFile(folder: string, prefix: string): Promise<string | undefined> {
    return firstObject(this.#requests, { folder, prefix, after: '' }, 1)
  }

  /** Reads in ranges, so that a broken connection repeats little, and a slow consumer holds none open. */
  async *read(file: string): AsyncGenerator<Uint8Array> {
    let version: string | undefined
    for (let at = 0, size = firstRangeBytes; at < size; ) {
      const length = Math.min(rangeBytes, size - at)
      const query = { Range: `bytes=${at}-${at + length - 1}`, IfMatch: version }
      const range = await this.#requests
        .run('read', file, 0, async (s3, object, options, onProgress) => {
          const response = await s3.getObject({ ...object, ...query }, options)
          const pieces: Uint8Array[] = []
          for await (const piece of response.Body as AsyncIterable<Uint8Array>) {
            onProgress()
            pieces.push(piece)
          }
          return { ...response, bytes: Buffer.concat(pieces) }
        })
        // An empty object has no valid range.
        .catch(ignoring('InvalidRange'))
      if (range === undefined || range.bytes.length === 0) return
      version = range.ETag
      at += range.bytes.length
      size = Number(range.ContentRange?.split('/')[1] ?? at)
      yield range.bytes
    }
  }

  async write({ name, draft, estimatedBytes, fill, check }: NewFile): Promise<string> {
    const file = name(0)
    const parts: { PartNumber: number; ETag: string | undefined }[] = []
    let upload: UploadRecord | undefined
    const sendPart: Write = async bytes => {
      upload ??= await this.#startUpload(file)
      const part = { UploadId: upload.uploadId, PartNumber: parts.length + 1, Body: bytes }
      const { ETag } = await this.#withFreshDraft(draft, upload, () =>
        this.#requests.run('write', file, bytes.length, (s3, object, options) =>
          s3.uploadPart({ ...object, ...part }, options),
        ),
      )
      parts.push({ PartNumber: part.PartNumber, ETag })
    }
    const blocks = new BlockWriter(() => partBytes(parts.length, estimatedBytes), sendPart)
    await fill(blocks.write)
    if (upload === undefined) await this.#put(file, blocks.rest)
    else {
      await sendPart(blocks.rest)
      const all = { UploadId: upload.uploadId, MultipartUpload: { Parts: parts } }
      await this.#requests
        .run('write', file, parts.length * assemblyBytesPerPart, (s3, object, options) =>
          s3.completeMultipartUpload({ ...object, ...all }, options),
        )
        // An attempt whose response was lost may have completed it. The check decides.
        .catch(ignoring('NoSuchUpload'))
      // Credentials that may not delete can still take backups.
      await this.#delete(draft).catch(ignoring('AccessDenied'))
    }
    await check(file)
    return file
  }

  async create(file: string, bytes: Uint8Array): Promise<boolean> {
    const outcome =
      this.#hasConditionalWrites === false ? 'unsupported' : await this.#putIfAbsent(file, bytes)
    if (outcome === 'stored') return true
    if (outcome === 'unsupported') {
      const existing = await readAll(this.read(file)).catch(ignoring('ENOENT'))
      if (existing !== undefined) return existing.equals(bytes)
      await this.#put(file, bytes)
      // Only now is it certain that the server rejected the condition, and not another header.
      this.#hasConditionalWrites ??= false
    }
    // An attempt whose response was lost may have stored it. Without the condition, another writer may have replaced it.
    return (await readAll(this.read(file))).equals(bytes)
  }

  isCreateAtomic(probeFile: string): Promise<boolean> {
    this.#probe ??= this.#probeConditionalWrites(probeFile).catch((error: unknown) => {
      this.#probe = undefined
      throw error
    })
    return this.#probe
  }

  touch(file: string): Promise<void> {
    return this.#put(file, Buffer.alloc(0))
  }

  async remove(file: string): Promise<void> {
    if (file.endsWith('.partial')) await this.#abortUpload(file).catch(ignoring('ENOENT', 'NoSuchUpload'))
    await this.#delete(file)
  }

  close(): void {
    this.#requests.close()
  }

  async #probeConditionalWrites(file: string): Promise<boolean> {
    const bytes = Buffer.from('Synod writes this object to test conditional writes.\n')
    await this.#put(file, bytes)
    this.#hasConditionalWrites = (await this.#putIfAbsent(file, bytes)) === 'exists'
    return this.#hasConditionalWrites
  }

  async #putIfAbsent(file: string, bytes: Uint8Array): Promise<'stored' | 'exists' | 'unsupported'> {
    try {
      await this.#put(file, bytes, '*')
      return 'stored'
    } catch (error) {
      if (codeOf(error) === 'PreconditionFailed') return 'exists'
      // [BU130] A server that has passed the probe must not lose its guarantee silently.
      if (codeOf(error) === 'NotImplemented' && !this.#hasConditionalWrites) return 'unsupported'
      throw error
    }
  }

  async #startUpload(file: string): Promise<UploadRecord> {
    const { UploadId = '' } = await this.#requests.run('write', file, 0, (s3, object, options) =>
      s3.createMultipartUpload({ ...object, ...this.#encryption }, options),
    )
    return { name: file.slice(dirname(file).length + 1), uploadId: UploadId }
  }

  /** [BU25] Other nodes remove a draft that has stopped changing, and one part can take many minutes. */
  async #withFreshDraft<Result>(
    draft: string,
    upload: UploadRecord,
    send: () => Promise<Result>,
  ): Promise<Result> {
    const refresh = (): Promise<void> => this.#put(draft, Buffer.from(JSON.stringify(upload)))
    await refresh()
    let refreshed: Promise<unknown> | undefined
    // A refresh may time out behind the part. If the draft is removed as a result, the part fails.
    const timer = setInterval(() => (refreshed = Promise.allSettled([refreshed, refresh()])), draftRefreshMs)
    try {
      return await send()
    } finally {
      clearInterval(timer)
      await refreshed
    }
  }

  async #abortUpload(draft: string): Promise<void> {
    const text = String((await this.read(draft).next()).value)
    // A draft that was copied from a folder holds the data itself.
    if (!text.startsWith('{"name":')) return
    const { name, uploadId } = JSON.parse(text) as UploadRecord
    await this.#requests.run('abort the upload of', within(dirname(draft), name), 0, (s3, object, options) =>
      s3.abortMultipartUpload({ ...object, UploadId: uploadId }, options),
    )
  }

  async #put(file: string, bytes: Uint8Array, ifNoneMatch?: '*'): Promise<void> {
    await this.#requests.run('write', file, bytes.length, async (s3, object, options) => {
      const input = { ...object, ...this.#encryption, Body: bytes, IfNoneMatch: ifNoneMatch }
      const { ETag, ServerSideEncryption } = await s3.putObject(input, options)
      if (ETag === undefined) throw new Error('the response does not confirm the object')
      warnIfUnconfirmed(this.#encryption, ServerSideEncryption)
    })
  }

  async #delete(file: string): Promise<void> {
    await this.#requests
      .run('delete', file, 0, (s3, object, options) => s3.deleteObject(object, options))
      .catch(ignoring('ENOENT'))
  }
}
