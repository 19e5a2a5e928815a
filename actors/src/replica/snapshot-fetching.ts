/** Pulls a snapshot, chunk by chunk, into a staging file. Nothing reads that file until it is complete (RP3). */
import { type Address, decode, type NodeId, nodeOf, type Outbox, Restart } from '@synod/runtime/protocol'
import type { PlacedRow } from '../replicated/captured-rows.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { finishLoad, type Loader, loadBatch, newLoader } from '../replicated/store-load.ts'
import { checkpointWhenDue, reportGapCovered } from './checkpoint.ts'
import { canWrite, createFile, type FileWriter, writeBatch } from './file-writer.ts'
import { stageMirror } from './legacy/mirror.ts'
import type { Of, ReplicaMessage, SnapshotChunk } from './messages.ts'
import { onNoSource } from './rebuild.ts'
import { abortTransfer, install } from './snapshot-installing.ts'
import { type ReplicaState, sourcesOf, toOtherReplica } from './state.ts'
import type { CheckpointMeta } from './state-pointer.ts'

/** A snapshot that is being received. */
export interface Incoming {
  node: NodeId
  /** The snapshot must be at this slot or later. */
  slot: number
  /** The number of rows received. */
  offset: number
  /** Set from the first chunk on. */
  staging: Staging | undefined
  /** Unanswered requests to `node`. */
  tries: number
  /** How many members in turn have timed out since the last chunk. Undefined before the first. */
  silent: number | undefined
}

interface Staging {
  readonly capture: string
  readonly slot: number
  readonly file: FileWriter
  readonly loader: Loader
  /** `throttled`: the next request waits for the disk. */
  phase: 'receiving' | 'throttled' | 'committing'
  bytes: number
  committedBytes: number
  /** A row that is longer than a chunk, and the number of its bytes that have arrived. */
  long: { readonly bytes: Uint8Array; had: number } | undefined
}

/**
 * [RP3] The unanswered requests after which the transfer starts again from another member: one more for each `bytes`
 * received. The sender keeps its capture for longer than `max` requests take.
 */
const retries = { min: 3, bytes: 8 << 20, max: 75 }

export function onNeedSnapshot(
  state: ReplicaState,
  machine: StateMachine,
  message: Of<'log.needSnapshot'>,
  out: Outbox,
): void {
  if (message.slot > state.host.applied) {
    fetchSnapshot(state, message.node, message.slot, out)
    return
  }
  state.lacking = message.slot
  checkpointWhenDue(state, machine, out)
  reportGapCovered(state, out)
}

export function fetchSnapshot(
  state: ReplicaState,
  source: NodeId | undefined,
  minSlot: number,
  out: Outbox,
): void {
  const { incoming, place, rebuild } = state
  const slot = Math.max(minSlot, rebuild?.slot ?? 0)
  if (incoming !== undefined) {
    incoming.slot = Math.max(incoming.slot, slot)
    return
  }
  // The source may have left the group.
  const from = source === undefined || source === place.node ? place.others[0]?.node : source
  if (from === undefined) {
    if (rebuild !== undefined) onNoSource(state, rebuild)
    return
  }
  out.note('needs a snapshot', { group: place.group, slot, from })
  requestChunk(state, beginTransfer(state, { node: from, slot, silent: undefined }, out), out)
}

function beginTransfer(
  state: ReplicaState,
  { node, slot, silent }: Pick<Incoming, 'node' | 'slot' | 'silent'>,
  out: Outbox,
): Incoming {
  if (state.incoming !== undefined) abortTransfer(state, out)
  state.incoming = { node, slot, silent, offset: 0, staging: undefined, tries: 0 }
  return state.incoming
}

function requestChunk(state: ReplicaState, { node, slot, offset, staging }: Incoming, out: Outbox): void {
  const message: ReplicaMessage = {
    type: 'replica.snapshotAsked',
    slot,
    offset,
    ...(staging && { capture: staging.capture }),
    ...(staging?.long && { from: staging.long.had }),
  }
  toOtherReplica(state, node, message, out)
  out.setTimer('snapshot', state.place.tuning.retryMs)
}

