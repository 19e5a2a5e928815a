/** The public interface of a transaction. ../transactions/drafts.ts implements it. */

import type { StartInput } from '../../runs/jobs/model/definition.ts'
import type {
  NotAnActor,
  RescheduleOptions,
  RunInput,
  Saga,
  SignalInput,
  SignalName,
  Steps,
} from '../../runs/journal/definition.ts'
import type { SignalOutcome } from '../../runs/journal/waits.ts'
import type { StoredFile } from '../files/model/format.ts'
import type { Actor, IndexOf, Methods, Ref, Taken, ValueOf } from './actors/definition.ts'
import type { Database } from './reads.ts'

/** The options of `take`. */
export interface TakeOptions {
  /**
   * Whether the commit checks an empty result: if an actor has gained the value meanwhile, the transaction runs again. By default,
   * it does if the transaction writes. With true, it always does. With false, concurrent transactions can each create the missing actor.
   */
  readonly validate?: boolean | undefined
}

/**
 * The parameter of a transaction body. It is valid until the body returns, so await every call.
 *
 * It has the reads of `app.query`, which see the transaction's own writes. If another transaction changes their results before
 * the commit, the body runs again. Its queries can return 900 actors in total.
 *
 * @example
 * const overlapping = range({ prefix: [room], gte: from, lt: to })
 * if ((await tx.count(Booking, 'room', overlapping)) > 0) throw new Error('the room is taken')
 * await tx.get(Booking, id).create({ room, from })
 */
export interface Transaction extends Database {
  /** Returns a reference to an actor, whose calls are part of this transaction. */
  get<On extends Methods>(actor: Actor<On>, key: string): Ref<On>
  /**
   * Selects one of the actors that have `value` in an index. To claim it, call a method that changes that value: of
   * the transactions that do so concurrently, one commits and the others run again.
   *
   * Resolves to undefined if no actor matches. If the transaction writes, its commit checks that there is still no match, so
   * "take, or else create" creates one actor.
   *
   * @example
   * const courier = await tx.take(Courier, 'free', 'north')
   * if (courier === undefined) throw new Error('no courier is free')
   * await courier.assign({ order })
   * await tx.get(Order, order).sendWith({ courier: courier.key })
   */
  take<Type extends Actor, Name extends IndexOf<Type>>(
    actor: Type,
    index: Name,
    value: ValueOf<Type, Name>,
    options?: TakeOptions,
  ): Promise<Taken<Type> | undefined>
  /**
   * Starts a saga if this transaction commits. The same key again does nothing until it expires, by default 7 days after
   * the saga has completed. Throws a `TypeError` if the key was used with other arguments.
   */
  run<Of extends Steps>(saga: Saga<Of> & NotAnActor, key: string, ...input: RunInput<Of>): Promise<void>
  /** Like `app.start`, but the run starts only if this transaction commits. Resolves to its key. */
  start<Of extends Steps>(type: Saga<Of> & NotAnActor, ...input: StartInput<Of>): Promise<string>
  /**
   * Sends a signal to the `wait` step of a saga if this transaction commits. An early signal is stored, even before the
   * saga starts. Check the outcome: a `late` signal has no effect. The value may have up to 32 KiB; default `true`.
   */
  signal<Of extends Steps, Name extends SignalName<Of>>(
    saga: Saga<Of>,
    key: string,
    name: Name,
    ...value: SignalInput<Of, Name>
  ): Promise<SignalOutcome>
  /** Moves a date of a saga if this transaction commits. Throws `SagaCommandRejected` if the saga is past that date. */
  reschedule<Of extends Steps>(saga: Saga<Of>, key: string, options: RescheduleOptions): Promise<void>
  /**
   * Makes an actor the owner of a file from `app.files.put`, if this transaction commits. The file is deleted with its owner.
   * A record must exist at the end of the transaction. Store the result in the state, because the state does not list the files.
   *
   * Throws `FileRejected` if the file has expired, belongs to another tenant or owner, or if the actor already has 100 files.
   */
  attach(owner: Actor, key: string, id: string): Promise<StoredFile>
  /** Deletes a file of this actor if this transaction commits. Resolves to whether the file was attached to it. */
  detach(owner: Actor, key: string, id: string): Promise<boolean>
}
