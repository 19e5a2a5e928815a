/** The commits that a subscriber has yet to read. */
import { type Commit, maxRetained } from '../replica/change-stream.ts'
import type { ChangeHolder, RetainedChanges } from '../replica/retained-changes.ts'

/** A position in all groups of a subscription. */
export interface Position {
  readonly cursor: string
  /** The sum over the groups. */
  readonly point: number
}

interface Entry {
  readonly commit: Commit
  readonly position: Position
}

export class Backlog implements ChangeHolder {
  readonly #retained: RetainedChanges
  readonly #onChange: () => void
  #entries: Entry[] = []
  #bytes = 0
  #needsSnapshot = true
  #isClosed = false
  #absorb: ((commit: Commit) => boolean) | undefined

  constructor(retained: RetainedChanges, onChange: () => void) {
    this.#retained = retained
    this.#onChange = onChange
  }

  /** Changes are missing, so the subscriber needs the current states. */
  get needsSnapshot(): boolean {
    return this.#needsSnapshot
  }

  /** Starts to accept commits, after a snapshot or a cursor. */
  open(): void {
    this.#needsSnapshot = false
  }

  /** While a snapshot is in progress, it receives the commits. `absorb` returns false if it must start again. */
  divert(absorb: ((commit: Commit) => boolean) | undefined): void {
    this.#absorb = absorb
  }

  add(commit: Commit, position: Position): void {
    if (this.#needsSnapshot || this.#isClosed) return
    if (this.#absorb !== undefined) {
      if (!this.#absorb(commit)) this.shed()
      return
    }
    this.#entries.push({ commit, position })
    this.#bytes += commit.size
    this.#retained.holders.add(this)
    this.#retained.hold(commit)
    if (this.#entries.length > maxRetained.changes || this.#bytes > maxRetained.bytes) this.shed()
    this.#onChange()
  }

  take(): Entry | undefined {
    const entry = this.#entries.shift()
    if (entry === undefined) return undefined
    this.#bytes -= entry.commit.size
    this.#retained.release(entry.commit)
    if (this.#entries.length === 0) this.#retained.holders.delete(this)
    return entry
  }

  get length(): number {
    return this.#entries.length
  }

  get retainedBytes(): number {
    return this.#bytes + this.#entries.length
  }

  /** Discards all commits. A snapshot replaces them. */
  shed(): void {
    for (const { commit } of this.#entries) this.#retained.release(commit)
    this.#retained.holders.delete(this)
    this.#needsSnapshot = true
    this.#absorb = undefined
    this.#entries = []
    this.#bytes = 0
    this.#onChange()
  }

  /** Accepts no further commits. Those that it has can still be taken. */
  close(): void {
    this.#isClosed = true
    this.#onChange()
  }

  get isClosed(): boolean {
    return this.#isClosed
  }
}
