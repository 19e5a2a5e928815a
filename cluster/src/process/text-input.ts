/** Decodes text as editors and shells save it: UTF-8, or the encoding that its byte order mark names. */
import { isUtf8 } from 'node:buffer'
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'
import { exitCode, Failure } from './failure.ts'

/** Removes the byte order mark. Throws a `Failure` that begins with `source` instead of replacing invalid bytes. */
export function decodeText(bytes: Buffer, source: string, options?: DecodeOptions): string {
  const decoder = new ChunkDecoder(source, options)
  return decoder.write(bytes) + decoder.end()
}

/** Like `decodeText`, for input that is too large for one string. A chunk may end within a character. */
export function* decodeChunks(chunks: Iterable<Buffer>, source: string): Generator<string> {
  const decoder = new ChunkDecoder(source)
  for (const chunk of chunks) yield decoder.write(chunk)
  yield decoder.end()
}

export interface DecodeOptions {
  /** For text without a byte order mark. The default is UTF-8. */
  readonly encoding?: string | undefined
  /** For a format of which only the ASCII parts count, such as a PEM file with comments. */
  readonly replacesInvalidBytes?: boolean
  /** Ends the message about invalid bytes. */
  readonly remedy?: string
}

/** The incremental form of `decodeText`. */
export class ChunkDecoder {
  readonly #source: string
  readonly #options: DecodeOptions
  #decoder: InstanceType<typeof TextDecoder> | undefined
  #pending = Buffer.alloc(0)
  #line = 1

  constructor(source: string, options: DecodeOptions = {}) {
    this.#source = source
    this.#options = options
  }

  write(chunk: Buffer): string {
    this.#pending = Buffer.concat([this.#pending, chunk])
    // A pipe may deliver a byte order mark in parts.
    if (this.#pending.length < 4) return ''
    const text = this.#decode(true)
    this.#pending = Buffer.alloc(0)
    this.#line += text.split('\n').length - 1
    return text
  }

  end(): string {
    return this.#decode(false)
  }

  #decode(stream: boolean): string {
    const bytes = this.#pending
    this.#decoder ??= this.#decoderFor(bytes)
    try {
      return this.#decoder.decode(bytes, { stream })
    } catch {
      const { encoding } = this.#decoder
      if (encoding !== 'utf-8')
        throw this.#invalid(`it is not valid ${encoding.replace(/utf-16.*/, 'UTF-16')}`)
      // The chunk may start within a character.
      const lines = bytes
        .toString('latin1')
        .replace(/^[\x80-\xbf]{1,3}/, '')
        .split('\n')
      const index = lines.findIndex(text => !isUtf8(Buffer.from(text, 'latin1')))
      throw this.#invalid(
        `line ${this.#line + Math.max(0, index)} is not valid UTF-8 (Latin-1 or Windows-1252?)`,
      )
    }
  }

  #decoderFor(start: Buffer): InstanceType<typeof TextDecoder> {
    const encoding = getBOMEncoding(start) ?? this.#options.encoding ?? 'utf-8'
    // Text in a wider encoding is often valid in this one, and would be misread silently.
    if (new TextDecoder(encoding).decode(start.subarray(0, 4)).slice(0, 2).includes('\0'))
      throw this.#invalid('it is UTF-16 without a byte order mark, UTF-32 or binary data', defaultRemedy)
    return new TextDecoder(encoding, { fatal: !this.#options.replacesInvalidBytes })
  }

  #invalid(cause: string, remedy = this.#options.remedy ?? defaultRemedy): Failure {
    return new Failure(`${this.#source}: ${cause}; ${remedy}`, exitCode.usage)
  }
}

const defaultRemedy = 'convert it to UTF-8'

/** Far above the size of a request. */
const maxInputMiB = 64

/** Waits for the end of the input, however slow its producer is. Throws `Failure`. */
export async function readStandardInput(input: AsyncIterable<Buffer> = process.stdin): Promise<string> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of input) {
    bytes += chunk.length
    if (bytes > maxInputMiB << 20)
      throw new Failure(`standard input exceeds ${maxInputMiB} MiB`, exitCode.usage)
    chunks.push(chunk)
  }
  return decodeText(Buffer.concat(chunks), 'standard input')
}

/**
 * Checks an argument that will be stored. Node.js has already replaced its invalid bytes with U+FFFD, so that character
 * is the only sign of them. Throws `Failure`.
 */
export function requireUtf8Argument(text: string, name: string): void {
  if (!text.includes('\ufffd')) return
  throw new Failure(
    `${name}: not valid UTF-8, so nothing was written; convert it to UTF-8 (for the character U+FFFD, write \\ufffd in JSON)`,
    exitCode.usage,
  )
}

/** For JSON that a shell has read from a file: `"$(cat value.json)"`. Throws `Failure`. */
export function jsonArgument(text: string, name: string): string {
  requireUtf8Argument(text, name)
  return text.replace(/^\ufeff/, '')
}
