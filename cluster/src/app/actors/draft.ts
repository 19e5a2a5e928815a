/** An actor while methods run on it. Nothing is visible to others before the operations of the draft are committed. */
import { type Operation, sizeOf } from '@synod/actors'
import { type Json, milliseconds, sameJson, synchronous, withoutUndefined } from '@synod/runtime/protocol'
import type { ClusterTime } from '../groups/cluster-clock.ts'
import { valueIn } from '../queries/indexes.ts'
import { answerOf, copyOf } from './copy.ts'
import type { Counter } from './counter.ts'
import type { Actor, Context, IndexValue } from './definition.ts'
import { keyspace, rowKey } from './keys.ts'
import {
  firstState,
  foreignValue,
  isPresent,
  jsonOf,
  type Kept,
  missingIn,
  type Row,
  rowOf,
  stateOf,
} from './row.ts'
import { checked } from './schema.ts'

export interface Method {
  readonly name: string
  /** Nobody changes them, so that the method can run again. */
  readonly args: unknown
}

/** What a method or a timer works on: copies that belong to this run alone, even if it keeps them. */
interface Run {
  readonly state: object
  readonly counters: ReadonlyMap<string, Counter>
  readonly timers: Map<string, number>
  readonly context: Context
}

/** A counter of the actor, and everything that the methods of this draft have added. */
interface Sum {
  readonly counter: Counter
  /** The value before. */
  readonly kept: number
  added: number
}

export class Draft {
  readonly actor: Actor
  /** Its key in the store. */
  readonly rowKey: string
  readonly #key: string
  readonly #kept: Kept
  /** By the clock of the cluster. */
  readonly #now: () => ClusterTime
  /** In the form of this version of the actor. A state is migrated for good with its next change only. */
  readonly #before: Row | undefined
  readonly #first: Json
  /** After the last method that did not throw. */
  #row: Row | undefined
  readonly #sums = new Map<string, Sum>()
  #isDoubtful = false

  constructor(actor: Actor, key: string, kept: Kept, now: () => ClusterTime) {
    this.actor = actor
    this.rowKey = rowKey(actor.type, key)
    this.#key = key
    this.#kept = kept
    this.#now = now
    const { state: first, counters } = firstState(actor)
    this.#first = jsonOf(actor, first)
    for (const [name, counter] of counters) {
      this.#sums.set(name, { counter, kept: this.#counted(name) ?? counter.initial, added: 0 })
    }
    this.#before = this.#present(kept.row)
    this.#row = this.#before
    this.#fireDue()
  }

