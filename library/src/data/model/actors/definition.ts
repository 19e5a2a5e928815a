/** Defines actors for applications: plain state, and synchronous methods that change it. */

import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { optionCheck } from '@synod/cluster/config/unknown-options.ts'
import { type Nothing, type Synchronous, usageError } from '@synod/runtime/protocol'
import type { NotAnActor, RunInput, Saga, Steps } from '../../../runs/journal/definition.ts'
import type { Collection } from '../../collections/model/collection.ts'
import { type SearchFields, type SearchIndex, validateSearch } from '../../search/model/definition.ts'
import type { TimerDue } from '../../timers/model/agenda.ts'
import type { Caller, ClusterTime } from '../environment.ts'
import type { IndexResult } from '../indexes/encoding.ts'
import type { AnyIndexFunction, AsFunctions, FieldDeclaration } from '../indexes/field-types.ts'
import { fieldFunction, isFieldList } from '../indexes/markers.ts'
import type { MustReturnStorableData } from '../values/storable.ts'
import type { Counter } from './counter.ts'
import type { EarlierDefaults } from './earlier-defaults.ts'
import { type RecordMethods, recordMethods } from './records.ts'
import type { Schema } from './schema.ts'
import type { CallWithInput, CheckedMethods, MethodsFor, WithSchemas } from './schema-types.ts'
import { type MigrationStep, rejectMigrate, stepsOf, validateSteps } from './steps.ts'

/** The last parameter of a method or timer handler. It is valid only until that function returns. */
export interface Context<Timers extends string = string> {
  /** The key of the actor, for example `abba/a1`. */
  readonly key: string
  /** The cluster's wall clock in Unix milliseconds, which also fires dates. A method that runs again after a conflict reads it again. */
  now(): number
  /** The clock of the actor's group, which neither jumps nor includes downtime. @internal */
  clock(): ClusterTime
  /** Whether the actor was stored when this method began. By default, that is from its first write until `deleteActor`. */
  exists(): boolean
  /**
   * Sets a durable timer, or reschedules it if it is already set. A number is a delay in milliseconds, which
   * includes downtime. `{ at }` is a wall-clock date, and `{ cron }` repeats until it is cancelled.
   * A timer that is due fires before the actor's next method, except for a long backlog of missed runs.
   */
  timer(name: Timers, due: TimerDue): void
  /**
   * Starts a saga exactly once, shortly after this method or timer commits. A request that repeats a key and its arguments starts
   * nothing. One with a used key and other arguments becomes a parked run. The arguments may have up to 8 KiB.
   */
  run<Of extends Steps>(
    saga: Saga<Of> & NotAnActor,
    key: string,
    ...args: undefined extends RunInput<Of>[0] ? [args?: RunInput<Of>[0]] : [args: RunInput<Of>[0]]
  ): void
  /**
   * Returns the methods of another actor, or of this one, as messages: `send(Agent, key).release(args)`. A message commits with this
   * method or timer, and is applied exactly once soon afterwards, in order for each pair of actors. It has no result. If its
   * method throws, it is retried, and later messages of the pair wait. The arguments may have up to 8 KiB.
   */
  send<On extends Methods>(actor: Actor<On>, key: string): Receiver<On>
  /** Cancels a timer. Does nothing if the timer is not set. */
  cancelTimer(name: Timers): void
  /**
   * Deletes the actor's state, timers, counters and collections when this method or timer returns, including what it changes after
   * this call. The next method sees the initial state.
   */
  deleteActor(): void
}

/** The second parameter of a timer handler. */
export interface TimerContext<Timers extends string = string> extends Context<Timers> {
  /**
   * The date or cron occurrence that is firing, in Unix milliseconds, however late the handler runs. For a delay it is an
   * estimate.
   */
  readonly scheduledAtMs: number
}

/**
 * A synchronous function that changes the state in place and returns a result. It runs in the calling process, and
 * runs again after a conflict, so it must have no side effects. If it throws, no changes are applied, and the caller
 * receives the error.
 */
