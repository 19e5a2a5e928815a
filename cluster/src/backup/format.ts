/**
 * The file of a backup: frames, each with its length and a checksum. The last one names all groups, so a file that ends
 * early is no backup (SPEC.md, BU4).
 */
import { promisify } from 'node:util'
import { brotliCompress, brotliDecompressSync, constants, crc32 } from 'node:zlib'
import type { ScanAnswer, ShardMap } from '@synod/actors'
import { decode, encode } from '@synod/runtime/protocol'
import type { KeyspaceSettings } from '../config/keyspaces.ts'
import { Failure } from '../process/failure.ts'

/** The newest format that this release reads. */
export const backupFormat = 1

/**
 * [LV5] From level 3, a backup has rows that 0.2.0 would misread. That release rejects a group that the map lacks, so such
 * a group follows the first frame. A new format number would also stop its CLI from taking backups.
 */
export const guardGroup = '(this backup needs Synod 0.3.0 or later)'

export function guardFrames(level: number): readonly Group[] {
  if (level < 3) return []
  return [{ type: 'group', group: guardGroup, slot: 0, index: 0, timeMs: 0, digest: 0, cut: 0 }]
}

export interface Begin {
  readonly type: 'begin'
  readonly format: number
  /** Identifies this backup. */
  readonly id: string
  readonly cluster: string
  /** Unix milliseconds. */
  readonly madeMs: number
  readonly map: ShardMap
  /** As configured, if that is known. The map does not have all of it. */
  readonly keyspaces?: Readonly<Record<string, Partial<KeyspaceSettings>>>
}
/** The state of a group at `slot`, whose entries follow, and then the values up to `cut`. */
export interface Group {
  readonly type: 'group'
  readonly group: string
  readonly slot: number
  readonly index: number
  readonly timeMs: number
  readonly digest: number
  readonly cut: number
}
export type BackupFrame =
  | Begin
  | Group
  /** As in a snapshot: an encoded list of [prefix of the table, name, value]. */
  | { readonly type: 'entries'; readonly group: string; readonly entries: Uint8Array }
  /** Chosen batches, in the order of their slots. */
  | { readonly type: 'values'; readonly group: string; readonly values: readonly Uint8Array[] }
  /** Of a keyspace on quorums, which is outside of the cut. */
  | {
      readonly type: 'keys'
      readonly keyspace: string
      readonly entries: Extract<ScanAnswer, { status: 'ok' }>['entries']
    }
  | { readonly type: 'end'; readonly groups: readonly string[] }
  | LogPart
  | Moment

/** After `end`: what a group has chosen from `slot` on, as packed batches. A slot may be in a file twice. */
export interface LogPart {
  readonly type: 'log'
  readonly group: string
  readonly slot: number
  readonly packed: Uint8Array
}
/** After `end`: another consistent cut. The values up to there stand before it (SPEC.md, BU9). */
export interface Moment {
  readonly type: 'moment'
  /** Unix milliseconds. */
  readonly atMs: number
  readonly cuts: Positions
}
/** By group: its last slot, and the checksum of the value there. */
export type Positions = Readonly<Record<string, Position>>
export type Position = readonly [slot: number, sum: number]

export const signature = Buffer.from('synod backup\n')
export const headerBytes = 8
/** No frame is larger: the largest value of a group's state has 510 MiB. */
const mostBytes = 1 << 30

export function encodeFrame(frame: BackupFrame): Uint8Array {
  const payload = encode(frame)
  const header = Buffer.alloc(headerBytes)
  header.writeUInt32LE(payload.length, 0)
  header.writeUInt32LE(crc32(payload), 4)
  return Buffer.concat(frame.type === 'begin' ? [signature, header, payload] : [header, payload])
}

const packing = { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } }
const compress = promisify(brotliCompress)

/** Values of a log are much alike: packed, they take about a seventh of the room. */
export function pack(values: readonly Uint8Array[]): Promise<Uint8Array> {
  return compress(encode(values), packing)
}

export function unpacked({ packed }: LogPart): readonly Uint8Array[] {
  return decode(brotliDecompressSync(packed)) as readonly Uint8Array[]
}

/**
 * Reads frames from pieces of any size. Throws `Failure` if they are not a whole backup. `andMoments`: the pieces go on
 * after it, and end with a whole frame.
 */
export async function* readFrames(
  name: string,
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  andMoments = false,
): AsyncGenerator<BackupFrame> {
  const reader = new Reader(pieces)
  const first = await reader.take(signature.length)
  if (first?.equals(signature) !== true) throw new Failure(`${name} is not a backup of Synod`)
  for (let number = 1, isWhole = false; ; number++) {
    const damaged = (why: string) => new Failure(`${name}: ${why} in part ${number}; nothing was changed`)
    const header = await reader.take(headerBytes)
    if (header === undefined && isWhole) return
    if (header === undefined) throw damaged('it ends')
    const length = header.readUInt32LE(0)
    if (length > mostBytes) throw damaged('the length is damaged')
    const payload = await reader.take(length)
    if (payload === undefined) throw damaged('it ends')
    if (crc32(payload) !== header.readUInt32LE(4)) throw damaged('the data is damaged')
    const frame = decode(payload) as BackupFrame
    if (frame.type === 'begin' && frame.format > backupFormat) {
      throw new Failure(`${name} is from a later release: use that one, or a newer`)
    }
    yield frame
    isWhole ||= frame.type === 'end'
    if (isWhole && !andMoments) return
  }
}

/** Bytes in pieces of any size, taken in pieces of a certain size. */
class Reader {
  readonly #pieces: AsyncIterator<Uint8Array> | Iterator<Uint8Array>
  #waiting: Uint8Array[] = []
  #bytes = 0

  constructor(pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>) {
    this.#pieces = Symbol.asyncIterator in pieces ? pieces[Symbol.asyncIterator]() : pieces[Symbol.iterator]()
  }

  /** Undefined if fewer bytes are left. */
  async take(count: number): Promise<Buffer | undefined> {
    while (this.#bytes < count) {
      const { done, value } = await this.#pieces.next()
      if (done === true) return undefined
      this.#waiting.push(value)
      this.#bytes += value.length
    }
    const [first = Buffer.alloc(0)] = this.#waiting
    const isOne = this.#waiting.length === 1
    const all = isOne
      ? Buffer.from(first.buffer, first.byteOffset, first.length)
      : Buffer.concat(this.#waiting)
    this.#waiting = [all.subarray(count)]
    this.#bytes -= count
    return all.subarray(0, count)
  }
}
