/** The journals and the chunk of the queue's model. It runs their real actors, and remembers each result. */

import type { RecordSettings } from '../../data/idempotency/model/records.ts'
import { rowKey } from '../../data/model/actors/keys.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { type ChunkChange, type ChunkChanged, changeChunk, chunkActor } from '../jobs/model/chunk-actor.ts'
import { type Chunk, jobIn, jobKey, journalOf } from '../jobs/model/chunks.ts'
import type { RunEvent } from '../journal/events.ts'
import { copyJournal, isTerminal, type Journal, type StepSpec } from '../journal/journal.ts'
import { journalActor, type StepAdmission } from '../journal/journal-actor.ts'
import { decodeJournal, type StoredJournal, timerNames } from '../journal/journal-format.ts'
import { type QueuedStep, ticketsOf } from '../journal/lanes.ts'
import { encodePayload } from '../journal/payload.ts'
import { noEffects, startRun, transition } from '../journal/transitions.ts'
import { cached, Interned, rule } from './state-search.fixture.ts'

/** The number of a job is also its position, its arguments, and one less than the time of its ticket. */
export interface Rows {
  /** Of the jobs that have arrived. */
  journals: number[]
  chunk: number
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

const actors = { chunks: chunkActor(settings), actor: (type: string) => journalActor(type, settings) }
const methodOf = ({ definition }: { definition: { on: object } }, name: string): Method =>
  (definition.on as Record<string, Method>)[name] as Method
const ignored: ActorContext = { key: chunkKey, timer() {}, cancelTimer() {}, deleteActor() {} }

export const correctRows: RowCode = {
  transition,
  change: methodOf(actors.chunks, 'change') as RowCode['change'],
}

export class JobRows {
  readonly #code: RowCode
  readonly #journals = new Interned<StoredJournal>()
  readonly #chunks = new Interned<StoredChunk>()
  readonly #views = new Map<string, number>()
  readonly #statuses = new Map<number, QueuedStep['status'] | undefined>()
  readonly #admitted = new Map<string, number | undefined>()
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
  journal(rows: Rows, job: number): StoredJournal {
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
    const unread = { revision: 0, progressMs: undefined, readyAt: undefined }
    return this.#journals.id({ ...journal, id: '', ...unread })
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

  add(rows: Rows, definition: StepSpec[], isChunked: boolean): void {
    const job = rows.journals.length
    const out = { ...noEffects, order: () => job + 1 }
    rows.journals.push(isChunked ? inChunk : this.#id(startRun({ args: job, definition }, out)))
    if (!isChunked) return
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

  /** Applies all of the events, or none. Returns the journal with its last attempt, even if it has finished. */
  apply(rows: Rows, job: number, events: readonly RunEvent[], wallMs: number): Journal {
    const journal = this.journal(rows, job)
    const copy = copyJournal(journal)
    if (!events.every(event => this.#code.transition(copy, event, { ...noEffects, wallMs }))) return journal
    rows.journals[job] = this.#id(copy)
    return copy
  }

  admit(rows: Rows, job: number, admission: StepAdmission): boolean {
    const id = rows.journals[job] as number
    const next = cached(this.#admitted, JSON.stringify([id, admission]), () => {
      const state = id === inChunk ? {} : { $saga: structuredClone(this.#journals.get(id)) }
      const isAdmitted = methodOf(actors.actor('jobs'), 'admit')(state, admission, ignored)
      return isAdmitted ? this.#id(decodeJournal(state) as Journal) : undefined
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
