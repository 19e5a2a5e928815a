/**
 * The file of a backup: frames, each with its length and a checksum. The last one names all groups, so a file that ends
 * early is no backup (SPEC.md, BU4).
 */
import { promisify } from 'node:util'
import { brotliCompress, brotliDecompressSync, constants, crc32 } from 'node:zlib'
import type { DisabledToken, ScanAnswer, ShardMap } from '@synod/actors'
import { oldestClusterVersion } from '@synod/runtime/host'
import { assert, decode, encode, newestClusterVersion } from '@synod/runtime/protocol'
import type { Lineage, Takeover } from '../config/history.ts'
import type { KeyspaceSettings } from '../config/keyspaces.ts'
import { oldGuardGroups } from '../upgrade/backup/old-headers.ts'
import { FileFailure } from './file-failure.ts'
import type { Salvage } from './salvage/report.ts'

export { type Salvage, salvageWarnings } from './salvage/report.ts'

/** The newest format that this release reads. */
export const backupFormat = 1

/** [BU96] Announces the highest cluster version that this release reads. */
export const backupRoute: string = `/admin/backup?clusterVersion=${newestClusterVersion}`

/**
 * [LV5] By cluster version. A backup may have rows that earlier releases would misread. They reject a group that the map
 * lacks, so such a group follows the first frame. A new format number would also stop their CLI from taking backups.
 */
export const guardGroups: Readonly<Record<number, string>> = {
  ...oldGuardGroups,
  8: '(this backup needs Synod 0.8.0 or later)',
  9: '(this backup needs Synod 0.9.0 or later)',
}

/** [BU96] Why a caller that announces this cluster version gets no backup. */
export function readerProblem(announced: string | undefined): string | undefined {
  if (announced === undefined) return undefined
  if (!/^[1-9]\d{0,5}$/.test(announced))
    return 'clusterVersion must be a positive integer: the highest cluster version that the caller reads'
  if (Number(announced) >= oldestClusterVersion) return undefined
  return `this CLI reads cluster versions up to ${announced}, so it cannot read the backups of this cluster: use the CLI of the cluster's release`
}

export function isGuardGroup(group: string): boolean {
  return Object.values(guardGroups).includes(group)
}

export function guardFrames(version: number): readonly Group[] {
  const group = guardGroups[Math.max(version, oldestClusterVersion)]
  assert(group !== undefined, `cluster version ${version} has no guard group`)
  return [{ type: 'group', group, slot: 0, index: 0, timeMs: 0, digest: 0, cut: 0 }]
}

/** The history that a restore starts. A cluster that was never restored has none. Times are Unix milliseconds. */
export interface Timeline {
  readonly id: string
  readonly name?: string
  /** The ID of the timeline or original cluster from which it forked. Old backups may omit the latter. */
  readonly parent?: string
  /** The ID of its oldest known ancestor, which relates timelines after those between them were deleted. */
  readonly origin?: string
  /** The restore point from which it started. */
  readonly forkedAtMs?: number
  /** When the restore took place. */
  readonly startedMs?: number
  readonly takeover?: Takeover
  readonly lineage?: Lineage
  readonly runPause?: string
  readonly rewoundAtMs?: number
}

export function timelineName(timeline: Timeline | undefined): string {
  return timeline?.name ?? timeline?.id ?? 'original'
}

/** [BU37] What was enabled on the node that took the base backup. It contains no credentials. */
export interface SecuritySettings {
  readonly tls: boolean
  readonly requireToken: boolean
  readonly accessToken: boolean
  /** Absent if the node did not know them yet. */
  readonly tokenNames?: readonly string[]
}

/** [TK8] The hashes and permissions of the named tokens, at this version of the token table. */
export interface SavedTokens {
  readonly version: number
  readonly tokens: readonly DisabledToken[]
  /** The names of those that may stay enabled after a takeover (TK16). Only a writer with a lease records them. */
  readonly enabled?: readonly string[]
}

export interface Retention {
  readonly keep: number
  readonly everyMs: number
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
  /** The cluster's ID (LV8). Null if it had none yet; absent in old backups. */
  readonly clusterId?: string | null
  /** The cluster version at the cut, under its stored name. Absent in old backups, and in a backup of one data folder. */
  readonly level?: number
  /** Orders a cluster's scheduled backups independently of the clock. */
  readonly sequence?: number
  /** [BU20] The cluster is older than cluster IDs, so backups without `clusterId` may be its own. */
  readonly isUpgraded?: true
  readonly timeline?: Timeline
  readonly salvage?: Salvage
  /** Absent in old backups, and in a backup of one data folder. */
  readonly security?: SecuritySettings
  /** Absent in old backups, and if the node did not know them yet. */
  readonly tokens?: SavedTokens
  /** The approximate size of the block streams, if there are any. */
  readonly estimatedBytes?: number
  /** [BU93] The public keys for which the node is configured to encrypt backups. */
  readonly recipients?: readonly string[]
  /** [BU89] The settings of a node that schedules backups in a bucket. */
  readonly retention?: Retention
  /** Present in a delta (delta.ts). */
  readonly base?: DeltaBase
}

