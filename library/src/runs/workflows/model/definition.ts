/** Defines workflows: async functions that survive crashes, because their operations are recorded and replayed. */

import * as is from '@synod/cluster/config/option-rules.ts'
import { checkDefinition, checkValue, type OptionRules } from '@synod/cluster/config/unknown-options.ts'
import {
  type Actor,
  checkType,
  type IndexOf,
  type Taken,
  type ValueOf,
} from '../../../data/model/actors/definition.ts'
import type { Schema, SchemaType } from '../../../data/model/actors/schema.ts'
import type { IndexRange } from '../../../data/model/indexes/range.ts'
import type { Transaction } from '../../../data/model/transaction.ts'
import type { MustReturnStorableData, StorableRun } from '../../../data/model/values/storable.ts'
import { type ArgsSchema, parseArgs, type StartArgs } from '../../jobs/model/arguments.ts'
import type {
  NotAnActor,
  ResultsOf,
  RunInput,
  RunOptions,
  Saga,
  SagaDefinition,
  StepContext,
  StepOptions,
  Steps,
} from '../../journal/definition.ts'
import { retentionOf } from '../../journal/definition.ts'
import { runTypeRules, runTypeSynonyms } from '../../journal/option-rules.ts'
import { type Queue, queueRule } from '../../queues/model/definition.ts'
import { bodyName, type ForEachProgress } from './state.ts'

/** The parameter of a compensating call. */
export interface UndoContext extends StepContext {
  /** The same for all attempts of the step and for its `undo`, like `agents/a7/model#3`. A later run with the same key has it too, unlike `idempotencyKey`. */
  readonly key: string
}

/** The parameter of `ctx.step`. */
export interface WorkflowStepContext<Value = unknown> extends UndoContext {
  /** Appends a storable value to the run's stream, which `db.emitted` and `app.stream` read. Await it if the source can outpace the cluster. */
  emit(value: Value): Promise<void>
}

/** The option that all operations except `ctx.sleep` have. */
export interface OperationOptions {
  /** Distinguishes operations with one name, such as those of `items.map()`. A restart reuses the result with the same name and ID. */
  readonly id?: string | number | undefined
}

/** The options that steps and transactions share. */
export interface EffectOptions extends OperationOptions {
  /** False lets the operation finish instead of throwing `Cancelled`. Use it in `finally`. Default: true. */
  readonly cancellable?: boolean | undefined
}

type ChildInput<Of extends Steps> =
  | RunInput<Of>
  | [args: RunInput<Of>[0], options: RunOptions & OperationOptions]

/** The options of `ctx.step`. */
export interface WorkflowStepOptions<Result> extends EffectOptions, Omit<StepOptions, 'concurrency'> {
  /** Compensates the step if the run fails. */
  readonly undo?: ((result: Result, context: UndoContext) => unknown) | undefined
  /** The retry options of `undo`. With `byKey`, a call in doubt is compensated without a result, instead of being repeated first. */
  readonly undoOptions?:
    | (Omit<StepOptions, 'concurrency'> & { readonly byKey?: boolean | undefined })
    | undefined
  /** Each attempt of the step, and of its `undo`, first waits for a slot in this queue. */
  readonly queue?: Queue | undefined
  /** Steps with different keys take turns in the queue. */
  readonly queueKey?: string | undefined
  /** From -100 to 100; higher goes first. Default: 0. */
  readonly priority?: number | undefined
}

/** When `ctx.receive` gives up: after a delay, or at a date. */
export type ReceiveOptions =
  | { readonly timeoutMs: number; readonly id?: OperationOptions['id'] }
  | { readonly at: Date | number; readonly id?: OperationOptions['id'] }
type Untimed = OperationOptions & { readonly timeoutMs?: never; readonly at?: never }

type Named<Signals, Name> = Name extends keyof Signals
  ? { readonly name: Name; readonly value: Signals[Name] }
  : never

/** The result of `ctx.forEach`. */
export interface ForEachResult {
  /** The number of actors for which the body has committed. */
  readonly done: number
  /** The number of listed actors that no longer matched at their turn. */
  readonly skipped: number
  /** The actors for which the body has thrown, and so had no effect, each with the first 200 characters of the error's message. */
  readonly failed: readonly { readonly key: string; readonly message: string }[]
}

/** The progress of a job is what it passes to `progress`. Its type differs from that of a workflow only by having no signals. */
export type ProgressOf<Of> = Of extends { readonly $workflow: { readonly signals: infer Signals } }
  ? [keyof Signals] extends [never]
    ? unknown
    : ForEachProgress
  : unknown

