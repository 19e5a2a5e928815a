/** The functions that an application exposes to browsers. */

import { DefiniteError } from '@synod/cluster/client/errors.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkDefinition } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'
import { isReservedName } from '../browser/client.ts'
import type { Schema, SchemaType } from '../data/model/actors/schema.ts'
import type { QueryDatabase } from '../data/model/reads.ts'
import type { Transaction } from '../data/model/transaction.ts'
import type { StorableRun } from '../data/model/values/storable.ts'
import type { RateLimit } from '../runs/queues/model/rate-limit.ts'

/** The result of `authenticate`. Add your own fields, such as a role, and annotate the parameter of `run` with that type. */
export interface LiveCaller {
  /** Identifies the user, in up to 512 characters. Idempotency keys are scoped to it. */
  readonly user: string
  /** When the credentials expire, as a date or in Unix milliseconds. Default: when `authenticate` no longer accepts them. */
  readonly expiresAt?: Date | number | undefined
}

type ArgsBy<Args, Side extends 'input' | 'output'> = Args extends Schema ? SchemaType<Args, Side> : undefined

/** The argument of `query` and `mutation`. */
export interface LiveDefinition<Access, Args, Caller, Result> {
  /** Validates the arguments. Without it, the function accepts none. */
  readonly args?: Args
  /** It may run several times, so it must have no side effects. Check here what the caller may do. */
  readonly run: (access: Access, caller: Caller, args: ArgsBy<Args, 'output'>) => Result
}

/** The argument of `query`. */
export interface QueryDefinition<Args, Caller, Result>
  extends LiveDefinition<QueryDatabase, Args, Caller, Result> {}

/** The argument of `mutation`. */
export interface MutationDefinition<Args, Caller, Result>
  extends LiveDefinition<Transaction, Args, Caller, Result> {
  /** The mutations with this option commit in the order in which their client has called them. Default: true. */
  readonly ordered?: boolean | undefined
  /** Each call takes a grant for its user, even if it then fails. Without one, it fails with `LIMIT_EXCEEDED` and `retryAfterMs`. */
  readonly limit?: RateLimit | undefined
}

/** The result of `query` or `mutation`. */
export interface LiveFunction<Kind extends 'query' | 'mutation', Args, Result, Caller> {
  /** Whether it reads or writes. */
  readonly kind: Kind
  /** The schema of its arguments. */
  readonly args: Schema | undefined
  /** The function, which only `serve` calls. */
  readonly run: (access: never, caller: Caller, args: never) => unknown
  /** The option of a mutation. */
  readonly ordered?: boolean
  /** The option of a mutation. */
  readonly limit?: RateLimit
  /** Only for type inference. */
  readonly '~types'?: { readonly args: Args; readonly result: Result }
}

/** The queries and mutations that a client can call, by name. */
export type LiveApi<Caller = LiveCaller> = Readonly<
  Record<string, LiveFunction<'query' | 'mutation', unknown, unknown, Caller>>
>

export type AnyFunction = LiveApi[string]

/** An error whose message and `data` a browser may see. Throw it in a query, a mutation, an actor's method or `authenticate`. */
export class PublicError extends DefiniteError {
  static override readonly code: string = 'SYNOD_PUBLIC_ERROR'
  override readonly name: string = 'PublicError'
  /** Details for the page, such as the field to correct. */
  readonly data: unknown

  constructor(message: string, data?: unknown) {
    super(message)
    this.data = data
  }
}

/**
 * Defines a live query for `serve`. It runs again whenever something that it has read changes.
 *
 * @example
 * const lot = query({ args: z.string(), run: async (db, _caller, id) => (await db.read(Lot, id)).state })
 */
export function query<
  Result,
  ArgsSchema extends Schema | undefined = undefined,
  Caller extends LiveCaller = LiveCaller,
>(
  definition: QueryDefinition<ArgsSchema, Caller, Result> &
    StorableRun<ArgsBy<ArgsSchema, 'input'>, Awaited<Result>>,
): LiveFunction<'query', ArgsBy<ArgsSchema, 'input'>, Awaited<Result>, Caller> {
  return { kind: 'query', args: checkedSchema('query', definition), run: definition.run }
}

/**
 * Defines a mutation for `serve`. It is a transaction that takes effect once, however often the client sends it.
 *
 * @example
 * const bid = mutation({
 *   args: Bid,
 *   run: (tx, { user }, { id, amount }) => tx.get(Lot, id).bid({ amount, user }),
 * })
 */
export function mutation<
  Result,
  ArgsSchema extends Schema | undefined = undefined,
  Caller extends LiveCaller = LiveCaller,
>(
  definition: MutationDefinition<ArgsSchema, Caller, Result> &
    StorableRun<ArgsBy<ArgsSchema, 'input'>, Awaited<Result>>,
): LiveFunction<'mutation', ArgsBy<ArgsSchema, 'input'>, Awaited<Result>, Caller> {
  const args = checkedSchema('mutation', definition, { ordered: is.boolean, limit: limitRule })
  const { run, limit, ordered = true } = definition
  return { kind: 'mutation', args, run, ...(ordered && { ordered }), ...(limit && { limit }) }
}

const limitRule = is.rule('the result of rateLimit()', limit => Object(limit).isRateLimit === true)

function checkedSchema(
  kind: string,
  definition: { readonly args?: Schema | undefined; readonly run: unknown },
  rules: is.Rules = {},
): Schema | undefined {
  checkDefinition(kind, definition ?? null, { args: is.schema, run: is.required(is.callback), ...rules })
  return definition.args
}

export function functionsOf(api: LiveApi): ReadonlyMap<string, AnyFunction> {
  if (typeof api !== 'object' || api === null)
    throw usageError('serve needs api: an object of queries and mutations')
  for (const [name, one] of Object.entries(api)) {
    if (one?.kind !== 'query' && one?.kind !== 'mutation')
      throw usageError(`api.${name} must be the result of query() or mutation()`)
    if (isReservedName(name)) throw usageError(`api.${name} has a name that the client reserves: rename it`)
  }
  return new Map(Object.entries(api))
}
