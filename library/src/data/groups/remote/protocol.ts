/** The queries that a member of a group serves, and their responses. This is a wire format between releases. */

import type { Found } from '@synod/cluster/client/optimistic-retry.ts'
import { collectionsOf } from '../../collections/model/fields.ts'
import type { EntryRange } from '../../collections/model/format.ts'
import type { Actor } from '../../model/actors/definition.ts'
import type { Change } from '../../model/actors/row.ts'
import { textOf } from '../../model/actors/step-samples.ts'
import { stepsOf } from '../../model/actors/steps.ts'
import { countersOf } from '../../model/actors/stored-actor.ts'
import type { ClusterTime } from '../../model/environment.ts'
import type { IndexedValue } from '../../model/indexes/encoding.ts'
import { fieldIndexOf } from '../../model/indexes/field-index.ts'
import type { Folded } from '../../model/indexes/fold.ts'
import { type IndexIdentity, identityOf } from '../../model/indexes/identity.ts'
import { declaredIndex, uniqueIndexesOf } from '../../model/indexes/markers.ts'
import { tag } from '../../model/values/tags.ts'
import type { Commit } from '../../replica/change-stream.ts'
import type { LogPosition } from '../../replica/cursor.ts'
import type { MarkedActor, MarkRange, StoredFeed } from '../../replica/feed-marks.ts'
import type { StoredShape } from '../../replica/field-indexes.ts'
import { indexDefinitionOf } from '../../replica/index-definitions.ts'
import type { TypeCount } from '../../replica/indexes.ts'
import type { Mismatch, ScanNotice } from '../../replica/scan-reports.ts'
import type { Seek, SkipResult } from '../../replica/seek.ts'
import type { RangeName } from '../range.ts'
import type { WorkQuery } from './client-protocol.ts'
import type { RoomsQuery } from './room-protocol.ts'
import type { RunQuery, RunResponses } from './run-queries.ts'

export interface IndexId {
  readonly type: string
  readonly name: string
  /** [AP74] The member may run other code, with another index of this name. */
  readonly identity?: IndexIdentity
  /** 0.8.0 sends it in place of `identity` for a function without an ID. */
  readonly functionIdentity?: IndexIdentity
  /** The names of the type's counters. */
  readonly counters: string
  /** [FI4] For a field index, a hash of the default of each field. */
  readonly defaults?: readonly number[] | undefined
}

/** A row, and its entries in the index of a member. They are null if its value is unknown. */
export interface IndexedRow extends Change {
  readonly positions: readonly string[] | null
}

type TaggedElement =
  | string
  | number
  | boolean
  | null
  | { readonly $date?: string; readonly $bigint?: string; readonly $utf16?: string }

/** The actors that an index has with a value. */
export interface IndexName extends IndexId {
  /** With tags. No index value is a plain object, so they need no flag. */
  readonly value: TaggedElement | readonly [TaggedElement, ...TaggedElement[]] | readonly TaggedElement[]
}

export function indexId(actor: Actor, name: string): IndexId {
  const { identity } = identityOf(actor, name)
  const { fields } = declaredIndex(actor, name)
  return {
    type: actor.type,
    name,
    identity,
    counters: countersOf(actor).join(),
    ...(fields && { defaults: fieldIndexOf(actor, name)?.defaultHashes }),
  }
}

export function indexName(actor: Actor, name: string, value: IndexedValue): IndexName {
  return { ...indexId(actor, name), value: tag(value) as IndexName['value'] }
}

/** The parts of a definition that decide whether its code can use the rows and constraints of other code. */
export interface DefinitionSummary {
  readonly type: string
  readonly version: number
  /** [SC10] By version, a hash of the text of each step. 0.8.0 sends none. */
  readonly steps?: Readonly<Record<number, number>>
  readonly collections: readonly string[]
  readonly uniqueIndexes: readonly string[]
  /** [MG21] What decides whether a replica keeps each index. */
  readonly indexes: readonly {
    readonly name: string
    readonly storedName: string
    readonly fingerprint: string
  }[]
}

