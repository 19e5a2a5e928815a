/** The unfinished sagas in this process's replica of a group, and notifications of their changes. */
import { actorIn } from '../actors/keys.ts'
import { isRow, type Row } from '../actors/row.ts'
import { onceType } from '../idempotency/once.ts'
import type { ChangeFeed } from '../watch/change-feed.ts'
import { isTerminal, isWaiting, outstanding, type SagaState, sagaState } from './journal.ts'
import { decodeJournal, isJournalState, type StoredJournal, timerNames } from './journal-format.ts'
import { stalledMs, waitingFor } from './status.ts'

export interface OpenSaga {
  readonly type: string
  readonly key: string
  readonly state: SagaState
  readonly waitingFor: string
  /** The time since its last progress. */
  readonly stalledMs: number
  /** It has a parked step, or has made no progress for a minute. */
  readonly isStuck: boolean
}

/** Undefined: the replica has no journal with this key. */
export type JournalListener = (journal: StoredJournal | undefined) => void

const stuckAfterMs = 60_000

export class JournalIndex {
  readonly #feed: ChangeFeed
  readonly #isActorType: (type: string) => boolean
  readonly #active = new Set<string>()
  /** [SG30] By type. */
  readonly #waiting = new Map<string, Set<string>>()
  readonly #listeners = new Map<string, Set<JournalListener>>()

  constructor(feed: ChangeFeed, isActorType: (type: string) => boolean) {
    this.#feed = feed
    this.#isActorType = isActorType
    feed.follow({
      changed: ({ changes }) => {
        for (const { row, kept } of changes) this.publish(row, this.#index(row, kept))
      },
      skipped: () => this.#rebuild(),
      ended: () => undefined,
    })
    this.#rebuild()
  }

  /** Journals are recognized by their shape, so that those of a type that was removed from the code stay visible. */
  isJournal(row: string, kept: Row | undefined): kept is Row {
    if (!isRow(kept) || !isJournalState(kept.state as object)) return false
    const type = actorIn(row)?.type
    return type !== undefined && type !== onceType && !this.#isActorType(type)
  }

  decode(row: string, kept: Row | undefined): StoredJournal | undefined {
    return this.isJournal(row, kept) ? decodeJournal(kept.state as object) : undefined
  }

  /** The replica's copy, which may be out of date. */
  current(row: string): StoredJournal | undefined {
    return this.decode(row, this.#feed.kept(row)?.row)
  }

  /** Listeners run within a turn of the node, so they must only schedule work. Returns the function that unsubscribes. */
  subscribe(row: string, listener: JournalListener): () => void {
    const listeners = this.#listeners.get(row) ?? new Set()
    this.#listeners.set(row, listeners.add(listener))
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#listeners.delete(row)
    }
  }

  /** Also for copies from other replicas, and from the commits of this process. */
  publish(row: string, journal: StoredJournal | undefined): void {
    for (const listener of this.#listeners.get(row) ?? []) listener(journal)
  }

  /** All unfinished sagas. `nowMs`: by the clock of the group. */
  *open(nowMs: number): Generator<OpenSaga> {
    yield* this.active(nowMs)
    yield* this.waiting()
  }

  /** The unfinished sagas that wait for neither a signal nor a date. */
  active(nowMs: number): Generator<OpenSaga> {
    return this.#summaries(this.#active, nowMs)
  }

  /** Reads only the journals that the caller consumes. */
  *waiting(type?: string): Generator<OpenSaga> {
    for (const [own, rows] of this.#waiting) {
      if (type === undefined || type === own) yield* this.#summaries(rows, 0)
    }
  }

  waitingCount(type?: string): number {
    if (type !== undefined) return this.#waiting.get(type)?.size ?? 0
    return this.waitingTypes.reduce((sum, own) => sum + this.waitingCount(own), 0)
  }

  get waitingTypes(): string[] {
    return [...this.#waiting.keys()]
  }

  *#summaries(rows: Iterable<string>, nowMs: number): Generator<OpenSaga> {
    for (const row of rows) {
      const kept = this.#feed.kept(row)?.row
      const journal = this.decode(row, kept)
      const name = actorIn(row)
      if (journal === undefined || name === undefined) continue
      const stalled = stalledMs(journal, kept?.timers?.[timerNames.wake], nowMs)
      yield {
        ...name,
        state: sagaState(journal),
        waitingFor: waitingFor(journal) ?? '',
        stalledMs: stalled,
        isStuck: stalled > stuckAfterMs || outstanding(journal).some(({ parked }) => parked !== undefined),
      }
    }
  }

  #rebuild(): void {
    this.#active.clear()
    this.#waiting.clear()
    for (const { row, kept } of this.#feed.snapshot()) this.#index(row, kept)
    for (const row of this.#listeners.keys()) this.publish(row, this.current(row))
  }

  #index(row: string, kept: Row | undefined): StoredJournal | undefined {
    const journal = this.decode(row, kept)
    const waits = journal !== undefined && isWaiting(journal)
    if (journal === undefined || waits || isTerminal(journal)) this.#active.delete(row)
    else this.#active.add(row)
    if (waits) {
      const { type = '' } = actorIn(row) ?? {}
      this.#waiting.set(type, (this.#waiting.get(type) ?? new Set<string>()).add(row))
    } else {
      for (const [type, rows] of this.#waiting)
        if (rows.delete(row) && rows.size === 0) this.#waiting.delete(type)
    }
    return journal
  }
}
