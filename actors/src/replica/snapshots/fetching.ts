/** The receiver of a snapshot: it chooses the sender, acknowledges chunks, and times out when they stop (RP3, RP31). */
import {
  type Address,
  linkTimeoutMs,
  type NodeId,
  nodeOf,
  type Outbox,
  Restart,
  type Rows,
} from '@synod/runtime/protocol'
import type { StateMachine } from '../../replicated/state-machine.ts'
import { checkpointWhenDue, reportGapCovered } from '../checkpoint.ts'
import { resumeMs } from '../config.ts'
import { canWrite } from '../file-writer.ts'
import type { Of, ReplicaMessage, SnapshotChunk } from '../messages.ts'
import { onNoSource } from '../rebuild.ts'
import { type ReplicaState, sourcesOf, toOtherReplica } from '../state.ts'
import { abortTransfer, dropOldState, install, releaseSender } from './installing.ts'
import { reserveSpace, shouldDropOldState } from './space.ts'
import {
  adoptBlocks,
  beginStaging,
  hasAllChunks,
  reopenStaging,
  type Staging,
  stageChunk,
} from './staging.ts'
import { chunksPerWindow } from './window.ts'

/** A snapshot that is being received. */
export interface Incoming {
  node: NodeId
  /** The snapshot must be at this slot or later. */
  slot: number
  /** Set from the first chunk on. */
  staging: Staging | undefined
  /** The nodes that were asked, or have announced the state. The first to respond becomes the sender. */
  readonly asked: Set<NodeId>
  /** The members whose snapshots did not fit on the disk, with the slots of those. */
  readonly offers: Map<NodeId, number>
  /** Timeouts since the last progress, and their sum. A pause of this process thus counts as only one. */
  tries: number
  silentMs: number
  /** How many members have timed out since the last chunk. Undefined while the first may still come. */
  silent: number | undefined
  /** When the last request was sent, by the monotonic clock. */
  requestedMs: number
  /** The transfer time that a change of the sender would waste. */
  investedMs: number
  /** It continues after a restart, and the log has not requested it again. */
  isOptional: boolean
}

/** [RP31] How long the receiver waits for a sender that is connected, and for one that is not. */
const maxSilenceMs = { reachable: 10_000, unreachable: 60_000 }
/** In retry intervals. */
const maxBackoff = 16
/** [RP7] A sender may have to write a checkpoint before its first chunk. */
const firstChunkTries = 8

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
    incoming.isOptional = false
    return
  }
  // The source may have left the group.
  const from = source === undefined || source === place.node ? place.others[0]?.node : source
  if (from === undefined) {
    if (rebuild !== undefined) onNoSource(rebuild, minSlot)
    return
  }
  out.note('needs a snapshot', { group: place.group, slot, from })
  state.incoming = newIncoming(state, from, slot)
  request(state, state.incoming, 'resend', out)
}

/** [RP34] Called at the start. */
export function resumeTransfer(state: ReplicaState, rows: Rows, out: Outbox): void {
  const found = reopenStaging(state, rows, out)
  if (found === undefined) return
  const { node, staging } = found
  const incoming = newIncoming(state, node, staging.position.applied)
  state.incoming = { ...incoming, staging, investedMs: maxSilenceMs.reachable / 2, isOptional: true }
  request(state, state.incoming, 'resend', out)
}

function newIncoming({ clock }: ReplicaState, node: NodeId, slot: number): Incoming {
  return {
    node,
    slot,
    staging: undefined,
    asked: new Set(),
    offers: new Map(),
    tries: 0,
    silentMs: 0,
    silent: undefined,
    requestedMs: clock.now.monotonicMs,
    investedMs: 0,
    isOptional: false,
  }
}

