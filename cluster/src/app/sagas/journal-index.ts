/** The journals of a group, as the replica in this process has them: who waits for an end, what is stuck, and their room. */
import { sizeOf } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { StuckSaga } from '../../node/admin/admin.ts'
import { actorIn } from '../actors/keys.ts'
import { isRow, type Row } from '../actors/row.ts'
import type { ChangeFeed } from '../watch/change-feed.ts'
import { isOver, type JournalState, rememberedMs, stepOf } from './journal.ts'

/** A shorter trouble ends by itself. */
const stuckMs = 60_000
/** What all remembered ends may take. */
const room = { journals: 100_000, bytes: 32 << 20 } as const
const leastRememberedMs = 60_000

export class Journals {
  readonly #feed: ChangeFeed
  readonly #types: ReadonlySet<string>
  readonly #waiting = new Map<string, PromiseWithResolvers<JournalState>>()
  /** By row: those that have not ended. */
  readonly #open = new Map<string, Row>()
  /** By row: the bytes of those that have ended, and are remembered. */
  readonly #ended = new Map<string, number>()
  readonly #groups: number
  #bytes = 0
  #left: Error | undefined

  /** `groups`: how many share the room. */
  constructor(feed: ChangeFeed, types: readonly string[], groups = 1) {
    this.#groups = groups
    this.#feed = feed
    this.#types = new Set(types)
    feed.follow({
      changed: ({ changes }) => {
        for (const { row, kept } of changes) this.#note(row, kept)
      },
      skipped: () => this.#noteAll(),
      ended: () => undefined,
    })
    this.#noteAll()
  }

  /** Resolves when all steps have happened, or when it is sure that they will not. */
  end(row: string): Promise<JournalState> {
    const waiting = this.#waiting.get(row) ?? Promise.withResolvers<JournalState>()
    this.#waiting.set(row, waiting)
    this.#note(row, this.#feed.kept(row)?.row)
    if (this.#left !== undefined) this.leave(this.#left)
    return waiting.promise
  }

  /** Those who wait for an end. */
  get waiting(): readonly Promise<unknown>[] {
    return Array.from(this.#waiting.values(), ({ promise }) => promise)
  }

  /** From now on, nobody here will learn of an end. */
  leave(error: Error): void {
    this.#left = error
    for (const { reject } of this.#waiting.values()) reject(error)
    this.#waiting.clear()
  }

  /** How long an end is remembered: the fuller the room, the shorter. */
  get rememberMs(): number {
    const taken = this.#groups * Math.max(this.#ended.size / room.journals, this.#bytes / room.bytes)
    return Math.max(leastRememberedMs, rememberedMs * Math.max(0, 1 - taken) ** 4)
  }

  /** By the clock of the cluster. */
  stuck(nowMs: number): readonly StuckSaga[] {
    return Array.from(this.#open, ([row, kept]) => stuckSaga(row, kept, nowMs)).filter(
      ({ forMs }) => forMs > stuckMs,
    )
  }

  #noteAll(): void {
    this.#open.clear()
    this.#ended.clear()
    this.#bytes = 0
    for (const { row, kept } of this.#feed.snapshot()) this.#note(row, kept)
  }

  #note(row: string, kept: Row | undefined): void {
    this.#bytes -= this.#ended.get(row) ?? 0
    this.#ended.delete(row)
    this.#open.delete(row)
    // Each journal has one, and most other actors have none.
    if (kept?.timers === undefined || !this.#types.has(actorIn(row)?.type ?? '') || !isRow(kept)) return
    const journal = kept.state as unknown as JournalState
    if (isOver(journal)) {
      const bytes = sizeOf(kept as unknown as Json)
      this.#ended.set(row, bytes)
      this.#bytes += bytes
    } else this.#open.set(row, kept)
    this.tell(row, journal)
  }

  /** For those who wait. The journal may be from the replica of another process. */
  tell(row: string, journal: JournalState): void {
    // The changes are undone when the reason is noted.
    if (journal.reason === null && !isOver(journal)) return
    this.#waiting.get(row)?.resolve(journal)
    this.#waiting.delete(row)
  }
}

function stuckSaga(row: string, { state, timers }: Row, nowMs: number): StuckSaga {
  const { type, key } = actorIn(row) ?? {}
  const journal = state as unknown as JournalState
  const { trouble } = journal
  const sinceMs = trouble?.sinceMs ?? timers?.silence ?? nowMs
  const why = trouble?.message ?? 'no process has gone on. Does their code have this step?'
  return {
    saga: `${type} ${key}`,
    why: `${trouble?.step ?? stepOf(journal)}: ${why}`,
    forMs: Math.max(0, nowMs - sinceMs),
  }
}
