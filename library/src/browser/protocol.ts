/** The messages between `createClient` and `serve`. Open pages outlive deployments, so this is a format between releases. */

export const protocolVersion = 1
/** [LQ28] Each side ignores unknown fields, but a server rejects unknown types, so those need a new revision. */
export const protocolRevision = 3
/** The revision of the oldest pages that a server accepts. */
export const oldestRevision = 2
export const roomsRevision = 3

/** [LQ24] A query of every endpoint. It takes the ID of a client, and returns the `sequence` of its last ordered commit. */
export const sequenceQuery = '$sequence'

/** Why a query or a mutation failed. `REJECTED` is a `PublicError` of the application. */
export type LiveErrorCode =
  | 'REJECTED'
  | 'INVALID_ARGUMENTS'
  | 'NOT_FOUND'
  | 'UNAUTHENTICATED'
  | 'LIMIT_EXCEEDED'
  | 'UNAVAILABLE'
  | 'RESULT_EXPIRED'
  | 'BAD_REQUEST'
  | 'CLOSED'
  | 'INTERNAL'

/** An invalid field in the arguments of a query or a mutation. */
export interface ArgumentIssue {
  /** The keys that lead to the field, like `['items', 0, 'price']`. Empty for the arguments as a whole. */
  readonly path: readonly (string | number)[]
  /** From the schema. */
  readonly message: string
}

export interface Failure {
  readonly code: LiveErrorCode
  readonly message: string
  readonly data?: unknown
  readonly id?: string
  readonly isStorageFull?: boolean
  readonly retryAfterMs?: number
  readonly issues?: readonly ArgumentIssue[]
  readonly mayHaveTakenEffect?: boolean
}

export interface Outcome {
  readonly data?: unknown
  readonly error?: Failure
}

export interface MutateRequest {
  readonly type: 'mutate'
  readonly key: string
  readonly name: string
  /** Encoded separately, so that invalid arguments fail only their request. */
  readonly args: string
  /** By the server's wall clock. Later, the record of an earlier attempt may be gone. */
  readonly expiresAt: number
  /** Whether an earlier attempt may have committed, or may still do so. */
  readonly isInDoubt: boolean
  /** [LQ23] Identifies the client across its connections. */
  readonly client: string
  /** Rises with each call of that client. */
  readonly sequence: number
  /** Orders this call, even if the mutation lacks `ordered`. */
  readonly isOrdered: boolean
}

export interface SubscribeRequest {
  readonly type: 'subscribe'
  readonly id: number
  readonly name: string
  readonly args: string
  /** Whether its results are part of the connection's batches (LQ19), and can be patches (LQ21). */
  readonly isBatched: boolean
}

/** The parts of a text: new ones, and ranges of the previous text. */
export type Patch = readonly (string | readonly [start: number, end: number])[]

/** Without an outcome or patches, the previous outcome still applies. */
export interface ResultMessage {
  readonly type: 'result'
  readonly id: number
  readonly isStale: boolean
  /** Further results of the same batch follow. */
  readonly hasMore?: boolean
  /** They apply in order to the text of the previous outcome. */
  readonly patches?: readonly Patch[]
  /** Always the last field, so that the client can find its text. */
  readonly outcome?: Outcome
}

export interface JoinRequest {
  readonly type: 'join'
  readonly id: number
  readonly name: string
  readonly args: string
  /** [PR5] The ID of the peer follows from it, so that it is the same on each connection. */
  readonly secret: string
  /** Rises with each request that has this secret. */
  readonly generation: number
  readonly state: string
}

/** It has either the changes of a room, or one of the last three fields. */
export interface RoomMessage {
  readonly type: 'room'
  readonly id: number
  /** The ID of the page's own peer. With it, `peers` replaces the list, and ends an error or a stale mark. */
  readonly self?: string
  /** Without a profile, the previous one still applies. */
  readonly peers?: readonly (readonly [id: string, state: unknown, profile?: unknown])[]
  readonly events?: readonly (readonly [from: string, number: number, event: unknown])[]
  readonly left?: readonly string[]
  readonly isStale?: boolean
  /** The page is not in the room. */
  readonly error?: Failure
  /** Why an event of this page was dropped. */
  readonly eventError?: Failure
}

