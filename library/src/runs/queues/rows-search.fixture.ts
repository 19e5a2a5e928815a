/** The full and short journals and the chunk of the queue's model. It runs their real code, and remembers each result. */

import { isDeepStrictEqual } from 'node:util'
import type { RecordSettings } from '../../data/idempotency/model/records.ts'
import { rowKey } from '../../data/model/actors/keys.ts'
import { type Row, treeIn } from '../../data/model/actors/row.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { type ChunkChange, type ChunkChanged, changeChunk, chunkActor } from '../jobs/model/chunk-actor.ts'
import { type Chunk, jobIn, jobKey, journalOf } from '../jobs/model/chunks.ts'
import type { Saga } from '../journal/definition.ts'
import { shortRowAfter } from '../journal/effects.ts'
import type { Fence, RunEvent } from '../journal/events.ts'
import { copyJournal, isTerminal, type Journal, type StepSpec } from '../journal/journal.ts'
import { journalActor, type StepAdmission } from '../journal/journal-actor.ts'
import { decodeJournal, type StoredJournal, timerNames } from '../journal/journal-format.ts'
import { type QueuedStep, ticketsOf } from '../journal/lanes.ts'
import { encodePayload } from '../journal/payload.ts'
import {
  newShortJournal,
  onCompleted,
  onStart,
  type ShortJournal,
  shortHeadOf,
  shortJournalIn,
} from '../journal/short-journal.ts'
import { noEffects, startRun, transition } from '../journal/transitions.ts'
import { admitShort } from './grants.ts'
import { cached, Interned, rule } from './state-search.fixture.ts'

/** The number of a job is also its position, its arguments, and one less than the time of its ticket. */
export interface Rows {
  /** Of the jobs that have arrived. */
  journals: number[]
  chunk: number
}

/** How a job is stored when it starts. */
export type Form = 'full' | 'short' | 'chunk'

/** With a `shortRow`, the other fields are its expansion. */
export interface ModelJournal extends StoredJournal {
  readonly shortRow?: Row | undefined
}

/** In place of a journal. */
export const inChunk = -1
/** Finished jobs are alike, unless they keep a ticket. */
export const finished = 0

interface StoredChunk {
  head?: Chunk | undefined
  args: string[]
  /** That of its leases. */
  timer?: 'set' | 'due' | undefined
}

interface ActorContext {
  readonly key: string
  timer(name: string): void
  cancelTimer(name: string): void
  deleteActor(): void
}

type Method = (state: object, argument: unknown, context: ActorContext) => unknown

export interface RowCode {
  readonly transition: typeof transition
  readonly onStart: typeof onStart
  readonly admitShort: typeof admitShort
  readonly onCompleted: typeof onCompleted
  /** The condition of a write. A row never returns to an earlier value, so the number of its journal stands for its version. */
  hasVersion(current: number, required: number): boolean
  change(
    state: { $chunk?: Chunk | undefined },
    change: ChunkChange,
    context: ActorContext,
  ): ChunkChanged | undefined
}

export const chunkKey = '00000000~c'
export const rowOf = (job: number, type: string): string => rowKey(type, jobKey(chunkKey, job))

export const settings: RecordSettings = {
  retentionMs: 1,
  hasDefaultRetention: false,
  requireCapacity() {},
  nowMs: () => 0,
  wallMs: () => 0,
  now: () => ({ earliestMs: 0, latestMs: 0, wallMs: 0 }),
  order: () => 0,
}

const now = { earliestMs: 0, latestMs: 0, wallMs: 0 }
const actors = { chunks: chunkActor(settings), actor: (type: string) => journalActor(type, settings) }
const methodOf = ({ definition }: { definition: { on: object } }, name: string): Method =>
  (definition.on as Record<string, Method>)[name] as Method
const ignored: ActorContext = { key: chunkKey, timer() {}, cancelTimer() {}, deleteActor() {} }

export const correctRows: RowCode = {
  transition,
  onStart,
  admitShort,
  onCompleted,
  hasVersion: (current, required) => current === required,
  change: methodOf(actors.chunks, 'change') as RowCode['change'],
}

export class JobRows {
  readonly #code: RowCode
  readonly #journals = new Interned<ModelJournal>()
  readonly #chunks = new Interned<StoredChunk>()
  readonly #views = new Map<string, number>()
  readonly #statuses = new Map<number, QueuedStep['status'] | undefined>()
  readonly #admitted = new Map<string, number | undefined>()
  /** By job and owner: the short journal that the worker receives with its grant. */
  readonly #granted = new Map<string, number>()
  readonly #completed = new Map<string, number>()
  readonly #changed = new Map<string, Promise<Rows | undefined>>()
  readonly #checked = new Map<string, void>()