export function summaryOf(actor: Actor): DefinitionSummary {
  const { type, version = 1, index = {} } = actor.definition
  const indexes = Object.keys(index).map(name => {
    const { name: storedName, fingerprint } = indexDefinitionOf(actor, name)
    return { name, storedName, fingerprint }
  })
  const steps = Object.fromEntries(stepsOf(actor).map(step => [step.version, textOf(step)]))
  return {
    type,
    version,
    steps,
    collections: collectionsOf(actor),
    uniqueIndexes: uniqueIndexesOf(actor),
    indexes,
  }
}

/** The read point of a `page` or `entries` that had a barrier. */
interface PassedBarrier {
  readonly point: number
  readonly ageMs: number
}

/** The times are by the local clock. */
export type ClockReading = QueryResponses['time'] & { readonly askedAt: number; readonly receivedAt: number }

/** [OQ11] The response of a member whose index cannot be read yet. */
export interface NotReady {
  readonly notReady: string
}

export interface Barrier {
  /** Of rows in the group. */
  readonly prefix: string
  readonly maxAgeMs: number
  /** Waits for the prepared transactions of the whole group, which may be acknowledged already. */
  readonly awaitsPrepared?: boolean
  /** The sender waits for the next changes on this member, so the leader announces them at once. */
  readonly subscribes?: boolean
}

/** `point`: a log position. A member that does not reach it within `maxQueryWaitMs` does not respond. */
export type GroupQuery =
  | RunQuery
  | { readonly type: 'time' }
  /** The number of stored actors of each type. */
  | { readonly type: 'types'; readonly point: number }
  /** [MG9] The actor types of the member's own code. */
  | { readonly type: 'definitions'; readonly point: number }
  /** All rows of a subscription, at one log position. */
  | {
      readonly type: 'snapshot'
      readonly range: RangeName
      readonly point: number
      /** 0 requests no rows. */
      readonly maxBytes: number
      /** [OQ20] The member only passes it, and reports its position. */
      readonly barrier?: Barrier
    }
  /** [CO3] The row of an actor, and those of a page of its collection. */
  | ({
      readonly type: 'entries'
      readonly of: string
      readonly key: string
      readonly field: string
      readonly barrier: Barrier
      readonly point: number
    } & EntryRange)
  /** [CF4] The records of a feed, and a page of its marked actors. */
  | { readonly type: 'feed'; readonly range: MarkRange; readonly barrier: Barrier; readonly point: number }
  /** A long poll for their later changes. */
  | {
      readonly type: 'changes'
      readonly range: RangeName
      readonly after: LogPosition
      readonly waitMs: number
    }
  /** Rows of a type, in their order. */
  | {
      readonly type: 'page'
      readonly of: string
      readonly after: string | undefined
      readonly limit: number
      /** Requests a page in key or index order instead. */
      readonly seek?: Seek & { readonly index: IndexId | undefined }
      /** [SN9] Requests the rows of this position, which is at most `point`. */
      readonly asOf?: number | undefined
      /** [OQ18] Why the caller scans the type. */
      readonly scan?: ScanNotice | undefined
      /** [OQ20] The member passes it before it reads. */
      readonly barrier?: Barrier
      readonly point: number
    }
  /** [OQ16] Rows of a type, in their order, with their entries. */
  | {
      readonly type: 'indexedRows'
      readonly barrier?: Barrier
      readonly index: IndexId
      /** [OQ64] The sender's function has agreed with this definition up to `after`. Its member skips further rows that have. */
      readonly agreed?: { readonly textHash: number; readonly definitionId: string | undefined }
      readonly after: string | undefined
      readonly limit: number
      readonly point: number
    }
  /** Any row of an index but the `known` ones. `look` reserves nothing; `bold` also accepts a reserved row. */
  | {
      readonly type: 'choice'
      readonly index: IndexName
      readonly known: readonly string[]
      readonly how: 'look' | 'take' | 'bold'
      readonly point: number
    }

