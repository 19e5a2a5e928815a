/** Defines jobs, and the options with which any run starts. */

import * as is from '@synod/cluster/config/option-rules.ts'
import { checkDefinition, describeValue, type OptionRules } from '@synod/cluster/config/unknown-options.ts'
import { type Json, usageError } from '@synod/runtime/protocol'
import { checkType } from '../../../data/model/actors/definition.ts'
import type { Transaction } from '../../../data/model/transaction.ts'
import type { MustReturnStorableData, StorableRun } from '../../../data/model/values/storable.ts'
import {
  type ResultsOf,
  type RunInput,
  type RunOptions,
  type Saga,
  type SagaDefinition,
  type StepContext,
  type StepOptions,
  type Steps,
  saga,
} from '../../journal/definition.ts'
import { Impossible, messageOf } from '../../journal/errors.ts'
import {
  retryRules,
  retrySynonyms,
  runRules,
  runTypeRules,
  runTypeSynonyms,
} from '../../journal/option-rules.ts'
import { priorityRule, type Queue, queueRule } from '../../queues/model/definition.ts'
import type { OperationOptions, Workflow, WorkflowStep } from '../../workflows/model/definition.ts'
import { type ArgsSchema, parseArgs, type StartArgs } from './arguments.ts'

/** The second parameter of a job's function. */
export interface JobContext extends StepContext {
  /** The same for every attempt, like `mails/7/run`. A later run with the same key has it too, unlike `idempotencyKey`. */
  readonly key: string
  /** Publishes the progress of this attempt: a value of up to 1 KiB. The latest value is stored at most twice a second. */
  progress(value: unknown): void
  /**
   * Runs a transaction that commits at most once for this run, however often the job is retried or restarted. Later attempts
   * get its recorded result. If `body` throws, no changes are applied, and the error is rethrown.
   *
   * An attempt can use each name once. In a loop, pass the key of the item as `id`.
   */
  transaction<Result>(
    name: string,
    body: ((tx: Transaction) => Result) & MustReturnStorableData<NoInfer<Awaited<Result>>>,
    options?: OperationOptions,
  ): Promise<Awaited<Result>>
}

/** The argument of `job`. */
export interface JobDefinition<Args = never, Result = unknown, Input = unknown>
  extends Omit<SagaDefinition, 'steps'>,
    StepOptions {
  /** A synchronous Standard Schema. A start with other arguments throws `Invalid`, and `run` receives the schema's output. */
  readonly args?: ArgsSchema<Input, Args> | undefined
  /** Each attempt first waits for a slot in this queue. */
  readonly queue?: Queue | undefined
  /** Jobs with different keys take turns in the queue. */
  readonly queueKey?: ((args: NoInfer<Args>) => string) | undefined
  /** Does the work. It is retried after any error except `Impossible`. */
  run(args: Args, context: JobContext): Result
}

/** A job type, as returned by `job`. It is accepted wherever a saga is. */
export type Job<Args = object, Result = unknown> = Workflow<Args, Result, Record<never, never>>

/** The options of `start`. */
export interface StartOptions extends RunOptions {
  /** The same key again starts nothing, so a caller can safely retry. Default: a generated key. */
  readonly key?: string | undefined
  /** From -100 to 100; higher goes first. It replaces the priorities of the run's steps. */
  readonly priority?: number | undefined
  /** Instead of `key`: if a run with this ID is still waiting for its first attempt, the result is that run. A job also waits for the previous run with this ID. */
  readonly dedupe?: string | undefined
  /** Like `dedupe`, but the waiting run takes the new arguments and options, and its delay starts again. A run of any kind waits for the previous run with this ID. */
  readonly debounce?: string | undefined
  /** With `debounce`: the run is due at most this long after this request, however many others follow. Default: no limit. */
  readonly maxWaitMs?: number | undefined
}

/** @internal */
export const startRules: OptionRules<StartOptions> = {
  key: is.text('a string'),
  ...runRules,
  priority: priorityRule,
  dedupe: is.text('a string'),
  debounce: is.text('a string'),
  maxWaitMs: is.delay,
}

/** Other queue libraries take a name in place of the definition, so that mistake gets its own error. @internal */
export function typeOf(method: string, definition: { readonly type: string }): string {
  const isActor = 'definition' in Object(definition)
  if (typeof definition?.type === 'string' && !isActor) return definition.type
  const given = isActor
    ? `the actor ${definition.type}: call its methods with get`
    : describeValue(definition)
  throw usageError(`${method} needs the result of job(), saga() or workflow(), not ${given}`)
}

/** The last parameters of `start`: the arguments (optional if none are needed), and `StartOptions`. */
export type StartInput<Of extends Steps> = undefined extends RunInput<Of>[0]
  ? [args?: RunInput<Of>[0], options?: StartOptions]
  : [args: RunInput<Of>[0], options?: StartOptions]

/** The result of a job or workflow, or the results of a saga's steps. */
export type RunResult<Of extends Steps> = Of extends {
  readonly $workflow: WorkflowStep<never, infer Result, unknown>
}
  ? Result
  : ResultsOf<Saga<Of>>

/** The field `args`, which is optional if the type needs no arguments. */
export type WithArgs<Of extends Steps> = undefined extends RunInput<Of>[0]
  ? { readonly args?: RunInput<Of>[0] }
  : { readonly args: RunInput<Of>[0] }

/** A job that keeps failing must end, or it would block its schedule and its queue key. */
const defaultMaxAttempts = 20

const jobRules: OptionRules<JobDefinition> = {
  ...runTypeRules,
  args: is.schema,
  run: is.required(is.callback),
  queue: queueRule,
  queueKey: is.callback,
  ...retryRules,
  concurrency: is.count,
}

/**
 * Defines a background job. List it in `runs`, and start it with `start`. Throws a `TypeError` if the definition is invalid.
 *
 * @example
 * const Mail = job({
 *   type: 'mails',
 *   maxAttempts: 5,
 *   run: ({ to }: { to: string }, { idempotencyKey }) => mail.send(to, 'Welcome', idempotencyKey),
 * })
 */
export function job<Args extends object, Result = unknown, Input = unknown>(
  // A job completes whatever it returns, so its result is checked where a caller reads it.
  definition: JobDefinition<Args, Result, Input> & StorableRun<StartArgs<Args, Input>>,
): Job<StartArgs<Args, Input>, Awaited<Result>> {
  const {
    type,
    args: argsSchema,
    run,
    onFailure,
    retention,
    exclusiveAttempts,
    maxAttempts = defaultMaxAttempts,
    ...given
  } = Object(definition) as JobDefinition
  checkType(type)
  checkDefinition(`job ${type}`, definition, jobRules, { ...runTypeSynonyms, ...retrySynonyms })
  const parse = (stored: Json): never => {
    try {
      return parseArgs({ type, argsSchema }, stored) as never
    } catch (cause) {
      // Other code has stored these arguments, and every retry would reject them again.
      throw new Impossible(messageOf(cause), { cause })
    }
  }
  // The worker passes a `JobContext` to a step with `isJob`.
  const call = (args: never, _key: string, context: StepContext): unknown =>
    run(parse(args), context as JobContext)
  const defined: Saga = saga({
    type,
    onFailure,
    retention,
    exclusiveAttempts,
    steps: { run: { ...given, maxAttempts, call } } as never,
  })
  return {
    ...defined,
    argsSchema,
    specs: defined.specs.map(spec => ({ ...spec, isJob: true })),
  } as never
}
