/** A kernel and the world around it, for one turn. */
import type { Json, Now } from '../../actor.ts'
import type { NodeId } from '../../address.ts'
import { Kernel } from '../../kernel/kernel.ts'
import type { Envelope } from '../../kernel/ports.ts'
import type { MemoryStorage } from '../../storage/memory.ts'
import type { Storage } from '../../storage/storage.ts'
import { ArmedTimers } from './armed-timers.ts'
import type { End } from './model.ts'

class Crash extends Error {}

export interface Note {
  readonly name: string
  readonly attributes: Readonly<Record<string, Json>>
}

export class TurnHost {
  readonly id: NodeId
  readonly rows: MemoryStorage
  readonly kernel: Kernel
  readonly timers = new ArmedTimers()
  readonly sent: Envelope[] = []
  /** What the actors noted, in their order. */
  readonly notes: Note[] = []
  early = 0
  wrote = false
  crashed = false
  /** An actor that threw. */
  broken: { readonly rule: string; readonly error: Error } | undefined
  /** Ends the running commit. */
  endCommit: (() => void) | undefined
  readonly #now: Now

  constructor(id: NodeId, rows: MemoryStorage, nowMs: number, wallMs: number, end: End) {
    this.id = id
    this.rows = rows
    this.#now = { monotonicMs: nowMs, wallMs: nowMs + wallMs }
    this.kernel = new Kernel({
      node: id,
      incarnation: '1-searched',
      amnesiac: false,
      storage: end === 'running' ? this.#withSlowCommits(rows) : rows,
      clock: () => this.#now,
      // Draws only decide when to try again and how to name things, and the search tries every order anyway.
      random: () => 0.5,
      transmit: (_peer, envelopes, early) => {
        for (const envelope of envelopes) this.sent.push(envelope)
        if (early) this.early += envelopes.length
      },
      wake: () => {},
      freeze: true,
      crashPoint: at => {
        this.wrote = true
        if (at === end) throw new Crash()
      },
      observer: {
        note: (_actor, name, attributes) => {
          this.notes.push({ name, attributes })
        },
        failed: (actor, error) => {
          this.broken ??= { rule: `${actor} throws`, error }
        },
      },
    })
  }

  #withSlowCommits(rows: MemoryStorage): Storage {
    return {
      identity: () => rows.identity(),
      setIdentity: identity => rows.setIdentity(identity),
      turn: () => rows.turn(),
      rows: actor => rows.rows(actor),
      files: actor => rows.files(actor),
      actors: () => rows.actors(),
      commit: (turn, writes) => rows.commit(turn, writes),
      beginCommit: (turn, writes, _sightings, done) => {
        this.endCommit = () => {
          this.endCommit = undefined
          rows.commit(turn, writes)
          done({ tookMs: 0 })
        }
      },
      sightings: () => rows.sightings(),
      close: () => rows.close(),
    }
  }

  run(work: () => void): void {
    try {
      work()
    } catch (error) {
      if (!(error instanceof Crash)) throw error
      this.crashed = true
    }
  }

  /** Runs until nothing is ready. A timer set to fire at once takes a step of its own. */
  runTurns(): void {
    do this.kernel.turn()
    while (this.kernel.nextTurnAt() === Number.NEGATIVE_INFINITY)
  }
}
