/** `synod`: durable, replicated, transactional actors in the processes of an application. */
export { DefiniteError, IndefiniteError, Refused, Unavailable } from '../client/errors.ts'
export { type Bounds, Counter, counter, OutOfBounds } from './actors/counter.ts'
export {
  type Actor,
  actor,
  type Context,
  type Definition,
  type IndexFunctions,
  type IndexOf,
  type IndexValue,
  type Ref,
  type StateOf,
  type Taken,
  type ValueOf,
} from './actors/definition.ts'
export { NewerState } from './actors/row.ts'
export { Invalid, type Schema } from './actors/schema.ts'
export type { App as Application } from './application.ts'
export { type Joined, join, type LeaveOptions } from './join.ts'
export type { JoinOptions } from './join-options.ts'
export type { Listing, ListOptions } from './queries/list.ts'
export type { Listed, Unreadable } from './queries/readable.ts'
export {
  type ArgsOf,
  Impossible,
  type ResultsOf,
  type RunOptions,
  type Saga,
  type SagaDefinition,
  saga,
  Undone,
} from './sagas/definition.ts'
export { type SimulateOptions, simulate } from './simulation/simulate.ts'
export type { Transaction } from './transactions/transaction.ts'
export type { Update, WatchOptions } from './watch/watch.ts'