  #present(row: Row | undefined): Row | undefined {
    if (row === undefined || isPresent(this.actor, row)) return row
    const state = stateOf(this.actor, this.rowKey, row) as Json
    return rowOf(this.actor, state, timersOf(row))
  }

  #counted(name: string): number | undefined {
    const value: unknown = this.#kept.counters?.[name]
    if (value === undefined || Number.isSafeInteger(value)) return value as number | undefined
    throw foreignValue(this.#counterKey(name), value)
  }

  /** Returns a copy of the method's answer. If the method throws, the draft is as before. */
  run({ name, args }: Method): unknown {
    const { on, schema } = this.actor.definition
    const method = Object.hasOwn(on, name) ? on[name] : undefined
    if (method === undefined) throw new TypeError(`${this.actor.type} has no method ${name}`)
    const form = schema?.args?.[name]
    const own = copyOf(args)
    // A schema may return what it was given, or something that it returns to others, too.
    const given = form === undefined ? own : copyOf(checked(form, own, `the arguments of ${name}`))
    return this.#atomically(run => {
      const answer = synchronous(method(run.state, given as never, run.context), 'method ', name)
      return answerOf(answer, run.counters.size > 0)
    })
  }

  /** The value by which an index finds the actor, once the changes are kept. */
  valueIn(index: string): IndexValue | undefined {
    return valueIn(this.actor, index, { row: this.rowKey, kept: this.#row })
  }

  get isChanged(): boolean {
    return this.#isRowChanged || [...this.#sums.values()].some(({ added }) => added !== 0)
  }

  get #isRowChanged(): boolean {
    return this.#row !== this.#before && !sameRow(this.#row, this.#before)
  }

  /** Whether an answer depends on the value of a counter, which nothing checks at the commit. */
  get isDoubtful(): boolean {
    return this.#isDoubtful
  }

  /** Whether the row needs more room than before. */
  get isLarger(): boolean {
    if (this.actor.isInternal && this.#kept.row !== undefined) return false
    const sizeOfRow = (row: Row | undefined) => (row === undefined ? 0 : sizeOf(row as unknown as Json))
    return this.#isRowChanged && sizeOfRow(this.#row) > sizeOfRow(this.#kept.row)
  }

  /** The change, if the row has not changed since it was read. */
  operations(): readonly Operation[] {
    const key = this.rowKey
    const { version } = this.#kept
    const adds = [...this.#sums].flatMap(([name, sum]) => this.#addOf(name, sum))
    if (!this.#isRowChanged) return [{ op: 'check', keyspace, key, version }, ...adds]
    if (this.#row === undefined) return [...adds, { op: 'delete', keyspace, key, version }]
    return [...adds, { op: 'put', keyspace, key, value: this.#row as unknown as Json, version }]
  }

  #addOf(name: string, { counter: { initial, bounds }, added: amount }: Sum): Operation[] {
    if (amount === 0) return []
    return [{ op: 'add', keyspace, key: this.#counterKey(name), amount, initial, ...bounds }]
  }

  #counterKey(name: string): string {
    return rowKey(`${this.actor.type}#${name}`, this.#key)
  }

  /** The row once the change is committed as this version. */
  keptAs(version: number): Kept {
    const counters = Object.fromEntries(
      Array.from(this.#sums, ([name, { kept, added }]) => [name, kept + added]),
    )
    if (!this.#isRowChanged) return { ...this.#kept, counters }
    return { row: this.#row, version: this.#row === undefined ? 0 : version, counters }
  }

  /** In the order in which they are due. A timer may arm itself again, and change the others. */
  #fireDue(): void {
    const nowMs = this.#now().earliestMs
    const due = [...timersOf(this.#row)].filter(([, dueAt]) => dueAt <= nowMs).sort((a, b) => a[1] - b[1])
    for (const [name, dueAt] of due) {
      const handler = this.actor.definition.timers?.[name]
      this.#atomically(run => {
        if (run.timers.get(name) !== dueAt) return
        run.timers.delete(name)
        if (handler !== undefined) synchronous(handler(run.state, run.context), 'timer ', name)
      })
    }
  }

  /** A field that is gone could not be told from one that newer code has added. */
  #refuseLost(state: Json): void {
    const name = missingIn(this.actor, state as object)
    if (name === undefined) return
    throw new TypeError(
      `the state of ${this.actor.type} has lost ${name}: a method may set it to null, but not remove it`,
    )
  }

  #atomically<Result>(change: (run: Run) => Result): Result {
    const run = this.#begin()
    try {
      const result = change(run)
      const state = jsonOf(this.actor, run.state)
      this.#refuseLost(state)
      const isFirst = run.timers.size === 0 && sameJson(state, this.#first)
      const row = isFirst ? undefined : rowOf(this.actor, state, run.timers)
      this.#requireValues(row)
      this.#row = row
      for (const [name, { added }] of run.counters) (this.#sums.get(name) as Sum).added += added
      return result
    } finally {
      this.#isDoubtful ||= [...run.counters.values()].some(({ isDoubtful }) => isDoubtful)
    }
  }

  /** [AP55] Otherwise nobody would find the actor, or know why. One that was so before can still be read. */
  #requireValues(row: Row | undefined): void {
    const names = Object.keys(this.actor.definition.index ?? {})
    if (names.length === 0 || sameRow(row, this.#row)) return
    for (const name of names) valueIn(this.actor, name, { row: this.rowKey, kept: row })
  }

  #begin(): Run {
    const state = withoutUndefined(this.#row?.state ?? this.#first) as object
    const counters = new Map<string, Counter>()
    for (const [name, { counter, kept, added }] of this.#sums) {
      const value = counter.from(kept + added)
      counters.set(name, value)
      // Methods see it in the state. Whatever copies or compares the state does not.
      Object.defineProperty(state, name, { value, configurable: true })
    }
    const timers = timersOf(this.#row)
    const { type, definition } = this.actor
    const timer = (name: string, delayMs: number) => {
      if (!Object.hasOwn(definition.timers ?? {}, name)) {
        throw new TypeError(`timer ${name} is not in the definition of ${type}`)
      }
      milliseconds(`the delay of timer ${name}`, delayMs, { least: 0 })
      const { earliestMs, latestMs } = this.#now()
      timers.set(name, delayMs === 0 ? Math.floor(earliestMs) : Math.ceil(latestMs + delayMs))
    }
    const cancelTimer = (name: string) => void timers.delete(name)
    return { state, counters, timers, context: { key: this.#key, timer, cancelTimer } }
  }
}

function sameRow(one: Row | undefined, other: Row | undefined): boolean {
  return (
    one !== undefined && other !== undefined && sameJson(one as unknown as Json, other as unknown as Json)
  )
}

function timersOf(row: Row | undefined): Map<string, number> {
  return new Map(Object.entries(row?.timers ?? {}))
}