export type Method<State, Timers extends string = string> = (
  state: State,
  args: never,
  context: Context<Timers>,
) => unknown
export type Methods = Readonly<Record<string, Method<never>>>

/** A value in an index: a finite number, a boolean, a date, a bigint, or a string of at most 900 characters. */
export type IndexElement = IndexValue | Date | bigint
/** An `IndexElement` that JSON can express. */
export type IndexValue = string | number | boolean
/** Index functions by name. Each returns the indexed value of a state and key, or undefined to omit the actor. See also `each`. */
export type IndexFunctions<State extends object = never> = Readonly<
  Record<string, (state: WithoutCounters<State>, key: string) => IndexResult | undefined>
>

/** Indexes by name. Each is a field, a list of fields or an index function, and may be marked with `unique` or `each`. */
export type IndexDeclarations<State extends object> = Readonly<
  Record<string, IndexFunctions<State>[string] | FieldDeclaration<WithoutCounters<State>>>
>
/** The indexes of an actor type, as functions of their values. */
type DefinedIndexes = Readonly<Record<string, AnyIndexFunction>>

/** The argument of `actor`. */
export interface Definition<
  State extends object,
  On extends Readonly<Record<string, Method<State, Timers>>>,
  Timers extends string = string,
  Index extends IndexDeclarations<State> = IndexFunctions<State>,
> {
  /**
   * The name of the actor type: 1 to 63 letters, digits, `-`, `_` or `.`, starting with a letter. It is part of every
   * stored key, so do not change it.
   */
  readonly type: string
  /**
   * Returns the initial state, of JSON, dates, bigints, counters and collections. A field has the type of its default, or null, unless
   * `schema.state` declares its type. A stored state that lacks a top-level field gets the default with which that field was added.
   */
  readonly state: () => State
  /**
   * Stores the actor from its first write until `deleteActor`, even if its state equals the initial state. With false,
   * such a state is not stored, so it changes when a later release changes `state`. Default: true.
   */
  readonly alwaysStore?: boolean
  /**
   * Whether `Object.keys`, `Object.values`, spreading and `JSON.stringify` include the counters of the state in a method or
   * timer. Default: true.
   */
  readonly enumerableCounters?: boolean
  /**
   * The stored top-level fields that this release no longer declares, and that none of its new fields replaces. Their values are
   * hidden and preserved, like those of any omitted field.
   */
  readonly removed?: readonly string[]
  /**
   * The methods by name. Each receives the state, one argument and a `Context`. If it is omitted, the actor is a record, with the
   * methods `get`, `create`, `update` and `delete`.
   */
  readonly on: On
  /**
   * The timer handlers by name. A handler that throws is logged and retried. Until it succeeds, calls to its actor
   * fail, except those that cancel the timer or delete the actor.
   */
  readonly timers?: Readonly<
    Record<Timers, (state: State, context: TimerContext<NoInfer<Timers>>) => Nothing>
  >
  /**
   * Secondary indexes for `find` and `take`, as in `{ recent: ['project', 'updatedAt'] }`. For a computed value, use a function
   * that depends only on the state and key. Each member stores its own indexes. After a start, it checks all
   * entries of a function before the first query, unless `indexIds` names that index.
   */
  readonly index?: Index & IndexDeclarations<State>
  /**
   * By index: an identity of 1 to 100 characters, with which the stored entries of a function can be used at once
   * after a start. Functions with the same ID are assumed to be equal, so change the ID whenever the results change.
   */
  readonly indexIds?: Readonly<Record<string, string>>
  /** By index; default 1. Raise it when the results of a function change, so that processes with the old and the new code can tell. */
  readonly indexVersions?: Readonly<Record<string, number>>
  /**
   * The indexes for `search`, each with its fields and their weights, as in `{ text: { subject: 3, body: 1 } }`, or with
   * `{ fields, filters, stem }`. They are kept in the memory of each process that searches.
   */
  readonly search?: Readonly<
    Record<string, NoInfer<SearchFields<WithoutCounters<State>> | SearchIndex<WithoutCounters<State>>>>
  >
  /**
   * The schema version of the state. Calls to an actor that was stored with a higher version throw `NewerState`.
   * Default: that of the last step in `migrations`, or 1.
   */
  readonly version?: number
  /**
   * The steps that convert stored states, by the version that each produces, as in
   * `{ 2: { from: ['credit'], to: ['cents'], run: ({ credit }) => ({ cents: 100 * credit }) } }`. Other fields pass through.
   */
  readonly migrations?: Readonly<Record<number, MigrationStep>>
  /**
   * Validates the state after each change, and the argument of a method before it runs. A mismatch throws `Invalid`. A stored
   * state with a value of another type is unreadable.
   */
  readonly schema?: {
    readonly state?: Schema
    readonly args?: Readonly<Partial<Record<keyof On, Schema>>>
    /** By collection: validates each appended entry. The schema's output is stored. */
    readonly entries?: Readonly<Record<string, Schema>>
  }
}