export interface DeltaBase {
  /** A backup in the same folder, and how many of its segments precede the delta. */
  readonly name: string
  readonly segments: number
  /** The number of backups in the chain below the delta. */
  readonly depth: number
  /** The time of the full backup at the start of the chain, in Unix milliseconds. */
  readonly fullBackupMs: number
  /** The segments of all backups below the delta, and the size of the restored data (BU139). Absent in old backups. */
  readonly chainSegments?: number
  readonly dataBytes?: number
}

type HeaderField =
  | 'base'
  | 'clusterId'
  | 'timeline'
  | 'level'
  | 'sequence'
  | 'isUpgraded'
  | 'recipients'
  | 'retention'
  | 'salvage'

/** The part of the first frame that selection and retention need. */
export type BackupHeader = Pick<Begin, 'cluster' | 'madeMs'> & {
  readonly [Field in HeaderField]?: Begin[Field] | undefined
} & { readonly map: { readonly id?: string | undefined } }

/** The state of a group at `slot`, whose entries follow, and then the values up to `cut`. */
export interface Group {
  readonly type: 'group'
  readonly group: string
  readonly slot: number
  readonly index: number
  readonly timeMs: number
  readonly digest: number
  readonly cut: number
  /** The state follows in `blocks` frames instead. */
  readonly hasBlocks?: true
}
export type BackupFrame =
  | Begin
  | Group
  /** As in a snapshot: an encoded list of [prefix of the table, name, value]. */
  | { readonly type: 'entries'; readonly group: string; readonly entries: Uint8Array }
  /** The next bytes of the block stream of a state file (DF10). */
  | { readonly type: 'blocks'; readonly group: string; readonly blocks: Uint8Array }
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
  | SegmentLabel
  /** In a delta: a restore has used these slots to raise the versions of the groups (BU34). */
  | { readonly type: 'fork'; readonly slots: Readonly<Record<string, number>>; readonly versionFloor: number }

/** [BU81] The first frame of a segment. It tells the next writer where to continue; a replay ignores it. */
export interface SegmentLabel {
  readonly type: 'segment'
  /** Whether the segment ends with a restore point. */
  readonly hasPoint: boolean
  /** [BU88] The time until the next restore point, or 0 after a shutdown. Only a node without peers records it. */
  readonly nextInMs?: number
  /** The time of the last restore point so far, in Unix milliseconds. */
  readonly atMs: number
  /** Where the logs end after this segment. */
  readonly cuts: Positions
}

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
  /** Only if they may have changed since the previous restore point. */
  readonly tokens?: SavedTokens
}
/** By group: its last slot, and the checksum of the value there. */
export type Positions = Readonly<Record<string, Position>>
export type Position = readonly [slot: number, sum: number]

export const signature = Buffer.from('synod backup\n')
export const headerBytes = 8
/** No frame is larger: the largest value of a group's state has 510 MiB. */
export const maxFrameBytes = 1 << 30
export const laterRelease = 'is from a later release: use that one, or a newer'

const convertedAsText = 'copy or redirect the original again in binary mode'
/** What other tools turn a backup into, by the first bytes in hexadecimal. */
const conversions: readonly (readonly [start: RegExp, problem: string])[] = [
  [/^$/, 'is empty'],
  [/^1f8b/, 'is compressed with gzip: decompress it first (gunzip)'],
  [/^28b52ffd/, 'is compressed with zstd: decompress it first (unzstd)'],
  [/^fd377a58/, 'is compressed with xz: decompress it first (unxz)'],
  [/^425a68/, 'is compressed with bzip2: decompress it first (bunzip2)'],
  [/^(2d){5}424547494e2041/, 'is an ASCII-armored age file: decrypt it first (age -d)'],
  [/^504b0304/, 'is a ZIP archive: extract it first (unzip)'],
  [/^63336c756232/, 'is encoded as Base64: decode it first (base64 -d)'],
  [/^(efbbbf|fffe|feff|(00)?73007900)/, `was re-encoded as text: ${convertedAsText}`],
  [/^73796e6f64206261636b75700d/, `has converted line endings: ${convertedAsText}`],
  [/^53514c697465/, "is an SQLite database: to back up a node's data folder, use backup --from"],
]

