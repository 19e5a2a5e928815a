/** Defines actors for applications: plain state, and synchronous methods that change it. */
import { type Nothing, type Synchronous, usageError } from '@synod/runtime/protocol'
import type { Counter } from './counter.ts'
import type { Schema } from './schema.ts'

/** The things that a method may do besides changing the state and returning an answer. Valid during that call only. */
export interface Context<Timers extends string = string> {
  /** The key of the actor, for example `abba/a1`. */
  readonly key: string
  /**
   * Arms one of the definition's timers, or arms it again. It fires once, after this time by the cluster's clock, and
   * before any later method, whatever stops or restarts meanwhile. `delayMs`: in milliseconds, 0 or more.
   */
  timer(name: Timers, delayMs: number): void
  /** Does nothing if the timer is not armed. */
  cancelTimer(name: Timers): void
  /**
   * Deletes the actor's state, timers and counters when this method or timer returns, including what it changes after
   * this call. The next method sees the initial state.
   */
  deleteActor(): void
}

/**
 * Changes the state and returns the answer. It runs in the process of the caller, and perhaps several times, until its
 * changes are kept. So it must have no other effects. If it throws, nothing has changed, and the caller gets the error.
 */
export type Method<State, Timers extends string = string> = (
  state: State,
  args: never,
  context: Context<Timers>,
) => unknown
export type Methods = Readonly<Record<string, Method<never>>>

/** What an index finds its actors by: a finite number, `true` or `false`, or a text of at most 900 characters. */
export type IndexValue = string | number | boolean
/** Name → the value by which an actor is found. Undefined: it is not in this index. */
export type IndexFunctions<State extends object = never> = Readonly<
  Record<string, (state: WithoutCounters<State>) => IndexValue | undefined>
>

export interface Definition<
  State extends object,
  On extends Readonly<Record<string, Method<State, Timers>>>,
  Timers extends string = string,
  Index extends IndexFunctions<State> = IndexFunctions<State>,
> {
  /** Part of every key in the store, so it stays: 1 to 63 letters, digits, `-`, `_` or `.`, first a letter. */
  readonly type: string
  /**
   * The state of an actor that nothing has changed yet: JSON. A field that is added later has this value in older states,
   * too.
   */
  readonly state: () => State
  /**
   * Stores the actor from its first write until `deleteActor`, even if its state equals the initial state. Recommended.
   * By default such a state is not stored, so it changes when a later release changes `state`.
   */
  readonly alwaysStore?: boolean
  /** Raise it to accept a change of the initial state that is reported at startup; default 1. */
  readonly initialStateRevision?: number
  /** The methods: functions of the state, an argument and the context, which may change the state. */
  readonly on: On
  /**
   * What happens when a timer fires. One that throws is logged and retried. Until it succeeds, the calls of its actor
   * fail, except those that cancel it or delete the actor.
   */
  readonly timers?: Readonly<Record<Timers, (state: State, context: Context<NoInfer<Timers>>) => Nothing>>
  /**
   * What `find` and `take` look for, for example `{ free: courier => (courier.isFree ? courier.zone : undefined) }`. The
   * values follow from the state alone and are stored nowhere, so each version of the code may have other indexes.
   */
  readonly index?: Index & IndexFunctions<State>
  /**
   * The version of the state's form; default 1. A process does not touch a state of a later version, which another
   * process with newer code has written.
   */
  readonly version?: number
  /** Checks the state after each change, and the arguments of methods before each call. */
  readonly schema?: {
    readonly state?: Schema
    readonly args?: Readonly<Partial<Record<keyof On, Schema>>>
  }
  /**
   * Makes a state of this version, without counters, from one of an earlier `version`. Without it, old states only get
   * new fields.
   */
  readonly migrate?: (state: never, version: number) => WithoutCounters<State>
}

declare const methods: unique symbol
/** A type of actor. */
export interface Actor<
  On extends Methods = Methods,
  State extends object = object,
  Index extends IndexFunctions = IndexFunctions,