/** A `Definition` in which `on` is optional. */
interface ActorOptions<
  State extends object,
  On extends Readonly<Record<string, Method<State, Timers>>>,
  Timers extends string,
  Index extends IndexDeclarations<State>,
> extends Omit<Definition<State, On, Timers, Index>, 'on'>,
    Partial<Pick<Definition<State, On, Timers, Index>, 'on'>> {}

/** `Given` has the names of the options in a definition. An overload for records would make every compiler error less precise. */
type DefinedMethods<Given, On, State, Schemas> = 'on' extends Given
  ? On & WithSchemas<On, Schemas>
  : RecordMethods<State> & WithSchemas<RecordMethods<State>, Schemas>

export declare const methods: unique symbol
/** An actor type, as returned by `actor`. */
export interface Actor<
  On extends Methods = Methods,
  State extends object = object,
  Index extends DefinedIndexes = DefinedIndexes,
  Search extends string = string,
  Filters = unknown,
> {
  /** The name of the actor type. */
  readonly type: string
  /** The definition that was passed to `actor`. That of a record has its methods filled in, and each field index is a function. */
  readonly definition: Definition<object, Readonly<Record<string, Method<object>>>>
  /** A record of the library itself, which may grow while the cluster is full (SG18). @internal */
  readonly isInternal?: true
  /** Its methods only replace the fields of the state, and neither they nor their callers change a value in place (SG60). @internal */
  readonly sharesValues?: true
  /** [RT2] A transaction cannot use it. @internal */
  readonly isRateLimit?: true
  /** It only changes the outbox, and fires no timers (WT8). @internal */
  readonly isOutbox?: true
  /**
   * An adapter has derived it from the schema of another library, and may do so again. The initial state has only the
   * defaults of that schema, so `check` does not compare stored fields with it. @internal
   */
  readonly hasExternalSchema?: true
  /** With an external schema: its own name for the type, which identifies a renamed one (SC17). @internal */
  readonly model?: string
  /** With an external schema: the top-level field that stores each field of that schema (SC14). @internal */
  readonly columns?: Readonly<Record<string, string>>
  /** Deletes the actors that belong to an erased tenant, but have other keys. It receives the application. @internal */
  readonly eraseDependents?: (app: never, tenant: string) => Promise<void>
  /** Only in the copy of a definition that one process uses (SC3). @internal */
  readonly earlierDefaults?: EarlierDefaults
  /** Only in the copy that has recorded indexes in place of its own (UQ9). `confirm` throws if the record has changed. @internal */
  readonly recorded?: { readonly base: Actor; confirm(caller: Caller): Promise<void> }
  /** For the compiler only. */
  readonly [methods]?: {
    readonly on: On
    readonly state: State
    readonly index: Index
    readonly search: Search
    readonly filters: Filters
  }
}

type Input<M> = M extends (...input: infer All) => unknown ? All : never
/** `_` in front of the context has no type of its own, so it is `never`. */
type Args<M> = Input<M>['length'] extends 0 | 1
  ? []
  : M extends (state: never, args: infer Given, context: never) => unknown
    ? [Given] extends [never]
      ? []
      : undefined extends Given
        ? [args?: Given]
        : [args: Given]
    : never