export function onSnapshotTimer(state: ReplicaState, out: Outbox): void {
  const { incoming } = state
  if (incoming === undefined) return
  const { staging, slot } = incoming
  if (staging !== undefined && staging.phase !== 'receiving') return
  if (++incoming.tries <= Math.min(retries.min + (staging?.bytes ?? 0) / retries.bytes, retries.max)) {
    requestChunk(state, incoming, out)
    return
  }
  const sources = sourcesOf(state)
  const node = sources[(sources.indexOf(incoming.node) + 1) % sources.length] ?? incoming.node
  const silent = incoming.silent === undefined ? undefined : incoming.silent + 1
  // [RP7]
  if (state.host.applied > 0 && (silent ?? 0) > sources.length)
    throw new Restart(`no other member sends the state of slot ${slot}`)
  requestChunk(state, beginTransfer(state, { node, slot, silent }, out), out)
}

export function onChunk(
  state: ReplicaState,
  machine: StateMachine,
  from: Address,
  chunk: SnapshotChunk,
  out: Outbox,
): void {
  let { incoming } = state
  if (incoming === undefined || nodeOf(from) !== incoming.node) return
  let { staging } = incoming
  if (staging !== undefined && staging.phase !== 'receiving') return
  if (staging?.capture !== chunk.capture) {
    if (chunk.offset !== 0 || (chunk.from ?? 0) !== 0 || chunk.slot < incoming.slot) return
    incoming = beginTransfer(state, incoming, out)
    staging = incoming.staging = newStaging(state, machine, chunk, out)
  }
  if (chunk.offset !== incoming.offset || (chunk.from ?? 0) !== (staging.long?.had ?? 0)) return
  incoming.tries = 0
  incoming.silent = 0
  const bytes = reassemble(staging, chunk)
  if (bytes !== undefined && !stage(state, incoming, staging, bytes, out)) {
    // The log will ask again. By then, the value may have been deleted.
    out.note('cannot write a snapshot', { group: state.place.group, from: incoming.node })
    abortTransfer(state, out)
  } else if (incoming.offset >= chunk.total) {
    const { slot: applied, index, timeMs, digest } = chunk
    const meta: CheckpointMeta = { id: staging.file.id, applied, index, timeMs, digest }
    writeBatch(staging.file, finishLoad(staging.loader, meta), out)
    staging.phase = 'committing'
    out.cancelTimer('snapshot')
  } else if (canWrite(staging.file)) requestChunk(state, incoming, out)
  else staging.phase = 'throttled'
}

function newStaging(
  state: ReplicaState,
  machine: StateMachine,
  { capture, slot }: SnapshotChunk,
  out: Outbox,
): Staging {
  const file = createFile(state, out).writer
  return {
    capture,
    slot,
    file,
    loader: newLoader(machine),
    phase: 'receiving',
    bytes: 0,
    committedBytes: 0,
    long: undefined,
  }
}

/** The bytes of whole rows; undefined while a part of a long row is missing. */
function reassemble(staging: Staging, { from, of, entries }: SnapshotChunk): Uint8Array | undefined {
  if (from === undefined || of === undefined) return entries
  const long = staging.long ?? { bytes: new Uint8Array(of), had: 0 }
  long.bytes.set(entries, from)
  long.had += entries.length
  staging.long = long.had < of ? long : undefined
  return long.had < of ? undefined : long.bytes
}

/** False if a row is too long to store. */
function stage(
  state: ReplicaState,
  incoming: Incoming,
  staging: Staging,
  bytes: Uint8Array,
  out: Outbox,
): boolean {
  const { tuning } = state.place
  const rows = decode(bytes) as PlacedRow[]
  if (!stageMirror(state.mirror, rows, tuning, out)) return false
  incoming.offset += rows.length
  staging.bytes += bytes.length
  const commit = staging.bytes - staging.committedBytes >= tuning.stagingCommitBytes
  if (commit) staging.committedBytes = staging.bytes
  writeBatch(staging.file, { ...loadBatch(staging.loader, rows), commit }, out)
  return true
}

/** A batch of the staging file was written. Returns true if that ends the transfer. */
export function onChunkWritten(
  state: ReplicaState,
  machine: StateMachine,
  incoming: Incoming,
  out: Outbox,
): boolean {
  const { staging } = incoming
  if (staging?.phase === 'throttled') {
    staging.phase = 'receiving'
    requestChunk(state, incoming, out)
  }
  if (staging?.phase !== 'committing' || staging.file.inFlight.size > 0) return false
  // The log may have overtaken the snapshot.
  if (staging.slot <= state.host.applied) abortTransfer(state, out)
  else install(state, machine, staging.file, staging.slot, out)
  return true
}
