/** Serves the applied state of one slot, in chunks, to lagging replicas and to backups (RP3, RP6). */
import { type Address, assert, type NodeId, nodeOf, type Outbox } from '@synod/runtime/protocol'
import { type CapturedRows, captureRows, type PlacedRow } from '../replicated/captured-rows.ts'
import type { ChunkAsked } from '../replicated/queries.ts'
import { tryEncode } from '../replicated/store-format.ts'
import type { Of, ReplicaMessage, SnapshotChunk } from './messages.ts'
import { hasUnwritableRow, type ReplicaState } from './state.ts'
import { type Position, positionOf } from './state-pointer.ts'

export interface Capture extends Position {
  readonly id: string
  readonly rows: CapturedRows
  /** The last key before each offset at which a chunk has ended. All readers get the same chunks. */
  readonly cursors: Map<number, string | undefined>
  /** The last row that was longer than a chunk, encoded. */
  long: { readonly at: number; readonly bytes: Uint8Array } | undefined
  /** The readers that have not reached the last chunk. Backups are anonymous, so their number is an estimate. */
  readonly replicas: Set<NodeId>
  backups: number
  /** When a chunk was last read, by the monotonic clock. */
  readMs: number
}

type Part = Pick<SnapshotChunk, 'entries' | 'count' | 'from' | 'of'>

/** Bounds the work of one event on both sides. */
const maxChunkRows = 2_000
const maxCaptures = 4
/** A finished capture stays for this many retry intervals, in case its last chunk was lost. */
const lingerRetries = 10

export function onSnapshotAsked(
  state: ReplicaState,
  from: Address,
  message: Of<'replica.snapshotAsked'>,
  out: Outbox,
): void {
  const chunk = chunkFor(state, message, out, nodeOf(from))
  if (chunk !== undefined)
    out.send(from, { type: 'replica.snapshotChunk', ...chunk } satisfies ReplicaMessage)
}

/** Undefined if there is no such state, or if it cannot be encoded. Without `replica`, the reader is a backup. */
export function chunkFor(
  state: ReplicaState,
  message: ChunkAsked,
  out: Outbox,
  replica?: NodeId,
): SnapshotChunk | undefined {
  const capture = captureFor(state, message, out)
  if (capture === undefined) return undefined
  const { id, applied: slot, index, timeMs, digest, rows } = capture
  // If the requested capture is gone, the new id tells the reader to start again.
  const isSame = message.capture === id
  const offset = isSame ? message.offset : 0
  if (!capture.cursors.has(offset)) return undefined
  const part = partOf(capture, offset, isSame ? (message.from ?? 0) : 0, state.place.tuning.chunkBytes)
  if (part === undefined) {
    releaseCaptures(state, other => other === capture)
    return undefined
  }
  const isLast = offset + part.count >= rows.size && (part.from ?? 0) + part.entries.length >= (part.of ?? 0)
  if (replica === undefined) capture.backups = Math.max(0, capture.backups + Number(!isSame) - Number(isLast))
  else if (isLast) capture.replicas.delete(replica)
  else capture.replicas.add(replica)
  capture.readMs = state.clock.now.monotonicMs
  return { capture: id, slot, index, timeMs, digest, offset, total: rows.size, ...part }
}

function captureFor(state: ReplicaState, message: ChunkAsked, out: Outbox): Capture | undefined {
  const { host, place, clock } = state
  const named = state.captures.find(({ id, rows }) => id === message.capture && !rows.isClosed)
  if (named !== undefined) return named
  expireCaptures(state)
  const newest = state.captures.at(-1)
  if (newest !== undefined && newest.applied >= message.slot) return newest
  if (host.applied < message.slot || state.rebuild !== undefined || hasUnwritableRow(state)) return undefined
  if (state.captures.length >= maxCaptures) {
    const finished = state.captures.find(isFinished)
    if (finished === undefined) return undefined
    releaseCaptures(state, other => other === finished)
  }
  const capture: Capture = {
    id: `${place.node}.${place.incarnation}/${host.applied}/${Math.floor(out.random() * 2 ** 32).toString(36)}`,
    ...positionOf(host),
    rows: captureRows(host.store),
    cursors: new Map([[0, undefined]]),
    long: undefined,
    replicas: new Set(),
    backups: 0,
    readMs: clock.now.monotonicMs,
  }
  state.captures.push(capture)
  return capture
}

function isFinished({ replicas, backups }: Capture): boolean {
  return replicas.size + backups === 0
}

/** [RP6] Called at each tick. */
export function expireCaptures(state: ReplicaState): void {
  const { retryMs, snapshotIdleMs } = state.place.tuning
  releaseCaptures(state, capture => {
    const idleMs = state.clock.now.monotonicMs - capture.readMs
    return capture.rows.isClosed || idleMs >= (isFinished(capture) ? lingerRetries * retryMs : snapshotIdleMs)
  })
}

export function releaseCaptures(
  state: ReplicaState,
  matches: (capture: Capture) => boolean = () => true,
): void {
  const released = state.captures.filter(matches)
  for (const { rows } of released) rows.release()
  state.captures = state.captures.filter(capture => !released.includes(capture))
}

/** As many rows as fit into a chunk, or a piece of a single longer one. Undefined if a row cannot be encoded. */
function partOf(capture: Capture, offset: number, from: number, maxBytes: number): Part | undefined {
  const { rows, long, cursors } = capture
  if (long?.at === offset) return pieceOf(long.bytes, from, maxBytes)
  const encoded: Uint8Array[] = []
  let bytes = 0
  let last: PlacedRow | undefined
  let hasMore = false
  for (const row of rows.rows(cursors.get(offset))) {
    const next = tryEncode(row)
    if (next === undefined) return undefined
    const fits =
      encoded.length < maxChunkRows &&
      arrayHeader(encoded.length + 1).length + bytes + next.length <= maxBytes
    hasMore = last !== undefined && !fits
    if (hasMore) break
    encoded.push(next)
    bytes += next.length
    last = row
  }
  const end = offset + encoded.length
  assert(hasMore ? end < rows.size : end === rows.size, 'RP3: a capture has as many rows as it announces')
  if (last !== undefined) cursors.set(end, last[0] + last[1])
  const entries = encodedArray(encoded, bytes)
  if (entries.length <= maxBytes) return { entries, count: encoded.length }
  capture.long = { at: offset, bytes: entries }
  return pieceOf(entries, from, maxBytes)
}

function pieceOf(bytes: Uint8Array, from: number, maxBytes: number): Part {
  return { entries: bytes.subarray(from, from + maxBytes), count: 1, from, of: bytes.length }
}

/** Joins encoded elements into a MessagePack array, which avoids encoding them twice. */
function encodedArray(elements: readonly Uint8Array[], bytes: number): Uint8Array {
  const header = arrayHeader(elements.length)
  const array = new Uint8Array(header.length + bytes)
  let at = 0
  for (const part of [header, ...elements]) {
    array.set(part, at)
    at += part.length
  }
  return array
}

function arrayHeader(length: number): number[] {
  return length < 16 ? [0x90 | length] : [0xdc, length >> 8, length & 0xff]
}
