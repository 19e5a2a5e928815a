/** Defines sagas: steps that change actors and call external services, and that all happen or are compensated. */

import * as is from '@synod/cluster/config/option-rules.ts'
import { checkDefinition, invalidOption } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'
import type { FeedDefinition } from '../../data/feeds/model/definition.ts'
import { checkType, type methods } from '../../data/model/actors/definition.ts'
import type { Schema } from '../../data/model/actors/schema.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import type { MustReturnStorableData, MustTakeStorableData } from '../../data/model/values/storable.ts'
import type { Queue } from '../queues/model/definition.ts'
import type { WorkflowCode, WorkflowStep, WorkflowTypes } from '../workflows/model/definition.ts'
import {
  type RunRetention,
  runLimits,
  type StepRecord,
  type StepSpec,
  type Task,
  type WorkKind,
} from './journal.ts'
import {
  retrySynonyms,
  runTypeRules,
  runTypeSynonyms,
  stepRules,
  stepSynonyms,
  storedAttempts,
  undoRules,
} from './option-rules.ts'
import type { SagaStatus } from './status.ts'

/**
 * A transaction that commits exactly once. `args` has the arguments of the saga, and the results of earlier steps by
 * step name. `key` is the key of the saga.
 */
type Change = (tx: Transaction, args: never, key: string) => unknown
/**
 * Calls an external service, at least once. `key` is the same for every attempt, like `orders/order-7/charge`. A later run
 * with the same key has it too, so pass `context.idempotencyKey` to the service.
 */
type Call = (args: never, key: string, context: StepContext) => unknown

/** The third parameter of a `call`. */
export interface StepContext {
  /** Aborted at the step's timeout, at the run's deadline, by `cancel`, at shutdown, and when the lease is lost. */
  readonly signal: AbortSignal
  /** The number of this attempt, starting at 1. */
  readonly attempt: number
  /**
   * A UUID to pass to an external service as the idempotency key. It is the same for every attempt of the step and for its
   * `undo`. Unlike `key`, it differs for a later run with the same key.
   */
  readonly idempotencyKey: string
}

/** Exponential backoff between attempts, with up to 10 % jitter within `maxMs`. */
export interface Backoff {
  /** The delay before the first retry. Default: 1,000. */
  readonly initialMs?: number | undefined
  /** Multiplies the delay after each failure. Default: 2. */
  readonly factor?: number | undefined
  /** The longest delay. Default: 60,000, or `initialMs` if that is larger. */
  readonly maxMs?: number | undefined
}

/** Retry and concurrency options. A step and its `undo` are configured separately. */
export interface StepOptions {
  /** Aborts the signal of a `call` after this time. Default: 10 minutes, doubled after each timeout, and counted from a job's latest `progress`. */
  readonly timeoutMs?: number | undefined
  /** After this many attempts, a `call` fails the run, and an `undo` parks it. Default: `Infinity`, but 20 for a job. */
  readonly maxAttempts?: number | undefined
  /** The delay between attempts. */
  readonly backoff?: Backoff | undefined
  /** How many instances each process runs at once; default 1,000. */
  readonly concurrency?: number | undefined
}

export type Work = StepOptions &
  ({ readonly change: Change; readonly call?: never } | { readonly call: Call; readonly change?: never })

/** The `undo` of a step: an object with either `change` or `call`, and any `StepOptions`. */
type Compensation = Work & {
  /**
   * Declares that the compensation needs only the key, and is safe if the call never happened. A call whose outcome is
   * unknown is then compensated directly, with an undefined result, instead of being repeated first.
   */
  readonly byKey?: boolean | undefined
}

/** A saga step: an object with either `change` or `call`, and any `StepOptions`. */
export type Step = Work & {
  /** The step is omitted if this returns false. It must be synchronous and free of side effects. */
  readonly when?: ((args: never, key: string) => boolean) | undefined
  /**
   * Compensates the step. Its `args` include the result of the step, and a compensating `call` receives the same key.
   */
  readonly undo?: Compensation
  /** For a last `call` without `undo`: once it has started, earlier steps are not compensated unless it is rejected. */
  readonly irreversible?: boolean | undefined
  /** New sagas omit the step, and running ones keep it. Delete it once they have finished. */
  readonly retired?: boolean | undefined
  /** Each attempt of the `call`, and of a compensating `call`, first waits for a slot in this queue. */
  readonly queue?: Queue | undefined
  /** Steps with different keys take turns in the queue. It is computed at the start, from the saga's arguments. */
  readonly queueKey?: ((args: never, key: string) => string) | undefined
  /** From -100 to 100; higher goes first. A function is called like `queueKey`. Default: 0. */
  readonly priority?: number | ((args: never, key: string) => number) | undefined
}

