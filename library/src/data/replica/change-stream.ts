/** The changes of the actors of a group, as the replica in this process applies them: for subscriptions, and for timers. */
import {
  type ChangeListener,
  heapSizeAt,
  type IndexDefinition,
  type IndexReader,
  indexOf,
  type ReplicaData,
  sizeOf,
  type ValueChange,
  type ValueReader,
  valueAt,
  valueCount,
  valuesIn,
} from '@synod/actors'
import type { Found } from '@synod/cluster/client/optimistic-retry.ts'
import { StorageError } from '@synod/runtime/protocol'
import { isChunkKey } from '../files/model/format.ts'
import { actorIn, keyspace } from '../model/actors/keys.ts'
import type { Change, Row, StoredActor } from '../model/actors/row.ts'
import { clockJumpsIn } from '../timers/model/clock-jumps.ts'
import type { LogPosition } from './cursor.ts'
import { IndexDefinitions } from './index-definitions.ts'
import { type ChangeHolder, RetainedChanges } from './retained-changes.ts'
import { runIndex } from './run-entries.ts'
import { RunIndex } from './run-index.ts'

export interface RowChange extends Change {
  /** [SN8] The row before the commit, or null if there was none. Absent unless it was requested, and is still known. */
  readonly previous?: Row | null
}

/** What changed at once. Its place in the history of all actors is the same in every process. */
export interface Commit extends LogPosition {
  readonly changes: readonly RowChange[]
  /** Roughly the bytes of the rows. */
  readonly size: number
}

export interface Follower {
  changed?(commit: Commit): void
  /** Commits up to this point may have been skipped. */
  skipped?(point: number): void
  /** The application leaves the cluster. */
  ended?(): void
}

/** How much is remembered for subscriptions that begin at an earlier point, and how much waits for a slow reader. */
export const maxRetained = { changes: 10_000, bytes: 32 << 20 } as const

export class ChangeStream implements ChangeListener, ChangeHolder {
  readonly definitions = new IndexDefinitions()
  /** [SN8] Set by the first reader that needs them. Until then, no write pays for it. */
  keepsPreviousRows = false
  /** The previous rows of the commits up to this position are gone. */
  previousRowsSince = 0
  /** [UQ16] Receives each write while the replica applies it. */
  onWrite: ((write: ValueChange) => void) | undefined
  readonly #replica: () => ReplicaData | undefined
  readonly #followers = new Set<Follower>()
  readonly #recent: Commit[] = []
  readonly #history: RetainedChanges
  /** Of all recent commits. */
  #changes = 0
  #bytes = 0
  /** Every commit after this place is among the recent ones. Undefined: none was seen yet. */
  #since: LogPosition | undefined
  /** The contents of the replica when changes were last skipped. */
  #contentsAtSkip: object | undefined
  #hasEnded = false
  #hadReplica = false

