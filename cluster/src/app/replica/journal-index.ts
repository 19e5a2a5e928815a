/** The unfinished sagas in this process's replica of a group, and notifications of their changes. */

import type { IndexDefinition, IndexReader } from '@synod/actors'
import { actorIn } from '../model/actors/keys.ts'
import { isRow, type Row } from '../model/actors/row.ts'
import { decodeRow } from '../model/actors/row-encoding.ts'
import { onceType } from '../model/idempotency/records.ts'
import { rowIndex } from '../model/indexes/row-index.ts'
import { chunkedJournal, chunkIn, chunkKeyIn, chunkRow, placeOf } from '../model/jobs/chunks.ts'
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
import { chunkEntry, chunkKeyOfEntry, jobRows, listsOf } from './chunk-lists.ts'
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

type ChunkListener = (head: Row | undefined) => void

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
  version: 3,
  isForBackgroundWork: true,
  entries(row, kept) {
    const [chunkKey, chunk] = [chunkKeyIn(row), chunkIn(kept)]
    if (chunkKey !== undefined && chunk !== undefined) {
      // A job leaves its chunk before it can be stuck.
      const suffix = sortable(Number.POSITIVE_INFINITY) + chunkEntry(chunkKey)
      const open = listsOf(chunk).filter(({ state }) => state !== 'completed')
      const tally = open.map(
        ({ state, positions }) => [`${chunk.start.type}/${state}`, positions.length] as const,
      )
      return { positions: [...new Set(tally.map(([counter]) => `${counter}/${suffix}`))], tally }
    }
    const journal = unfinishedIn(row, kept)
    if (journal === undefined) return undefined
    const state = listedState(journal)
    const isPartlyParked = state !== 'parked' && hasParkedStep(journal)
    const sinceMs = isPartlyParked ? 0 : 1 + stalledSinceMs(journal, kept.timers?.[timerNames.wake])
    const counter = `${actorIn(row)?.type}/${state}`
    return { positions: [`${counter}/${sortable(sinceMs)}${row}`], tally: [[counter, 1]] }
  },
})

export class JournalIndex {
  readonly #feed: ChangeFeed
  readonly #isActorType: (type: string) => boolean
  readonly #listeners = new Map<string, Set<JournalListener>>()
  /** By the row of a head. */
  readonly #chunkListeners = new Map<string, Set<ChunkListener>>()

  constructor(feed: ChangeFeed, isActorType: (type: string) => boolean) {
    this.#feed = feed
    this.#isActorType = isActorType
    feed.follow({
      changed: ({ changes }) => {
        for (const { row, kept } of changes) {
          if (this.#listeners.has(row)) this.publish(row, this.decode(row, kept))
          for (const listener of this.#chunkListeners.get(row) ?? []) listener(kept)
        }
      },
      skipped: () => {
        for (const row of this.#listeners.keys()) this.publish(row, this.current(row))
        for (const [row, listeners] of this.#chunkListeners)
          for (const listener of listeners) listener(feed.kept(row)?.row)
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

  /** The replica's copy, which may be out of date. A job in a chunk lacks its arguments. */
  current(row: string): StoredJournal | undefined {
    return this.#find(row, one => this.#feed.kept(one)?.row)
  }

  /** Like `current`, but it throws a `StorageError` if a row cannot be read. */
  read(row: string): StoredJournal | undefined {
    return this.#find(row, one => this.#feed.read(one).kept)
  }

  #find(row: string, read: (row: string) => Row | undefined): StoredJournal | undefined {
    const own = read(row)
    if (own !== undefined) return this.decode(row, own)
    const { type = '', key = '' } = actorIn(row) ?? {}
    const place = placeOf(key)
    return place && chunkedJournal(type, key, read(chunkRow(place.chunkKey)))
  }

  /** Listeners run within a turn of the node, so they must only schedule work. Returns the function that unsubscribes. */
  subscribe(row: string, listener: JournalListener): () => void {
    return addListener(this.#listeners, row, listener)
  }

  /** The same for the head of a chunk. */
  subscribeToChunk(chunkKey: string, listener: ChunkListener): () => void {
    return addListener(this.#chunkListeners, chunkRow(chunkKey), listener)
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
    for (const row of this.#rowsOf(type, state)) {
      const kept = this.#feed.kept(row)?.row
      const journal = this.current(row)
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

  *#rowsOf(type: string, state: SagaState): Generator<string> {
    const from = `${type}/${state}/`
    for (const position of this.#index?.scan({ from, to: `${from}~` }) ?? []) {
      const entry = position.slice(from.length + sortableLength)
      const chunkKey = chunkKeyOfEntry(entry)
      if (chunkKey === undefined) yield entry
      else
        yield* jobRows(
          chunkKey,
          chunkIn(this.#feed.kept(chunkRow(chunkKey))?.row),
          one => one.state === state,
        )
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

function addListener<Listener>(all: Map<string, Set<Listener>>, row: string, listener: Listener): () => void {
  const listeners = all.get(row) ?? new Set()
  all.set(row, listeners.add(listener))
  return () => {
    if (listeners.delete(listener) && listeners.size === 0) all.delete(row)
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