type Answered<M> = M extends (...input: never) => infer Result ? CallerView<Result> : never
type HasCounter<T> = true extends {
  [Name in keyof T]: T[Name] extends Counter | Collection ? true : false
}[keyof T]
  ? true
  : false
/** Counters and collections are numbers in results. */
type CallerView<T> = T extends Counter | Collection
  ? number
  : T extends object
    ? HasCounter<T> extends true
      ? { [Name in keyof T]: T[Name] extends Counter | Collection ? number : T[Name] }
      : T
    : T

/** A state without its counter fields, in which each collection is its length. */
export type WithoutCounters<State> = {
  [Name in keyof State as State[Name] extends Counter ? never : Name]: LengthOr<State[Name]>
}
type LengthOr<Field> = Field extends Collection ? number : Field
type EntryIn<Field> = Field extends Collection<infer Entry> ? Entry : never
type CollectionNames<State> = {
  [Name in keyof State]-?: 0 extends 1 & State[Name] ? never : State[Name] extends Collection ? Name : never
}[keyof State]

/** The collection names of an actor type: `CollectionOf<typeof Wallet>`. */
export type CollectionOf<Type extends Actor> = CollectionNames<Phantom<Type>['state']> & string
/** The entry type of a collection: `EntryOf<typeof Wallet, 'ledger'>`. */
export type EntryOf<Type extends Actor, Name extends CollectionOf<Type>> = EntryIn<
  Phantom<Type>['state'][Name]
>

/**
 * A reference to an actor. Each method takes at most one argument, and resolves to a copy of the result. It rejects
 * with the method's own error, or with a `SynodError`.
 */
export type Ref<On extends Methods> = {
  readonly [Name in keyof On]: CallWithInput<On[Name], Promise<Answered<On[Name]>>> &
    ((...args: Args<On[Name]>) => Promise<Answered<On[Name]>>)
}

/** The result of `send`. Each method takes the argument of the actor's method, and sends it as a message. */
export type Receiver<On extends Methods> = {
  readonly [Name in keyof On]: CallWithInput<On[Name], void> & ((...args: Args<On[Name]>) => void)
}

/** The state of an actor type in lists and subscriptions, which omit counters: `StateOf<typeof Seat>`. */
export type StateOf<Type extends Actor> = WithoutCounters<Phantom<Type>['state']>

export type DefinedState<Type extends Actor> = Phantom<Type>['state']

type Phantom<Type extends Actor> = NonNullable<Type[typeof methods]>
/** The index names of an actor type: `IndexOf<typeof Courier>`. */
export type IndexOf<Type extends Actor> = keyof Phantom<Type>['index'] & string
/** The names of the search indexes of an actor type: `SearchOf<typeof Ticket>`. */
export type SearchOf<Type extends Actor> = Phantom<Type>['search']
/** The names of the filters of a search index. */
export type FilterOf<Type extends Actor, Index> = keyof StateOf<Type> &
  (Phantom<Type>['filters'][Index & keyof Phantom<Type>['filters']] extends readonly (infer Name)[]
    ? Name
    : never)
/** The value type of an index: `ValueOf<typeof Courier, 'free'>`. */
export type ValueOf<Type extends Actor, Name extends IndexOf<Type>> = Exclude<
  ReturnType<Phantom<Type>['index'][Name]>,
  undefined
>
/** The result of `take`: a reference to an actor, with its `key`. To call a method named `key`, use `tx.get`. */
export type Taken<Type extends Actor> = Omit<Ref<Phantom<Type>['on']>, 'key'> & {
  /** The key of the selected actor. */
  readonly key: string
}

type AnyDefinition = Actor['definition']

const checkDefinition = optionCheck<AnyDefinition>(
  'actor',
  {
    type: true,
    state: true,
    alwaysStore: true,
    enumerableCounters: true,
    removed: true,
    on: true,
    timers: true,
    index: true,
    indexIds: true,
    indexVersions: true,
    search: true,
    version: true,
    schema: true,
    migrations: true,
  },
  { methods: 'on', handlers: 'on', indices: 'index', initialState: 'state' },
)
const checkSchemas = optionCheck<NonNullable<AnyDefinition['schema']>>(
  'schema',
  { state: true, args: true, entries: true },
  { arguments: 'args' },
)

