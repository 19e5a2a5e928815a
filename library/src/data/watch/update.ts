/** The options and the updates of `watch`. */

import type { Actor } from '../model/actors/definition.ts'
import { type Change, holdsActor, type StoredActor } from '../model/actors/row.ts'
import { counterValues } from '../model/actors/stored-actor.ts'
import type { Listed, Unreadable } from '../model/reads.ts'
import { listed, unreadable } from '../queries/readable.ts'

/** The options of `watch`. */
export interface WatchOptions {
  /**
   * Resumes after the update with this `cursor` or `point`. With an invalid or expired value, the subscription starts
   * with a snapshot.
   */
  readonly after?: string | number | null | undefined
  /**
   * With false, an update with `isSnapshot` has no actors: read those that you need with `list` then.
   * Default: true.
   */
  readonly snapshot?: boolean | undefined
  /** Ends the subscription, even while it waits for a change. */
  readonly signal?: AbortSignal | undefined
  /** Accepts updates that omit unreadable actors. Check their `unreadable`. */
  readonly allowIncomplete?: boolean | undefined
}

/** `WatchOptions` with the option that changes the type of the states. */
export interface WatchOptionsWith<Counters extends boolean> extends WatchOptions {
  /**
   * Adds the counters to each state, as numbers, and reports their changes. Each update then costs a read, and may cover
   * several commits. Default: false.
   */
  readonly counters?: Counters | undefined
}

/** A snapshot, a part of one, or the changes of one commit in one replication group. Concurrent calls may share a commit. */
export interface Update<State> {
  /** The changed actors, with their new states. A deleted actor has its initial state. */
  readonly actors: readonly Listed<State>[]
  /** The keys of those `actors` that are not stored: they were deleted, or never written. Absent if there are none. */
  readonly deleted?: readonly string[]
  /**
   * The changed actors that were omitted because this process cannot read their states. A subscription to a single
   * actor throws instead.
   */
  readonly unreadable: readonly Unreadable[]
  /**
   * Whether this update replaces all earlier ones. It has all matching stored actors, unless `isPartial` is set. A
   * snapshot is sent at the start, and when missed changes are no longer retained.
   */
  readonly isSnapshot: boolean
  /**
   * Present if the snapshot continues in the next update, because it exceeds 1/16 of the heap limit. The first update
   * without this property completes the snapshot.
   */
  readonly isPartial?: true
  /**
   * Present while the subscription may be missing changes, because no quorum has confirmed it for four seconds. An update
   * is sent whenever this changes.
   */
  readonly isStale?: true
  /** An opaque position, safe to use in an HTTP header. Pass it as `after` to resume on any process. */
  readonly cursor: string
  /**
   * The position as a number. Prefer `cursor`: a number cannot detect that the data was replaced, and cannot resume a
   * subscription over several replication groups. It is -1 in a partial update.
   */
  readonly point: number
}

/** The row of an actor, with its counters if the subscription has that option. */
export type ActorChange = Change & Pick<StoredActor, 'counters'>

/** An unreadable actor hides no other one, so it is an error only if it is the only one (../SPEC.md, AP39). */
export function contentsOf<State>(
  actor: Actor,
  changes: readonly ActorChange[],
  isOne: boolean,
): Pick<Update<State>, 'actors' | 'unreadable' | 'deleted'> {
  const actors: Listed<State>[] = []
  const omitted: Unreadable[] = []
  const deleted: string[] = []
  for (const change of changes) {
    try {
      const entry = listed<State>(actor, change)
      const { kept, counters } = change
      if (counters !== undefined)
        Object.assign(entry.state as object, counterValues(actor, entry.key, counters, holdsActor(kept)))
      actors.push(entry)
      if (!holdsActor(kept) && Object.values(counters ?? {}).every(value => value === undefined))
        deleted.push(entry.key)
    } catch (error) {
      if (isOne) throw error
      omitted.push(unreadable(change, error))
    }
  }
  return { actors, unreadable: omitted, ...(deleted.length > 0 && { deleted }) }
}
