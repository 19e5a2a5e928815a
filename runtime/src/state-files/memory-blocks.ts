/** Converts between the contents of a state file in memory and a block stream. */
import { getOrCreate } from '../lookup.ts'
import { originalKey } from '../storage/sqlite/stored-key.ts'
import {
  decodeBlock,
  EntryCursor,
  encodeBlock,
  InvalidData,
  keyBytes,
  maxKey,
  mergeEntries,
  noBytes,
  splitBlock,
} from './block.ts'
import {
  blockRecord,
  importMarker,
  importPosition,
  parseBlocks,
  type StreamPosition,
} from './block-stream.ts'
import { type Contents, readPage } from './memory-contents.ts'
import type { StateBatch } from './state-files.ts'

const streams = new WeakMap<Contents, Buffer>()

export function streamOf(contents: Contents): Buffer {
  return getOrCreate(streams, contents, () => encodeStream(contents))
}

function encodeStream({ keys, values }: Contents): Buffer {
  const entries = mergeEntries(
    noBytes,
    keys.map((key, at) => ({ key: keyBytes(key), value: values[at] })),
  )
  const blocks = splitBlock({ low: noBytes, high: maxKey, entries }, true).map(block =>
    Buffer.from(encodeBlock(block)),
  )
  const digest = blocks.reduce((sum, data) => (sum + decodeBlock(data).checksum) >>> 0, 0)
  return Buffer.concat(blocks.flatMap(data => blockRecord(data, data === blocks.at(-1) ? digest : undefined)))
}

export interface ImportTarget {
  readonly contents: Contents
  /** Includes uncommitted batches. */
  importing?: StreamPosition | undefined
}

/** The same changes as entries only. Advances the file's import, or throws `InvalidData`. */
export function withoutBlocks(file: ImportTarget, batch: StateBatch): StateBatch {
  if (batch.blocks === undefined && file.importing === undefined) return batch
  const before = file.importing ?? importPosition({ page: request => readPage(file.contents, request) })
  if (before === undefined) throw new InvalidData('data follows its last block')
  const changes = new Map<string, Uint8Array | undefined>()
  const markerKey = ({ fence }: StreamPosition): string => originalKey(fence.toString())
  if (!before.isComplete) changes.set(markerKey(before), undefined)
  const after = parseBlocks(before, batch.blocks ?? noBytes, ({ entries }) => {
    for (const entry = new EntryCursor(entries); entry.next(); ) changes.set(entry.keyText(), entry.value())
  })
  file.importing = after
  if (!after.isComplete) {
    if (batch.keys.length > 0) throw new InvalidData('a block is missing')
    changes.set(markerKey(after), importMarker(after))
  }
  return {
    keys: [...changes.keys(), ...batch.keys],
    values: [...changes.values(), ...batch.values],
    commit: batch.commit,
  }
}