export type ClientMessage =
  | {
      readonly type: 'hello'
      readonly version: number
      readonly revision: number
      readonly token?: string | undefined
    }
  /** The response to `renew`. */
  | { readonly type: 'authenticate'; readonly token: string }
  | SubscribeRequest
  | { readonly type: 'unsubscribe'; readonly id: number }
  | MutateRequest
  | JoinRequest
  /** States and events are encoded separately, like arguments. */
  | { readonly type: 'set'; readonly id: number; readonly state: string }
  /** `number` rises with each event of the peer. */
  | { readonly type: 'emit'; readonly id: number; readonly number: number; readonly event: string }
  | { readonly type: 'leave'; readonly id: number }
  /** The client will not send this mutation again. */
  | { readonly type: 'abandon'; readonly key: string }
  | { readonly type: 'pong'; readonly nonce: string }

export interface Welcome {
  readonly type: 'welcome'
  readonly revision: number
  /** A hash, because the name of a user can be a secret. */
  readonly user: string
  /** The server's monotonic clock. */
  readonly atMs: number
  /** `expiresAt` for a mutation that is sent now. */
  readonly keysExpireAt: number
  readonly maxMessageBytes: number
  readonly maxSubscriptions: number
  readonly maxMutations: number
}

export type ServerMessage =
  | Welcome
  | ResultMessage
  | RoomMessage
  /** With `isReflected`, the stale results include the mutation too. */
  | {
      readonly type: 'response'
      readonly key: string
      readonly outcome: Outcome
      readonly isReflected: boolean
    }
  /** [LQ23] The mutation is declared `ordered`, which its client cannot know. */
  | { readonly type: 'ordered'; readonly key: string }
  | { readonly type: 'retry'; readonly key: string; readonly isInDoubt: boolean }
  /** The server last reached a quorum at this time. It has sent every result and stale mark that was due. */
  | { readonly type: 'heartbeat'; readonly atMs: number }
  | { readonly type: 'ping'; readonly nonce: string }
  /** Requests the current token. Without `mayBeCached`, the previous one expires soon, or was not accepted. */
  | { readonly type: 'renew'; readonly mayBeCached?: boolean }
  /** The last message of a connection. */
  | { readonly type: 'goodbye'; readonly error: Failure }

export function applyPatch(text: string, patch: Patch): string {
  return patch.map(part => (typeof part === 'string' ? part : text.slice(...part))).join('')
}

export function tooManySubscriptions(limit: number): Failure {
  return { code: 'LIMIT_EXCEEDED', message: `the connection exceeds maxSubscriptions (${limit})` }
}

/**
 * JSON, with `{ $: [kind, …] }` for dates, bigints, `undefined`, pages and objects that have a field `$`. With `isCanonical`,
 * equal values give equal text. Throws a `TypeError` for a value that would not arrive as it was sent.
 */
export function encode(value: unknown, isCanonical = false): string {
  const toJson = (part: unknown): unknown => {
    if (part === null || typeof part === 'string' || typeof part === 'boolean' || Number.isFinite(part))
      return part
    if (part === undefined) return { $: [] }
    if (typeof part === 'bigint' || typeof part === 'number') return { $: [typeof part, String(part)] }
    if (Array.isArray(part)) {
      const items = Array.from(part, toJson)
      return 'next' in part ? { $: ['page', items, part.next] } : items
    }
    const kind = Object.prototype.toString.call(part).slice(8, -1)
    if (kind === 'Date') return { $: ['date', (part as Date).toISOString()] }
    if (kind !== 'Object' || Object.getPrototypeOf(Object.getPrototypeOf(part) ?? Object.prototype) !== null)
      throw new TypeError(
        `a value of type ${part.constructor?.name ?? kind} cannot be sent: use plain objects and arrays`,
      )
    const fields = Object.entries(part).flatMap(([name, field]) =>
      field === undefined ? [] : [[name, toJson(field)] as const],
    )
    if (isCanonical) fields.sort(([a], [b]) => (a < b ? -1 : 1))
    return '$' in (part as object) ? { $: ['object', fields] } : Object.fromEntries(fields)
  }
  return JSON.stringify(toJson(value))
}

export function decode(text: string): unknown {
  return text.includes('{"$":') ? JSON.parse(text, revive) : JSON.parse(text)
}

function revive(_name: string, value: { readonly $?: readonly [string?, never?, string?] } | null): unknown {
  // `JSON.parse` leaves a hole where this function has returned undefined.
  if (Array.isArray(value)) return [...value]
  if (value?.$ === undefined) return value
  const [kind, content = '', next] = value.$
  if (kind === 'date') return new Date(content)
  if (kind === 'bigint') return BigInt(content)
  if (kind === 'number') return Number(content)
  if (kind === 'page') return Object.defineProperty(content, 'next', { value: next })
  return kind === 'object' ? Object.fromEntries(content as never) : undefined
}