/**
 * A saga step that waits for a signal (`wait`), for a date (`at`), or for a signal until a date. It takes `when` and
 * `retired` like any `Step`, and `undo` if it has a signal.
 */
export type WaitStep = Pick<Step, 'when' | 'undo' | 'retired'> & {
  /** How long to wait for the signal, from when the saga reaches the step. Default: no timeout. */
  readonly timeoutMs?: number | undefined
  /** With `continue`, a missing signal gives the result undefined. Default: `fail`. */
  readonly onTimeout?: 'fail' | 'continue' | undefined
} & Wait

/** `wait` names the signal, whose value becomes the result of the step. */
type Wait = { readonly change?: never; readonly call?: never; readonly irreversible?: never } & (
  | { readonly wait: string; readonly at?: DateOf }
  | { readonly wait?: never; readonly at: DateOf }
)
/** Returns the wall-clock date at which a wait ends. It must be synchronous and free of side effects. */
type DateOf = (args: never, key: string) => Date | number

export type Steps = Readonly<Record<string, Step | WaitStep>>

/** `unknown` if the function does not want any. */
type ArgsIn<F> = F extends (tx: never, args: infer Args, key: never) => unknown
  ? [Args] extends [never]
    ? unknown
    : Args
  : unknown
type CallArgsIn<F> = F extends (args: infer Args, key: never, context: never) => unknown
  ? [Args] extends [never]
    ? unknown
    : Args
  : unknown
type Field<T, Name extends string> = T extends { readonly [N in Name]: infer Value } ? Value : undefined
type ArgsOfWork<W> = ArgsIn<Field<W, 'change'>> & CallArgsIn<Field<W, 'call'>>
/** Everything that a step wants to know. */
type ArgsOfStep<S> = ArgsOfWork<S> &
  ArgsOfWork<Field<S, 'undo'>> &
  CallArgsIn<Field<S, 'when'>> &
  CallArgsIn<Field<S, 'queueKey'>> &
  CallArgsIn<Field<S, 'priority'>> &
  CallArgsIn<Field<S, 'at'>>
type All<T> = { [Name in keyof T]: (args: ArgsOfStep<T[Name]>) => void }[keyof T] extends (
  args: infer Args,
) => void
  ? Args
  : never

type WorkResult<S> = S extends { readonly change: (...args: never) => infer Result }
  ? Awaited<Result>
  : S extends { readonly call: (...args: never) => infer Result }
    ? Awaited<Result>
    : undefined

/** The type that the other steps declare for the result of a wait. */
type SignalValue<Of, Name> = Name extends keyof All<Of> ? Exclude<All<Of>[Name], undefined> : unknown
type ResultOf<Of, Name extends keyof Of> = Of[Name] extends { readonly wait: string }
  ? SignalValue<Of, Name>
  : WorkResult<Of[Name]>
/** `undefined` if a saga can pass the step without a result. */
type Missing<S> = S extends { readonly when: object } | { readonly onTimeout: 'continue' } ? undefined : never

/** The options of `tx.signal`, for a workflow. */
export interface SignalOptions {
  /** A signal with the same name and ID is a `duplicate`, for as long as an idempotency key is kept, also after a restart. */
  readonly id?: string | number | undefined
}

/** The signal names of a saga. */
export type SignalName<Of extends Steps> = Steps extends Of
  ? string
  : Of extends { readonly $workflow: WorkflowStep<never, unknown, infer Signals> }
    ? keyof Signals & string
    : Extract<Field<Of[keyof Of], 'wait'>, string>
/** The last parameter of `signal`: its value, which is optional unless a step declares its type. */
export type SignalInput<Of extends Steps, Signal> = Steps extends Of
  ? [value?: unknown, options?: SignalOptions]
  : Of extends { readonly $workflow: WorkflowStep<never, unknown, infer Signals> }
    ? true extends Signals[Signal & keyof Signals]
      ? [value?: Signals[Signal & keyof Signals], options?: SignalOptions]
      : [value: Signals[Signal & keyof Signals], options?: SignalOptions]
    : {
        [Name in keyof Of]: Of[Name] extends { readonly wait: Signal }
          ? true extends SignalValue<Of, Name>
            ? [value?: SignalValue<Of, Name>]
            : [value: SignalValue<Of, Name>]
          : never
      }[keyof Of]