/** The first parameter of a workflow. The function may await only these operations. Their results consist of JSON, dates and bigints. */
export interface WorkflowContext<Signals = Record<string, unknown>, Value = unknown> {
  /** The key that was passed to `run`. */
  readonly key: string
  /** The `version` of the definition that started this run. */
  readonly version: number
  /** Calls an external service, at least once. Errors are retried; `Impossible` and `maxAttempts` end in `StepFailed`. */
  step<Result>(
    name: string,
    call: ((context: WorkflowStepContext<Value>) => Result) &
      MustReturnStorableData<NoInfer<Awaited<Result>>>,
    options?: WorkflowStepOptions<Awaited<Result>>,
  ): Promise<Awaited<Result>>
  /** Runs a transaction that commits exactly once. If `body` throws, it has no effect, and this throws `StepFailed`. */
  transaction<Result>(
    name: string,
    body: ((tx: Transaction) => Result) & MustReturnStorableData<NoInfer<Awaited<Result>>>,
    options?: {
      readonly id?: OperationOptions['id']
      readonly cancellable?: EffectOptions['cancellable']
      readonly undo?: ((tx: Transaction, result: Awaited<Result>) => unknown) | undefined
    },
  ): Promise<Awaited<Result>>
  /**
   * Calls `body` in a transaction for each actor that matches a value or a range of an index. It commits exactly once for each. The
   * whole is not atomic, and a cancellation undoes nothing. Throws `Impossible`, before any change, above 250,000 actors.
   *
   * @example
   * const { done, failed } = await ctx.forEach('purge', Post, 'author', author, post => post.delete())
   */
  forEach<Type extends Actor, Name extends IndexOf<Type>>(
    name: string,
    actor: Type,
    index: Name,
    value: ValueOf<Type, Name> | IndexRange<ValueOf<Type, Name>>,
    body: (actor: Taken<Type>, tx: Transaction) => unknown,
  ): Promise<ForEachResult>
  /** Waits for a step or transaction, such as the loser of a race, and runs its `undo` if it took effect. The run continues. */
  undo(operation: Promise<unknown>): Promise<void>
  /**
   * Settles like the first of these operations or functions, and withdraws the others. A losing `receive` takes no signal, and a
   * losing function starts no further operation. Steps, transactions and children that were already requested continue.
   */
  race<const Entrants extends readonly (Promise<unknown> | (() => unknown))[]>(
    entrants: Entrants,
  ): Promise<Outcome<Entrants[number]>>
  /** Waits for a number of milliseconds, or until a date. The run needs no worker meanwhile. */
  sleep(until: number | { readonly at: Date | number }): Promise<void>
  /** Waits for the next signal with this name. */
  receive<Name extends keyof Signals & string>(name: Name, options?: Untimed): Promise<Signals[Name]>
  /** Resolves to undefined at the timeout. */
  receive<Name extends keyof Signals & string>(
    name: Name,
    options: ReceiveOptions,
  ): Promise<Signals[Name] | undefined>
  /** Waits for the next signal with one of these names. */
  receive<Name extends keyof Signals & string>(
    names: readonly Name[],
    options?: Untimed,
  ): Promise<Named<Signals, Name>>
  /** Resolves to undefined at the timeout. */
  receive<Name extends keyof Signals & string>(
    names: readonly Name[],
    options: ReceiveOptions,
  ): Promise<Named<Signals, Name> | undefined>
  /** Runs a workflow as a child, on any worker. Throws `StepFailed` if the child is compensated. */
  child<Of extends Steps, Result>(
    name: string,
    child: Saga<Of> & WorkflowTypes<unknown, Result> & ReadableResult<Of>,
    ...input: ChildInput<Of>
  ): Promise<Result>
  /** Runs a saga as a child. */
  child<Of extends Steps>(
    name: string,
    child: Saga<Of> & NotAnActor & ReadableResult<Of>,
    ...input: ChildInput<Of>
  ): Promise<ResultsOf<Saga<Of>>>
  /** Signals a child exactly once. Pass the promise that `child` has returned. Throws `StepFailed` if the child has ended. */
  signal(child: Promise<unknown>, name: string, value?: unknown, options?: OperationOptions): Promise<void>
  /** When the latest operation finished, in Unix milliseconds. It is the same in every replay. Steps and transactions may call it too. */
  now(): number
  /** Returns a new UUID, which is the same in every replay. */
  uuid(): string
  /** Runs the function again with these arguments, an empty history and the current `version`. Earlier steps are no longer compensated. */
  continueAs(args?: object): Promise<never>
}

type Outcome<Entrant> = Awaited<Entrant extends () => infer Result ? Result : Entrant>

type SignalValues<Schemas, Side extends 'input' | 'output'> = {
  [Name in keyof Schemas]: SchemaType<Schemas[Name], Side>
}

/** The argument of `workflow`. */
export interface WorkflowDefinition<
  Args = never,
  Result = unknown,
  Schemas = Record<string, Schema>,
  Input = unknown,
  Emits = Schema,
