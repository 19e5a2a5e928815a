/** `synod`: durable, replicated, transactional actors in the processes of an application. */

export {
  AccessDenied,
  DefiniteError,
  IndefiniteError,
  Refused,
  SynodError,
  Unavailable,
} from '@synod/cluster/client/errors.ts'
export type { ReadOptions } from '@synod/cluster/client/read-options.ts'
export type { BackupEncryption } from '@synod/cluster/config/backup.ts'
export type {
  QueueLimits,
  QueueStatus,
  QueueWaitReason,
  StepState,
  StepStatus,
} from '@synod/cluster/node/admin/saga-messages.ts'
export type { App as Application } from './application/application.ts'
export type { Logger, PinoLogger } from './application/logger.ts'
export type { LiveClient, QueryRef, QueryState } from './browser/types.ts'
export { type Collection, collection } from './data/collections/model/collection.ts'
export type { EraseOptions, EraseResult } from './data/erasure/erase.ts'
export { ErasureBlocked, ErasureIncomplete, KeyErased } from './data/erasure/model/errors.ts'
export type { FeedControl, FeedStatus } from './data/feeds/control.ts'
export {
  type Feed,
  type FeedChange,
  type FeedContext,
  type FeedDefinition,
  feed,
} from './data/feeds/model/definition.ts'
export type { RejectedChange } from './data/feeds/model/format.ts'
export type { Files } from './data/files/control.ts'
export { FileRejected } from './data/files/model/errors.ts'
export type { StoredFile } from './data/files/model/format.ts'
export type { PutFileOptions } from './data/files/upload.ts'
export type { RunSummary } from './data/groups/remote/run-queries.ts'
export { CapacityExceeded, type IdempotencyOptions, ResultExpired } from './data/idempotency/model/records.ts'
export type { DataCheck, DataCheckOptions } from './data/migration/check.ts'
export type { DeploymentEffects } from './data/migration/deployment.ts'
export type { MigratedType, Migration, MigrationOptions } from './data/migration/migrate.ts'
export type { DataProblem, DataProblemKind } from './data/migration/problems.ts'
export type { DataProgress, DataScanOptions } from './data/migration/scanner.ts'
export { type Bounds, Counter, counter, OutOfBounds } from './data/model/actors/counter.ts'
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
} from './data/model/actors/definition.ts'
export {
  RecordExists,
  type RecordFields,
  type RecordMethods,
  RecordNotFound,
} from './data/model/actors/records.ts'
export { DefinitionConflict } from './data/model/actors/registry.ts'
export { NewerState } from './data/model/actors/row.ts'
export { Invalid, type Schema } from './data/model/actors/schema.ts'
export type { MigrationStep } from './data/model/actors/steps.ts'
export { IncompatibleDefinition } from './data/model/actors/unreadable.ts'
export type { Aggregate, AggregateGroup, AggregateOptions, Period, Totals } from './data/model/aggregates.ts'
export type { CallOptions } from './data/model/function-names.ts'
export type { Constraint } from './data/model/indexes/constraints.ts'
export type { IndexKey, IndexResult } from './data/model/indexes/encoding.ts'
export type { FieldIndex } from './data/model/indexes/field-types.ts'
export { type IsNull, isNull } from './data/model/indexes/is-null.ts'
export { each, unique } from './data/model/indexes/markers.ts'
export { type IndexRange, range } from './data/model/indexes/range.ts'
export { UniqueViolation } from './data/model/indexes/uniqueness.ts'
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
} from './data/model/reads.ts'
export type { TakeOptions, Transaction } from './data/model/transaction.ts'
export type { MustReturnStorableData, MustTakeStorableData } from './data/model/values/storable.ts'
export { IncompleteResult } from './data/queries/omissions.ts'
export type {
  Searchable,
  SearchFields,
  SearchHit,
  SearchIndex,
  SearchOptions,
  SearchResult,
  SearchWhere,
} from './data/search/model/definition.ts'
export type { TimerDue } from './data/timers/model/agenda.ts'
export type { CronSchedule } from './data/timers/model/cron.ts'
export type { ConstraintControl, Enforcement } from './data/transactions/constraint-control.ts'
export type { Update, WatchOptions, WatchOptionsWith } from './data/watch/update.ts'
export { type Connected, type ConnectionOptions, connect } from './hosts/connect/connect.ts'
export type { BackupOptions } from './hosts/join/backup-options.ts'
export { optionsFromEnvironment } from './hosts/join/environment-options.ts'
export { join } from './hosts/join/join.ts'
export type { JoinOptions } from './hosts/join/join-options.ts'
export type { Joined, LeaveOptions } from './hosts/join/member.ts'
export type { TlsOptions } from './hosts/join/member-tls.ts'
export { AlreadyJoined } from './hosts/join/open-applications.ts'
export { type SimulateOptions, simulate } from './hosts/simulation/simulate.ts'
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
export { type LiveRoom, type RoomAdmission, type RoomDefinition, room } from './live/rooms/definition.ts'
export { type LiveServer, serve } from './live/serve.ts'
export type { RunHandle } from './runs/jobs/handle.ts'
export {
  type Job,
  type JobContext,
  type JobDefinition,
  job,
  type RunResult,
  type StartInput,
  type StartOptions,
  type WithArgs,
} from './runs/jobs/model/definition.ts'
export type { PurgeOptions, PurgePhase, PurgeResult } from './runs/jobs/purge.ts'
export type { DrainResult, QueueControl } from './runs/jobs/queue-control.ts'
export type {
  ScheduleBlockage,
  ScheduleControl,
  ScheduleList,
  ScheduleListOptions,
  ScheduleOptions,
  ScheduleStatus,
} from './runs/jobs/schedules.ts'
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
} from './runs/journal/definition.ts'
export {
  Cancelled,
  Impossible,
  ResultUnavailable,
  RetryAfter,
  SagaCommandRejected,
  SagaParked,
  StepFailed,
  Undone,
} from './runs/journal/errors.ts'
export type { RunRetention, SagaFailure, SagaState } from './runs/journal/journal.ts'
export type { RunPhase } from './runs/journal/phase.ts'
export type { RunSnapshot } from './runs/journal/run-outcome.ts'
export type { SagaStatus } from './runs/journal/status.ts'
export type { SignalOutcome } from './runs/journal/waits.ts'
export { type Queue, type QueueDefinition, queue } from './runs/queues/model/definition.ts'
export {
  type RateDecision,
  type RateLimit,
  type RateLimitDefinition,
  rateLimit,
} from './runs/queues/model/rate-limit.ts'
export type {
  CancelOptions,
  CheckResult,
  HistoryOptions,
  HistoryPage,
  RestartOptions,
  RestartResult,
  SagaControl,
  SkipOptions,
} from './runs/worker/control.ts'
export type { RunList, RunListOptions, TimeRange } from './runs/worker/run-list.ts'
export type { Emitted, StreamOptions } from './runs/workflows/histories.ts'
export {
  type EffectOptions,
  type ForEachResult,
  type OperationOptions,
  type ReceiveOptions,
  type UndoContext,
  type Workflow,
  type WorkflowContext,
  type WorkflowDefinition,
  type WorkflowStepContext,
  type WorkflowStepOptions,
  workflow,
} from './runs/workflows/model/definition.ts'
export type { ForEachProgress } from './runs/workflows/model/state.ts'
