/** `synod`: durable, replicated, transactional actors in the processes of an application. */
export type { LiveClient, QueryRef, QueryState } from '../browser/types.ts'
export {
  AccessDenied,
  DefiniteError,
  IndefiniteError,
  Refused,
  SynodError,
  Unavailable,
} from '../client/errors.ts'
export type { ReadOptions } from '../client/read-options.ts'
export type { BackupEncryption } from '../config/backup.ts'
export type {
  QueueLimits,
  QueueStatus,
  QueueWaitReason,
  StepState,
  StepStatus,
} from '../node/admin/saga-messages.ts'
export type { App as Application } from './application/application.ts'
export type { Logger, PinoLogger } from './application/logger.ts'
export { type Connected, type ConnectionOptions, connect } from './connect/connect.ts'
export type { EraseOptions, EraseResult } from './erasure/erase.ts'
export type { FeedControl, FeedStatus } from './feeds/control.ts'
export type { RunSummary } from './groups/remote/run-queries.ts'
export type { RunHandle } from './jobs/handle.ts'
export type { PurgeOptions, PurgePhase, PurgeResult } from './jobs/purge.ts'
export type { DrainResult, QueueControl } from './jobs/queue-control.ts'
export type {
  ScheduleBlockage,
  ScheduleControl,
  ScheduleList,
  ScheduleListOptions,
  ScheduleOptions,
  ScheduleStatus,
} from './jobs/schedules.ts'
export type { BackupOptions } from './join/backup-options.ts'
export { optionsFromEnvironment } from './join/environment-options.ts'
export { join } from './join/join.ts'
export type { JoinOptions } from './join/join-options.ts'
export type { Joined, LeaveOptions } from './join/member.ts'
export type { TlsOptions } from './join/member-tls.ts'
export { AlreadyJoined } from './join/open-applications.ts'
export {
  type LiveApi,
  type LiveCaller,
  type LiveDefinition,
  type LiveFunction,
  type MutationDefinition,
  mutation,
  PublicError,
  type QueryDefinition,
  query,
} from './live/definition.ts'
export type { LiveLimits, LiveRequest, ServeOptions } from './live/options.ts'
export { type LiveServer, serve } from './live/serve.ts'
export type { DataCheck, DataCheckOptions } from './migration/check.ts'
export type { DeploymentEffects } from './migration/deployment.ts'
export type { MigratedType, Migration, MigrationOptions } from './migration/migrate.ts'
export type { DataProblem, DataProblemKind } from './migration/problems.ts'
export type { DataProgress, DataScanOptions } from './migration/scanner.ts'
export { type Bounds, Counter, counter, OutOfBounds } from './model/actors/counter.ts'
export {
  type Actor,
  actor,
  type CollectionOf,
  type Context,
  type Definition,
  type EntryOf,
  type IndexDeclarations,
  type IndexElement,
  type IndexFunctions,
  type IndexOf,
  type IndexValue,
  type Receiver,
  type Ref,
  type SearchOf,
  type StateOf,
  type Taken,
  type TimerContext,
  type ValueOf,
} from './model/actors/definition.ts'
export { IncompatibleDefinition } from './model/actors/misfits.ts'
export {
  RecordExists,
  type RecordFields,
  type RecordMethods,
  RecordNotFound,
} from './model/actors/records.ts'
export { DefinitionConflict } from './model/actors/registry.ts'
export { NewerState } from './model/actors/row.ts'
export { Invalid, type Schema } from './model/actors/schema.ts'
export type { MigrationStep } from './model/actors/steps.ts'
export type { Aggregate, AggregateGroup, AggregateOptions, Period, Totals } from './model/aggregates.ts'
export { type Collection, collection } from './model/collections/collection.ts'
export { ErasureBlocked, ErasureIncomplete, KeyErased } from './model/erasure/errors.ts'
export {
  type Feed,
  type FeedChange,
  type FeedContext,
  type FeedDefinition,
  feed,
} from './model/feeds/definition.ts'
export type { CallOptions } from './model/function-names.ts'
export { CapacityExceeded, type IdempotencyOptions, ResultExpired } from './model/idempotency/records.ts'
export type { Constraint } from './model/indexes/constraints.ts'
export type { IndexKey, IndexResult } from './model/indexes/encoding.ts'
export type { FieldIndex } from './model/indexes/field-types.ts'
export { type IsNull, isNull } from './model/indexes/is-null.ts'
export { each, unique } from './model/indexes/markers.ts'
export { type IndexRange, range } from './model/indexes/range.ts'
export { UniqueViolation } from './model/indexes/uniqueness.ts'
export {
  type Job,
  type JobContext,
  type JobDefinition,
  job,
  type RunResult,
  type StartInput,
  type StartOptions,
  type WithArgs,
} from './model/jobs/definition.ts'
export { type Queue, type QueueDefinition, queue } from './model/queues/definition.ts'
export type {
  Database,
  EntriesOptions,
  EntryPage,
  FilterOptions,
  FoundState,
  Listed,
  ListedState,
  Listing,
  ListOptions,
  ListOptionsWith,
  LiveListOptions,
  QueryDatabase,
  ReadResult,
  StepOutput,
  Unreadable,
} from './model/reads.ts'
export {
  type ArgsOf,
  type Backoff,
  type RescheduleOptions,
  type ResultsOf,
  type RunOptions,
  type Saga,
  type SagaDefinition,
  type SignalOptions,
  type StepContext,
  type StepOptions,
  saga,
  type WaitStep,
} from './model/sagas/definition.ts'
export {
  Cancelled,
  Impossible,
  ResultUnavailable,
  RetryAfter,
  SagaCommandRejected,
  SagaParked,
  StepFailed,
  Undone,
} from './model/sagas/errors.ts'
export type { RunRetention, SagaFailure, SagaState } from './model/sagas/journal.ts'
export type { RunPhase } from './model/sagas/phase.ts'
export type { RunSnapshot } from './model/sagas/run-outcome.ts'
export type { SagaStatus } from './model/sagas/status.ts'
export type { SignalOutcome } from './model/sagas/waits.ts'
export type { TimerDue } from './model/schedules/agenda.ts'
export type { CronSchedule } from './model/schedules/cron.ts'
export type {
  Searchable,
  SearchFields,
  SearchHit,
  SearchOptions,
  SearchResult,
} from './model/search/definition.ts'
export type { TakeOptions, Transaction } from './model/transaction.ts'
export type { MustReturnStorableData, MustTakeStorableData } from './model/values/storable.ts'
export {
  type EffectOptions,
  type OperationOptions,
  type ReceiveOptions,
  type UndoContext,
  type Workflow,
  type WorkflowContext,
  type WorkflowDefinition,
  type WorkflowStepContext,
  type WorkflowStepOptions,
  workflow,
} from './model/workflows/definition.ts'
export { IncompleteResult } from './queries/omissions.ts'
export type {
  CancelOptions,
  CheckResult,
  HistoryOptions,
  HistoryPage,
  RestartOptions,
  RestartResult,
  SagaControl,
} from './sagas/control.ts'
export type { RunList, RunListOptions, TimeRange } from './sagas/run-list.ts'
export { type SimulateOptions, simulate } from './simulation/simulate.ts'
export type { ConstraintControl, Enforcement } from './transactions/constraint-control.ts'
export type { Update, WatchOptions, WatchOptionsWith } from './watch/update.ts'
export type { Emitted, StreamOptions } from './workflows/histories.ts'
