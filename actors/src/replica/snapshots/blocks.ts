/** A capture as the block stream of a checkpoint (RP32). The host reads it in the background, one page ahead. */
import {
  type BlockChunk,
  type BlockStream,
  disposable,
  disposableCopy,
  freeBuffer,
  type StateFile,
} from '@synod/runtime/protocol'
import { localPrefix } from '../../replicated/store/format.ts'
import type { ChunkBody } from '../messages.ts'

export interface BlockSource {
  readonly pin: BlockStream
  readonly catalog: Uint8Array | undefined
  readonly pageBytes: number
  /** By offset. */
  readonly pages: Map<number, BlockChunk>
}

const maxCachedPages = 8

/** No commit of `file` may be in flight. */
export function blockSource(file: StateFile, pageBytes: number): BlockSource {
  const catalog = file.get(`${localPrefix}catalog`)
  return { pin: file.stream(), catalog, pageBytes, pages: new Map() }
}

/** After `pending`, call it again once a barrier has completed. */
export function readBlocks(source: BlockSource, offset: number, maxBytes: number): ChunkBody | 'pending' {
  const { pin, pages, pageBytes } = source
  const start = offset - (offset % pageBytes)
  const page = loadPage(source, start)
  if (!page?.isLast) loadPage(source, start + pageBytes)
  if (page === undefined) return 'pending'
  const part = page.data.subarray(offset - start, offset - start + maxBytes)
  const isWholePage = part.length === page.data.length
  const entries = isWholePage ? disposable(part) : disposableCopy(part)
  const pageEnd = start + page.data.length
  if (offset + entries.length >= pageEnd) {
    pages.delete(start)
    if (!isWholePage) freeBuffer(page.data)
  }
  const total = page.isLast ? pageEnd : pageEnd + 1
  return { offset, total, entries, count: entries.length, blockBytes: pin.estimatedBytes }
}

function loadPage({ pin, pages, pageBytes }: BlockSource, start: number): BlockChunk | undefined {
  const page = pages.get(start) ?? pin.read(start, pageBytes)
  if (page !== undefined) pages.set(start, page)
  for (const oldest of pages.keys()) if (pages.size > maxCachedPages) pages.delete(oldest)
  return page
}
