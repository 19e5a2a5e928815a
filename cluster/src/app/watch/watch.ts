/** Subscriptions: the present state of some actors, and then every change, in order and without gaps. */

import { StorageError } from '@synod/runtime/protocol'
import type { Actor, Methods } from '../actors/definition.ts'
import type { Outside } from '../environment.ts'
import type { Group } from '../groups/groups.ts'
import { keyIndex } from '../queries/definitions.ts'
import { type Listed, Readable, type Unreadable } from '../queries/readable.ts'
import { Backlog } from './backlog.ts'
import type { Change, Commit } from './change-feed.ts'
import { cursorOf, type LogPosition, placeOf } from './cursor.ts'
import { Merge, type MergePorts, type Step } from './merge.ts'
import { maxSnapshotBytes, type RangeName, rangeOf, snapshotRows, snapshotTooLarge } from './range.ts'

/** The options of `watch`. */
export interface WatchOptions {
  /**
   * Resumes after the update with this `cursor` or `point`. With an invalid or expired value, the subscription starts
   * with a snapshot.
   */
  readonly after?: string | number | undefined
  /**
   * With false, an update with `isSnapshot` has no actors: read them with `list` then. Use it if the actors do not fit in
   * memory. Default: true.
   */
  readonly snapshot?: boolean | undefined
  /** Ends the subscription, even while it waits for a change. */
  readonly signal?: AbortSignal | undefined
}

/** A snapshot, or the changes of one commit in one replication group. Concurrent calls may share a commit. */
export interface Update<State> {
  /** The changed actors, with their new states. A deleted actor has its initial state. */
  readonly actors: readonly Listed<State>[]
  /**
   * The changed actors that were omitted because this process cannot read their states. A subscription to a single
   * actor throws instead.
   */
  readonly unreadable: readonly Unreadable[]
  /**
   * Whether this update has all matching stored actors, and replaces earlier updates. A snapshot is sent at the
   * start, and when missed changes are no longer retained.
   */
  readonly isSnapshot: boolean
  /** An opaque position, safe to use in an HTTP header. Pass it as `after` to resume on any process. */
  readonly cursor: string
  /**
   * The position as a number. Prefer `cursor`: a number cannot detect that the data was replaced, and cannot resume a
   * subscription over several replication groups.
   */
  readonly point: number
}

/** Ends those that a program has dropped without a word. */
const dropped = new FinalizationRegistry<Pick<Backlog, 'ended'>>(backlog => backlog.ended())

export interface WatchPorts {
  readonly group: Group
  readonly outside: Outside
  /** Resolves when the replica in this process has every change that was acknowledged before. */
  catchUp(): Promise<unknown>
}

const snapshotRetryMs = 50

export function watch<State extends object, On extends Methods>(
  { group, outside, catchUp }: WatchPorts,
  actor: Actor<On, State>,
  keys: string,
  { after, signal, snapshot = true }: WatchOptions,
): AsyncGenerator<Update<State>, void, undefined> {
  const { feed } = group
  const name: RangeName = { type: actor.type, keys }
  const range = rangeOf(name)
  const backlog = new Backlog(range.has)
  const told = (changes: Iterable<Change>, isSnapshot: boolean, place: LogPosition, point = place.point) => {
    return {
      ...statesIn(actor, changes, range.isOne, isSnapshot),
      isSnapshot,
      cursor: cursorOf(place),
      point,
    }
  }
  async function* tell(): AsyncGenerator<Update<State>, void, undefined> {
    try {
      backlog.follow(feed, signal)
      const place = placeOf(after)
      // After a restart, this process may be behind that place. If it is of other data, nobody ever gets there.
      if (place !== undefined && place.point > feed.point) {
        await Promise.race([catchUp(), backlog.more()])
        if (backlog.isClosed) return
      }
      const known = place && feed.after(place)
      if (known !== undefined) backlog.goOn(place?.point ?? 0, known)
      while (!backlog.hasEnded) {
        const commit = backlog.take()
        if (commit !== undefined) yield told(commit.changes.filter(range.has), false, commit)
        else if (backlog.needsSnapshot) {
          const { point, place } = feed
          const rows = snapshot ? localSnapshot(group, name) : []
          if (rows !== undefined) {
            backlog.goOn(point)
            // The generator must not retain the rows.
            yield told(rows.splice(0), true, place, point)
          } else if (backlog.isClosed) return
          else await Promise.race([outside.sleep(snapshotRetryMs), backlog.more()])
        } else if (backlog.isClosed) return
        else await backlog.more()
      }
    } finally {
      backlog.ended()
    }
  }
  return ending(tell(), backlog)
}

/** Undefined if the replica cannot provide it yet. */
function localSnapshot(group: Group, name: RangeName): Change[] | undefined {
  const { feed } = group
  if (feed.isRebuilding) return undefined
  // The node is waiting for its peers. This is the state at point 0, and another snapshot follows.
  if (name.keys === '' && feed.contents === undefined) return []
  if (name.keys === '' && feed.index(keyIndex.name) === undefined) return undefined
  try {
    const rows = snapshotRows(group, name, maxSnapshotBytes())
    if (rows === undefined) throw snapshotTooLarge(name, maxSnapshotBytes())
    return rows
  } catch (error) {
    // The host has seen it too, and restarts the replica or ends the node.
    if (error instanceof StorageError) return undefined
    throw error
  }
}

/** The same where the members of the groups are asked. `lasts`: it goes on while the application leaves. */
export function watchGroups<State extends object, On extends Methods>(
  ports: MergePorts,
  actor: Actor<On, State>,
  keys: string,
  { after, signal, snapshot = true, lasts = false }: WatchOptions & { readonly lasts?: boolean },
): AsyncGenerator<Update<State>, void, undefined> {
  const name: RangeName = { type: actor.type, keys }
  const { has, isOne } = rangeOf(name)
  const backlog = new Backlog<Commit & Step>(has)
  const merge = new Merge(ports, name, backlog)
  const told = ({ changes, cursor, sum }: Step, isSnapshot: boolean) => {
    return { ...statesIn(actor, changes, isOne, isSnapshot), isSnapshot, cursor, point: sum }
  }
  const follow = () =>
    ports.groups.all[0].feed.follow({ changed() {}, skipped() {}, ended: () => lasts || backlog.ended() })
  async function* tell(): AsyncGenerator<Update<State>, void, undefined> {
    try {
      backlog.follow({ follow }, signal)
      if (!backlog.hasEnded) await Promise.race([merge.resume(after), backlog.more()])
      while (!backlog.hasEnded) {
        const step = backlog.take()
        if (step !== undefined) yield told(step, false)
        else if (backlog.isClosed) return
        else if (backlog.needsSnapshot) {
          const all = await Promise.race([merge.snapshot(snapshot ? maxSnapshotBytes() : 0), backlog.more()])
          if (all !== undefined) yield told(all, true)
        } else await backlog.more()
      }
    } finally {
      backlog.ended()
    }
  }
  return ending(tell(), backlog)
}

function statesIn<State extends object>(
  actor: Actor<Methods, State>,
  changes: Iterable<Change>,
  isOne: boolean,
  isSnapshot: boolean,
) {
  const found = new Readable(actor, isOne)
  for (const change of changes) found.add(change)
  if (isSnapshot) found.states.sort((one, other) => (one.key < other.key ? -1 : 1))
  return { actors: found.states, unreadable: found.unreadable }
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