const maxIndexIdLength = 100
export const typeForm = /^[A-Za-z][\w.-]{0,62}$/

/**
 * Defines an actor type. Throws a `TypeError` if the definition is invalid.
 *
 * @example
 * const Counter = actor({
 *   type: 'counters',
 *   state: () => ({ count: 0 }),
 *   on: {
 *     add(counter, { by }: { by: number }) {
 *       counter.count += by
 *       return counter.count
 *     },
 *   },
 * })
 *
 * // Without `on`, it has the methods get, create, update and delete.
 * const User = actor({ type: 'users', state: () => ({ name: '' }) })
 */
export function actor<
  State extends object,
  On extends Readonly<Record<string, Method<State, Timers>>>,
  Timers extends string = never,
  Index extends IndexDeclarations<State> = Readonly<Record<never, never>>,
  Schemas = unknown,
  Given extends keyof AnyDefinition = 'on',
  Search extends string = never,
  const Filters = unknown,
>(
  definition: ActorOptions<State, On, Timers, Index> & {
    readonly state: NoInfer<MustReturnStorableData<State>>
    readonly on?: Synchronous<On> &
      NoInfer<MethodsFor<State, Schemas, Context<Timers>> & CheckedMethods<On, Schemas>>
    readonly schema?: { readonly args?: Schemas }
    readonly search?: Readonly<Record<Search, unknown>> & {
      // biome-ignore lint/suspicious/noExplicitAny: with `unknown`, an interface would not match.
      readonly [Name in keyof Filters]: { readonly filters?: Filters[Name]; [other: string]: any }
    }
  } & { readonly [Name in Given]?: unknown },
): Actor<
  DefinedMethods<Given, On, State, Schemas>,
  State,
  AsFunctions<WithoutCounters<State>, Index>,
  NoInfer<Search>,
  NoInfer<Filters>
> {
  checkType(definition.type)
  const completed = withMethods(withDeclarations(definition as unknown as AnyDefinition))
  validateDefinition(completed)
  return { type: completed.type, definition: completed }
}

function validateDefinition(definition: AnyDefinition): void {
  const { type, state, on, timers = {}, index = {} } = definition
  rejectMigrate(definition)
  checkNames(definition)
  for (const [name, part] of Object.entries({ state, ...on, ...timers, ...index })) {
    if (typeof part !== 'function') throw usageError(`actor type ${type}: ${name} is not a function`)
  }
  const { alwaysStore = true, enumerableCounters = true } = definition
  if (typeof alwaysStore !== 'boolean') throw usageError(`actor type ${type}: alwaysStore must be a boolean`)
  if (typeof enumerableCounters !== 'boolean')
    throw usageError(`actor type ${type}: enumerableCounters must be a boolean`)
  const { removed = [] } = definition
  if (!Array.isArray(removed) || !removed.every(name => typeof name === 'string' && !name.includes('.')))
    throw usageError(`actor type ${type}: removed must be a list of top-level fields, like ['phone']`)
  validateSteps({ definition })
  validateSearch(type, definition.search)
  checkIndexVersions(type, Object.keys(index), definition.indexVersions)
  checkIndexIds(type, Object.keys(index), definition.indexIds)
}

/** Turns field indexes into functions, and takes the default of `version` from the steps, in a copy. */
function withDeclarations(definition: AnyDefinition): AnyDefinition {
  const { type, index = {}, version } = definition
  const last = stepsOf({ definition }).at(-1)
  const changes = {
    ...(version === undefined && last !== undefined && { version: last.version }),
    ...(Object.values(index ?? {}).some(isFieldList) && {
      index: Object.fromEntries(
        Object.entries<unknown>(index).map(([name, one]) => [
          name,
          isFieldList(one) ? fieldFunction(one, `actor type ${type}: the index ${name}`) : one,
        ]),
      ),
    }),
  }
  return Object.keys(changes).length === 0 ? definition : Object.assign(copyOfDefinition(definition), changes)
}

