/** Sends captures in chunks: to replicas within a window (RP30), and to backups one for each request. */
import { type Address, encode, type Outbox, type Request } from '@synod/runtime/protocol'
import type { ChunkAsked } from '../../replicated/queries.ts'
import type { StateMachine } from '../../replicated/state-machine.ts'
import type { Of, ReplicaMessage, SnapshotChunk } from '../messages.ts'
import type { ReplicaState } from '../state.ts'
import { barrierPrefix, type Capture, findCapture, openCapture, readChunk } from './captures.ts'
import { acknowledge, chunksPerWindow, isFull, newWindow, recordSent, type SendWindow } from './window.ts'

/** A replica that reads a capture. */
export interface Receiver {
  readonly window: SendWindow
  /** It has accepted this capture, so several chunks may be in flight. */
  isStreaming: boolean
  /** The offset of the next chunk. Undefined once the last one has been sent. */
  next: number | undefined
}

type ChunkRequest = Exclude<Of<'replica.snapshotAsked'>, { done: true }>

/** A request that waits for a checkpoint or a read. */
export type DeferredRead =
  | { readonly from: Address; readonly message: ChunkRequest }
  | { readonly request: Request; readonly message: ChunkAsked }

/** Beyond this, the oldest request is dropped. Its sender repeats it. */
const maxDeferredReads = 32

export function onSnapshotAsked(
  state: ReplicaState,
  machine: StateMachine,
  from: Address,
  message: Of<'replica.snapshotAsked'>,
  out: Outbox,
): void {
  const named = findCapture(state, message.capture)
  if (message.done) {
    named?.receivers.delete(from)
    return
  }
  state.deferredReads &&= state.deferredReads.filter(read => !('from' in read) || read.from !== from)
  const capture = named ?? openCapture(state, machine, message.slot, out)
  if (capture === 'pending') defer(state, { from, message })
  if (typeof capture !== 'object') return
  for (const other of state.captures) if (other !== capture) other.receivers.delete(from)
  capture.readMs = state.clock.now.monotonicMs
  // If the requested capture is gone, the new ID tells the receiver to start again.
  const offset = named === undefined ? 0 : message.offset
  const receiver = advance(state, capture.receivers.get(from), message, offset)
  receiver.isStreaming = named !== undefined
  capture.receivers.set(from, receiver)
  sendNext(state, capture, from, receiver, out)
}

/** Treats a request as an acknowledgement, or goes back to its offset with a new window. */
function advance(
  { clock }: ReplicaState,
  receiver: Receiver | undefined,
  { window: maxBytes, resend }: ChunkRequest,
  offset: number,
): Receiver {
  if (receiver === undefined || resend)
    return { window: newWindow(maxBytes), isStreaming: false, next: offset }
  acknowledge(receiver.window, offset, clock.now.monotonicMs, maxBytes)
  if (receiver.next !== undefined) receiver.next = Math.max(receiver.next, offset)
  return receiver
}

/** One chunk at a time: the messages of a turn share a frame, which is delivered only as a whole. */
function sendNext(state: ReplicaState, capture: Capture, to: Address, receiver: Receiver, out: Outbox): void {
  const { window, next } = receiver
  if (next === undefined || !hasCredit(receiver)) return
  const maxBytes = Math.ceil(window.bytes / chunksPerWindow)
  const chunk = readChunk(state, capture, next, maxBytes, out)
  if (typeof chunk !== 'object') return
  out.send(to, { type: 'replica.snapshotChunk', ...chunk } satisfies ReplicaMessage)
  const end = chunk.offset + chunk.count
  recordSent(window, end, chunk.entries.length, state.clock.now.monotonicMs)
  receiver.next = end < chunk.total ? end : undefined
  if (receiver.next !== undefined && hasCredit(receiver)) out.setTimer('serve', 0)
}

function hasCredit({ window, isStreaming }: Receiver): boolean {
  return isStreaming ? !isFull(window) : window.inFlight.length === 0
}

export function onBackupRead(
  state: ReplicaState,
  machine: StateMachine,
  request: Request,
  message: ChunkAsked,
  out: Outbox,
): void {
  const { maxBytes = state.place.tuning.chunkBytes } = message
  const isNew = message.capture === undefined
  if (isNew && message.slot === 0 && state.host.applied === 0 && state.rebuild === undefined) {
    out.reply(request, emptySnapshot())
    return
  }
  const capture = isNew ? openCapture(state, machine, message.slot, out) : findCapture(state, message.capture)
  if (capture === 'pending') defer(state, { request, message })
  if (capture === undefined) out.reply(request, null)
  if (typeof capture !== 'object') return
  capture.readMs = state.clock.now.monotonicMs
  if (isNew) capture.backups++
  const offset = isNew ? 0 : message.offset
  const chunk = maxBytes > 0 ? readChunk(state, capture, offset, maxBytes, out) : undefined
  if (chunk === 'pending') defer(state, { request, message: { ...message, offset, capture: capture.id } })
  else if (chunk === undefined) out.reply(request, null)
  else {
    if (offset + chunk.count >= chunk.total) capture.backups = Math.max(0, capture.backups - 1)
    const catalog = offset === 0 && capture.source.catalog
    out.reply(request, { ...chunk, ...(catalog && { catalog }) })
  }
}

/** A replica that has applied nothing has no state file. */
function emptySnapshot(): SnapshotChunk {
  const position = { slot: 0, index: 0, timeMs: 0, digest: 0 }
  return { capture: 'empty', ...position, offset: 0, total: 0, entries: encode([]), count: 0 }
}

function defer(state: ReplicaState, read: DeferredRead): void {
  state.deferredReads = [...(state.deferredReads ?? []), read].slice(-maxDeferredReads)
}

/** Called when a checkpoint has ended, before the next one begins. */
export function serveDeferredReads(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  for (const read of state.deferredReads?.splice(0) ?? []) {
    if ('from' in read) onSnapshotAsked(state, machine, read.from, read.message, out)
    else onBackupRead(state, machine, read.request, read.message, out)
  }
}

export function isServeTimer(name: string): boolean {
  return name === 'serve' || name.startsWith(barrierPrefix)
}

export function onServeTimer(state: ReplicaState, machine: StateMachine, name: string, out: Outbox): void {
  for (const capture of state.captures) {
    if (name === barrierPrefix + capture.id) capture.isLoading = false
    for (const [to, receiver] of capture.receivers) sendNext(state, capture, to, receiver, out)
  }
  serveDeferredReads(state, machine, out)
}
