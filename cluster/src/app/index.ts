/** `synod`: durable, replicated, transactional actors in the processes of an application. */
export { DefiniteError, IndefiniteError, Refused, SynodError, Unavailable } from '../client/errors.ts'
export type { ReadOptions } from '../client/read-options.ts'
export { type Bounds, Counter, counter, OutOfBounds } from './actors/counter.ts'
export {
  type Actor,
  actor,
  type CollectionOf,
  type Context,
  type Definition,
  type EntryOf,
  type IndexFunctions,
  type IndexOf,
  type IndexValue,
  type Ref,
  type StateOf,
  type Taken,
  type TimerContext,
  type ValueOf,
} from './actors/definition.ts'
export { DefinitionConflict } from './actors/registry.ts'
export { NewerState } from './actors/row.ts'
export { Invalid, type Schema } from './actors/schema.ts'
export type { App as Application } from './application.ts'
export { type Collection, collection } from './collections/collection.ts'
export type { EntriesOptions, EntryPage } from './collections/entries.ts'
export { type Connected, type ConnectionOptions, connect } from './connect/connect.ts'
export { AccessDenied } from './connect/errors.ts'
export type { EraseOptions, EraseResult } from './erasure/erase.ts'
export { ErasureBlocked, ErasureIncomplete, KeyErased } from './erasure/errors.ts'
export { CapacityExceeded, type IdempotencyOptions, ResultExpired } from './idempotency/records.ts'
export { type Joined, join, type LeaveOptions } from './join.ts'
export type { JoinOptions } from './join-options.ts'
export type { Logger, PinoLogger } from './logger.ts'
export { AlreadyJoined } from './open-folders.ts'
export type { IndexKey } from './queries/encoding.ts'
export type { Listing, ListOptions } from './queries/list.ts'
export type { IndexRange } from './queries/query.ts'
export type { ReadResult } from './queries/read.ts'
export type { Listed, Unreadable } from './queries/readable.ts'
export type { SagaControl } from './sagas/control.ts'
export {
  type ArgsOf,
  type Backoff,
  type RescheduleOptions,
  type ResultsOf,
  type RunOptions,
  type Saga,
  type SagaDefinition,
  type StepContext,
  type StepOptions,
  saga,
  type WaitStep,
} from './sagas/definition.ts'
export { Impossible, ResultUnavailable, SagaCommandRejected, SagaParked, Undone } from './sagas/errors.ts'
export type { SagaFailure, SagaState, StepState } from './sagas/journal.ts'
export type { SagaStatus, StepStatus } from './sagas/status.ts'
export type { SignalOutcome } from './sagas/waits.ts'
export type { TimerDue } from './schedules/agenda.ts'
export type { CronSchedule } from './schedules/cron.ts'
export { type SimulateOptions, simulate } from './simulation/simulate.ts'
export type { TakeOptions, Transaction } from './transactions/transaction.ts'
export type { Update, WatchOptions } from './watch/watch.ts'