/** The names of the steps that return something. */
type Returning<Of> = {
  // biome-ignore lint/suspicious/noConfusingVoidType: a step that returns nothing has this type.
  [Name in keyof Of]: [ResultOf<Of, Name>] extends [void] ? never : Name
}[keyof Of]

/** The results of a saga by step name, or the result of a workflow: `ResultsOf<typeof Order>`. */
export type ResultsOf<Type> =
  Type extends WorkflowTypes<unknown, infer Result>
    ? Result
    : Type extends Saga<infer Of>
      ? { readonly [Name in keyof Of]: ResultOf<Of, Name> | Missing<Of[Name]> }
      : never
/** The arguments of a saga, inferred from its steps: `ArgsOf<typeof Order>`. */
export type ArgsOf<Type> =
  Type extends WorkflowTypes<infer Args, unknown>
    ? Args
    : Type extends Saga<infer Of>
      ? { [Name in Exclude<keyof All<Of>, Returning<Of>>]: All<Of>[Name] }
      : never

/** Names the steps that want another result of an earlier step than it has. */
type Fitting<Of> = {
  readonly [Name in keyof Of]: {
    [Earlier in Returning<Of> & keyof ArgsOfStep<Of[Name]>]:
      | ResultOf<Of, Earlier>
      // A compensation has the result of its own step, and a condition can check for that of another.
      | (Earlier extends Name
          ? never
          : Of[Name] extends { readonly when: object }
            ? never
            : Missing<Of[Earlier]>)
  } extends { [Earlier in Returning<Of> & keyof ArgsOfStep<Of[Name]>]: ArgsOfStep<Of[Name]>[Earlier] }
    ? unknown
    : 'an earlier step returns a different type'
}

/** [VL7] A `call` without `undo` may return anything, because its saga continues (SG13). */
type StorableSteps<Of> = {
  readonly [Name in keyof Of]: {
    readonly change?: StorableArgs<Of, Name> & MustReturnStorableData<WorkResult<Of[Name]>>
    readonly call?: StorableArgs<Of, Name> &
      MustReturnStorableData<Of[Name] extends { readonly undo: object } ? WorkResult<Of[Name]> : unknown>
  }
}

/** The other fields are results of steps. */
type StorableArgs<Of, Name extends keyof Of> = MustTakeStorableData<Omit<ArgsOfStep<Of[Name]>, keyof Of>>

/** The options of `run`. */
export interface RunOptions {
  /** The delay before the first step. Default: none. */
  readonly delayMs?: number | undefined
  /** The wall-clock date of the first step, instead of `delayMs`. `tx.reschedule` moves it. Default: none. */
  readonly at?: Date | number | undefined
  /** A deadline, counted from this call. A run that misses it fails and is compensated. Default: none. */
  readonly withinMs?: number | undefined
}
/** The options of `tx.reschedule`. */
export interface RescheduleOptions {
  /** The new date. */
  readonly at: Date | number
  /** The step whose date moves. Default: the start date if the run was given one, or else its only step with `at`. */
  readonly step?: string | undefined
}
/** The last parameters of `run`: the arguments (optional if no step needs any), and `RunOptions`. */
export type RunInput<Of extends Steps> =
  Record<never, never> extends RunArgs<Of>
    ? [args?: RunArgs<Of>, options?: RunOptions]
    : [args: RunArgs<Of>, options?: RunOptions]
type RunArgs<Of extends Steps> = keyof Of extends '$workflow' ? All<Of> : ArgsOf<Saga<Of>>

/** The argument of `saga`. */
export interface SagaDefinition<Of extends Steps = Steps> {
  /** The name of the saga type. It follows the rules for actor types, and must differ from all of them. */
  readonly type: string
  /**
   * The steps by name, in execution order. A running saga keeps its step list, so keep a step as long as any saga
   * needs it.
   */
  readonly steps: Of
  /** Called at least once, on any process, when a saga has failed or was parked. Its errors are logged. */
  readonly onFailure?: ((saga: SagaStatus) => unknown) | undefined
  /** How long its finished runs are kept, by outcome. */
  readonly retention?: RunRetention | undefined
  /** The retry of a call that ignores its timeout waits until that call returns or its worker is lost. Default: true. */
  readonly exclusiveAttempts?: boolean | undefined
}

