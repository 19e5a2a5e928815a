/** Decides the next update of one subscription: a part of a snapshot, a commit, or a change in its freshness. */

import { Unavailable } from '@synod/cluster/client/errors.ts'
import { currentBody } from '../calls/nested-calls.ts'
import { loadDefaults } from '../calls/version-record.ts'
import { type Range, type RangeName, rangeOf } from '../groups/range.ts'
import type { Actor } from '../model/actors/definition.ts'
import { rowKey } from '../model/actors/keys.ts'
import type { Change, Row } from '../model/actors/row.ts'
import { countersOf } from '../model/actors/stored-actor.ts'
import type { Caller } from '../model/environment.ts'
import { keyOf } from '../model/indexes/index-values.ts'
import type { Omissions } from '../queries/omissions.ts'
import { partialCursor, splitCursor } from '../replica/cursor.ts'
import type { RetainedChanges } from '../replica/retained-changes.ts'
import type { Store } from '../store/store.ts'
import { Backlog, type Position } from './backlog.ts'
import type { Ticket } from './freshness.ts'
import { Merge, type MergePorts } from './merge.ts'
import { Snapshot } from './snapshot.ts'
import type { SnapshotMemory } from './snapshot-memory.ts'
import { type ActorChange, contentsOf, type Update, type WatchOptionsWith } from './update.ts'

export interface SubscriptionPorts extends MergePorts {
  readonly store: Store
  readonly omissions: Omissions
  readonly retained: RetainedChanges
  readonly memory: SnapshotMemory
  /** Resolves when the calling step returns. Undefined if the caller is not a running step. */
  stepEnd(): Promise<void> | undefined
  /** Reports each read that the subscription waits for. The promise never rejects. */
  onRead(read: Promise<void>): void
}

/** An update whose states are not decoded yet. */
interface Step {
  readonly changes: readonly ActorChange[]
  readonly isSnapshot: boolean
  readonly position: Position & { readonly isPartial?: true }
}

const counterReads = { actors: 100, timeoutMs: 10_000, retryMs: 500 } as const

export class Subscription {
  readonly #ports: SubscriptionPorts
  readonly #actor: Actor
  readonly #name: RangeName
  readonly #range: Range
  readonly #options: WatchOptionsWith<boolean>
  readonly #hasRows: boolean
  readonly #hasCounters: boolean
  readonly #isInternal: boolean
  readonly #backlog: Backlog
  readonly #merge: Merge
  readonly #cleanups: (() => void)[] = []
  #snapshot: Snapshot | undefined
  #next: Step | undefined
  /** The update that leaves the subscriber's view as it is (SPEC.md, WS4). Undefined while there is no view. */
  #unchanged: Step | undefined
  /** If positive, the subscriber is current after this many updates. Infinite while that is unknown. */
  #missed = 0
  /** When the read in progress started. */
  #readingSince: Ticket | undefined
  #failure: { readonly error: unknown } | undefined
  /** Set if the abort of its step has ended it. */
  #abortReason: Error | undefined
  #hasEnded = false
  #wake = (): void => undefined
  readonly #notify = (): void => this.#wake()
  #ignoreSignal = (): void => undefined

  constructor(
    ports: SubscriptionPorts,
    actor: Actor,
    keys: string,
    options: WatchOptionsWith<boolean>,
    isInternal: boolean,
  ) {
    const { type } = actor
    const otherTypes = options.counters === true ? countersOf(actor).map(name => `${type}#${name}`) : []
    this.#ports = ports
    this.#actor = actor
    this.#options = options
    this.#hasRows = options.snapshot ?? true
    this.#hasCounters = otherTypes.length > 0
    this.#isInternal = isInternal
    this.#name = { type, keys, ...(this.#hasCounters && { otherTypes }) }
    this.#range = rangeOf(this.#name)
    this.#backlog = new Backlog(ports.retained, this.#notify)
    this.#merge = new Merge(ports, this.#name, this.#backlog)
  }