/** By query type. `items` are sent in chunks, and `place` is a log position with its history. */
export interface QueryResponses extends RunResponses {
  readonly time: ClusterTime & { readonly rememberMs: number; readonly keyCount: number }
  readonly types: {
    readonly items: readonly TypeCount[]
    readonly more: boolean
  }
  readonly definitions: { readonly items: readonly DefinitionSummary[] }
  readonly snapshot: {
    readonly items: readonly Change[]
    /** The limit that the rows exceed. There are no items then. */
    readonly exceededBytes?: number
    /** Of the replica, if the member has observed `barrier`. */
    readonly ageMs?: number
    readonly place: LogPosition
    readonly point: number
  }
  /** The rows of the page may end early, at the size limit of a read. */
  readonly entries: {
    readonly items: readonly (Found & { readonly key: string })[]
    readonly readPoint?: PassedBarrier
  }
  readonly feed: {
    readonly records: readonly StoredFeed[]
    readonly items: readonly MarkedActor[]
    readonly more: boolean
    /** The number of all marks. */
    readonly backlog: number
    /** The position of the replica. */
    readonly point: number
  }
  readonly changes:
    | {
        readonly status: 'ok'
        readonly items: readonly Commit[]
        readonly place: LogPosition
        /** The position of the replica. No actor has changed between `place` and it. */
        readonly point: number
      }
    | { readonly status: 'behind' | 'forgotten' }
  readonly page: {
    readonly items: readonly (Change & { readonly position?: string })[]
    readonly more: boolean
    /** [SN9] Absent if the response is of the present, as it always is from 0.8.0. */
    readonly asOf?: number | undefined
    /** The member has served `seek`. Items without a position have unknown index values. */
    readonly isOrdered?: true
    /** Why it has not. */
    readonly mismatch?: Mismatch
    /** [OQ23] Present if the member has served the `skip` of the seek. */
    readonly skipped?: SkipResult | undefined
    /** [AG1] Present if it has also folded the skipped entries. */
    readonly folded?: Folded
    /** Present if the member has served a field index. */
    readonly shape?: StoredShape | undefined
    readonly readPoint?: PassedBarrier
    /** [OQ16] Identifies the member's code until its next start or reload, if the index runs code for which no ID vouches. */
    readonly definitionId?: string | undefined
  }
  /** Without `definitionId`, the member has another index, and there are no items. */
  readonly indexedRows: {
    readonly items: readonly IndexedRow[]
    readonly more: boolean
    readonly definitionId?: string
    /** [OQ64] Of the member's function. 0.8.0 does not send it. */
    readonly textHash?: number
  }
  readonly choice: /** `found`: the row, and those of its counters. */
    | { readonly status: 'chosen'; readonly row: string; readonly found: readonly Found[] }
    /** `unknown`: a row whose index value the member cannot compute. */
    | {
        readonly status: 'none'
        readonly unknown: Change | undefined
        readonly definitionId?: string | undefined
        readonly shape?: StoredShape | undefined
      }
    | { readonly status: 'otherCode'; readonly mismatch: Mismatch }
}

export type QueryOf<Type extends GroupQuery['type']> = Extract<GroupQuery, { readonly type: Type }>
export type AnyResponse = QueryResponses[GroupQuery['type']] | NotReady

/** How long a member waits for a log position, or for a change. */
export const maxQueryWaitMs = 1_000
/** [AG5] How long a member has for a fold, including its time in the queue. */
export const maxFoldMs = 4_000

export function isFold(query: GroupQuery | WorkQuery | RoomsQuery): boolean {
  return query.type === 'page' && query.seek?.skip?.fold !== undefined
}
