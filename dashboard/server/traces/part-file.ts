/** How the spans of a request stand in the file: JSON, packed to about a tenth. */
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { limits } from './limits.ts'
import type { ResourceSpans } from './otlp/otlp.ts'

/** A character takes up to three bytes. */
const maxUnpacked = 3 * limits.traceBytes

const params = { [constants.ZSTD_c_compressionLevel]: 1, [constants.ZSTD_c_checksumFlag]: 1 }
/** Most parts are packed to less than this. A larger buffer costs more than the work. */
const chunkSize = 4_096

/** Below this size, packing costs more time than it saves. */
const smallest = 1_000

export function pack(json: string): Buffer | string {
  if (json.length < smallest) return json
  const bytes = Buffer.from(json)
  return zstdCompressSync(bytes, { params, chunkSize, pledgedSrcSize: bytes.length })
}

/** Throws if the bytes are damaged. */
export function unpack(part: Buffer | string): ResourceSpans[] {
  const json = typeof part === 'string' ? part : zstdDecompressSync(part, { maxOutputLength: maxUnpacked })
  return JSON.parse(json.toString()) as ResourceSpans[]
}
