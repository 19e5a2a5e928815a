/** An actor while methods run on it. Nothing is visible to others before the operations of the draft are committed. */
import { type Operation, sizeOf } from '@synod/actors'
import { type Json, sameJson, synchronous, usageError, withoutUndefined } from '@synod/runtime/protocol'
import { collectionsOf, withoutCollections } from '../collections/fields.ts'
import type { Heads } from '../collections/format.ts'
import { type AppendTotals, MethodChanges } from '../collections/method-changes.ts'
import { CollectionWrites } from '../collections/writes.ts'
import type { ClusterTime } from '../groups/cluster-clock.ts'
import type { IndexKey } from '../queries/encoding.ts'
import { valueIn } from '../queries/index-values.ts'
import { Agenda, scheduledIn } from '../schedules/agenda.ts'
import { dueTimers, type SagaRequest, timerIn } from '../schedules/timers.ts'
import { observeAssignments } from './assignments.ts'
import { errorForCaller } from './caller-error.ts'
import { answerOf, copyOf, copyTree } from './copy.ts'
import type { Counter } from './counter.ts'
import type { Actor, Context } from './definition.ts'
import { keyspace, rowKey } from './keys.ts'
import {
  firstState,
  foreignValue,
  isPresent,
  jsonOf,
  type Kept,
  migratedState,
  missingIn,
  type Row,
  rowOf,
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
  readonly agenda: Agenda
  readonly collections: MethodChanges | undefined
  readonly context: Context
  readonly effects: { isDeleted: boolean; isAssigned: boolean }
}

/** A due timer that did not fire, and stays due. */
export interface TimerFailure {
  readonly timer: string
  readonly error: unknown
}

/** A counter of the actor, and everything that the methods of this draft have added. */
interface Sum {
  readonly counter: Counter
  /** The value before; undefined if the counter has no row. */
  readonly kept: number | undefined
  readonly added: number
  /** Deletes the row, before anything is added. */
  readonly deletion?: readonly Operation[]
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
  /** Undefined if the actor neither defines nor stores a collection. */
  readonly #collections: CollectionWrites | undefined
  /** After the last method that did not throw. */
  #row: Row | undefined
  #sums = new Map<string, Sum>()
  /** [AP81] Whether the row and all counters must be stored, whatever their values. */
  #mustStore = false
  /** [AP21] The first due timer that threw. */
  #failure: TimerFailure | undefined
  #isDoubtful = false

  constructor(
    actor: Actor,
    key: string,
    kept: Kept,
    now: () => ClusterTime,
    unique = (): string => crypto.randomUUID(),
  ) {
    this.actor = actor
    this.rowKey = rowKey(actor.type, key)
    this.#key = key
    this.#kept = kept
    this.#now = now
    const { state: first, counters } = firstState(actor)
    this.#first = jsonOf(actor, first)
    for (const [name, counter] of counters) {
      this.#sums.set(name, { counter, kept: this.#counted(name), added: 0 })
    }
    const hasCollections = collectionsOf(actor).length > 0 || kept.row?.collections !== undefined
    this.#collections = hasCollections ? new CollectionWrites(actor, key, unique) : undefined
    this.#before = this.#present(kept.row)
    this.#row = this.#before
    this.#failure = actor.isOutbox ? undefined : this.#fireDue()[0]
  }

