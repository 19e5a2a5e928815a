/** The unfinished sagas in this process's replica of a group, and notifications of their changes. */

import { isTextRow } from '@synod/runtime/protocol'
import { chunkedJournal, chunkRow, placeOf } from '../../runs/jobs/model/chunks.ts'
import { hasParkedStep, type SagaState } from '../../runs/journal/journal.ts'
import {
  decodeJournal,
  isJournalState,
  type StoredJournal,
  timerNames,
} from '../../runs/journal/journal-format.ts'
import { type RunPhase, runPhase } from '../../runs/journal/phase.ts'
import { stalledMs, waitingFor } from '../../runs/journal/status.ts'
import { onceType } from '../idempotency/model/records.ts'
import { actorIn } from '../model/actors/keys.ts'
import { isRow, type Row, treeIn } from '../model/actors/row.ts'
import { decodeRow } from '../model/actors/row-encoding.ts'
import type { ChangeStream } from './change-stream.ts'
import type { RunCount } from './run-index.ts'

export interface OpenRun {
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

type RowListener = (stored: Row | undefined) => void

const stuckAfterMs = 60_000

export class JournalIndex {
  readonly #changeStream: ChangeStream
  readonly #isActorType: (type: string) => boolean
  readonly #listeners = new Map<string, Set<JournalListener>>()
  readonly #rowListeners = new Map<string, Set<RowListener>>()

  constructor(changeStream: ChangeStream, isActorType: (type: string) => boolean) {
    this.#changeStream = changeStream
    this.#isActorType = isActorType
    changeStream.follow({
      changed: ({ changes }) => {
        for (const { row, kept } of changes) {
          this.publishRow(row, kept)
          for (const listener of this.#rowListeners.get(row) ?? []) listener(kept)
        }
      },
      skipped: () => {
        for (const row of this.#listeners.keys()) this.publish(row, this.current(row))
        for (const [row, listeners] of this.#rowListeners)
          for (const listener of listeners) listener(changeStream.stored(row)?.row)
      },
    })
  }

  /** Journals are recognized by their shape, so that those of a type that was removed from the code stay visible. */
  isJournal(row: string, kept: Row | undefined): kept is Row {
    if (isTextRow(kept) || !isRow(kept) || !isJournalState(treeIn(kept))) return false
    const type = actorIn(row)?.type
    return type !== undefined && type !== onceType && !this.#isActorType(type)
  }

  readonly isRunType = (type: string): boolean => !this.#isActorType(type)

  decode(row: string, kept: Row | undefined): StoredJournal | undefined {
    return this.isJournal(row, kept) ? decodeJournal(decodeRow(kept).state as object) : undefined
  }

  /** The replica's copy, which may be out of date. A job in a chunk lacks its arguments. */
  current(row: string): StoredJournal | undefined {
    return this.#find(row, one => this.#changeStream.stored(one)?.row)
  }

  /** Like `current`, but it throws a `StorageError` if a row cannot be read. */
  read(row: string): StoredJournal | undefined {
    return this.#find(row, one => this.#changeStream.read(one).kept)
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

  /** The same without decoding the row. It reports only the changes of this replica. */
  subscribeToRow(row: string, listener: RowListener): () => void {
    return addListener(this.#rowListeners, row, listener)
  }

  publishRow(row: string, stored: Row | undefined): void {
    if (this.#listeners.has(row)) this.publish(row, this.decode(row, stored))
  }

  /** Also for copies from other replicas, and from the commits of this process. */
  publish(row: string, journal: StoredJournal | undefined): void {
    for (const listener of this.#listeners.get(row) ?? []) listener(journal)
  }

  /** Until then, it has no classes. */
  get isReady(): boolean {
    return this.#changeStream.runs !== undefined
  }

  /** [SG30] The unfinished sagas of each type in each state. */
  classes(): RunCount[] {
    return this.#changeStream.runs?.openCounts(this.isRunType) ?? []
  }

  /** All unfinished sagas. `nowMs`: by the clock of the group. */
  *open(nowMs: number): Generator<OpenRun> {
    for (const runClass of this.classes()) yield* this.runsOf(runClass, nowMs)
  }

  /** The stuck ones first. Reads only the journals that the caller consumes. */
  *runsOf(runClass: RunCount, nowMs: number): Generator<OpenRun> {
    for (const row of this.#changeStream.runs?.openRows(runClass) ?? []) {
      const kept = this.#changeStream.stored(row)?.row
      const journal = kept === undefined ? this.current(row) : this.decode(row, kept)
      const name = actorIn(row)
      if (journal === undefined || name === undefined) continue
      const stalled = stalledMs(journal, kept?.timers?.[timerNames.wake], nowMs)
      yield {
        ...name,
        state: runClass.state,
        phase: runPhase(journal),
        waitingFor: waitingFor(journal) ?? '',
        stalledMs: stalled,
        isStuck: stalled > stuckAfterMs || hasParkedStep(journal),
      }
    }
  }

  stuckCount(runClass: RunCount, nowMs: number): number {
    return this.#changeStream.runs?.stuckCount(runClass, nowMs - stuckAfterMs) ?? 0
  }
}

function addListener<Listener>(all: Map<string, Set<Listener>>, row: string, listener: Listener): () => void {
  const listeners = all.get(row) ?? new Set()
  all.set(row, listeners.add(listener))
  return () => {
    if (listeners.delete(listener) && listeners.size === 0) all.delete(row)
  }
}
