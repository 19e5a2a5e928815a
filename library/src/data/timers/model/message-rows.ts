/**
 * The rows of pending requests: messages, and runs that an actor has asked for (../SPEC.md, OB12). Pure.
 *
 * A method adds its requests to the _outbox_ of its actor's row, and the commit moves them into rows of their own, without reading any.
 * The requests for one receiver form a _pair_. Their keys end with a count that the sender keeps, so a scan returns them in order. The
 * _mark_ of the pair precedes them, and has its only timer.
 *
 * Invariant: a pair with a request has a mark, and a sender with a request keeps its count.
 *
 *   <partition>/#message/<sender>/                    the mark that removes the placeholder of a sender
 *   <partition>/#message/<sender>/<receiver>          the mark of a pair
 *   <partition>/#message/<sender>/<receiver>.<count>  a request
 */
import { hash } from 'node:crypto'
import type { Operation } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import { keyspace } from '../../model/actors/keys.ts'
import type { TreeRow } from '../../model/actors/row.ts'
import { decodeRecord, encodeRecord } from '../../model/values/tags.ts'
import { isMessage, type OutboxRequest } from './timers.ts'

const messageType = '#message'
/** 132 bits. With the longest partition, a key stays within 1,024 characters. */
const digestLength = 22
const countLength = 11
/** A sender that keeps sending needs no cleanup meanwhile. */
const cleanupDelayMs = 1_000

export interface Mark {
  readonly state: {
    /** Its row. */
    readonly sender: string
    /** The type that a process must define to fire the mark of a pair. */
    readonly type?: string
    /** Of the mark of a sender: how often it has found requests. */
    readonly checks?: number
  }
  /** A mark has one of these two timers. */
  readonly dates?: { readonly deliver: { readonly atMs: number } }
  readonly timers?: { readonly deliver: number }
}

export interface RequestRow {
  readonly state: {
    /** As JSON with tags, which a replica copies much faster than a tree. */
    readonly $request: string
    readonly sender: string
    /** [OB7] Only a message has it. In Unix milliseconds. */
    readonly sentAtMs?: number
    /** [OB2] These two are in the request, because each send replaces the mark. */
    readonly failures?: number
    /** By the clock of the group, which a wrong wall clock cannot move. */
    readonly retryMs?: number
  }
}

function digestOf(text: string): string {
  return hash('sha256', text, 'base64url').slice(0, digestLength)
}

export function isMessageKey(row: string): boolean {
  return row.startsWith(`/${messageType}/`, row.indexOf('/'))
}

export function senderPrefix(sender: string): string {
  return `${sender.slice(0, sender.indexOf('/'))}/${messageType}/${digestOf(sender)}/`
}

/** The runs of one type share a pair, so that many can start in one transaction. */
export function pairKey(prefix: string, request: OutboxRequest): string {
  return prefix + digestOf(isMessage(request) ? `${request.type}/${request.key}` : request.type)
}

/** `dueMs`: by the clock of the group. A mark that is due at once has the date 0, so it keeps its turn if another request follows. */
export function markAfter(state: Mark['state'], dueMs: number): Json {
  const timer = dueMs === 0 ? { dates: { deliver: { atMs: 0 } } } : { timers: { deliver: Math.ceil(dueMs) } }
  return { state: { ...state }, ...timer }
}

/** The row may hold any JSON value (AP37). */
export function requestRowIn(value: unknown): RequestRow['state'] | undefined {
  const state = (value as RequestRow | null | undefined)?.state
  return typeof state?.$request === 'string' ? state : undefined
}

export function requestOf({ $request }: RequestRow['state']): OutboxRequest {
  return decodeRecord(JSON.parse($request))
}

/** The requests among the rows of one sender, in the order in which it has sent them. */
export function requestsAmong(rows: Iterable<readonly [key: string, value: unknown]>): OutboxRequest[] {
  const stored = [...rows].flatMap(([key, value]) => {
    const state = requestRowIn(value)
    return state ? { count: key.slice(key.lastIndexOf('/')).split('.')[1] ?? '', state } : []
  })
  return stored.sort((a, b) => (a.count < b.count ? -1 : 1)).map(({ state }) => requestOf(state))
}

export interface MovedOutbox {
  readonly row: TreeRow
  readonly puts: readonly Operation[]
}

/**
 * Moves up to `max` requests from the head of an outbox. `unique` keeps a request from replacing another if a raw write has
 * reset the count.
 */
export function moveOutbox(
  sender: string,
  before: TreeRow,
  max: number,
  unique: string,
  nowMs: number,
): MovedOutbox {
  const { outbox = [], sent = 0, ...rest } = before
  const prefix = senderPrefix(sender)
  const puts = new Map<string, Json>()
  let count = 0
  for (const request of outbox) {
    // [OB8] A repeated import looks for its messages in the outbox.
    if (count >= max || request.importRow !== undefined) break
    const pair = pairKey(prefix, request)
    const number = (sent + ++count).toString(36).padStart(countLength, '0')
    const state = { $request: JSON.stringify(encodeRecord(request)), sender }
    puts.set(`${pair}.${number}.${unique}`, {
      state: isMessage(request) ? { ...state, sentAtMs: request.atMs } : state,
    })
    puts.set(pair, markAfter({ sender, type: request.type }, 0))
  }
  const row: TreeRow = {
    ...rest,
    ...(sent + count > 0 && { sent: sent + count }),
    ...(count < outbox.length && { outbox: outbox.slice(count) }),
  }
  if (row.isPlaceholder && row.sent !== undefined)
    puts.set(prefix, markAfter({ sender }, nowMs + cleanupDelayMs))
  return { row, puts: Array.from(puts, ([key, value]) => ({ op: 'put', keyspace, key, value })) }
}
