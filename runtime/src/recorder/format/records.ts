/** The records of a recording as plain objects, for readers. Times are Unix milliseconds by the node's own clock. */
import type { Json } from '../../actor.ts'

/** The transaction, call, slot and term that a record names. */
export interface Subject {
  readonly transaction?: { readonly session: string; readonly sequence: number }
  /** `asker`: the node whose request it is, or the actor whose tag it is. */
  readonly call?: { readonly asker: string; readonly number: number }
  readonly slot?: number
  readonly term?: string
  readonly trace?: { readonly traceId: string; readonly spanId: string }
}

interface Recorded {
  readonly node: string
  /** Identifies one life of the node's process. Event numbers are unique within it. */
  readonly process: string
  readonly atMs: number
}

/** `cause`: 0 for none, positive for an event, negative for a position on the link from the sender's node. */
export interface Handled extends Recorded {
  readonly kind: 'handled'
  readonly event: number
  readonly tookMs: number
  readonly actor: string
  /** The message's type, or the timer's name. */
  readonly type: string
  /** The sender's address; empty for timers, and for requests from outside the actors. */
  readonly from: string
  readonly cause: number
  readonly wrote: boolean
  readonly threw: boolean
  readonly subject: Subject
}
export interface Sent extends Recorded {
  readonly kind: 'sent'
  readonly event: number
  readonly position: number
  readonly to: string
  readonly type: string
  readonly from: string
  readonly subject: Subject
}
export interface Received extends Recorded {
  readonly kind: 'received'
  readonly peer: string
  readonly first: number
  readonly count: number
}
export interface Lost extends Recorded {
  readonly kind: 'lost'
  readonly cause: number
  readonly to: string
  readonly type: string
  readonly from: string
  readonly reason: string
  readonly subject: Subject
}
export interface Replied extends Recorded {
  readonly kind: 'replied'
  readonly event: number
  readonly actor: string
  readonly subject: Subject
}
export interface Committed extends Recorded {
  readonly kind: 'committed'
  /** The node went on meanwhile, so only its writers waited. Otherwise the commit blocked the whole node. */
  readonly isBackground?: boolean
  readonly tookMs: number
  readonly turn: number
  readonly rows: number
  readonly writers: readonly { readonly actor: string; readonly rows: number }[]
}
export interface Concerns extends Recorded {
  readonly kind: 'concerns'
  readonly event: number
  readonly actor: string
  /** What became of the transaction there: `prepared`, `committed`. */
  readonly step: string
  readonly subject: Subject
}
/** A request at an edge of the node. The events that it asked for have its `event` as their cause. */
export interface Requested extends Recorded {
  readonly kind: 'request'
  readonly event: number
  readonly tookMs: number
  /** Of HTTP; 0 on the client socket. */
  readonly status: number
  readonly traceId: string
  /** The request's own span, and the caller's. */
  readonly spanId: string
  readonly parentId: string | undefined
  /** The caller's W3C `tracestate`. */
  readonly traceState?: string | undefined
  /** The caller asked to keep the trace. */
  readonly sampled: boolean
  readonly route: string
  readonly path: string
  readonly outcome: string
  readonly client: string
  /** The name of the caller's token. */
  readonly tokenName?: string | undefined
  /** What caused it, like `method wallets.withdraw`. */
  readonly label?: string | undefined
  /** The number of calls that shared its commit. */
  readonly sharedBy?: number | undefined
  /** Only in `kept`: the whole story of the request was kept. */
  readonly kept: boolean
  readonly subject: Subject
}
export interface Noted extends Recorded {
  readonly kind: 'note'
  readonly event: number
  readonly actor: string
  readonly name: string
  readonly attributes: Readonly<Record<string, Json>>
}

export type RecordingEntry =
  | Handled
  | Sent
  | Received
  | Lost
  | Replied
  | Committed
  | Concerns
  | Requested
  | Noted

/** A block of a recording, before its records are read. */
export interface Block {
  readonly node: string
  readonly process: string
  readonly sequence: number
  /** The same moment by the node's wall clock and by its monotonic clock. */
  readonly beganMs: number
  readonly monotonicMs: number
  /** The content of the block's first record: what else the node said of itself. */
  readonly about: Readonly<Record<string, Json>>
  /** `within`: only what was recorded in this time, which is much faster than to look for it. */
  entries(within?: Within): Iterable<RecordingEntry>
}

/** In Unix milliseconds, by the node's own clock. */
export interface Within {
  readonly fromMs: number
  readonly toMs: number
}
