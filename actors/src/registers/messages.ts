/** The messages of quorum replicas. The names of a read's and a write's phases are those of Attiya, Bar-Noy, Dolev. */
import type { Incarnations } from '../replicated/incarnations.ts'
import type { Entry } from './stamp.ts'

/** Every answer names the life of its replica, and later lives of other members that it knows of (RG8). */
export interface Vote {
  readonly life: number
  /** Missing if no member has ever lost its memory. */
  readonly lives?: Incarnations
}

/** A coordinator asks all replicas of a set. Each answer repeats the `tag`. */
export type Question =
  /** The first phase of a write: the highest counter that you know. */
  | { readonly type: 'askCounter'; readonly tag: number }
  /** The first phase of a read. */
  | { readonly type: 'query'; readonly tag: number; readonly keys: readonly string[] }
  | {
      readonly type: 'queryRange'
      readonly tag: number
      readonly prefix: string
      /** The last key that is known. */
      readonly after?: string
      readonly limit: number
    }
  /** The second phase of both: keep these entries, unless you have newer ones. */
  | { readonly type: 'store'; readonly tag: number; readonly entries: readonly Entry[] }

/** Replica → coordinator. */
export type ReplicaAnswer = Vote & { readonly tag: number } & (
    | { readonly type: 'counter'; readonly counter: number }
    /** In the order of the keys. `ageMs`: see `stalenessOf`. */
    | {
        readonly type: 'found'
        readonly entries: readonly Entry[]
        readonly ageMs?: number
        /** The places of the entries whose writes may be incomplete (RG13). Missing if there are none. */
        readonly incomplete?: readonly number[]
      }
    /** `to`: the last key that was looked at. Missing if there are no more. */
    | { readonly type: 'foundRange'; readonly entries: readonly Entry[]; readonly to?: string }
    | { readonly type: 'stored' }
  )

/** Coordinator → replica: my writes to your set with these counters are complete (RG13). It gets no answer. */
export interface Completed {
  readonly type: 'completed'
  readonly by: string
  readonly from: number
  readonly to: number
}

/** Replica → replica: finds what differs, and fetches what is newer there (RG6). Each answer repeats the `tag`. */
export type Exchange =
  /** The digests of all groups of leaves, or of the leaves in these groups. `life`: that of the asker. */
  | {
      readonly type: 'askDigests'
      readonly tag: number
      readonly life: number
      readonly groups?: readonly number[]
    }
  | (Vote & {
      readonly type: 'digests'
      readonly tag: number
      readonly digests: readonly number[]
      readonly closed: number
      readonly forgotten: number
    })
  /**
   * What you have in these leaves that is newer than `known`, and newer than what I have forgotten. The values of `known`
   * are left out.
   */
  | {
      readonly type: 'pull'
      readonly tag: number
      readonly leaves: readonly number[]
      readonly known: readonly Entry[]
      readonly forgotten: number
    }
  /** `more`: there was no room for all of it. */
  | {
      readonly type: 'pulled'
      readonly tag: number
      readonly entries: readonly Entry[]
      readonly more: boolean
    }

/** The first member of a set ↔ all members: deleted keys are forgotten in three steps (RG9). */
export type Forgetting =
  | { readonly type: 'close'; readonly bound: number }
  | (Vote & { readonly type: 'closed'; readonly bound: number })
  | { readonly type: 'catchUp'; readonly bound: number }
  | (Vote & { readonly type: 'caughtUp'; readonly bound: number })
  /** `life`: the life of the receiver that has caught up. */
  | { readonly type: 'forget'; readonly bound: number; readonly life: number }

export type ReplicaMessage = Question | Completed | Exchange | Forgetting