declare const steps: unique symbol
/** A saga type, as returned by `saga`. */
export interface Saga<Of extends Steps = Steps> {
  /** The name of the saga type. */
  readonly type: string
  /** @internal */
  readonly steps: Steps
  /** @internal */
  readonly specs: readonly StepSpec[]
  /** @internal */
  readonly onFailure?: SagaDefinition['onFailure']
  /** @internal */
  readonly workflow?: WorkflowCode
  /** @internal */
  readonly feed?: FeedDefinition
  /** @internal */
  readonly argsSchema?: Schema | undefined
  /** @internal */
  readonly retention?: RunRetention | undefined
  /** @internal */
  readonly exclusiveAttempts?: boolean | undefined
  /** For the compiler only. */
  readonly [steps]?: Of
}

/** An actor has all public fields of a `Saga`, so the methods that start a run exclude it. */
export interface NotAnActor {
  readonly [methods]?: 'an actor is not a job, saga or workflow: call its methods with get'
}

/**
 * Defines a saga type. Throws a `TypeError` if the definition is invalid.
 *
 * @example
 * const Order = saga({
 *   type: 'orders',
 *   steps: {
 *     seat: {
 *       change: (tx, { seat }: { seat: string }, by) => tx.get(Seat, seat).hold({ by }),
 *       undo: { change: (tx, { seat }: { seat: string }) => tx.get(Seat, seat).release() },
 *     },
 *     charge: { call: ({ card }: { card: string }, key) => cards.charge(card, 40, key) },
 *   },
 * })
 * await app.run(Order, 'order-7', { seat: 'abba/a1', card })
 */
export function saga<const Of extends Steps>(
  definition: SagaDefinition<Of> & { readonly steps: Fitting<Of> & NoInfer<StorableSteps<Of>> },
): Saga<Of> {
  const { type, steps, onFailure, exclusiveAttempts = true } = definition
  checkType(type)
  const stepsRule = is.rule('an object of steps by name', is.isObject)
  checkDefinition(`saga ${type}`, definition, { ...runTypeRules, steps: stepsRule }, runTypeSynonyms)
  const specs = Object.entries<Step | WaitStep>(steps ?? {}).map(([name, step]) => specOf(type, name, step))
  if (specs.every(({ retired }) => retired)) throw usageError(`saga ${type}: it has no steps`)
  checkSignals(type, specs)
  const last = specs.findLast(({ retired }) => !retired)
  for (const { name, kind, undo, retired } of specs.filter(({ irreversible }) => irreversible)) {
    if (kind === 'call' && undo === undefined && (retired || name === last?.name)) continue
    throw usageError(`saga ${type}, step ${name}: only a last \`call\` without \`undo\` can be irreversible`)
  }
  const retention = retentionOf(definition)
  return { type, steps, specs, onFailure, exclusiveAttempts, ...(retention && { retention }) }
}

/** Returns a copy. @internal */
export function retentionOf({ retention = {} }: Pick<SagaDefinition, 'retention'>): RunRetention | undefined {
  const given = Object.entries(retention).filter(([, ms]) => ms !== undefined)
  return given.length === 0 ? undefined : Object.fromEntries(given)
}

function specOf(type: string, name: string, step: Step | WaitStep): StepSpec {
  const where = `saga ${type}, step ${name}`
  // JavaScript reorders keys that look like integers.
  if (!/^[A-Za-z]/.test(name)) throw usageError(`${where}: the name must start with a letter`)
  const action = isWait(step) ? waitSpecOf(where, step) : workSpecOf(where, step)
  const { undo, when, retired, irreversible } = step
  const spec = { name, ...action, retired, irreversible, ...(when && { hasCondition: true }) }
  if (undo === undefined) return spec
  const undoKind = checkWork(`${where}, undo`, undo, undoRules, retrySynonyms)
  if (undoKind === 'change' && undo.concurrency !== undefined) {
    throw usageError(`${where}, undo: concurrency does not apply, because compensating changes run together`)
  }
  return { ...spec, undo: undoKind, byKey: undo.byKey, maxUndoAttempts: storedAttempts(undo) }
}

/** @internal */
export function isWait(step: Work | WaitStep): step is WaitStep {
  const { wait, at } = Object(step) as Partial<Wait>
  return typeof step === 'object' && (wait !== undefined || at !== undefined)
}