  #present(row: Row | undefined): Row | undefined {
    if (row === undefined || isPresent(this.actor, row)) return row
    if (row.isPlaceholder) return this.#placeholder(row.outbox)
    const migrated = migratedState(this.actor, this.rowKey, row)
    const state = withoutCollections(this.actor, migrated) as Json
    return withHeads(
      rowOf(this.actor, state, scheduledIn(row)),
      this.#collections?.convert(migrated, row.collections),
    )
  }

  #counted(name: string): number | undefined {
    const value: unknown = this.#kept.counters?.[name]
    if (value === undefined || Number.isSafeInteger(value)) return value as number | undefined
    throw foreignValue(this.#counterKey(name), value)
  }

  /** Returns a copy of the method's answer. If the method throws, the draft is as before. */
  run(method: Method): unknown {
    if (this.actor.isOutbox) return this.#atomically(({ agenda }) => agenda.take(method.args as SagaRequest))
    try {
      return this.#failure === undefined ? this.#call(method) : this.#recover(method, this.#failure)
    } catch (error) {
      const scratch = (origin: Actor): Draft => new Draft(origin, this.#key, this.keptAs(0), this.#now)
      throw errorForCaller(error, this.actor, method, scratch)
    }
  }

  /** [AP83] The method counts only if it removes a timer that throws. All other due timers fire before it. */
  #recover(method: Method, { error }: TimerFailure): unknown {
    const before = [this.#row, new Map(this.#sums), this.#mustStore] as const
    try {
      const failures = this.#fireDue({ continues: true })
      const answer = this.#call(method)
      const left = failures.filter(({ timer }) => timerIn(this.#row, timer) !== undefined)
      if (left.length > 0 && left.length === failures.length) throw error
      this.#failure = left[0]
      return answer
    } catch {
      ;[this.#row, this.#sums, this.#mustStore] = before
      // The method's own error would describe a state in which the timer has not fired.
      throw error
    }
  }

  /** [AP83, AP84] A due timer that throws, or that this code does not define. */
  get timerFailure(): TimerFailure | undefined {
    if (this.#failure !== undefined) return this.#failure
    const timer = dueTimers(this.#row, this.#now).find(name => !this.#defines(name))
    if (timer === undefined) return undefined
    const error =
      'this process does not define it. If it was renamed or removed, keep a handler with the old name'
    return { timer, error }
  }

  #call({ name, args }: Method): unknown {
    const { on, schema } = this.actor.definition
    const method = Object.hasOwn(on, name) ? on[name] : undefined
    if (method === undefined) throw usageError(`${this.actor.type} has no method ${name}`)
    const form = schema?.args?.[name]
    const own = this.actor.isInternal ? copyTree(args) : copyOf(args)
    // A schema may return what it was given, or something that it returns to others, too.
    const given = form === undefined ? own : copyOf(checked(form, own, `the arguments of ${name}`))
    return this.#atomically(run => {
      const answer = synchronous(
        this.#observed(run, () => method(run.state, given as never, run.context)),
        'method ',
        name,
      )
      if (this.actor.isInternal) return copyTree(answer)
      return answerOf(answer, run.counters.size > 0 || run.collections !== undefined)
    })
  }

  /** [AP81] An assignment of an equal value matters only while some part of the actor is not stored. */
  #observed<Result>({ state, effects }: Run, body: () => Result): Result {
    if (this.actor.definition.alwaysStore !== true || this.#mustStore) return body()
    const hasRow = isStored(this.#row) && this.#before === this.#kept.row
    if (hasRow && [...this.#sums.values()].every(({ kept }) => kept !== undefined)) return body()
    const onAssign = (): void => {
      effects.isAssigned = true
    }
    return observeAssignments(state, onAssign, body)
  }

  /** The value by which an index finds the actor, once the changes are kept. */
  valueIn(index: string): IndexKey | undefined {
    if (this.#failure !== undefined) throw this.#failure.error
    return valueIn(this.actor, index, { row: this.rowKey, kept: this.#row })
  }

  get isChanged(): boolean {
    return (
      this.#isRowChanged ||
      [...this.#sums.values()].some(sum => sum.deletion !== undefined || this.#writes(sum))
    )
  }

  get #isRowChanged(): boolean {
    const before = this.#mustStore ? this.#kept.row : this.#before
    return this.#row !== before && !sameRow(this.#row, before)
  }

  #writes({ kept, added }: Sum): boolean {
    return added !== 0 || (this.#mustStore && kept === undefined)
  }

  /** Whether an answer depends on the value of a counter, which nothing checks at the commit. */
  get isDoubtful(): boolean {
    return this.#isDoubtful
  }

  /** Whether the row needs more room than before. */
  get isLarger(): boolean {
    if (this.actor.isInternal && this.#kept.row !== undefined) return false
    if (this.#isRowChanged && this.#collections?.entryPuts(this.#row?.collections).length) return true
    const sizeOfRow = (row: Row | undefined) => (row === undefined ? 0 : sizeOf(row as unknown as Json))
    return this.#isRowChanged && sizeOfRow(this.#row) > sizeOfRow(this.#kept.row)
  }

  /** The change, if the row has not changed since it was read. */
  operations(): readonly Operation[] {
    const key = this.rowKey
    const { version } = this.#kept
    const adds = [...this.#sums].flatMap(([name, sum]) => [
      ...(sum.deletion ?? []),
      ...this.#addOf(name, sum),
    ])
    if (!this.#isRowChanged) return [{ op: 'check', keyspace, key, version }, ...adds]
    const others = [...adds, ...this.#collectionPuts()]
    if (this.#row === undefined) return [...others, { op: 'delete', keyspace, key, version }]
    return [...others, { op: 'put', keyspace, key, value: this.#row as unknown as Json, version }]
  }

  #collectionPuts(): readonly Operation[] {
    if (this.#collections === undefined) return []
    const heads = this.#row?.collections
    return [
      ...this.#collections.entryPuts(heads),
      ...this.#collections.markerPuts(this.#kept.row?.collections, heads, this.#now().earliestMs),
    ]
  }

  #addOf(name: string, sum: Sum): Operation[] {
    if (!this.#writes(sum)) return []
    const {
      counter: { initial, bounds },
      added: amount,
    } = sum
    // Adding zero only stores the initial value, which may lie outside the bounds.
    const limits = amount === 0 ? { min: Number.MIN_SAFE_INTEGER, max: Number.MAX_SAFE_INTEGER } : bounds
    return [{ op: 'add', keyspace, key: this.#counterKey(name), amount, initial, ...limits }]
  }

  #counterKey(name: string): string {
    return rowKey(`${this.actor.type}#${name}`, this.#key)
  }

  /** The row once the change is committed as this version. */
  keptAs(version: number): Kept {
    const counters = Object.fromEntries(
      Array.from(this.#sums, ([name, sum]) => [name, this.#writes(sum) ? totalOf(sum) : sum.kept]),
    )
    if (!this.#isRowChanged) return { ...this.#kept, counters }
    return { row: this.#row, version: this.#row === undefined ? 0 : version, counters }
  }

  #defines(timer: string): boolean {
    return Object.hasOwn(this.actor.definition.timers ?? {}, timer)
  }

  /** A timer may arm itself again, and change the others. `continues`: past a timer that throws. */
  #fireDue({ continues = false } = {}): readonly TimerFailure[] {
    const { definition, isInternal } = this.actor
    const failures: TimerFailure[] = []
    const before = this.#row
    const appended: AppendTotals = { entries: 0, bytes: 0 }
    for (const timer of dueTimers(before, this.#now)) {
      if (timerIn(this.#row, timer) !== timerIn(before, timer) || !(isInternal || this.#defines(timer)))
        continue
      const handler = definition.timers?.[timer]
      try {
        this.#atomically(run => {
          const scheduledAtMs = run.agenda.consume(timer)
          if (handler === undefined || scheduledAtMs === undefined) return
          synchronous(handler(run.state, { ...run.context, scheduledAtMs }), 'timer ', timer)
        }, appended)
      } catch (error) {
        if (isInternal) throw error
        failures.push({ timer, error })
        if (!continues) break
      }
    }
    return failures
  }

  /** A field that is gone could not be told from one that newer code has added. */
  #refuseLost(state: Json): void {
    const name = missingIn(this.actor, state as object)
    if (name === undefined) return
    throw usageError(
      `the state of ${this.actor.type} is missing the field ${name}: set it to null instead of removing it`,
    )
  }

  #atomically<Result>(change: (run: Run) => Result, appended?: AppendTotals): Result {
    const run = this.#begin(appended)
    try {
      const result = change(run)
      if (run.effects.isDeleted) this.#delete(run)
      else this.#apply(run)
      return result
    } finally {
      run.collections?.close()
      this.#isDoubtful ||= [...run.counters.values()].some(({ isDoubtful }) => isDoubtful)
    }
  }

  #apply({ state: changed, agenda, counters, collections, effects }: Run): void {
    collections?.requireFields(changed)
    const heads = collections && this.#collections?.apply(collections, this.#row?.collections)
    const state = jsonOf(this.actor, withoutCollections(this.actor, changed))
    this.#refuseLost(state)
    const { alwaysStore = false } = this.actor.definition
    const isWritten = alwaysStore && (effects.isAssigned || [...counters.values()].some(one => one.isWritten))
    const exists = isWritten || heads !== undefined || (alwaysStore && isStored(this.#row))
    const { timers, dates, outbox } = agenda.scheduled
    const isOmitted = !exists && timers === undefined && dates === undefined && sameJson(state, this.#first)
    const row = isOmitted ? undefined : withHeads(rowOf(this.actor, state, agenda.scheduled), heads)
    this.#requireValues(row)
    this.#mustStore ||= isWritten || (alwaysStore && row !== undefined && !sameRow(row, this.#row))
    this.#row = row ?? this.#placeholder(outbox)
    for (const [name, sum] of this.#sums) {
      this.#sums.set(name, { ...sum, added: sum.added + (counters.get(name)?.added ?? 0) })
    }
  }

  /** [WT8] The row of an actor that is not stored. */
  #placeholder(outbox: Row['outbox']): Row | undefined {
    const { version: form = 1 } = this.actor.definition
    return outbox && { state: this.#first, form, outbox, isPlaceholder: true }
  }

  /** [AP80] */
  #delete({ counters, agenda }: Run): void {
    this.#row = this.#placeholder(agenda.scheduled.outbox)
    this.#mustStore = false
    for (const [name, { counter, kept, added, deletion }] of this.#sums) {
      const row = { keyspace, key: this.#counterKey(name) }
      const { initial } = counter
      const { isDoubtful, isWritten } = counters.get(name) as Counter
      // If a result depends on the value, these bounds turn a concurrent add into a conflict instead of losing it.
      const value = kept ?? initial
      const check: Operation = { op: 'add', ...row, amount: 0, initial, min: value, max: value }
      const checks = this.#isDoubtful || isDoubtful || isWritten || added !== 0 ? [check] : []
      this.#sums.set(name, {
        counter,
        kept: undefined,
        added: 0,
        deletion: deletion ?? [...checks, { op: 'delete', ...row }],
      })
    }
  }

  /** [AP55] Otherwise nobody would find the actor, or know why. One that was so before can still be read. */
  #requireValues(row: Row | undefined): void {
    const names = Object.keys(this.actor.definition.index ?? {})
    if (names.length === 0 || sameRow(row, this.#row)) return
    for (const name of names) valueIn(this.actor, name, { row: this.rowKey, kept: row })
  }

  #begin(appended: AppendTotals | undefined): Run {
    const state = withoutUndefined(this.#row?.state ?? this.#first) as object
    const counters = new Map<string, Counter>()
    for (const [name, sum] of this.#sums) {
      const value = sum.counter.from(totalOf(sum))
      counters.set(name, value)
      // Methods see it in the state. Whatever copies or compares the state does not.
      Object.defineProperty(state, name, { value, configurable: true })
    }
    const agenda = new Agenda(this.#row, this.#now)
    const { type } = this.actor
    const timer: Context['timer'] = (name, due) => {
      if (!this.#defines(name)) {
        throw usageError(`timer ${name} is not in the definition of ${type}`)
      }
      agenda.set(name, due)
    }
    const cancelTimer = (name: string): void => agenda.cancel(name)
    const run: Context['run'] = (saga, key, ...[args]) => agenda.request(saga, key, args)
    const effects = { isDeleted: false, isAssigned: false }
    const deleteActor = (): void => {
      effects.isDeleted = true
    }
    const collections =
      this.#collections && new MethodChanges(this.actor, state, this.#row?.collections, appended)
    return {
      state,
      counters,
      collections,
      agenda,
      effects,
      context: { key: this.#key, timer, cancelTimer, run, deleteActor },
    }
  }
}

function withHeads(row: Row, collections: Heads | undefined): Row {
  return collections === undefined ? row : { ...row, collections }
}

function totalOf({ counter, kept = counter.initial, added }: Sum): number {
  return kept + added
}

function sameRow(one: Row | undefined, other: Row | undefined): boolean {
  return (
    one !== undefined && other !== undefined && sameJson(one as unknown as Json, other as unknown as Json)
  )
}

function isStored(row: Row | undefined): boolean {
  return row !== undefined && row.isPlaceholder !== true
}