  start(): void {
    const { groups, freshness } = this.#ports
    const { signal, after } = this.#options
    const stepEnd = this.#isInternal ? undefined : this.#ports.stepEnd()
    const step = stepEnd && currentBody()?.step
    const end = (): void => this.end()
    const onAbort = (): void => {
      // [SG72] `AbortSignal.any` passes on the reason, so this also recognizes a combined signal.
      if (signal?.reason === step?.abortReason) this.#abortReason = step?.abortReason
      end()
    }
    signal?.addEventListener('abort', onAbort)
    this.#ignoreSignal = () => signal?.removeEventListener('abort', onAbort)
    if (signal?.aborted === true) onAbort()
    const ended = (): void => {
      // [SG10] If its loop simply ended, a step would continue as if the awaited change had happened.
      this.#stop()
      if (stepEnd === undefined) end()
      else void stepEnd.then(end)
    }
    if (!this.#isInternal) this.#cleanups.push(groups.all[0].changeStream.follow({ ended }))
    if (this.#hasEnded) return
    const onTick = (): void => {
      this.#merge.refresh()
      if (this.#isStale !== this.#wasStale) this.#wake()
    }
    this.#cleanups.push(freshness.monitor(this.#isInternal ? [] : this.#merge.groups, onTick))
    const mustResume = after !== undefined || this.#hasCounters
    if (this.#actor.earlierDefaults?.isLoaded === false) {
      const loading = this.#retry(async caller => loadDefaults(this.#ports.store, this.#actor, caller))
      this.#read(loading.then(() => (mustResume && !this.#hasEnded ? this.#resume() : undefined)))
    } else if (mustResume) this.#read(this.#resume())
  }

  async #resume(): Promise<void> {
    const { isOne } = this.#range
    if (this.#hasCounters && isOne) return
    const { after, nextKey } = splitCursor(this.#options.after)
    if (nextKey !== undefined) {
      if (!this.#hasRows || isOne || !nextKey.startsWith(this.#name.keys)) return
      this.#beginSnapshot(nextKey)
    }
    const resumed = await this.#merge.resume(after, isOne && this.#hasRows)
    if (resumed !== undefined) this.#remember(resumed.rows, positionAt(resumed.position, nextKey))
  }

  /** Returns whether `take` has an update. Otherwise it starts any read that is needed. */
  advance(): boolean {
    if (this.#abortReason !== undefined) throw this.#abortReason
    if (this.#hasEnded) return false
    if (this.#failure !== undefined && !this.isClosed) throw this.#failure.error
    if (this.#next === undefined && this.#readingSince === undefined) {
      const step = this.#nextStep()
      if (step !== undefined && this.#hasCounters) this.#read(this.#addCounters(step))
      else this.#next = step
    }
    // While changes are being read, the subscriber is not current yet.
    const isNews = this.#isStale ? !this.#wasStale : this.#wasStale && this.#readingSince === undefined
    if (isNews && !this.isClosed) this.#next ??= this.#unchanged
    return this.#next !== undefined
  }

  take<State>(): Update<State> {
    const { changes, isSnapshot, position } = this.#next as Step
    this.#next = undefined
    // The subscriber may never ask for another update.
    this.#ports.memory.release(this.#notify)
    // The commits that were missed arrive one by one, and only the last one makes the view current.
    const isStale = this.#isStale || (this.#wasStale && this.#backlog.needsSnapshot)
    this.#missed = isStale ? Number.POSITIVE_INFINITY : Math.min(this.#missed - 1, this.#backlog.length)
    this.#remember(changes, position)
    const contents = contentsOf<State>(this.#actor, changes, this.#range.isOne)
    this.#ports.omissions.check(this.#actor, contents.unreadable, this.#options.allowIncomplete)
    return { ...contents, isSnapshot, ...position, ...(this.#wasStale && { isStale: true }) }
  }

  /** Resolves when `advance` or `isClosed` may have another result. */
  changed(): Promise<void> {
    return new Promise(resolve => {
      this.#wake = resolve
    })
  }

  get isClosed(): boolean {
    return this.#backlog.isClosed
  }

  /** Stops waiting. The commits in the backlog can still be taken. */
  close(): void {
    this.#backlog.close()
  }

  end(): void {
    this.#stop()
    this.close()
    this.#ignoreSignal()
  }

  /** Releases its resources, but leaves the subscriber waiting. */
  #stop(): void {
    this.#hasEnded = true
    this.#merge.stop()
    this.#backlog.shed()
    this.#ports.memory.release(this.#notify)
    for (const cleanup of this.#cleanups.splice(0)) cleanup()
  }

  get #wasStale(): boolean {
    return this.#missed > 0
  }

  get #isStale(): boolean {
    if (this.#isInternal) return false
    return (
      this.#merge.isStale || this.#ports.freshness.isStale(this.#readingSince ?? Number.POSITIVE_INFINITY)
    )
  }

  #remember(changes: Step['changes'], position: Step['position']): void {
    const { isOne } = this.#range
    this.#unchanged = { changes: isOne && this.#hasRows ? changes : [], isSnapshot: isOne, position }
  }

  #nextStep(): Step | undefined {
    const entry = this.#backlog.take()
    if (entry !== undefined)
      return {
        changes: entry.commit.changes.filter(this.#range.has),
        isSnapshot: false,
        position: entry.position,
      }
    if (this.isClosed) return undefined
    if (this.#backlog.needsSnapshot) this.#read(this.#merge.start(this.#beginSnapshot()))
    else if (this.#snapshot?.hasPart) return this.#nextPart(this.#snapshot)
    else if (this.#snapshot !== undefined) this.#extend(this.#snapshot)
    return undefined
  }

  #extend(snapshot: Snapshot): void {
    if (this.#ports.memory.admits(this.#notify, snapshot.readBytes, snapshot.batchBytes))
      this.#read(this.#merge.extend(snapshot))
  }

  #beginSnapshot(nextKey?: string): Snapshot {
    const snapshot = new Snapshot(this.#name, this.#merge, this.#hasRows, nextKey)
    // With counters only the keys matter, and a deleted counter must not remove its actor from the snapshot.
    const toAbsorb = (change: Change): Change =>
      this.#hasCounters ? { row: change.row, kept: {} as Row } : change
    this.#backlog.divert(({ changes }) => snapshot.absorb(changes.filter(this.#range.has).map(toAbsorb)))
    this.#snapshot = snapshot
    return snapshot
  }

  #nextPart(snapshot: Snapshot): Step {
    const { changes, isFirst, nextKey } = snapshot.take()
    if (nextKey === undefined) {
      this.#backlog.divert(undefined)
      this.#snapshot = undefined
    }
    return { changes, isSnapshot: isFirst, position: positionAt(this.#merge.position, nextKey) }
  }

  async #addCounters({ changes, isSnapshot, position }: Step): Promise<void> {
    const keys = new Set(changes.map(({ row }) => keyOf(row)))
    // One read for each commit could not keep up with a busy counter.
    while (keys.size < counterReads.actors && this.#backlog.length > 0) {
      const later = this.#nextStep() as Step
      for (const { row } of later.changes) keys.add(keyOf(row))
      position = later.position
    }
    const actors: ActorChange[] = []
    for (const rest = [...keys]; rest.length > 0; )
      actors.push(
        ...(await Promise.all(rest.splice(0, counterReads.actors).map(key => this.#readActor(key)))),
      )
    this.#next = { changes: actors, isSnapshot, position }
  }

  async #readActor(key: string): Promise<ActorChange> {
    const { row, counters = {} } = await this.#retry(caller =>
      this.#ports.store.readWithin(this.#actor, key, undefined, caller),
    )
    return { row: rowKey(this.#actor.type, key), kept: row, counters }
  }

  /** Retries until the subscription ends. */
  async #retry<Result>(read: (caller: Caller) => Promise<Result>): Promise<Result> {
    const { environment } = this.#ports
    for (;;) {
      try {
        return await read({ dueAt: environment.nowMs() + counterReads.timeoutMs })
      } catch (error) {
        if (!(error instanceof Unavailable) || this.isClosed || this.#hasEnded) throw error
        await environment.sleep(counterReads.retryMs)
      }
    }
  }

  #read(read: Promise<void>): void {
    this.#readingSince = this.#ports.freshness.now()
    const finish = (failure?: { readonly error: unknown }): void => {
      this.#failure = failure
      this.#readingSince = undefined
      this.#wake()
    }
    this.#ports.onRead(
      read.then(
        () => finish(),
        (error: unknown) => finish({ error }),
      ),
    )
  }
}

/** A number cannot name a position within a snapshot, so resuming from it must start a new one. */
function positionAt(position: Position, nextKey: string | undefined): Step['position'] {
  if (nextKey === undefined) return position
  return { cursor: partialCursor(position.cursor, nextKey), point: -1, isPartial: true }
}
