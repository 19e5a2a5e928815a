/** The requests and responses of the routes under `/app`, for nodes, the CLI and the dashboard. */
import type { Json } from '@synod/runtime/protocol'

export const pageLimits = { default: 100, max: 1_000 } as const

/** A raw write that would drop an actor's timers or collections fails, unless this header is `warn`. */
export const onLossHeader = 'Synod-On-Loss'

export interface ActorName {
  readonly type: string
  readonly key: string
}

export interface TypeList {
  readonly types: readonly {
    readonly type: string
    readonly count: number
    /** The type may have further actors that store only counters. */
    readonly isLowerBound?: true
    /** It is a job, saga or workflow. */
    readonly hasRuns?: true
    /** The caller is a viewer, who cannot read this type. */
    readonly isForbidden?: true
  }[]
  /** Whether types were omitted because of the limit. */
  readonly more: boolean
}

export interface TimerSummary {
  readonly name: string
  /** In Unix milliseconds. For a delay, it is estimated from the group's clock. */
  readonly dueAt: number
  /** Only for a delay: when it is due by the group's clock, as it is stored. */
  readonly dueClockMs?: number
  readonly schedule?: { readonly cron: string; readonly timeZone: string; readonly missed: string }
}

export interface ActorSummary extends ActorName {
  /** Of the row; 0 if only counters are stored. */
  readonly version: number
  /** As stored, without migrations, counters and collections. Missing if the actor has its initial state. */
  readonly state?: Json
  /** The state has keys such as `$date`, which are its own and not tags. */
  readonly isLiteral?: true
  /** The `version` of the definition that wrote the state. */
  readonly stateVersion?: number
  /** A raw write has replaced the row with `state`, and calls fail (AP37). */
  readonly isInvalid?: true
  readonly timers: readonly TimerSummary[]
  readonly collections: readonly { readonly name: string; readonly length: number }[]
  /** Requested with `context.run`, and not started yet. */
  readonly pendingSagas: readonly ActorName[]
  /** Sent, and not delivered yet. Absent if there are none. */
  readonly pendingMessages?: readonly PendingMessage[]
}

/** `type` and `key` name the receiver. */
export interface PendingMessage extends ActorName {
  readonly id: string
  readonly method: string
  /** In Unix milliseconds. */
  readonly sentAt: number
}

export interface ActorDetails extends ActorSummary {
  readonly counters: readonly { readonly name: string; readonly value: Json }[]
}

interface Paging {
  /** `next` of the previous page. */
  readonly after?: string | undefined
  readonly limit?: number | undefined
}

export interface ActorQuery extends Paging {
  readonly type: string
  readonly prefix?: string | undefined
}

export interface ActorList {
  readonly actors: readonly ActorSummary[]
  readonly next?: string | undefined
}

export interface IndexList {
  readonly indexes: readonly {
    readonly name: string
    readonly isUnique: boolean
    /** It is declared with `each`. */
    readonly isMultiEntry: boolean
    /** Absent if a function computes the value. */
    readonly fields?: readonly string[] | undefined
  }[]
}

export interface IndexQuery extends Paging {
  readonly type: string
  readonly index: string
  /** As a person types it: JSON with tags, or text that stands for a value of any type. */
  readonly value: string
  readonly reverse?: boolean | undefined
}

export interface IndexMatch {
  readonly key: string
  /** The one of `values` that the actor has. */
  readonly value: Json
  /** As the member's code reads it, with tags, and without counters. */
  readonly state: Json
}

export interface IndexMatches {
  /** The index values that the text stands for, with tags. */
  readonly values: readonly Json[]
  readonly actors: readonly IndexMatch[]
  /** Actors that may match. Unless it is empty, the result is incomplete. */
  readonly unreadable: readonly { readonly key: string; readonly reason: string }[]
  readonly next?: string | undefined
}

export interface EntryQuery extends ActorName, Paging {
  readonly collection: string
  readonly reverse?: boolean | undefined
}

export interface EntryList {
  readonly entries: readonly { readonly index: number; readonly value: Json }[]
  /** Of the whole collection. */
  readonly length: number
  readonly next?: string | undefined
}

export interface MethodCall extends ActorName {
  readonly method: string
  readonly args?: Json | undefined
  /** Dates and bigints in the argument and the result are tags, like `{ "$bigint": "7" }`. */
  readonly tagged?: boolean | undefined
}

export interface CallResult {
  readonly result?: Json | undefined
  /** An earlier call with the same idempotency key returned this result. */
  readonly isReplay: boolean
}

/** What the CLI reports about a call that it runs itself. */
export const callPhases = ['started', 'committed', 'replayed', 'failed', 'unknown'] as const
export type CallPhase = (typeof callPhases)[number]

export interface LossWarning {
  /** Of the row. */
  readonly key: string
  readonly detail: string
  /** The row's fields before the write, except `state`. Missing if they are large. */
  readonly previous?: Json | undefined
}
