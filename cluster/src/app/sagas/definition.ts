/** Defines sagas: steps that change actors and call the outside world, and that happen all, or are undone. */

import type { Transaction } from '../transactions/transaction.ts'
import { journalOf, type SagaJournal } from './journal.ts'

/**
 * Changes actors, in the transaction that also notes that this step has happened. So it happens exactly once. `args`: those
 * of the saga, and the results of the steps before under their names. `key`: of the saga.
 */
type Change = (tx: Transaction, args: never, key: string) => unknown
/**
 * Calls the outside world. `key` is always the same for this step of this saga, like `placings/order-7/charge`: pass it on
 * as idempotency key, because the call may be repeated.
 */
type Call = (args: never, key: string) => unknown

type Work =
  | { readonly change: Change; readonly call?: never }
  | { readonly call: Call; readonly change?: never }
/** `undo`: takes it back, if it has happened. Its `args` also have the result of this step, and `key` is the same. */
export type Step = Work & { readonly undo?: Work }
export type Steps = Readonly<Record<string, Step>>

/** `unknown` if the function does not want any. */
type ArgsIn<F> = F extends (tx: never, args: infer Args, key: never) => unknown
  ? [Args] extends [never]
    ? unknown
    : Args
  : unknown
type CallArgsIn<F> = F extends (args: infer Args, key: never) => unknown
  ? [Args] extends [never]
    ? unknown
    : Args
  : unknown
type Field<T, Name extends string> = T extends { readonly [N in Name]: infer Value } ? Value : undefined
type ArgsOfWork<W> = ArgsIn<Field<W, 'change'>> & CallArgsIn<Field<W, 'call'>>
/** Everything that a step wants to know. */
type ArgsOfStep<S> = ArgsOfWork<S> & ArgsOfWork<Field<S, 'undo'>>
type All<T> = { [Name in keyof T]: (args: ArgsOfStep<T[Name]>) => void }[keyof T] extends (
  args: infer Args,
) => void
  ? Args
  : never

type ResultOf<S> = S extends { readonly change: (...args: never) => infer Result }
  ? Awaited<Result>
  : S extends { readonly call: (...args: never) => infer Result }
    ? Awaited<Result>
    : never

/** The names of the steps that return something. */
type Returning<Of> = {
  // biome-ignore lint/suspicious/noConfusingVoidType: a step that returns nothing has this type.
  [Name in keyof Of]: [ResultOf<Of[Name]>] extends [void] ? never : Name
}[keyof Of]

/** The result of each step, by its name. */
export type ResultsOf<Type> =
  Type extends Saga<infer Of> ? { readonly [Name in keyof Of]: ResultOf<Of[Name]> } : never
/** What a saga wants to know at its begin. */
export type ArgsOf<Type> =
  Type extends Saga<infer Of> ? { [Name in Exclude<keyof All<Of>, Returning<Of>>]: All<Of>[Name] } : never

/** Names the steps that want another result of an earlier step than it has. */
type Fitting<Of> = {
  readonly [Name in keyof Of]: {
    [Earlier in Returning<Of> & keyof ArgsOfStep<Of[Name]>]: ResultOf<Of[Earlier]>
  } extends Pick<ArgsOfStep<Of[Name]>, Returning<Of> & keyof ArgsOfStep<Of[Name]>>
    ? unknown
    : 'an earlier step returns something else'
}

export interface RunOptions {
  /** The first step waits so long, in milliseconds. */
  readonly delayMs?: number | undefined
  /** If the saga has not ended after so many milliseconds, it is undone. */
  readonly withinMs?: number | undefined
}
/** After the key: the arguments, unless the saga wants none, and the options. */
export type RunInput<Of extends Steps> =
  Record<never, never> extends ArgsOf<Saga<Of>>
    ? [args?: ArgsOf<Saga<Of>>, options?: RunOptions]
    : [args: ArgsOf<Saga<Of>>, options?: RunOptions]

export interface SagaDefinition<Of extends Steps = Steps> {
  /** As the type of an actor. No actor may have the same. */
  readonly type: string
  /**
   * In this order. Their names stay: processes with old and new code go on with each other's sagas. A step that is taken
   * away must stay as long as sagas run that have it.
   */
  readonly steps: Of
}

declare const steps: unique symbol
/** A type of saga. */
export interface Saga<Of extends Steps = Steps> {
  readonly type: string
  /** @internal */
  readonly steps: Steps
  /** @internal */
  readonly journal: SagaJournal
  /** For the compiler only. */
  readonly [steps]?: Of
}

/** Thrown by a step that calls the outside world: this did not happen, and never will. The steps before are undone. */
export class Impossible extends Error {
  override readonly name = 'Impossible'
}

/**
 * The saga has not happened: its changes are undone, and its calls are or will be. `message`: that of the error, in
 * whichever process it was thrown.
 */
export class Undone extends Error {
  override readonly name = 'Undone'
  /** The step that has failed, or that had not ended in time. */
  readonly step: string
  constructor(message: string, step: string) {
    super(message)
    this.step = step
  }
}

/**
 * Defines a type of saga. Throws a `TypeError` that names the step if it cannot work.
 *
 * @example
 * const Placing = saga({
 *   type: 'placings',
 *   steps: {
 *     seat: {
 *       change: (tx, { seat }: { seat: string }, by) => tx.get(Seat, seat).hold({ by }),
 *       undo: { change: (tx, { seat }: { seat: string }) => tx.get(Seat, seat).release() },
 *     },
 *     charge: { call: ({ card }: { card: string }, key) => cards.charge(card, 40, key) },
 *   },
 * })
 * await app.run(Placing, 'order-7', { seat: 'abba/a1', card })
 */
export function saga<const Of extends Steps>(
  definition: SagaDefinition<Of> & { readonly steps: Fitting<Of> },
): Saga<Of> {
  const { type, steps } = definition
  const all = Object.entries(steps ?? {})
  if (all.length === 0) throw new TypeError(`saga ${type}: it has no steps`)
  for (const [name, step] of all) {
    const where = `saga ${type}, step ${name}`
    if (!nameForm.test(name)) throw new TypeError(`${where}: begin the name with a letter`)
    checkWork(where, step)
    if (step.undo !== undefined) checkWork(`${where}, undo`, step.undo)
  }
  return { type, steps, journal: journalOf(type) }
}

/** Other names could change places in an object. */
const nameForm = /^[A-Za-z]/

function checkWork(where: string, work: Work): void {
  const given = [work?.change, work?.call].filter(part => part !== undefined)
  // A function has a `call` of its own.
  if (given.length === 1 && typeof given[0] === 'function' && typeof work !== 'function') return
  throw new TypeError(`${where}: it needs a function, either \`change\` or \`call\``)
}
