/** Subscriptions: the present state of some actors, and then every change, in order and without gaps. */

import { warnOnUnknownOptions } from '../../config/unknown-options.ts'
import { type RangeName, rangeOf } from '../groups/range.ts'
import type { Actor, Methods } from '../model/actors/definition.ts'
import type { Change } from '../model/actors/row.ts'
import { type Listed, listed, type Unreadable, unreadable } from '../queries/readable.ts'
import type { ChangeFeed, Commit } from '../replica/change-feed.ts'
import { cursorOf, partialCursor, splitCursor } from '../replica/cursor.ts'
import { Backlog } from './backlog.ts'
import { LocalSource, type WatchPorts } from './local-source.ts'
import { Merge, type MergePorts, type Step } from './merge.ts'
import { type GroupNumbers, Snapshot } from './snapshot.ts'

/** The options of `watch`. */
export interface WatchOptions {
  /**
   * Resumes after the update with this `cursor` or `point`. With an invalid or expired value, the subscription starts
   * with a snapshot.
   */
  readonly after?: string | number | undefined
  /**
   * With false, an update with `isSnapshot` has no actors: read those that you need with `list` then.
   * Default: true.
   */
  readonly snapshot?: boolean | undefined
  /** Ends the subscription, even while it waits for a change. */
  readonly signal?: AbortSignal | undefined
}

/** A snapshot, a part of one, or the changes of one commit in one replication group. Concurrent calls may share a commit. */
export interface Update<State> {
  /** The changed actors, with their new states. A deleted actor has its initial state. */
  readonly actors: readonly Listed<State>[]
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
  /** An opaque position, safe to use in an HTTP header. Pass it as `after` to resume on any process. */
  readonly cursor: string
  /**
   * The position as a number. Prefer `cursor`: a number cannot detect that the data was replaced, and cannot resume a
   * subscription over several replication groups. It is -1 in a partial update.
   */
  readonly point: number
}

/** Ends those that a program has dropped without a word. */
const dropped = new FinalizationRegistry<Pick<Backlog, 'ended'>>(backlog => backlog.ended())

const checkOptions = warnOnUnknownOptions<WatchOptions>(
  'watch',
  { after: true, snapshot: true, signal: true },
  { cursor: 'after', since: 'after', from: 'after' },
)

/** Where a subscription reads: the local replica, or the members of its groups. Changes go to the backlog. */
interface Source extends GroupNumbers {
  /** If that is impossible, the backlog still needs a snapshot. */
  resume(after: unknown): Promise<void> | undefined
  /** The backlog continues from the present position, unless this must be tried again. */
  start(snapshot: Snapshot): Promise<void> | undefined
  extend(snapshot: Snapshot): Promise<void>
  /** These changes, with the position that the backlog has reached. */
  step(changes: readonly Change[]): Step
}

interface Subscription<Kept extends Commit> {
  readonly actor: Actor
  readonly name: RangeName
  readonly feed: Pick<ChangeFeed, 'follow'>
  readonly backlog: Backlog<Kept>
  readonly source: Source
  stepOf(commit: Kept): Step
}

export function watch<State extends object, On extends Methods>(
  ports: WatchPorts,
  actor: Actor<On, State>,
  keys: string,
  options: WatchOptions,
): AsyncGenerator<Update<State>, void, undefined> {
  checkOptions(options)
  const name: RangeName = { type: actor.type, keys }
  const { has } = rangeOf(name)
  const backlog = new Backlog(has, ports.backlogs)
  const source = new LocalSource(ports, name, backlog)
  const stepOf = (commit: Commit): Step => ({
    changes: commit.changes.filter(has),
    cursor: cursorOf(commit),
    sum: commit.point,
  })
  return ending(updatesOf({ actor, name, feed: ports.group.feed, backlog, source, stepOf }, options), backlog)
}