function workSpecOf(where: string, work: Step): Omit<StepSpec, 'name'> {
  const kind = checkWork(where, work, stepRules, stepSynonyms)
  const { queue, queueKey, priority } = work
  const maxAttempts = storedAttempts(work)
  if (queue !== undefined) {
    if (kind !== 'call') throw usageError(`${where}: queue applies to a \`call\``)
    if (queueKey === undefined && queue.limits.perKey !== undefined)
      throw usageError(`${where}: queue ${queue.name} needs queueKey, a function of the saga's arguments`)
    // The start computes the key and the priority.
    return { kind, maxAttempts, queue: { name: queue.name, key: '', priority: 0 } }
  }
  if ((queueKey ?? priority) !== undefined)
    throw usageError(`${where}: queueKey and priority need a queue that is the result of queue()`)
  if (kind === 'call' || work.maxAttempts === undefined) return { kind, maxAttempts }
  throw usageError(`${where}: maxAttempts applies to a \`call\`; a \`change\` that throws fails the saga`)
}

const dateOptions = ['at', 'when', 'retired']
const signalOptions = ['wait', 'timeoutMs', 'onTimeout', 'undo', ...dateOptions]
const waitRules = {
  ...stepRules,
  wait: is.text('a signal name of 1 to 100 characters', /^.{1,100}$/s),
  at: { ...is.callback, expected: 'a function that returns a date' },
  onTimeout: is.oneOf('fail', 'continue'),
}

function waitSpecOf(where: string, step: WaitStep): Omit<StepSpec, 'name'> {
  const { wait, at, timeoutMs, onTimeout } = step
  const options = wait === undefined ? dateOptions : signalOptions
  for (const [name, value] of Object.entries(step)) {
    if (value === undefined || options.includes(name)) continue
    throw usageError(
      `${where}: a step with \`${options[0]}\` cannot have \`${name}\`: use ${options.join(', ')}`,
    )
  }
  checkDefinition(where, step, waitRules)
  if (timeoutMs !== undefined && at !== undefined)
    throw invalidOption(`${where}: timeoutMs`, timeoutMs, 'use either timeoutMs or `at`')
  if (onTimeout !== undefined && (timeoutMs ?? at) === undefined)
    throw invalidOption(`${where}: onTimeout`, onTimeout, 'add timeoutMs or `at`')
  return {
    kind: 'wait',
    signal: wait,
    waitTimeoutMs: timeoutMs,
    ...(at && { hasDate: true }),
    ...(onTimeout === 'continue' && { continuesOnTimeout: true }),
  }
}

/** Two waits for one name could not tell a second event from a repetition of the first. */
function checkSignals(type: string, specs: readonly StepSpec[]): void {
  const waits = specs.filter(({ signal, retired }) => signal !== undefined && !retired)
  for (const [at, { name, signal }] of waits.entries()) {
    const where = `saga ${type}, step ${name}`
    if (at >= runLimits.maxSignals) throw usageError(`${where}: a saga can wait for at most ${at} signals`)
    if (waits.findIndex(other => other.signal === signal) < at) {
      throw usageError(`${where}: an earlier step waits for signal ${signal}: use another name`)
    }
  }
}

function checkWork(where: string, work: Work, rules: is.Rules, synonyms: Record<string, string>): WorkKind {
  if (is.isObject(work)) checkDefinition(where, work, rules, synonyms)
  // A function has a `call` of its own.
  if (!is.isObject(work) || (work.change === undefined) === (work.call === undefined))
    throw usageError(`${where}: it needs a function, either \`change\` or \`call\``)
  if (work.call !== undefined) return 'call'
  if (work.timeoutMs === undefined) return 'change'
  throw usageError(
    `${where}: timeoutMs applies to a \`call\`; a \`change\` is limited by deadlineMs of \`join\``,
  )
}

const defaultBackoff = { initialMs: 1_000, factor: 2, maxMs: 60_000 } as const

/** The code and options for the first step of a task. @internal */
export function workOf({ type, steps }: Saga, { type: action, steps: [name = ''] }: Task): Work {
  const work = action === 'execute' ? steps[name] : steps[name]?.undo
  if (work === undefined || isWait(work))
    throw new Error(`saga ${type} has no code to ${action} step ${name}`)
  return work
}

/** @internal */
export const defaultTimeout = { ms: 600_000 }

/** It grows, so that a call of any duration completes eventually, and one that hangs is still retried. @internal */
export function defaultTimeoutMs({ timeouts = 0 }: StepRecord): number {
  return defaultTimeout.ms * 2 ** timeouts
}

/** `random`: uniform in [0, 1). @internal */
export function backoffMs({ backoff = {} }: StepOptions, earlierFailures: number, random: number): number {
  const { initialMs = defaultBackoff.initialMs, factor = defaultBackoff.factor } = backoff
  const maxMs = backoff.maxMs ?? Math.max(initialMs, defaultBackoff.maxMs)
  return Math.round(Math.min(initialMs * factor ** earlierFailures * (1 + random / 10), maxMs))
}
