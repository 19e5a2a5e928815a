/** Sends captures in chunks: to replicas within a window (RP30), and to backups one for each request. */
import type { Address, Outbox, Request } from '@synod/runtime/protocol'
import type { ChunkAsked } from '../../replicated/queries.ts'
import type { StateMachine } from '../../replicated/state-machine.ts'
import type { Of, ReplicaMessage } from '../messages.ts'
import type { ReplicaState } from '../state.ts'
import {
  barrierPrefix,
  type Capture,
  findCapture,
  openCapture,
  readChunk,
  verifyCaptures,
} from './captures.ts'
import {
  acknowledge,
  type Cursor,
  chunksPerWindow,
  compareCursors,
  cursorAfter,
  cursorOf,
  firstCursor,
  isFull,
  newWindow,
  recordSent,
  type SendWindow,
} from './window.ts'

/** A replica that reads a capture. */
export interface Receiver {
  readonly window: SendWindow
  /** It runs a release that requests each chunk separately, and repeats the request at a fixed interval. */
  readonly isLegacy: boolean
  /** It has accepted this capture, so several chunks may be in flight. */
  isStreaming: boolean
  /** Undefined once the last chunk has been sent. */
  next: Cursor | undefined
}

/** A request that waits for a checkpoint, a read or a verification. */
export type DeferredRead =
  | { readonly from: Address; readonly message: Of<'replica.snapshotAsked'> }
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
  const capture = named ?? openCapture(state, machine, message, out)
  if (capture === 'pending') defer(state, { from, message })
  if (typeof capture !== 'object') return
  for (const other of state.captures) if (other !== capture) other.receivers.delete(from)
  capture.readMs = state.clock.now.monotonicMs
  // If the requested capture is gone, the new ID tells the receiver to start again.
  const cursor = named === undefined ? firstCursor : cursorOf(message)
  const receiver = advance(state, capture.receivers.get(from), message, cursor)
  receiver.isStreaming = named !== undefined && !receiver.isLegacy
  capture.receivers.set(from, receiver)
  sendNext(state, capture, from, receiver, out)
}

/** Treats a request as an acknowledgement, or goes back to its cursor with a new window. */
function advance(
  { place, clock }: ReplicaState,
  receiver: Receiver | undefined,
  { window: offeredBytes, resend }: Of<'replica.snapshotAsked'>,
  cursor: Cursor,
): Receiver {
  const { chunkBytes, retryMs } = place.tuning
  const nowMs = clock.now.monotonicMs
  const isLegacy = offeredBytes === undefined
  const maxBytes = offeredBytes ?? chunkBytes
  if (receiver?.isLegacy === isLegacy && !resend) {
    acknowledge(receiver.window, cursor, nowMs, maxBytes)
    const [oldest] = receiver.window.inFlight
    if (isLegacy || compareCursors(cursor, receiver.next ?? cursor) > 0) receiver.next = cursor
    // An earlier release gives up after its third repetition.
    if (!isLegacy || oldest === undefined || nowMs - oldest.sentMs < 2.5 * retryMs) return receiver
  }
  return { window: newWindow(maxBytes), isLegacy, isStreaming: false, next: cursor }
}

/** One chunk at a time: the messages of a turn share a frame, which is delivered only as a whole. */
function sendNext(state: ReplicaState, capture: Capture, to: Address, receiver: Receiver, out: Outbox): void {
  const { window, next, isLegacy } = receiver
  if (next === undefined || !hasCredit(receiver)) return
  const maxBytes = isLegacy ? window.bytes : Math.ceil(window.bytes / chunksPerWindow)
  const chunk = readChunk(state, capture, next, maxBytes, out)
  if (typeof chunk !== 'object') return
  out.send(to, { type: 'replica.snapshotChunk', ...chunk } satisfies ReplicaMessage)
  const end = cursorAfter(chunk)
  recordSent(window, end, chunk.entries.length, state.clock.now.monotonicMs)
  receiver.next = end.offset < chunk.total ? end : undefined
  if (receiver.next !== undefined && hasCredit(receiver)) out.setTimer('serve', 0)
  // It does not acknowledge the last chunk.
  if (receiver.next === undefined && isLegacy) capture.receivers.delete(to)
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
  const capture = isNew ? openCapture(state, machine, message, out) : findCapture(state, message.capture)
  if (capture === 'pending') defer(state, { request, message })
  if (capture === undefined) out.reply(request, null)
  if (typeof capture !== 'object') return
  capture.readMs = state.clock.now.monotonicMs
  if (isNew) capture.backups++
  const cursor = isNew ? firstCursor : cursorOf(message)
  const chunk = maxBytes > 0 ? readChunk(state, capture, cursor, maxBytes, out) : undefined
  if (chunk === 'pending') defer(state, { request, message: { ...message, ...cursor, capture: capture.id } })
  else if (chunk === undefined) out.reply(request, null)
  else {
    if (cursorAfter(chunk).offset >= chunk.total) capture.backups = Math.max(0, capture.backups - 1)
    const catalog = capture.source.kind === 'blocks' && chunk.offset === 0 && capture.source.catalog
    out.reply(request, { ...chunk, ...(catalog && { catalog }) })
  }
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
  verifyCaptures(state, out)
  for (const capture of state.captures) {
    if (name === barrierPrefix + capture.id) capture.isLoading = false
    for (const [to, receiver] of capture.receivers) sendNext(state, capture, to, receiver, out)
  }
  serveDeferredReads(state, machine, out)
}
