/** The unfinished sagas in this process's replica of a group, and notifications of their changes. */

import type { IndexDefinition, IndexReader } from '@synod/actors'
import { actorIn } from '../model/actors/keys.ts'
import { isRow, type Row } from '../model/actors/row.ts'
import { decodeRow } from '../model/actors/row-encoding.ts'
import { onceType } from '../model/idempotency/records.ts'
import { rowIndex } from '../model/indexes/row-index.ts'
import { awaitsReporter, isTerminal, outstanding, type SagaState, sagaState } from '../model/sagas/journal.ts'
import {
  decodeJournal,
  isJournalState,
  type StoredJournal,
  timerNames,
} from '../model/sagas/journal-format.ts'
import { type RunPhase, runPhase } from '../model/sagas/phase.ts'
import { stalledMs, stalledSinceMs, waitingFor } from '../model/sagas/status.ts'
import type { ChangeFeed } from './change-feed.ts'
import { sortable, sortableLength } from './timer-index.ts'

export interface OpenSaga {
  readonly type: string
  readonly key: string
  readonly state: SagaState
  readonly phase: RunPhase
  readonly waitingFor: string
  /** The time since its last progress. */
  readonly stalledMs: number
  /** It has a parked step, or has made no progress for a minute. */
  readonly isStuck: boolean
}

/** Undefined: the replica has no journal with this key. */
export type JournalListener = (journal: StoredJournal | undefined) => void

/** The unfinished sagas of one type in one state. */
export interface SagaClass {
  readonly type: string
  readonly state: SagaState
  readonly count: number
}

const stuckAfterMs = 60_000
/** Counting stuck sagas reads at most twice this many index entries of a class. */
const maxCountedEntries = 5_000

/** [SG30] Positions are `type/state/`, the time of the last progress, and the row. */
export const journalIndex: IndexDefinition = rowIndex({
  name: 'sagas',
  version: 2,
  isForBackgroundWork: true,
  position(row, kept) {
    const journal = unfinishedIn(row, kept)
    if (journal === undefined) return undefined
    const state = listedState(journal)
    const isPartlyParked = state !== 'parked' && hasParkedStep(journal)
    const sinceMs = isPartlyParked ? 0 : 1 + stalledSinceMs(journal, kept.timers?.[timerNames.wake])
    return `${actorIn(row)?.type}/${state}/${sortable(sinceMs)}${row}`
  },
  tally(row, kept) {
    const journal = unfinishedIn(row, kept)
    return journal && [[`${actorIn(row)?.type}/${listedState(journal)}`, 1]]
  },
})

export class JournalIndex {
  readonly #feed: ChangeFeed
  readonly #isActorType: (type: string) => boolean
  readonly #listeners = new Map<string, Set<JournalListener>>()

  constructor(feed: ChangeFeed, isActorType: (type: string) => boolean) {
    this.#feed = feed
    this.#isActorType = isActorType
    feed.follow({
      changed: ({ changes }) => {
        for (const { row, kept } of changes)
          if (this.#listeners.has(row)) this.publish(row, this.decode(row, kept))
      },
      skipped: () => {
        for (const row of this.#listeners.keys()) this.publish(row, this.current(row))
      },
      ended: () => undefined,
    })
  }

  /** Journals are recognized by their shape, so that those of a type that was removed from the code stay visible. */
  isJournal(row: string, kept: Row | undefined): kept is Row {
    if (!isRow(kept) || !isJournalState(kept.state as object)) return false
    const type = actorIn(row)?.type
    return type !== undefined && type !== onceType && !this.#isActorType(type)
  }

  readonly isSagaType = (type: string): boolean => !this.#isActorType(type)

  decode(row: string, kept: Row | undefined): StoredJournal | undefined {
    return this.isJournal(row, kept) ? decodeJournal(decodeRow(kept).state as object) : undefined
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

  /** Until then, it has no classes. */
  get isReady(): boolean {
    return this.#index !== undefined
  }

  classes(): SagaClass[] {
    return Array.from(this.#index?.counters() ?? [], ([counter, count]) => {
      const [type, state] = counter.split('/') as [string, SagaState]
      return { type, state, count }
    }).filter(({ type }) => !this.#isActorType(type))
  }

  /** All unfinished sagas. `nowMs`: by the clock of the group. */
  *open(nowMs: number): Generator<OpenSaga> {
    for (const sagaClass of this.classes()) yield* this.sagasOf(sagaClass, nowMs)
  }

  /** The stuck ones first. Reads only the journals that the caller consumes. */
  *sagasOf({ type, state }: SagaClass, nowMs: number): Generator<OpenSaga> {
    const from = `${type}/${state}/`
    for (const position of this.#index?.scan({ from, to: `${from}~` }) ?? []) {
      const row = position.slice(from.length + sortableLength)
      const kept = this.#feed.kept(row)?.row
      const journal = this.decode(row, kept)
      const name = actorIn(row)
      if (journal === undefined || name === undefined) continue
      const stalled = stalledMs(journal, kept?.timers?.[timerNames.wake], nowMs)
      yield {
        ...name,
        state,
        phase: runPhase(journal),
        waitingFor: waitingFor(journal) ?? '',
        stalledMs: stalled,
        isStuck: stalled > stuckAfterMs || hasParkedStep(journal),
      }
    }
  }

  /** A lower bound if both the stuck sagas and the others exceed `maxCountedEntries`. */
  stuckCount({ type, state, count }: SagaClass, nowMs: number): number {
    if (state === 'parked') return count
    const prefix = `${type}/${state}/`
    const boundary = prefix + sortable(1 + Math.max(0, Math.ceil(nowMs - stuckAfterMs)))
    const stuck = this.#countEntries(prefix, boundary)
    if (stuck < maxCountedEntries) return stuck
    const others = this.#countEntries(boundary, `${prefix}~`)
    return others < maxCountedEntries ? count - others : stuck
  }

  #countEntries(from: string, to: string): number {
    let count = 0
    for (const _ of this.#index?.scan({ from, to }) ?? []) if (++count === maxCountedEntries) break
    return count
  }

  get #index(): IndexReader | undefined {
    return this.#feed.index(journalIndex.name)
  }
}

function unfinishedIn(row: string, kept: Row): StoredJournal | undefined {
  if (!isRow(kept) || !isJournalState(kept.state as object) || (actorIn(row)?.type ?? onceType) === onceType)
    return undefined
  const journal = decodeJournal(kept.state as object)
  if (journal === undefined) return undefined
  return !isTerminal(journal) || (journal.hasOnFailure && awaitsReporter(journal)) ? journal : undefined
}

/** [SG33] A saga in a final state is listed only while it waits for a process with its `onFailure`. */
function listedState(journal: StoredJournal): SagaState {
  return isTerminal(journal) ? 'waiting' : sagaState(journal)
}

function hasParkedStep(journal: StoredJournal): boolean {
  return outstanding(journal).some(({ parked }) => parked !== undefined)
}