/** A definition can be an instance of a class, whose methods are inherited. */
function copyOfDefinition(definition: AnyDefinition): AnyDefinition {
  return Object.assign(Object.create(Object.getPrototypeOf(definition)), definition)
}

/** [AP210] Completes the definition of a record, in a copy. */
function withMethods(definition: AnyDefinition): AnyDefinition {
  if (definition.on !== undefined) return definition
  if (definition.alwaysStore === false)
    throw usageError(
      `actor type ${definition.type}: an actor without \`on\` is always stored; remove alwaysStore: false`,
    )
  const copy = copyOfDefinition(definition)
  return Object.assign(copy, { on: recordMethods(copy) })
}

function checkNames(definition: AnyDefinition): void {
  const { type, on, schema } = definition
  checkDefinition(definition, `actor type ${type}`)
  if (schema && '~standard' in Object(schema))
    throw usageError(
      `actor type ${type}: schema must name what it validates; did you mean { state: schema }?`,
    )
  checkSchemas(schema, `schema of actor type ${type}`)
  const { state, args, entries } = schema ?? {}
  for (const [name, one] of [['state', state] as const, ...Object.entries({ ...args, ...entries })]) {
    if (one !== undefined && typeof one?.['~standard']?.validate !== 'function')
      throw usageError(
        `actor type ${type}: the schema of ${name} must be a Standard Schema, such as z.object({})`,
      )
  }
  const methodNames = Object.keys(on ?? {})
  for (const name of Object.keys(schema?.args ?? {})) {
    if (methodNames.includes(name)) continue
    const problem = `actor type ${type}: schema.args names ${JSON.stringify(name)}, which is not a method`
    throw usageError(`${problem}; ${suggestion(name, methodNames)}`)
  }
}

function checkIndexIds(type: string, names: readonly string[], ids: unknown = {}): void {
  if (typeof ids !== 'object' || ids === null)
    throw usageError(`actor type ${type}: indexIds must be an object, like { ${names[0] ?? 'name'}: 'v1' }`)
  for (const [name, id] of Object.entries(ids)) {
    if (!names.includes(name))
      throw usageError(
        `actor type ${type}: indexIds names ${name}, which is not an index; ${suggestion(name, names)}`,
      )
    if (typeof id !== 'string' || id === '' || id.length > maxIndexIdLength)
      throw usageError(
        `actor type ${type}: indexIds.${name} must be a string of 1 to ${maxIndexIdLength} characters`,
      )
  }
}

function checkIndexVersions(type: string, names: readonly string[], versions: unknown = {}): void {
  if (typeof versions !== 'object' || versions === null) {
    throw usageError(`actor type ${type}: indexVersions must be an object, like { ${names[0] ?? 'name'}: 2 }`)
  }
  for (const [name, version] of Object.entries(versions)) {
    if (!names.includes(name))
      throw usageError(`actor type ${type}: indexVersions names ${name}, which is not an index`)
    if (!Number.isSafeInteger(version) || version < 1) {
      throw usageError(`actor type ${type}: indexVersions.${name} must be an integer of at least 1`)
    }
  }
}

/** Throws a `TypeError` if it is not a valid name for a type of actor or saga. */
export function checkType(type: unknown): void {
  if (typeof type !== 'string' || !typeForm.test(type)) {
    throw usageError(
      `actor type ${JSON.stringify(type)}: use 1 to 63 letters, digits, '.', '_' or '-', starting with a letter`,
    )
  }
}

/** Throws a `TypeError` if two have the same name: their actors would share their states. */
export function byType<Type extends { readonly type: string }>(
  actors: readonly Type[],
): ReadonlyMap<string, Type> {
  const types = new Map<string, Type>()
  for (const actor of actors) {
    if (types.has(actor.type)) throw usageError(`two actor types are named ${actor.type}: rename one`)
    types.set(actor.type, actor)
  }
  return types
}
