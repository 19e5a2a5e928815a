/** The requests and responses of a `FileWriter`. They can cross a thread boundary. */
import type { StoreSpace } from '../storage/storage.ts'
import type { BlockChanges } from './block-directory.ts'
import type { BlockChunk, StateBatch } from './state-files.ts'

export type WriterRequest =
  | {
      readonly type: 'write'
      readonly batch: PackedBatch
      readonly mayBuffer: boolean
      /** [DF60] Whether the batch may wait for disk space. */
      readonly mayWait: boolean
    }
  /** Writes the batches that wait for disk space. */
  | { readonly type: 'retry' }
  /** One step of a compaction: in place (DF61), or into a copy (DF62). */
  | { readonly type: 'truncate' | 'copy'; readonly maxBytes: number }
  /** [PG6] One step of replacing the fence keys of deleted entries. */
  | { readonly type: 'renewFences'; readonly maxBytes: number; readonly isFirst: boolean }
  /** For `installCopy`, no other connection may be open. */
  | { readonly type: 'installCopy' | 'discardCopy' }
  | { readonly type: 'barrier' }
  /** [DF33] From `useJournal` until the file has returned to WAL mode, no other connection may be open. */
  | { readonly type: 'useJournal' | 'useWal' }
  /** Opens or closes a block stream, on a connection of its own. */
  | { readonly type: 'pin' | 'unpin'; readonly stream: number }
  | { readonly type: 'read'; readonly stream: number; readonly offset: number; readonly maxBytes: number }
  | { readonly type: 'rollBack' }
  /** Copies the write-ahead log into the file, if it has at least `minBytes`. */
  | { readonly type: 'checkpoint'; readonly minBytes: number; readonly hasSnapshots: boolean }
  | { readonly type: 'scrub'; readonly maxBytes: number }
  /** If `isLast`, no other connection is open, and SQLite merges and deletes the write-ahead log. */
  | { readonly type: 'close'; readonly isLast: boolean }

export interface WriterResponse {
  readonly error?: {
    readonly message: string
    readonly isCorrupt: boolean
    readonly lacksDescriptors: boolean
    readonly lacksSpace?: true
  }
  /** After a commit. */
  readonly space?: StoreSpace
  /** [DF35] After a commit. */
  readonly changedBlocks?: BlockChanges
  /** After a checkpoint. */
  readonly walBytes?: number
  /** After the last step of a scrub. */
  readonly isScrubbed?: boolean
  readonly chunk?: BlockChunk
  /** After the end of an import that used the journal. */
  readonly hasReturnedToWal?: boolean
  /** In every response, while batches wait for disk space. */
  readonly isWaiting?: boolean
  /** After a commit that has freed pages without zeroing them. */
  readonly hasUnzeroedPages?: boolean
  /** After `installCopy`. */
  readonly isInstalled?: boolean
  /** After a step of a compaction, unless the disk is full. */
  readonly compacted?: { readonly doneBytes: number; readonly isComplete: boolean }
}

/** A batch whose values are in one transferable buffer. A length of -1 deletes the key. */
export interface PackedBatch {
  readonly keys: readonly string[]
  readonly lengths: readonly number[]
  readonly data: ArrayBuffer
  /** A view of `data`, after the values. */
  readonly blocks: Uint8Array | undefined
  readonly commit: boolean
}

export function packBatch({ keys, values, commit, blocks, movesBlocks }: StateBatch): PackedBatch {
  if (movesBlocks && blocks && keys.length === 0 && blocks.length === blocks.buffer.byteLength)
    return { keys, lengths: [], data: blocks.buffer as ArrayBuffer, blocks, commit }
  const data = new Uint8Array(values.reduce((sum, value) => sum + (value?.length ?? 0), blocks?.length ?? 0))
  let at = 0
  for (const value of values) {
    if (value) data.set(value, at)
    at += value?.length ?? 0
  }
  if (blocks) data.set(blocks, at)
  const lengths = values.map(value => value?.length ?? -1)
  return { keys, lengths, data: data.buffer, blocks: blocks && data.subarray(at), commit }
}

export function unpackBatches(batches: readonly PackedBatch[], commit: boolean): StateBatch {
  const values: (Uint8Array | undefined)[] = []
  for (const { lengths, data } of batches) {
    let at = 0
    for (const length of lengths) {
      values.push(length < 0 ? undefined : new Uint8Array(data, at, length))
      at += Math.max(length, 0)
    }
  }
  return { keys: batches.flatMap(({ keys }) => keys), values, commit, blocks: batches.at(-1)?.blocks }
}

export interface WriterOptions {
  readonly path: string
  /** A commit that needs a larger file fails, and is not repeated. */
  readonly maxFileBytes: number | undefined
}