  /** `replica`: undefined while the node starts. The groups of a process share `history`. */
  constructor(replica: () => ReplicaData | undefined, history: RetainedChanges = new RetainedChanges()) {
    this.#history = history
    history.holders.add(this)
    this.#replica = () => {
      const data = replica()
      this.#hadReplica ||= data !== undefined
      return data
    }
  }

  changed(values: readonly ValueChange[], history?: number): void {
    // [FL11] No follower needs the chunks of files, which would displace the retained changes.
    const ours = values.filter(value => value.keyspace === keyspace && !isChunkKey(value.key))
    const point = ours[0]?.index
    if (point === undefined) return
    for (const write of ours) this.onWrite?.(write)
    const changes = ours.map(({ key, value }) => ({ row: key, kept: value as unknown as Row | undefined }))
    const size = ours.reduce((sum, { value }) => sum + (value === undefined ? 0 : sizeOf(value)), 0)
    const commit = { changes, point, history, size }
    if (this.keepsPreviousRows) {
      const previous = ours.map(value => (value.previous ?? null) as unknown as Row | null)
      this.#history.previousRows.add(commit, previous, this.#displacerOf(point))
    }
    this.#add(commit)
  }

  /** [SN8] A commit of this stream, with the rows that it has replaced if they are still known. */
  withPreviousRows(commit: Commit): Commit {
    const { rows, bytes = 0 } = this.#history.previousRows.of(commit) ?? {}
    if (rows === undefined) return commit
    const changes = commit.changes.map((change, at) => ({ ...change, previous: rows[at] ?? null }))
    return { ...commit, changes, size: commit.size + bytes }
  }

  /** [SN9] The rows of a type that have changed after a position, as they were at it. Undefined unless all of them are known. */
  replacedSince(point: number | undefined, type: string): ReadonlyMap<string, Change> | undefined {
    if (point === undefined) return undefined
    this.keepsPreviousRows = true
    this.notice()
    const commits = this.after({ point, history: undefined })
    const replaced = new Map<string, Change>()
    for (const commit of commits ?? []) {
      const previous = this.#history.previousRows.of(commit)?.rows
      for (const [at, { row }] of commit.changes.entries()) {
        if (replaced.has(row) || actorIn(row)?.type !== type) continue
        if (previous === undefined) return undefined
        replaced.set(row, { row, kept: previous[at] ?? undefined })
      }
    }
    return commits && replaced
  }

  /** A closure in the caller would retain the rows of its scope. */
  #displacerOf(point: number): () => void {
    return () => {
      this.previousRowsSince = point
    }
  }

  #add(commit: Commit): void {
    this.#recent.push(commit)
    this.#changes += commit.changes.length
    this.#bytes += commit.size
    this.#history.hold(commit)
    while (this.#changes > maxRetained.changes || this.#bytes > maxRetained.bytes) this.shed()
    for (const follower of this.#followers) follower.changed?.(commit)
  }

  get retainedBytes(): number {
    return this.#bytes + this.#changes
  }

  shed(): void {
    const oldest = this.#recent.shift() as Commit
    this.#history.release(oldest)
    this.#changes -= oldest.changes.length
    this.#bytes -= oldest.size
    this.#since = { point: oldest.point, history: oldest.history }
  }

  skipped(index: number, history?: number): void {
    for (const commit of this.#recent.splice(0)) this.#history.release(commit)
    this.#changes = 0
    this.#bytes = 0
    this.#since = { point: index - 1, history }
    this.#contentsAtSkip = this.contents
    for (const follower of this.#followers) follower.skipped?.(index - 1)
  }

  /** Tells the followers if the replica has got all values anew, or has given them away. No command need come after that. */
  notice(): void {
    if (this.contents !== this.#contentsAtSkip) this.skipped(this.point + 1)
  }

  /** Returns the function that ends it. */
  follow(follower: Follower): () => void {
    if (this.#hasEnded) follower.ended?.()
    this.#followers.add(follower)
    return () => this.#followers.delete(follower)
  }

  end(): void {
    this.#hasEnded = true
    for (const follower of this.#followers) follower.ended?.()
  }

  /** The commits after a place, or undefined if they are not remembered, or if the place is of other data. */
  after(place: LogPosition): readonly Commit[] | undefined {
    const { point, history } = place
    const isRemembered = point === this.point || (this.#since !== undefined && point >= this.#since.point)
    if (!isRemembered || point > this.point) return undefined
    const last = this.#recent.findLastIndex(commit => commit.point <= point)
    const own = this.#recent[last] ?? this.#since
    if (history !== undefined && (own?.point !== point || own.history !== history)) return undefined
    return this.#recent.slice(last + 1)
  }

  /** The last place that is known. No actor has changed since. */
  get place(): LogPosition {
    return this.#recent.at(-1) ?? this.#since ?? { point: this.point, history: undefined }
  }

  /** The replica is restarting, or replacing a corrupt state file. */
  get isRebuilding(): boolean {
    const replica = this.#replica()
    return replica === undefined ? this.#hadReplica : replica.isRebuilding === true
  }

  /** False before the replica has applied a slot, and after it has left its group. */
  get hasState(): boolean {
    return this.#replica()?.hasState === true
  }

  /** How far the replica is. */
  get point(): number {
    return this.#replica()?.index ?? 0
  }

  /**
   * Another object once the replica has got all values anew. It tells this with its next command only, so whatever was made
   * from the rows must compare it.
   */
  get contents(): object | undefined {
    return this.#replica()?.contents
  }

  /** A row as this process knows it: perhaps a moment old. Undefined while the replica starts, or cannot be read. */
  stored(row: string): StoredActor | undefined {
    const replica = this.#replica()
    if (replica === undefined) return undefined
    try {
      const { value, version = 0 } = valueAt(replica.store, { keyspace, key: row }) ?? {}
      return { row: value as unknown as Row | undefined, version }
    } catch (error) {
      // The host has seen it too, and restarts the replica or ends the node.
      if (error instanceof StorageError) return undefined
      throw error
    }
  }

  /** The heap size of the row that `kept` would return, or 0. */
  heapSizeOf(row: string): number {
    const { store } = this
    try {
      return store === undefined ? 0 : heapSizeAt(store, `${keyspace}/${row}`)
    } catch (error) {
      // As in `kept`, the host has seen it too.
      if (error instanceof StorageError) return 0
      throw error
    }
  }

  /** Valid until the next event. */
  get store(): ReplicaData['store'] | undefined {
    return this.#replica()?.store
  }

  /** For query results. It throws a `StorageError`, because a failed read must not look like an absent row. */
  read(row: string, reader?: ValueReader): Change {
    if (reader !== undefined) return { row, kept: reader.get(`${keyspace}/${row}`)?.value as Row | undefined }
    const { store } = this
    return { row, kept: (store && valueAt(store, { keyspace, key: row }))?.value as Row | undefined }
  }

  /** The same, as the store returns what it reads. */
  found(row: string): Found {
    const replica = this.#replica()
    const none = { value: null, version: 0 }
    return (replica && valueAt(replica.store, { keyspace, key: row })) ?? none
  }

  /** The rows with a prefix, read lazily in row order. */
  *rows(prefix = '', after?: string): Iterable<Change> {
    const replica = this.#replica()
    if (replica === undefined) return
    for (const [row, value] of valuesIn(replica.store, keyspace, prefix, after))
      yield { row, kept: value as unknown as Row }
  }

  /** The same in memory, so only for simulations. */
  snapshot(prefix = ''): readonly Change[] {
    return [...this.rows(prefix)]
  }

  indexes(): readonly IndexDefinition[] {
    return this.definitions.all
  }

  clockJumpsMs(store: ReplicaData['store']): number {
    return clockJumpsIn(key => valueAt(store, { keyspace, key })?.value)
  }

  get hearsAllClocks(): boolean {
    return this.#replica()?.hearsAllClocks === true
  }

  /** Undefined unless the index is ready. It reflects a command only after the followers have been notified. */
  index(name: string): IndexReader | undefined {
    const index = this.storedIndex(name)
    return index?.isReady ? index : undefined
  }

  /** Undefined unless the index is ready. */
  get runs(): RunIndex | undefined {
    const index = this.index(runIndex.name)
    return index && new RunIndex(index, row => this.read(row).kept)
  }

  /** It may still be building. */
  storedIndex(name: string): IndexReader | undefined {
    const replica = this.#replica()
    return replica && indexOf(replica.store, name)
  }

  /** How many rows there are, of all types. */
  get size(): number {
    const replica = this.#replica()
    return replica === undefined ? 0 : valueCount(replica.store)
  }
}