> extends Omit<SagaDefinition, 'steps'> {
  /** A synchronous, deterministic Standard Schema. A start with other arguments throws `Invalid`, and `run` receives the schema's output. */
  readonly args?: ArgsSchema<Input, Args> | undefined
  /** Raise it when you change the operations that open runs have passed, and test `ctx.version`. Default: 1. */
  readonly version?: number | undefined
  /** A Standard Schema for the value of each signal. Without this option, it accepts any signal. */
  readonly signals?: Schemas | undefined
  /** A Standard Schema for the values that its steps emit. It types `emit` and `db.emitted`, and its output is stored. */
  readonly emits?: Emits | undefined
  /** How many runs each process executes at once. Runs that only wait do not count. Default: 1,000. */
  readonly concurrency?: number | undefined
  /** The queues that its steps use. Optional: it lets a deployment change their limits while all runs are waiting. */
  readonly queues?: readonly Queue[] | undefined
  /** It is replayed, so it must be deterministic, and do all I/O in steps. */
  run(
    ctx: WorkflowContext<SignalValues<Schemas, 'output'>, SchemaType<Emits, 'input'>>,
    args: Args,
  ): Promise<Result>
}

export interface WorkflowStep<Args, Result, Signals> {
  readonly call: (args: Args) => Result
  readonly signals: Signals
}

/** Rejects a job whose result can never be stored, where a caller waits for that result. */
export type ReadableResult<Of> = NoInfer<
  MustReturnStorableData<
    Of extends { readonly $workflow: WorkflowStep<never, infer Result, unknown> } ? Result : unknown
  >
>

declare const types: unique symbol
/** For the compiler only. It lets `run` return the result of a workflow, and those of the steps for a saga. */
export interface WorkflowTypes<Args, Result> {
  readonly [types]: readonly [Args, Result]
}

declare const emitted: unique symbol
/** For the compiler only: the type of the values that a workflow emits. */
export interface Emitting<Value> {
  readonly type: string
  readonly [emitted]: Value
}

/** A workflow type, as returned by `workflow`. It is accepted wherever a saga is. */
export type Workflow<
  Args = object,
  Result = unknown,
  Signals = Record<string, unknown>,
  Value = unknown,
> = Saga<{
  readonly $workflow: WorkflowStep<Args, Result, Signals>
}> &
  WorkflowTypes<Args, Result> &
  Emitting<Value>

export interface WorkflowCode extends Pick<WorkflowDefinition, 'run' | 'signals' | 'emits' | 'queues'> {
  readonly version: number
}

const workflowRules: OptionRules<WorkflowDefinition> = {
  ...runTypeRules,
  args: is.schema,
  version: is.count,
  signals: is.rule('an object of Standard Schemas by name', is.isObject),
  emits: is.schema,
  concurrency: is.count,
  queues: is.arrayOf(queueRule, 'an array of results of queue()'),
  run: is.required(is.callback),
}

/**
 * Defines a workflow type. List it in `runs`, and start it with `start`. Throws a `TypeError` if the definition is invalid.
 *
 * @example
 * const Trial = workflow({
 *   type: 'trials',
 *   async run(ctx, { email }: { email: string }) {
 *     await ctx.step('welcome', ({ key }) => mail.send(email, 'Welcome', key))
 *     return (await ctx.receive('paid', { timeoutMs: 14 * 86_400_000 })) !== undefined
 *   },
 * })
 */
export function workflow<
  Args extends object,
  Result,
  Schemas extends Record<string, Schema> = Record<string, Schema>,
  Input = unknown,
  Emits extends Schema = Schema,
>(
  definition: WorkflowDefinition<Args, Result, Schemas, Input, Emits> &
    StorableRun<StartArgs<Args, Input>, Result>,
): Workflow<StartArgs<Args, Input>, Result, SignalValues<Schemas, 'input'>, SchemaType<Emits, 'output'>> {
  const {
    type,
    args: argsSchema,
    version = 1,
    signals,
    emits,
    concurrency,
    queues = [],
    run,
    onFailure,
    exclusiveAttempts = true,
  } = Object(definition) as WorkflowDefinition
  checkType(type)
  const where = `workflow ${type}`
  checkDefinition(where, definition, workflowRules, runTypeSynonyms)
  for (const [name, schema] of Object.entries(signals ?? {}))
    checkValue(`${where}: signals.${name}`, schema, is.schema)
  // `Invalid` parks the run. A failure would compensate runs in progress whenever a deployment tightens the schema.
  const parseAndRun: typeof run = (ctx, stored) => run(ctx, parseArgs({ type, argsSchema }, stored) as never)
  const defined: Saga = {
    type,
    argsSchema,
    steps: { [bodyName]: { call: run as never, concurrency } },
    specs: [{ name: bodyName, kind: 'workflow', version, unwindOnCancel: true }],
    onFailure,
    retention: retentionOf(definition),
    exclusiveAttempts,
    workflow: { version, run: argsSchema === undefined ? run : parseAndRun, signals, emits, queues },
  }
  return defined as never
}
