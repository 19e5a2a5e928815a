/** An actor while methods run on it. Nothing is visible to others before the operations of the draft are committed. */
import type { Operation } from '@synod/actors'
import { type Json, synchronous, usageError } from '@synod/runtime/protocol'
import { type CallSpan, detached, inSpan } from '../../../client/tracing.ts'
import { collectionsOf, withoutCollections } from '../collections/fields.ts'
import type { Heads } from '../collections/format.ts'
import { type AppendTotals, MethodChanges } from '../collections/method-changes.ts'
import { CollectionWrites } from '../collections/writes.ts'
import type { ClusterTime } from '../environment.ts'
import type { IndexKey } from '../indexes/encoding.ts'
import { valueIn } from '../indexes/index-values.ts'
import { Agenda, isOutboxBusy, scheduledIn } from '../schedules/agenda.ts'
import type { ScheduleStep } from '../schedules/cron.ts'
import { type DroppedRuns, type SharedPass, TimerPass } from '../schedules/timer-pass.ts'
import { dueTimers, type SagaRequest, type Scheduled, timerIn } from '../schedules/timers.ts'
import { storedSizeOf } from '../values/tags.ts'
import { copyValue, valuesEqual } from '../values/value.ts'
import { observeAssignments } from './assignments.ts'
import { errorForCaller } from './caller-error.ts'
import { answerOf, copyOf, copyTree } from './copy.ts'
import type { Counter } from './counter.ts'
import { defineCounter, rowFields } from './counter-fields.ts'
import type { Actor, Context } from './definition.ts'
import { withNumbers } from './field-values.ts'
import { keyspace, rowKey } from './keys.ts'
import {
  firstState,
  foreignValue,
  isPresent,
  migratedState,
  missingIn,
  type Row,
  rowOf,
  type StoredActor,
  storableState,
} from './row.ts'
import { decodeRow, encodeRow, isTaggedRow } from './row-encoding.ts'
import { checked, requireNoNewIssue, requireRepair } from './schema.ts'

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

interface RunOptions {
  /** [WT20] The parent of the sagas that it requests. */
  readonly span?: CallSpan | undefined
  readonly args?: unknown
  readonly isTimer?: boolean
  readonly appended?: AppendTotals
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
  readonly key: string
  /** [WT25] The outbox before any method has run. */
  readonly initialOutbox: Scheduled['outbox']
  readonly #kept: StoredActor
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
  /** Undefined if no timer was due. */
  #pass: TimerPass | undefined
  #dropped: readonly DroppedRuns[] = []
  readonly #shared: SharedPass | undefined
  /** [WT22] The due timers that the methods overtake. */
  #postponed: readonly string[] | undefined
  #isDoubtful = false
  /** [VD1] The counters whose `validatedValue` was read. */
  #validated: Set<string> | undefined