  constructor(code: RowCode) {
    this.#code = code
    this.#journals.id({ ...startRun({ args: null, definition: [] }, noEffects), id: '', revision: 0 })
    this.#chunks.id({ args: [] })
  }

  chunk({ chunk }: Rows): Readonly<StoredChunk> {
    return this.#chunks.get(chunk)
  }

  /** [JB72] Its own, or the one that it would have. */
  journal(rows: Rows, job: number): ModelJournal {
    return this.#journals.get(this.#view(rows, job))
  }

  status(rows: Rows, job: number): QueuedStep['status'] | undefined {
    const id = this.#view(rows, job)
    if (!this.#statuses.has(id)) this.#statuses.set(id, ticketsOf(this.#journals.get(id))[0]?.status)
    return this.#statuses.get(id)
  }

  #view(rows: Rows, position: number): number {
    if (rows.journals[position] !== inChunk) return rows.journals[position] as number
    return cached(this.#views, `${rows.chunk} ${position}`, () => {
      const job = jobIn(this.chunk(rows).head, { chunkKey, position })
      return job === undefined ? finished : this.#id(journalOf(job))
    })
  }

  /** Omits the fields that the queue does not read. */
  #id(journal: Journal): number {
    if (isTerminal(journal) && ticketsOf(journal).length === 0) return finished
    const unread = { revision: 0, progressMs: undefined, readyAt: undefined, shortRow: undefined }
    return this.#journals.id({ ...journal, id: '', ...unread })
  }

  #shortId(shortRow: Row): number {
    const state = treeIn(shortRow)
    const id = this.#id(decodeJournal(state) as Journal)
    if (id === finished && !shortHeadOf('jobs', shortJournalIn(state) as ShortJournal).tickets)
      return finished
    return this.#journals.id({ ...this.#journals.get(id), shortRow })
  }

  #requireSameJournal(shortId: number, fullId: number | undefined): void {
    const { shortRow: _, ...expanded } = this.#journals.get(shortId)
    rule(
      'JB81 a short transition leaves the same journal as the full one',
      fullId !== undefined && isDeepStrictEqual(expanded, this.#journals.get(fullId)),
    )
  }

  check(rows: Rows): void {
    cached(this.#checked, `${rows.chunk} ${rows.journals}`, () => {
      const { head, args } = this.chunk(rows)
      for (const [position, id] of rows.journals.entries()) {
        const isInChunk = jobIn(head, { chunkKey, position }) !== undefined
        rule('JB72 no job is both in its chunk and in a journal', id === inChunk || !isInChunk)
        rule('JB75 no job is lost', id !== inChunk || isInChunk)
        rule(
          'JB75 a chunk has the arguments of its jobs, and no others',
          isInChunk === Boolean(args[position]),
        )
        if (id > finished) rule('JB75 a job keeps its arguments', this.#journals.get(id).args === position)
      }
    })
  }

  add(rows: Rows, definition: StepSpec[], form: Form): void {
    const job = rows.journals.length
    const start = { args: job, definition, id: '', place: () => job + 1 }
    if (form === 'full') rows.journals.push(this.#id(startRun(start, { ...noEffects, order: start.place })))
    else if (form === 'short') {
      const short = newShortJournal({ specs: definition } as unknown as Saga, start) as ShortJournal
      const row = shortRowAfter(undefined, now, settings, out => this.#code.onStart(short, start, out))
      rows.journals.push(this.#shortId(row))
    } else this.#addToChunk(rows, definition)
  }

  #addToChunk(rows: Rows, definition: StepSpec[]): void {
    const job = rows.journals.push(inChunk) - 1
    const step = definition[0] as Chunk['start']['step']
    const { head, args } = this.chunk(rows)
    const upTo = <Value>(earlier: readonly Value[] | undefined, empty: Value, own: Value): Value[] =>
      Array.from(rows.journals.keys(), at => (at === job ? own : (earlier?.[at] ?? empty)))
    rows.chunk = this.#chunks.id({
      head: {
        start: { type: 'jobs', step: { ...step, queue: { ...step.queue, key: '' } } },
        startedAtMs: 0,
        queuedAt: 1,
        size: rows.journals.length,
        queueKeys: upTo(head?.queueKeys, '', step.queue.key),
        argsLength: 0,
        waiting: [...(head?.waiting ?? []), job],
        leases: [],
        completions: [],
        results: {},
      },
      args: upTo(args, '', encodePayload({ value: job })),
    })
  }

  /** Applies all of the events, which expands a short journal, or none. Returns the journal with its last attempt, even if it has finished. */
  apply(rows: Rows, job: number, events: readonly RunEvent[], wallMs: number): Journal {
    const journal = this.journal(rows, job)
    const copy = copyJournal(journal)
    if (!events.every(event => this.#code.transition(copy, event, { ...noEffects, wallMs }))) return journal
    rows.journals[job] = this.#id(copy)
    return copy
  }

  /** [JB83] As `ShortRun` records a success. Returns false, without an effect, if that takes the full transition. */
  completeShort(rows: Rows, job: number, fence: Fence): boolean {
    const [current, granted] = [rows.journals[job] as number, this.#granted.get(`${job} ${fence.owner}`)]
    if (granted === undefined || !this.#code.hasVersion(current, granted)) return false
    rows.journals[job] = cached(this.#completed, `${current} ${granted}`, () => {
      const { shortRow } = this.#journals.get(granted)
      const short = shortJournalIn(treeIn(shortRow)) as ShortJournal
      const id = this.#shortId(
        shortRowAfter(shortRow, now, settings, out => this.#code.onCompleted(short, out)),
      )
      const full = { ...rows, journals: [...rows.journals] }
      this.apply(full, job, [{ type: 'succeeded', ...fence }], 0)
      this.#requireSameJournal(id, full.journals[job])
      return id
    })
    return true
  }

  /** As `QueueStore` does, it tries the short transition first. */
  admit(rows: Rows, job: number, admission: StepAdmission): boolean {
    const id = rows.journals[job] as number
    const next = cached(this.#admitted, JSON.stringify([id, admission]), () => {
      const journal = id === inChunk ? undefined : this.#journals.get(id)
      const state = structuredClone(
        journal?.shortRow ? treeIn(journal.shortRow) : journal ? { $saga: journal } : {},
      )
      const isAdmitted = methodOf(actors.actor('jobs'), 'admit')(state, admission, ignored)
      const fullId = isAdmitted ? this.#id(decodeJournal(state) as Journal) : undefined
      const claimed = this.#code.admitShort(journal?.shortRow, admission, now, settings)
      if (claimed === undefined) return fullId
      const shortId = this.#shortId(claimed)
      this.#requireSameJournal(shortId, fullId)
      this.#granted.set(`${job} ${admission.claim?.owner}`, shortId)
      return shortId
    })
    rows.journals[job] = next ?? id
    return next !== undefined
  }

  /** The timer then fires with the next change. */
  makeDue(rows: Rows): void {
    rows.chunk = this.#chunks.id({ ...this.chunk(rows), timer: 'due' })
  }

  /** Resolves to false if the change is rejected. */
  async change(rows: Rows, change: ChunkChange): Promise<boolean> {
    const key = JSON.stringify([rows.chunk, rows.journals, change])
    const next = await cached(this.#changed, key, () => this.#transact(rows, change))
    if (next !== undefined) Object.assign(rows, { journals: [...next.journals], chunk: next.chunk })
    return next !== undefined
  }

  async #transact(rows: Rows, change: ChunkChange): Promise<Rows | undefined> {
    const [stored, journals] = [structuredClone<StoredChunk>(this.chunk(rows)), [...rows.journals]]
    const state = { $chunk: stored.head }
    const setTimer = (timer: StoredChunk['timer']) => (name: string) => {
      if (name === timerNames.wake) stored.timer = timer
    }
    const context: ActorContext = {
      key: chunkKey,
      timer: setTimer('set'),
      cancelTimer: setTimer(undefined),
      deleteActor: () => Object.assign(stored, { head: undefined, timer: undefined }),
    }
    if (stored.timer === 'due') {
      stored.timer = undefined
      ;(actors.chunks.definition.timers as Record<string, (own: object) => void>)[timerNames.wake]?.(state)
    }
    if (change.expires)
      for (const job of stored.head?.completions.flatMap(one => one.positions) ?? []) journals[job] = finished
    const get = (actor: Parameters<typeof methodOf>[0]): object => ({
      change: (one: ChunkChange) => this.#code.change(state, structuredClone(one), context),
      take: (positions: number[]) => methodOf(actor, 'take')(stored, positions, ignored),
      adopt: (promotion: { job: { queuedAt: number } }) => {
        const own = {}
        methodOf(actor, 'adopt')(own, promotion, ignored)
        journals[promotion.job.queuedAt - 1] = this.#id(decodeJournal(own) as Journal)
      },
    })
    const changed = await changeChunk({ get } as unknown as Transaction, actors, chunkKey, change)
    const { head, args, timer } = stored
    return changed && { journals, chunk: this.#chunks.id({ head, args, timer }) }
  }
}