function request(state: ReplicaState, incoming: Incoming, kind: 'acknowledge' | 'resend', out: Outbox): void {
  const { node, slot, staging } = incoming
  const message: ReplicaMessage = {
    type: 'replica.snapshotAsked',
    slot,
    offset: staging?.bytes ?? 0,
    window: chunksPerWindow * state.place.tuning.chunkBytes,
    ...(staging && { capture: staging.capture }),
    ...(kind === 'resend' && { resend: true }),
  }
  incoming.asked.add(node)
  // [RP36] The member may have lost its state since its last offer.
  incoming.offers.delete(node)
  incoming.requestedMs = state.clock.now.monotonicMs
  toOtherReplica(state, node, message, out)
  out.setTimer('snapshot', timeoutMs(state, incoming))
}

function timeoutMs({ place }: ReplicaState, { staging, tries }: Incoming): number {
  return Math.round(
    place.tuning.retryMs * Math.min(maxBackoff, (staging === undefined ? 1 : 2) * 1.5 ** tries),
  )
}

export function onSnapshotTimer(state: ReplicaState, out: Outbox): void {
  const { incoming } = state
  if (incoming === undefined) return
  const { staging } = incoming
  const { tuning } = state.place
  const waitedMs = state.clock.now.monotonicMs - incoming.requestedMs
  if (staging?.phase === 'throttled') {
    if (waitedMs < resumeMs(tuning)) acknowledge(state, incoming, staging, out)
    else restartTransfer(state, incoming, 'it waited too long for the disk', out)
  } else if (waitedMs < linkTimeoutMs(out, incoming.node)) out.setTimer('snapshot', tuning.retryMs)
  else if (staging === undefined) askNextMember(state, incoming, out)
  else if (staging.phase === 'receiving') {
    incoming.silentMs += timeoutMs(state, incoming)
    if (++incoming.tries < 3 || incoming.silentMs < senderTimeoutMs(state, incoming))
      request(state, incoming, 'resend', out)
    else restartTransfer(state, incoming, `${incoming.node} stopped responding`, out)
  }
}

function restartTransfer(state: ReplicaState, incoming: Incoming, reason: string, out: Outbox): void {
  abortTransfer(state, out, reason)
  if (incoming.isOptional) return
  state.incoming = { ...newIncoming(state, nextSource(state, incoming), incoming.slot), silent: 1 }
  request(state, state.incoming, 'resend', out)
}

/** [RP31] The longer a transfer has run, the longer the receiver waits before it changes the sender. */
function senderTimeoutMs(state: ReplicaState, { node, investedMs }: Incoming): number {
  if (!state.away.has(node)) return Math.min(2 * investedMs, maxSilenceMs.reachable)
  if (sourcesOf(state).every(source => state.away.has(source))) return resumeMs(state.place.tuning)
  return Math.min(2 * investedMs, maxSilenceMs.unreachable)
}

function askNextMember(state: ReplicaState, incoming: Incoming, out: Outbox): void {
  const { applied } = state.host
  if (state.flushed >= incoming.slot) {
    abortTransfer(state, out)
    return
  }
  if (++incoming.tries > 1) {
    incoming.node = nextSource(state, incoming)
    // The announcer of a reconfiguration may have lost its state before the first chunk. Only a restart returns to the former log.
    const hasLeftLog = applied < (state.succession?.after.slot ?? 0)
    if (hasLeftLog && incoming.tries >= firstChunkTries) incoming.silent ??= 0
    if (incoming.silent !== undefined && ++incoming.silent > 2 * sourcesOf(state).length && applied > 0)
      throw new Restart(`no other member sends the state of slot ${incoming.slot}`)
  }
  request(state, incoming, 'resend', out)
}

function nextSource(state: ReplicaState, { node, asked }: Incoming): NodeId {
  const sources = [...new Set([...sourcesOf(state), ...asked])]
  return sources[(sources.indexOf(node) + 1) % sources.length] ?? node
}

/** [RP31] Ends the backoff. After an isolation, the sender gets time to reconnect too. */
export function onSourceReachable(state: ReplicaState, node: NodeId, out: Outbox): void {
  const { incoming, away } = state
  if (incoming === undefined || (incoming.staging && incoming.staging.phase !== 'receiving')) return
  const [first, second] = sourcesOf(state).filter(source => !away.has(source))
  if (node !== incoming.node && (first !== node || second !== undefined)) return
  incoming.tries = 0
  incoming.silentMs = 0
  // The chunks in flight may be only late.
  out.setTimer('snapshot', timeoutMs(state, incoming))
}

