/** What a subscription still has to tell. */
import type { Change } from '../model/actors/row.ts'
import { type ChangeFeed, type Commit, type Follower, mostKept } from '../replica/change-feed.ts'
import type { ChangeHolder, RetainedChanges } from '../replica/retained-changes.ts'

export class Backlog<Kept extends Commit = Commit> implements Follower, ChangeHolder {
  readonly #retained: RetainedChanges
  readonly #isWatched: (change: Change) => boolean
  #commits: Kept[] = []
  #bytes = 0
  /** Everything up to here was told, or waits. */
  #position = 0
  #needsSnapshot = true
  #isClosed = false
  #hasEnded = false
  #absorb: ((changes: readonly Change[]) => boolean) | undefined
  #wake = () => {}
  #unfollow = () => {}

  constructor(isWatched: (change: Change) => boolean, retained: RetainedChanges) {
    this.#retained = retained
    this.#isWatched = isWatched
  }

  follow(feed: Pick<ChangeFeed, 'follow'>, signal?: AbortSignal): void {
    if (signal?.aborted === true) {
      this.ended()
      return
    }
    const stop = feed.follow(this)
    const onAbort = () => this.ended()
    signal?.addEventListener('abort', onAbort)
    this.#unfollow = () => {
      stop()
      signal?.removeEventListener('abort', onAbort)
    }
    if (this.#hasEnded) this.#unfollow()
  }

  /** Everything up to `point` was told, and `commits` came later. */
  goOn(point: number, commits: readonly Kept[] = []): void {
    this.#needsSnapshot = false
    this.#position = point
    for (const commit of commits) this.changed(commit)
  }

  /** While a snapshot is in progress, it receives the changes. `absorb` returns false if it must start again. */
  divert(absorb: ((changes: readonly Change[]) => boolean) | undefined): void {
    this.#absorb = absorb
  }

  /** The point of the last commit that it has seen. */
  get position(): number {
    return this.#position
  }

  changed(commit: Kept): void {
    // After a restart, the replica applies older commands again.
    if (commit.point <= this.#position || this.#needsSnapshot) return
    this.#position = commit.point
    if (!commit.changes.some(this.#isWatched)) return
    if (this.#absorb !== undefined) {
      if (!this.#absorb(commit.changes.filter(this.#isWatched))) this.#forget()
      return
    }
    this.#commits.push(commit)
    this.#bytes += commit.size
    this.#retained.holders.add(this)
    this.#retained.hold(commit)
    // A slow reader gets the present states instead.
    if (this.#commits.length > mostKept.changes || this.#bytes > mostKept.bytes) this.#forget()
    this.#wake()
  }

  skipped(point: number): void {
    if (point <= this.#position || this.#needsSnapshot) return
    this.#forget()
    this.#wake()
  }

  get retainedBytes(): number {
    return this.#bytes + this.#commits.length
  }

  shed(): void {
    this.#forget()
  }

  #forget(): void {
    for (const commit of this.#commits) this.#retained.release(commit)
    this.#retained.holders.delete(this)
    this.#needsSnapshot = true
    this.#absorb = undefined
    this.#commits = []
    this.#bytes = 0
  }

  /** Changes are missing, so all present states must be told. */
  get needsSnapshot(): boolean {
    return this.#needsSnapshot
  }

  take(): Kept | undefined {
    const commit = this.#commits.shift()
    if (commit === undefined) return undefined
    this.#bytes -= commit.size
    this.#retained.release(commit)
    if (this.#commits.length === 0) this.#retained.holders.delete(this)
    return commit
  }

  /** Resolves when there is more to tell, or nothing will come. */
  more(): Promise<void> {
    return new Promise(resolve => {
      if (this.isClosed) resolve()
      else this.#wake = resolve
    })
  }

  /** Nothing more is awaited, but what is there may still be told. */
  close(): void {
    this.#isClosed = true
    this.#wake()
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Nothing more is told. */
  ended(): void {
    if (this.#hasEnded) return
    this.#hasEnded = true
    this.#forget()
    this.#unfollow()
    this.close()
  }

  get hasEnded(): boolean {
    return this.#hasEnded
  }
}
