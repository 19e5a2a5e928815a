/** The stored form of files, and their limits (../SPEC.md). */
import { actorIn, rowKey } from '../../model/actors/keys.ts'
import type { OutboxRequest, Scheduled } from '../../timers/model/timers.ts'

export const fileType = 'synod.file'
export const chunkField = 'chunks'
export const fileIdLength = 22

export const fileLimits = {
  bytes: 100 << 20,
  perOwner: 100,
  nameLength: 255,
  /** 256 KiB as Base64. All chunks but the last are full, so an offset determines its chunk. */
  chunkBytes: 192 << 10,
  unattachedMs: 86_400_000,
} as const

/** An uploaded file. */
export interface StoredFile {
  /** Random, and safe in a URL. */
  readonly id: string
  /** The name that `put` was given. */
  readonly name: string
  /** The media type that the uploader has declared, in lower case and without parameters. */
  readonly type: string
  /** In bytes. */
  readonly size: number
}

export interface FileState {
  /** Null until the upload is complete. */
  file: StoredFile | null
  /** The row of the owner. */
  owner: string | null
}

const idForm = new RegExp(`^[\\w-]{${fileIdLength}}$`)
const chunkInfix = `/${fileType}#${chunkField}[]/`

export function isFileId(id: unknown): boolean {
  return typeof id === 'string' && idForm.test(id)
}

/** `owner`: a tenant, or any key or row of it. */
export function fileKey(owner: string, id: string): string {
  return `${owner.split('/', 1)[0]}/${id}`
}

export function fileRow(owner: string, id: string): string {
  return rowKey(fileType, fileKey(owner, id))
}

/** Also true for the prefix of a file's chunks. */
export function isChunkKey(row: string): boolean {
  return row.startsWith(chunkInfix, row.indexOf('/'))
}

/** The row of the owner that a file's row names. The value may be any JSON (AP37). */
export function ownerIn(value: unknown): string | undefined {
  const owner = (value as { readonly state?: Partial<FileState> } | null | undefined)?.state?.owner
  return typeof owner === 'string' ? owner : undefined
}

/** Whether the row of an owner, which may be any JSON, lists the file with this row. */
export function listsFile(value: unknown, row: string): boolean {
  const files = (value as { readonly files?: unknown } | null | undefined)?.files
  return Array.isArray(files) && files.includes(actorIn(row)?.key.split('/')[1])
}

/** [FL6] Adds the messages that delete these files of an owner. */
export function withDeletions<Fields extends Scheduled>(
  scheduled: Fields,
  owner: string,
  ids: readonly string[],
  nowMs: number,
): Fields {
  const atMs = Math.floor(Math.max(0, nowMs))
  const messages = ids.map(
    (id): OutboxRequest => ({
      id: `m${id}`,
      type: fileType,
      key: fileKey(owner, id),
      method: 'delete',
      args: owner,
      atMs,
    }),
  )
  return ids.length === 0 ? scheduled : { ...scheduled, outbox: [...(scheduled.outbox ?? []), ...messages] }
}

export function isFileDeletion({ type }: OutboxRequest): boolean {
  return type === fileType
}