export function onChunk(
  state: ReplicaState,
  machine: StateMachine,
  from: Address,
  chunk: SnapshotChunk,
  out: Outbox,
): void {
  const { incoming } = state
  if (!incoming?.asked.has(nodeOf(from)) || (incoming.staging && hasAllChunks(incoming.staging))) return
  if (incoming.staging?.capture !== chunk.capture) onOffer(state, machine, incoming, nodeOf(from), chunk, out)
  const { staging } = incoming
  if (staging?.capture !== chunk.capture) return
  const { bytes } = staging
  stageChunk(state, staging, chunk, out)
  if (hasAllChunks(staging)) {
    out.cancelTimer('snapshot')
    releaseSender(state, incoming.node, staging.capture, out)
  } else if (staging.bytes > bytes) {
    incoming.investedMs += state.clock.now.monotonicMs - incoming.requestedMs
    incoming.tries = 0
    incoming.silentMs = 0
    acknowledge(state, incoming, staging, out)
  } else {
    // The next chunk may be queued behind this duplicate.
    out.setTimer('snapshot', timeoutMs(state, incoming))
  }
}

/** The first chunk of another capture. Starts a staging file for it, unless it is declined. */
function onOffer(
  state: ReplicaState,
  machine: StateMachine,
  incoming: Incoming,
  node: NodeId,
  chunk: SnapshotChunk,
  out: Outbox,
): void {
  const { slot, capture, blockBytes: estimatedBytes } = chunk
  if (estimatedBytes === undefined || chunk.offset !== 0 || slot < incoming.slot) return
  if (incoming.staging !== undefined) {
    if (node !== incoming.node) {
      releaseSender(state, node, capture, out)
      return
    }
    abortTransfer(state, out, `${node} no longer has the snapshot`)
    state.incoming = Object.assign(incoming, { staging: undefined, investedMs: 0 })
  }
  incoming.node = node
  if (reserveSpace(state, { bytes: 0, estimatedBytes })) {
    incoming.staging = beginStaging(state, node, chunk, estimatedBytes, out)
    return
  }
  // [RP35] The next request reports the current size, which deletions may have reduced.
  releaseSender(state, node, capture, out)
  out.setTimer('snapshot', timeoutMs(state, incoming))
  incoming.silent = undefined
  if (state.rebuild !== undefined) state.rebuild.unansweredMs = 0
  incoming.offers.set(node, slot)
  if (shouldDropOldState(state, incoming.offers, estimatedBytes)) dropOldState(state, machine, incoming, out)
}

/** Without an acknowledgement, the sender stops after one window. */
function acknowledge(state: ReplicaState, incoming: Incoming, staging: Staging, out: Outbox): void {
  staging.phase = reserveSpace(state, staging) && canWrite(staging.file) ? 'receiving' : 'throttled'
  if (staging.phase === 'receiving') request(state, incoming, 'acknowledge', out)
  else out.setTimer('snapshot', state.place.tuning.retryMs)
}

/** [RP35] Called at each tick, so that more urgent work can take the space of a stalled transfer. */
export function renewTransferSpace(state: ReplicaState): void {
  const staging = state.incoming?.staging
  if (staging?.phase === 'receiving') reserveSpace(state, staging)
}

/** A batch of the staging file was written. Returns true if that ends the transfer. */
export function onChunkWritten(
  state: ReplicaState,
  machine: StateMachine,
  incoming: Incoming,
  out: Outbox,
): boolean {
  const { staging } = incoming
  if (staging?.phase === 'throttled') acknowledge(state, incoming, staging, out)
  if (staging === undefined || !hasAllChunks(staging) || staging.file.inFlight.size > 0) return false
  if (staging.phase === 'verifying') {
    adoptBlocks(state, staging, out)
    return false
  }
  // The log may have overtaken the snapshot.
  if (staging.position.applied <= state.host.applied) abortTransfer(state, out)
  else install(state, machine, staging, out)
  return true
}
