/**
 * The runtime actor that receives the queries of other processes, and passes them to the application. It stores nothing
 * durably. Long responses are fetched from it in chunks. Its messages call a query `question`, and a response `answer`.
 */
import { heapSizeOf, sizeOf } from '@synod/actors'
import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import {
  type ActorType,
  type Address,
  address,
  type Json,
  type NodeId,
  type Placement,
  type Request,
} from '@synod/runtime/protocol'
import type { WorkQuery, WorkResponse } from './client-protocol.ts'
import type { AnyResponse, GroupQuery } from './protocol.ts'
import type { RoomsQuery, RoomsResponse } from './room-protocol.ts'

export type AnyQuery = GroupQuery | WorkQuery | RoomsQuery

export type ServerRequest =
  | { readonly type: 'app.question'; readonly group: string; readonly question: AnyQuery }
  | ({ readonly type: 'app.more' } & Continuation)

/** From the application to the server on its own node. Without `answer`, the sender must try another member. */
export interface QueryCompletion {
  readonly type: 'app.answered'
  readonly request: Request
  readonly answer: AnyResponse | WorkResponse | RoomsResponse | undefined
}

interface Continuation {
  readonly id: number
  readonly from: number
}

/** The server replies with a chunk, or with null. */
export interface ResponseChunk {
  /** The response without its items. Only in the first chunk. */
  readonly answer?: object
  readonly items: readonly unknown[]
  readonly rest: Continuation | undefined
}

export type OnQuery = (group: string, query: AnyQuery, request: Request) => void

interface PendingResponse {
  readonly items: readonly unknown[]
  /** Of the heap that only this response keeps alive. */
  readonly bytes: number
}

interface ServerState {
  readonly onQuery: OnQuery
  readonly pending: Map<number, PendingResponse>
}

const chunkBytes = 1 << 20
/** [CN31] Enough for a chunk at 1 Mbit/s. */
export const maxChunkMs = 15_000
/** [OQ74] Responses that wait for the request for their next chunk. The largest does not count towards `bytes`. */
const pendingLimits = { responses: 100, bytes: oldLimitBytes() / 8, waitMs: maxChunkMs } as const

const server: ActorType<ServerState, ServerRequest | QueryCompletion, OnQuery> = {
  type: 'questions',
  start: ({ config }) => ({ onQuery: config, pending: new Map() }),
  receive({ onQuery, pending }, event, out) {
    if (event.kind === 'timer') pending.delete(Number(event.name))
    if (event.kind !== 'request') return
    const { message, request } = event
    const chunk = (items: readonly unknown[], { id, from }: Continuation): ResponseChunk | null => {
      const to = endOfChunk(items, from)
      const known = pending.get(id)
      pending.delete(id)
      if (to === items.length) return { items: items.slice(from), rest: undefined }
      const response = known ?? { items, bytes: rowBytesOf(items) }
      if (known === undefined && !hasRoom(pending, response)) return null
      pending.set(id, response)
      out.setTimer(`${id}`, pendingLimits.waitMs)
      return { items: items.slice(from, to), rest: { id, from: to } }
    }
    if (message.type === 'app.question') onQuery(message.group, message.question, request)
    else if (message.type === 'app.more') {
      const items = pending.get(message.id)?.items
      out.reply(request, items === undefined ? null : chunk(items, message))
    } else if (message.type === 'app.answered') {
      const { items = [], ...answer }: { readonly items?: readonly unknown[] } = (message.answer ??
        {}) as object
      // The ID is random, so that one from before a restart matches nothing.
      const first = message.answer && chunk(items, { id: out.random(), from: 0 })
      out.reply(message.request, first ? { ...first, answer } : null)
      out.reply(request, null)
    } else out.reply(request, null)
  },
  describe: ({ pending }) => ({ long: pending.size }),
}

/** Rows may have been loaded from the disk for this response. Commits, in contrast, are shared with the change stream. */
function rowBytesOf(items: readonly unknown[]): number {
  return items.reduce<number>((sum, item) => sum + ('changes' in Object(item) ? 0 : heapSizeOf(item)), 0)
}

function hasRoom(pending: ServerState['pending'], { bytes }: PendingResponse): boolean {
  if (pending.size >= pendingLimits.responses) return false
  const sizes = [bytes, ...Array.from(pending.values(), response => response.bytes)]
  // Otherwise a large response that its caller has abandoned would block all others until it expires.
  return sizes.reduce((sum, size) => sum + size) - Math.max(...sizes) <= pendingLimits.bytes
}

function endOfChunk(items: readonly unknown[], from: number): number {
  let to = from
  for (let bytes = 0; to < items.length && bytes < chunkBytes; to++) bytes += sizeOf(items[to] as Json)
  return to
}

export function remoteServer(onQuery: OnQuery): Placement {
  return { type: server, name: 'main', config: onQuery }
}

export function serverAddress(node: NodeId): Address {
  return address(node, server.type, 'main')
}
