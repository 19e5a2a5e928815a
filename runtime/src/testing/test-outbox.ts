/**
 * A unit test of a protocol is one call and one match. `TestOutbox` records the effects. `startActor` holds one actor
 * with its rows, gives it events and restarts it from its saved rows.
 *
 * ```ts
 * const acceptor = startActor(acceptorType, config)
 * const effects = acceptor.message(proposer, { type: 'prepare', ballot })
 * expect(effects.sent).toEqual([{ to: proposer, message: { type: 'promise', … } }])
 * acceptor.restart()
 * ```
 */
import type { Event, Json, KeyRange, Outbox, Request, Rows } from '../actor.ts'
import type { Address } from '../address.ts'
import { decode, encode } from '../codec.ts'
import { deepFreeze } from '../kernel/freeze.ts'
import { type Random, seededRandom } from '../simulation/random.ts'
import { MemoryStateFiles } from '../state-files/memory-files.ts'
import type { StateEffect } from '../state-files/state-files.ts'

/** The effects of one or several events. */
export interface Effects<Message = unknown> {
  readonly sent: readonly { readonly to: Address; readonly message: Message }[]
  readonly replies: readonly { readonly request: Request; readonly result: unknown }[]
  readonly writes: readonly RecordedWrite[]
  readonly timers: readonly { readonly name: string; readonly delayMs: number }[]
  readonly cancelled: readonly string[]
  /** Absent if there are none. */
  readonly state?: readonly StateEffect[]
  readonly notes: readonly { readonly name: string; readonly attributes: Readonly<Record<string, Json>> }[]
}
export type RecordedWrite =
  | { readonly save: string; readonly value: unknown }
  | { readonly erase: string | KeyRange }

type Recording<Message> = {
  -readonly [Name in keyof Effects<Message>]: NonNullable<Effects<Message>[Name]>[number][]
}

function blank<Message>(): Recording<Message> {
  return { sent: [], replies: [], writes: [], timers: [], cancelled: [], notes: [] }
}

/** Rows that hold encoded values, as disks do. Changing a value after saving it changes nothing here. */
export class TestRows implements Rows {
  readonly files = new MemoryStateFiles()
  readonly #values: Map<string, Uint8Array>

  constructor(rows: Readonly<Record<string, unknown>> = {}) {
    this.#values = new Map(Object.entries(rows).map(([key, value]) => [key, encode(value)]))
  }

  get(key: string): unknown {
    const bytes = this.#values.get(key)
    return bytes === undefined ? undefined : decode(bytes)
  }

  *entries(range?: KeyRange): Iterable<readonly [key: string, value: unknown]> {
    for (const key of this.keys(range)) yield [key, this.get(key)]
  }

  keys(range?: KeyRange): string[] {
    const keys = [...this.#values.keys()].sort()
    return range === undefined ? keys : keys.filter(key => key >= range.from && key < range.to)
  }

  save(key: string, value: unknown): void {
    this.#values.set(key, encode(value))
  }

  erase(key: string | KeyRange): void {
    if (typeof key === 'string') this.#values.delete(key)
    else for (const one of this.keys(key)) this.#values.delete(one)
  }

  toObject(): Record<string, unknown> {
    return Object.fromEntries(this.entries())
  }
}

/** Records all effects. `take` hands them over and starts a new record. Values passed in are frozen. */
export class TestOutbox<Message = unknown> implements Outbox<Message> {
  /** The saved rows, durable at once. */
  readonly rows: TestRows
  /** The armed timers: name → delay as last set. */
  readonly armed = new Map<string, number>()
  /** Writes to state files that are not performed yet, in order. */
  #stateWrites: Extract<StateEffect, { write: string }>[] = []
  /** Completion event → its state file. */
  readonly #completions = new Map<string, string>()
  #random: Random
  #now: Recording<Message> = blank()

  constructor(rows: TestRows = new TestRows(), seed: number | string = 1) {
    this.rows = rows
    this.#random = seededRandom(seed)
  }

  get sent() {
    return this.#now.sent as Effects<Message>['sent']
  }

  /** Everything recorded since the last `take`. */
  take(): Effects<Message> {
    const taken = this.#now
    this.#now = blank()
    return taken
  }

  send(to: Address, message: Message): void {
    deepFreeze(message)
    this.#now.sent.push({ to, message })
  }

  reply(request: Request, result: unknown): void {
    deepFreeze(result)
    this.#now.replies.push({ request, result })
  }

  save(key: string, value: unknown): void {
    deepFreeze(value)
    this.#now.writes.push({ save: key, value })
    this.rows.save(key, value)
  }

  erase(key: string | KeyRange): void {
    this.#now.writes.push({ erase: key })
    this.rows.erase(key)
  }

  read(key: string): unknown {
    return this.rows.get(key)
  }

  /** A removal happens at once. A write arms its completion event as a timer, and waits for `flushState`. */
  state(effect: StateEffect): void {
    this.#now.state = [...(this.#now.state ?? []), effect]
    if ('write' in effect) {
      this.#stateWrites.push(effect)
      this.setTimer(effect.done, 0)
      this.#completions.set(effect.done, effect.write)
      return
    }
    this.#stateWrites = this.#stateWrites.filter(({ write }) => write !== effect.remove)
    for (const [done, file] of this.#completions) {
      if (file === effect.remove && this.armed.has(done)) this.cancelTimer(done)
    }
    this.rows.files.remove(effect.remove)
  }

  /** Performs the pending writes to state files: all, or those up to the one with this completion event. */
  flushState(done?: string): void {
    const writes = this.#stateWrites
    const count = done === undefined ? writes.length : writes.findLastIndex(one => one.done === done) + 1
    for (const { write, batch } of writes.splice(0, count)) this.rows.files.writeSync(write, batch)
  }

  /** Called before a start: discards pending writes and uncommitted batches, and closes snapshots. */
  resetState(): void {
    this.#stateWrites = []
    this.#completions.clear()
    this.rows.files.reset()
  }

  setTimer(name: string, delayMs: number): void {
    this.#completions.delete(name)
    this.#now.timers.push({ name, delayMs })
    this.armed.set(name, delayMs)
  }

  cancelTimer(name: string): void {
    this.#now.cancelled.push(name)
    this.armed.delete(name)
  }

  random(): number {
    return this.#random.next()
  }

  note(name: string, attributes: Readonly<Record<string, Json>> = {}): void {
    this.#now.notes.push({ name, attributes })
  }
}

/** Applies to each kind of event, so that a test may leave out `now`. */
export type EventWithoutNow<Message> =
  Event<Message> extends infer Kind ? (Kind extends unknown ? Omit<Kind, 'now'> : never) : never