/** Why a file with these first bytes is not a backup. Completes a sentence that starts with its name. */
export function signatureProblem(first: Buffer): string | undefined {
  if (signature.equals(first.subarray(0, signature.length))) {
    // Decoding as UTF-8 replaces the length prefix of the first field name.
    return first.subarray(0, 64).includes('\ufffdtype')
      ? `was re-encoded as text: ${convertedAsText}`
      : undefined
  }
  if (first.toString('latin1', 257, 262) === 'ustar') return 'is a tar archive: extract it first (tar -xf)'
  const skipped = first.indexOf(signature)
  if (skipped > 0)
    return `has ${skipped} bytes of other output before the backup: remove them (tail -c +${skipped + 1})`
  const [, problem] = conversions.find(([start]) => start.test(first.toString('hex'))) ?? []
  return problem ?? 'is not a backup of Synod, or its first bytes are corrupt'
}

export function encodeFrame(frame: BackupFrame): Uint8Array {
  const payload = frame.type === 'blocks' ? blocksPayload(frame) : [encode(frame)]
  const header = Buffer.alloc(headerBytes)
  header.writeUInt32LE(
    payload.reduce((sum, { length }) => sum + length, 0),
    0,
  )
  header.writeUInt32LE(
    payload.reduce((sum, part) => (part.length === 0 ? sum : crc32(part, sum)), 0),
    4,
  )
  return Buffer.concat(frame.type === 'begin' ? [signature, header, ...payload] : [header, ...payload])
}

/** Replaces MessagePack's final null by a `bin 32`, because the encoder would allocate several times the data. */
function blocksPayload({ type, group, blocks }: Extract<BackupFrame, { type: 'blocks' }>): Uint8Array[] {
  const binary = Buffer.of(0xc6, 0, 0, 0, 0)
  binary.writeUInt32BE(blocks.length, 1)
  return [encode({ type, group, blocks: null }).subarray(0, -1), binary, blocks]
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
 * after it, and end with a restore point.
 */
export async function* readFrames(
  name: string,
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  andMoments = false,
): AsyncGenerator<BackupFrame> {
  for await (const { frame } of readEncodedFrames(name, pieces, andMoments)) yield frame
}

/** Like `readFrames`, with the bytes of each frame. */
export async function* readEncodedFrames(
  name: string,
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  andMoments = false,
): AsyncGenerator<{ readonly frame: BackupFrame; readonly parts: readonly Uint8Array[] }> {
  const reader = new Reader(pieces)
  try {
    const problem = signatureProblem((await reader.take(signature.length)) ?? reader.rest())
    if (problem !== undefined) throw new FileFailure(name, problem)
    for (let at = signature.length, isComplete = false; andMoments || !isComplete; ) {
      const damaged = (how: string) => new FileFailure(name, `is ${how} in the frame at byte ${at}`)
      const header = await reader.take(headerBytes)
      if (header === undefined && isComplete && reader.rest().length === 0) return
      if (header === undefined) throw damaged('truncated')
      const length = header.readUInt32LE(0)
      if (length === 0 || length > maxFrameBytes) throw damaged('corrupt')
      const payload = await reader.take(length)
      if (payload === undefined) throw damaged('truncated')
      if (crc32(payload) !== header.readUInt32LE(4)) throw damaged('corrupt')
      const frame = decode(payload) as BackupFrame
      if (frame.type === 'begin' && frame.format > backupFormat) throw new FileFailure(name, laterRelease)
      yield { frame, parts: at === signature.length ? [signature, header, payload] : [header, payload] }
      isComplete = frame.type === 'end' || frame.type === 'moment'
      at += headerBytes + length
    }
  } finally {
    await reader.close()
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

  async close(): Promise<void> {
    await this.#pieces.return?.()
  }

  /** The bytes that were too few for the last `take`. */
  rest(): Buffer {
    return Buffer.concat(this.#waiting)
  }

  /** Undefined if fewer bytes are left. */
  async take(count: number): Promise<Buffer | undefined> {
    while (this.#bytes < count) {
      const { done, value } = await this.#pieces.next()
      if (done === true) return undefined
      this.#waiting.push(value)
      this.#bytes += value.length
    }
    // Only the last piece can have bytes beyond `count`. They are not copied.
    const last = this.#waiting.at(-1) ?? Buffer.alloc(0)
    const taken =
      this.#waiting.length === 1
        ? Buffer.from(last.buffer, last.byteOffset, count)
        : Buffer.concat(this.#waiting, count)
    this.#bytes -= count
    this.#waiting = this.#bytes === 0 ? [] : [last.subarray(last.length - this.#bytes)]
    return taken
  }
}