  /** Fires the due timers. `timerSpan` is given if the scheduler has asked for that. */
  constructor(
    actor: Actor,
    key: string,
    kept: StoredActor,
    now: () => ClusterTime,
    unique = (): string => crypto.randomUUID(),
    timerSpan?: CallSpan,
    shared?: SharedPass,
  ) {
    this.#shared = shared
    this.actor = actor
    this.rowKey = rowKey(actor.type, key)
    this.key = key
    this.#kept = isTaggedRow(kept.row) ? { ...kept, row: decodeRow(kept.row) } : kept
    this.#now = now
    const { state: first, counters } = firstState(actor)
    this.#first = storableState(actor, first)
    for (const [name, counter] of counters) {
      this.#sums.set(name, { counter, kept: this.#counted(name), added: 0 })
    }
    const hasCollections = collectionsOf(actor).length > 0 || kept.row?.collections !== undefined
    this.#collections = hasCollections ? new CollectionWrites(actor, key, unique) : undefined
    this.#before = this.#present(this.#kept.row)
    this.#row = this.#before
    this.#failure = actor.isOutbox ? undefined : this.#fireDue(false, timerSpan)[0]
    this.initialOutbox = this.#row?.outbox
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
  run(method: Method, span?: CallSpan): unknown {
    if (method === awaitBacklog) return this.isBehind
    if (this.actor.isOutbox)
      return this.#atomically({}, ({ agenda }) => agenda.take(method.args as SagaRequest))
    try {
      return this.#failure === undefined
        ? this.#call(method, span)
        : this.#recover(method, this.#failure, span)
    } catch (error) {
      const scratch = (origin: Actor): Draft => new Draft(origin, this.key, this.storedAs(0), this.#now)
      throw errorForCaller(error, this.actor, method, scratch)
    }
  }

  /** [AP83] The method counts only if it removes a timer that throws. All other due timers fire before it. */
  #recover(method: Method, { error }: TimerFailure, span: CallSpan | undefined): unknown {
    const rollBack = this.checkpoint()
    try {
      const failures = this.#fireDue(true)
      const answer = this.#call(method, span)
      const left = failures.filter(({ timer }) => timerIn(this.#row, timer) !== undefined)
      if (left.length > 0 && left.length === failures.length) throw error
      this.#failure = left[0]
      return answer
    } catch {
      rollBack()
      // The method's own error would describe a state in which the timer has not fired.
      throw error
    }
  }

  /** Returns a function that undoes all later timers and methods. Call that function at most once. */
  checkpoint(): () => void {
    const state = [this.#row, new Map(this.#sums), this.#mustStore] as const
    const timers = [this.#pass, this.#dropped, this.#failure, this.#postponed] as const
    return () => {
      ;[this.#row, this.#sums, this.#mustStore] = state
      ;[this.#pass, this.#dropped, this.#failure, this.#postponed] = timers
    }
  }

  /** [WT22] Fires the due timers again. The postponed ones stay due, and do not hold back methods. */
  fireExcept(postponed: readonly string[]): void {
    this.#postponed = postponed
    this.#pass = undefined
    this.#failure = this.#fireDue(false)[0]
  }

  /** [WT23] Reverts the changes that handlers have made to these postponed timers. */
  restoreTimers(names: readonly string[], before: Scheduled | undefined): void {
    if (names.every(name => timerIn(this.#row, name) === timerIn(before, name))) return
    const agenda = new Agenda(this.#row, this.#now)
    for (const name of names) agenda.put(name, timerIn(before, name))
    // If a handler has deleted the actor, the restored timers must not make it count as stored.
    const { timers, dates, ...rest }: Row = this.#row ?? { state: this.#first, isPlaceholder: true }
    this.#row = { ...rest, ...agenda.scheduled }
    this.#dropped = this.#dropped.filter(({ timer }) => !names.includes(timer))
    // The pass must know the runs, to count them when a method drops them.
    this.fireExcept(this.#postponed ?? names)
  }

  get scheduled(): Scheduled | undefined {
    return this.#row
  }

  get failedTimer(): string | undefined {
    return this.#failure?.timer
  }

  now(): ClusterTime {
    return this.#now()
  }

  /** [WT18] Whether it must be committed without methods, because more missed runs may follow. */
  get isBehind(): boolean {
    return this.#pass?.isBehind ?? false
  }

  /** Unlike `isBehind`, this includes the runs that methods have overtaken. */
  get hasMissedRuns(): boolean {
    return this.isBehind || this.#postponed !== undefined
  }

  get isOutboxBusy(): boolean {
    return isOutboxBusy(this.#row)
  }

  /** [WT19] The runs that are lost if the draft commits. */
  get dropped(): readonly DroppedRuns[] {
    return this.#dropped
  }

  /** [AP83, AP84] A due timer that throws, or that this code does not define. */
  get timerFailure(): TimerFailure | undefined {
    if (this.isBehind && this.isChanged) return undefined
    if (this.#failure !== undefined) return this.#failure
    const timer = dueTimers(this.#row, this.#now).find(name => !this.#defines(name))
    if (timer === undefined) return undefined
    const error =
      'this process does not define it. If it was renamed or removed, keep a handler with the old name'
    return { timer, error }
  }

  #call({ name, args }: Method, span: CallSpan | undefined): unknown {
    const { on, schema } = this.actor.definition
    const method = Object.hasOwn(on, name) ? on[name] : undefined
    if (method === undefined) throw usageError(`${this.actor.type} has no method ${name}`)
    const form = schema?.args?.[name]
    const own = this.actor.isInternal ? copyTree(args) : copyOf(args)
    // A schema may return what it was given, or something that it returns to others, too.
    const given = form === undefined ? own : copyOf(checked(form, own, `the arguments of ${name}`))
    const before = this.#row
    const result = this.#atomically({ span, args }, run => {
      const answer = synchronous(
        this.#observed(run, () => method(run.state, given as never, run.context)),
        'method ',
        name,
      )
      if (this.actor.isInternal) return copyTree(answer)
      return answerOf(answer, run.counters.size > 0 || run.collections !== undefined)
    })
    this.#pass?.dropCancelled(before)
    return result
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
    return this.#isRowChanged && sizeOfRow(this.#row) > sizeOfRow(this.#kept.row)
  }

  get isSmaller(): boolean {
    return this.#isRowChanged && sizeOfRow(this.#row) < sizeOfRow(this.#kept.row)
  }

  /** [VD1] Checks that the validated counters still have the values that were read. */
  get counterChecks(): readonly Operation[] {
    return Array.from(this.#validated ?? [], (name): Operation => {
      const value = this.#counted(name)
      const condition = value === undefined ? { version: 0 } : { equals: value }
      return { op: 'check', keyspace, key: this.#counterKey(name), ...condition }
    })
  }

  /** The change, if the row has not changed since it was read. */
  operations(): readonly Operation[] {
    const key = this.rowKey
    const { version } = this.#kept
    const adds = [...this.#sums].flatMap(([name, sum]) => [
      ...(sum.deletion ?? []),
      ...this.#addOf(name, sum),
    ])
    if (this.#validated !== undefined) adds.unshift(...this.counterChecks)
    if (!this.#isRowChanged) return [{ op: 'check', keyspace, key, version }, ...adds]
    const others = [...adds, ...this.#collectionPuts()]
    if (this.#row === undefined) return [...others, { op: 'delete', keyspace, key, version }]
    return [...others, { op: 'put', keyspace, key, value: encodeRow(this.#row) as unknown as Json, version }]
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
    return rowKey(`${this.actor.type}#${name}`, this.key)
  }

  /** The decoded row once the change is committed as this version. */
  storedAs(version: number): StoredActor {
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
  #fireDue(continues: boolean, span?: CallSpan): readonly TimerFailure[] {
    if (dueTimers(this.#row, this.#now).length === 0) return []
    const isInternal = this.actor.isInternal === true
    const pass = new TimerPass({
      isInternal,
      now: this.#now,
      row: () => this.#row,
      shared: this.#shared,
      defines: timer => this.#defines(timer) && !this.#postponed?.includes(timer),
      fire: (timer, step, appended) => {
        const fire = (): void => this.#fire(timer, step, { span, appended, isTimer: true })
        // [AP102]
        return isInternal ? fire() : detached(() => inSpan(span, fire))
      },
      drop: runs => {
        this.#dropped = [...this.#dropped, runs]
      },
      checkpoint: () => this.checkpoint(),
    })
    pass.run(continues)
    this.#pass = pass
    return pass.failures
  }

  #fire(timer: string, step: ScheduleStep | undefined, options: RunOptions): void {
    const handler = this.actor.definition.timers?.[timer]
    this.#atomically(options, run => {
      const scheduledAtMs = run.agenda.consume(timer, step)
      if (handler === undefined || scheduledAtMs === undefined) return
      synchronous(handler(run.state, { ...run.context, scheduledAtMs }), 'timer ', timer)
    })
  }

  /** [AP100, AP101] A deployment can make the current state invalid, so only changes are validated. */
  #validate(state: Json, isAssigned: boolean, { isTimer }: RunOptions): void {
    const schema = this.actor.definition.schema?.state
    if (schema === undefined) return
    const before = this.#row?.state ?? this.#first
    if (isStored(this.#row) && !isAssigned && valuesEqual(state, before)) return
    const [copy, what] = [copyValue(state), `the state of ${this.actor.type}`]
    if (isTimer) requireNoNewIssue(schema, copy, () => copyValue(before), what)
    else if (isStored(this.#row)) requireRepair(schema, copy, () => copyValue(before), what)
    else checked(schema, copy, what)
  }

  /** A field that is gone could not be told from one that newer code has added. */
  #refuseLost(state: Json): void {
    const name = missingIn(this.actor, state as object)
    if (name === undefined) return
    throw usageError(
      `the state of ${this.actor.type} is missing the field ${name}: set it to null instead of removing it`,
    )
  }

  #atomically<Result>(options: RunOptions, change: (run: Run) => Result): Result {
    const run = this.#begin(options)
    try {
      const result = change(run)
      if (run.effects.isDeleted) this.#delete(run)
      else this.#apply(run, options)
      return result
    } finally {
      run.collections?.close()
      this.#isDoubtful ||= [...run.counters.values()].some(({ isDoubtful }) => isDoubtful)
      for (const [name, { isValidated }] of run.counters) {
        if (isValidated) this.#validated = (this.#validated ?? new Set<string>()).add(name)
      }
    }
  }

  #apply({ state: changed, agenda, counters, collections, effects }: Run, options: RunOptions): void {
    collections?.requireFields(changed)
    const heads = collections && this.#collections?.apply(collections, this.#row?.collections)
    const state = storableState(this.actor, rowFields(this.actor, changed, counters))
    this.#refuseLost(state)
    const { alwaysStore = false } = this.actor.definition
    const isWritten = alwaysStore && (effects.isAssigned || [...counters.values()].some(one => one.isWritten))
    const exists = isWritten || heads !== undefined || (alwaysStore && isStored(this.#row))
    const { timers, dates, outbox } = agenda.scheduled
    const isOmitted =
      !exists && timers === undefined && dates === undefined && valuesEqual(state, this.#first)
    if (!isOmitted) this.#validate(state, effects.isAssigned, options)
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

  #begin({ appended, args, span }: RunOptions): Run {
    const state = copyValue(this.#row?.state ?? this.#first) as object
    const counters = new Map<string, Counter>()
    for (const [name, sum] of this.#sums) {
      const value = sum.counter.from(totalOf(sum))
      counters.set(name, value)
      defineCounter(this.actor, state, name, { counter: value, stored: this.#row?.state, args })
    }
    const agenda = new Agenda(this.#row, this.#now, this.actor.isInternal)
    const { type } = this.actor
    const timer: Context['timer'] = (name, due) => {
      if (!this.#defines(name)) {
        throw usageError(`timer ${name} is not in the definition of ${type}`)
      }
      agenda.set(name, due)
    }
    const cancelTimer = (name: string): void => agenda.cancel(name)
    const run: Context['run'] = (saga, key, ...input) =>
      agenda.request(
        saga,
        key,
        input.map(one => withNumbers(one)),
        span,
      )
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
      context: {
        key: this.key,
        timer,
        cancelTimer,
        run,
        deleteActor,
        now: () => Math.floor(this.#now().wallMs),
        exists: () => this.#exists(counters),
      },
    }
  }

  /** Counters change without the actor's row. So if they decide the result, the commit must validate them (AP121). */
  #exists(counters: Run['counters']): boolean {
    if (isStored(this.#row)) return true
    for (const counter of counters.values()) void counter.validatedValue
    return [...this.#sums.values()].some(sum => sum.kept !== undefined || this.#writes(sum))
  }
}

function withHeads(row: Row, collections: Heads | undefined): Row {
  return collections === undefined ? row : { ...row, collections }
}

function totalOf({ counter, kept = counter.initial, added }: Sum): number {
  return kept + added
}

function sameRow(one: Row | undefined, other: Row | undefined): boolean {
  return one !== undefined && other !== undefined && valuesEqual(one, other)
}

function isStored(row: Row | undefined): boolean {
  return row !== undefined && row.isPlaceholder !== true
}

function sizeOfRow(row: Row | undefined): number {
  return row === undefined ? 0 : storedSizeOf(row)
}

/** A call that only waits for the backlog. It resolves to true if a commit of the missed runs was rejected. */
export const awaitBacklog: Method = { name: '', args: undefined }