> {
  readonly type: string
  readonly definition: Definition<object, Readonly<Record<string, Method<object>>>>
  /** A record of the library itself, which may grow while the cluster is full (SG18). @internal */
  readonly isInternal?: true
  /** The module that defined it, if the stack trace names one (AP90). @internal */
  readonly file?: string | undefined
  /** For the compiler only. */
  readonly [methods]?: { readonly on: On; readonly state: State; readonly index: Index }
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
type Answered<M> = M extends (...input: never) => infer Result ? Told<Result> : never
type HasCounter<T> = true extends { [Name in keyof T]: T[Name] extends Counter ? true : false }[keyof T]
  ? true
  : false
/** In answers, counters are numbers. */
type Told<T> = T extends Counter
  ? number
  : T extends object
    ? HasCounter<T> extends true
      ? { [Name in keyof T]: T[Name] extends Counter ? number : T[Name] }
      : T
    : T

/** A state as subscriptions tell it. */
export type WithoutCounters<State> = {
  [Name in keyof State as State[Name] extends Counter ? never : Name]: State[Name]
}

/**
 * An actor as its callers see it: each method takes its one argument, and returns a promise of a copy of the answer. It
 * rejects with the error of the method, or with `Unavailable`, `IndefiniteError`, `Invalid` or `NewerState`.
 */
export type Ref<On extends Methods> = {
  readonly [Name in keyof On]: (...args: Args<On[Name]>) => Promise<Answered<On[Name]>>
}

/** The state of a type of actor, as lists and subscriptions tell it: `StateOf<typeof Seat>`. */
export type StateOf<Type extends Actor> = WithoutCounters<Phantom<Type>['state']>

type Phantom<Type extends Actor> = NonNullable<Type[typeof methods]>
/** The names of its indexes. */
export type IndexOf<Type extends Actor> = keyof Phantom<Type>['index'] & string
/** The values of an index. */
export type ValueOf<Type extends Actor, Name extends IndexOf<Type>> = Exclude<
  ReturnType<Phantom<Type>['index'][Name]>,
  undefined
>
/**
 * An actor that a transaction has taken: its methods, and its `key`. A method that is called `key` itself needs `tx.get`.
 */
export type Taken<Type extends Actor> = Omit<Ref<Phantom<Type>['on']>, 'key'> & { readonly key: string }

const typeForm = /^[A-Za-z][\w.-]{0,62}$/

/**
 * Defines a type of actor. Throws a `TypeError` if the definition cannot work.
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
 */
export function actor<
  State extends object,
  On extends Readonly<Record<string, Method<State, Timers>>>,
  Timers extends string = never,
  Index extends IndexFunctions<State> = Readonly<Record<never, never>>,
>(
  definition: Definition<State, On, Timers, Index> & { readonly on: Synchronous<On> },
): Actor<On, State, Index> {
  const { type, state, on, timers = {}, index = {} } = definition
  checkType(type)
  for (const [name, part] of Object.entries({ state, ...on, ...timers, ...index })) {
    if (typeof part !== 'function') throw usageError(`actor type ${type}: ${name} is not a function`)
  }
  const { alwaysStore = false, initialStateRevision = 1 } = definition
  if (typeof alwaysStore !== 'boolean') throw usageError(`actor type ${type}: alwaysStore must be a boolean`)
  if (!Number.isSafeInteger(initialStateRevision) || initialStateRevision < 1) {
    throw usageError(`actor type ${type}: initialStateRevision must be an integer of at least 1`)
  }
  return { type, definition: definition as unknown as Actor['definition'], file: definingFile() }
}

/** The caller of `actor`, without the position, and without the query that loaders append for a reload. */
function definingFile(): string | undefined {
  const trace: { stack?: unknown } = {}
  Error.captureStackTrace(trace, actor)
  return /\n\s*at (?:.*? \()?(.*?)(?:\?.*)?:\d+:\d+/.exec(String(trace.stack))?.[1]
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
    if (types.has(actor.type)) throw usageError(`two actor types are called ${actor.type}: rename one`)
    types.set(actor.type, actor)
  }
  return types
}
