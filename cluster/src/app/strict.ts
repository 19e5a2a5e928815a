/** `synod/strict`: the exports of `synod`, with the recommended defaults (docs/reference/strict.md). */
import type { ExtendedApplication } from './application/application.ts'
import type { ExtendedConnected } from './connect/connect.ts'
import * as synod from './index.ts'
import type { ExtendedJoined } from './join/member.ts'
import type { StrictMutation, StrictQuery } from './live/definition.ts'
import { definingFile } from './model/actors/defining-file.ts'
import type { ExtendedJobContext } from './model/jobs/definition.ts'
import type { ExtendedStepContext } from './model/sagas/definition.ts'
import type { ExtendedTransaction } from './model/transaction.ts'
import type { RacingContext } from './model/workflows/definition.ts'
import type { Simulate } from './simulation/simulate.ts'

export type { ExtendedApplication as Application } from './application/application.ts'
export type { ExtendedConnected as Connected } from './connect/connect.ts'
export * from './index.ts'
export type { ExtendedQueueControl as QueueControl } from './jobs/queue-control.ts'
export type { ExtendedScheduleControl as ScheduleControl } from './jobs/schedules.ts'
export type { ExtendedJoined as Joined } from './join/member.ts'
export type { ExtendedJobContext as JobContext } from './model/jobs/definition.ts'
export type { ExtendedQueryDatabase as QueryDatabase } from './model/reads.ts'
export type { ExtendedStepContext as StepContext } from './model/sagas/definition.ts'
export type { ExtendedTransaction as Transaction } from './model/transaction.ts'
export type {
  ExtendedUndoContext as UndoContext,
  ExtendedWorkflowContext as WorkflowContext,
  ExtendedWorkflowStepContext as WorkflowStepContext,
} from './model/workflows/definition.ts'
export type { ExtendedSagaControl as SagaControl } from './sagas/control.ts'

/** The argument of `job`. */
export type JobDefinition<Args = never, Result = unknown, Input = unknown> = synod.JobDefinition<
  Args,
  Result,
  Input,
  ExtendedJobContext
>

/** The argument of `workflow`. */
export type WorkflowDefinition<
  Args = never,
  Result = unknown,
  Schemas = Record<string, synod.Schema>,
  Input = unknown,
> = synod.WorkflowDefinition<
  Args,
  Result,
  Schemas,
  Input,
  ExtendedStepContext,
  ExtendedTransaction,
  RacingContext
>

/** The options of `ctx.step`. */
export type WorkflowStepOptions<Result> = synod.WorkflowStepOptions<Result, ExtendedStepContext>

/** Defines an actor type, as in `synod`. Defaults: `alwaysStore: true`, `explicitRanges: true` and `completeResults: true`. */
export const actor: typeof synod.actor = (definition: object) => ({
  ...(synod.actor(
    withDefaults(definition, { alwaysStore: true, explicitRanges: true, completeResults: true }) as never,
  ) as synod.Actor<never, never, never>),
  // Otherwise all definitions would seem to come from this file, and a name clash would pass for a hot reload.
  file: definingFile(actor),
})

/** Defines a background job, as in `synod`. Defaults: `maxAttempts: 20` and `exclusiveAttempts: true`. */
export const job: typeof synod.job = definition =>
  synod.job(withDefaults(definition, { maxAttempts: 20, exclusiveAttempts: true }))

/** Defines a saga type, as in `synod`. Defaults: `exclusiveAttempts: true` and `exclusiveDebounce: true`. */
export const saga: typeof synod.saga = definition =>
  synod.saga(withDefaults(definition, { exclusiveAttempts: true, exclusiveDebounce: true }))

/** Defines a workflow type, as in `synod`. Defaults: `unwindOnCancel: true`, `exclusiveAttempts: true` and `exclusiveDebounce: true`. */
export const workflow: typeof synod.workflow = definition =>
  synod.workflow(
    withDefaults(definition, { unwindOnCancel: true, exclusiveAttempts: true, exclusiveDebounce: true }),
  )

/** Defines a live query, as in `synod`. Default: `alwaysConsistent: true`. */
export const query: StrictQuery = definition =>
  synod.query(withDefaults(definition, { alwaysConsistent: true }) as never)

/** Defines a mutation, as in `synod`. The type of its transaction has queries. Default: `ordered: true`. */
export const mutation: StrictMutation = definition =>
  synod.mutation(withDefaults(definition, { ordered: true }) as never)

/** Serves queries and mutations, as in `synod`. Default: `retryAuthentication: true`. */
export const serve: typeof synod.serve = (application, options) =>
  synod.serve(application, withDefaults(options, { retryAuthentication: true }))

/** Runs a deterministic simulation test, as in `synod`. Default: `failOnBackgroundErrors: true`. */
export const simulate = ((...[options, ...programs]: Parameters<typeof synod.simulate>) =>
  synod.simulate(
    withDefaults(options, { failOnBackgroundErrors: true }),
    ...programs,
  )) as Simulate<ExtendedApplication>

/** Starts a cluster member in this process. It is the function of `synod`, and the type of its result may gain members. */
export const join = synod.join as (options: synod.JoinOptions) => Promise<ExtendedJoined>

/** Connects to an application as a client. It is the function of `synod`, and the type of its result may gain members. */
export const connect = synod.connect as (options: synod.ConnectionOptions) => Promise<ExtendedConnected>

type Defaults = Partial<
  synod.JobDefinition &
    synod.WorkflowDefinition &
    synod.SimulateOptions &
    synod.Actor['definition'] &
    Pick<synod.QueryDefinition<undefined, never, never>, 'alwaysConsistent'> &
    Pick<synod.MutationDefinition<undefined, never, never>, 'ordered'> &
    Pick<synod.ServeOptions<never, never>, 'retryAuthentication'>
>

/** [AP200] Sets each option that is undefined, in a copy. The function of `synod` does all validation. */
function withDefaults<Options>(given: Options, defaults: Defaults): Options {
  if (typeof given !== 'object' || given === null) return given
  // A definition can be an instance of a class, whose methods are inherited.
  const copy = Object.assign(Object.create(Object.getPrototypeOf(given)), given)
  for (const [name, value] of Object.entries(defaults)) if (copy[name] === undefined) copy[name] = value
  return copy
}