/** The same where the members of the groups are asked. `lasts`: it goes on while the application leaves. */
export function watchGroups<State extends object, On extends Methods>(
  ports: MergePorts,
  actor: Actor<On, State>,
  keys: string,
  { lasts = false, ...options }: WatchOptions & { readonly lasts?: boolean },
): AsyncGenerator<Update<State>, void, undefined> {
  checkOptions(options)
  const name: RangeName = { type: actor.type, keys }
  const backlog = new Backlog<Commit & Step>(rangeOf(name).has, ports.backlogs)
  const source = new Merge(ports, name, backlog)
  const follow = () =>
    ports.groups.all[0].feed.follow({ changed() {}, skipped() {}, ended: () => lasts || backlog.ended() })
  return ending(
    updatesOf({ actor, name, feed: { follow }, backlog, source, stepOf: step => step }, options),
    backlog,
  )
}

async function* updatesOf<State, Kept extends Commit>(
  { actor, name, feed, backlog, source, stepOf }: Subscription<Kept>,
  { after: given, signal, snapshot: hasRows = true }: WatchOptions,
): AsyncGenerator<Update<State>, void, undefined> {
  const { isOne } = rangeOf(name)
  let snapshot: Snapshot | undefined
  const begin = (nextKey?: string): Snapshot => {
    const next = new Snapshot(name, source, hasRows, nextKey)
    backlog.divert(changes => next.absorb(changes))
    snapshot = next
    return next
  }
  // A separate function, so that the suspended generator retains no rows.
  const nextPart = (of: Snapshot): Update<State> => {
    const { changes, isFirst, nextKey } = of.take()
    const update = { ...updateOf<State>(actor, source.step(changes), isOne), isSnapshot: isFirst }
    // A number cannot name a position within a snapshot, so resuming from it must start a new one.
    if (nextKey !== undefined)
      return { ...update, isPartial: true, cursor: partialCursor(update.cursor, nextKey), point: -1 }
    backlog.divert(undefined)
    snapshot = undefined
    return update
  }
  try {
    backlog.follow(feed, signal)
    const { after, nextKey } = splitCursor(given)
    const isResumable = nextKey === undefined || (hasRows && !isOne && nextKey.startsWith(name.keys))
    if (nextKey !== undefined) begin(nextKey)
    let pending = backlog.hasEnded || !isResumable ? undefined : source.resume(after)
    for (;;) {
      if (pending !== undefined) {
        await Promise.race([pending, backlog.more()])
        if (backlog.isClosed) return
        pending = undefined
      }
      if (backlog.hasEnded) return
      const commit = backlog.take()
      if (commit !== undefined) yield updateOf(actor, stepOf(commit), isOne)
      else if (backlog.needsSnapshot) pending = source.start(begin())
      else if (snapshot?.hasPart) yield nextPart(snapshot)
      else if (backlog.isClosed) return
      else if (snapshot !== undefined) pending = source.extend(snapshot)
      else await backlog.more()
    }
  } finally {
    backlog.ended()
  }
}

/** [AP39] */
function updateOf<State>(actor: Actor, { changes, cursor, sum }: Step, isOne: boolean): Update<State> {
  const actors: Listed<State>[] = []
  const omitted: Unreadable[] = []
  for (const change of changes) {
    try {
      actors.push(listed(actor, change))
    } catch (error) {
      if (isOne) throw error
      omitted.push(unreadable(change, error))
    }
  }
  return { actors, unreadable: omitted, isSnapshot: false, cursor, point: sum }
}

function ending<Told>(
  updates: AsyncGenerator<Told, void, undefined>,
  backlog: Pick<Backlog, 'close' | 'ended'>,
): AsyncGenerator<Told, void, undefined> {
  dropped.register(updates, backlog)
  // By itself, a generator would end only after the next change.
  const { return: end, throw: fail } = updates
  return Object.assign(updates, {
    return(value?: undefined) {
      backlog.close()
      return end.call(updates, value)
    },
    throw(error: unknown) {
      backlog.close()
      return fail.call(updates, error)
    },
  })
}
