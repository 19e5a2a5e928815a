/** The definition of a room, and the validation of the values that its peers share. */
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkDefinition } from '@synod/cluster/config/unknown-options.ts'
import { errorMessage } from '@synod/runtime/protocol'
import { decode, encode } from '../../browser/protocol.ts'
import { checkKey } from '../../data/model/actors/keys.ts'
import { checkedArguments, Invalid, type Schema, type SchemaType } from '../../data/model/actors/schema.ts'
import type { QueryDatabase } from '../../data/model/reads.ts'
import type { StorableRun } from '../../data/model/values/storable.ts'
import type { AnyFunction, LiveCaller, LiveFunction } from '../definition.ts'
import { RequestError } from '../outcomes.ts'

type TypeBy<Of, Side extends 'input' | 'output', Otherwise> = Of extends Schema
  ? SchemaType<Of, Side>
  : Otherwise

/** What `run` of a room returns for a caller who may join. */
export interface RoomAdmission<Profile> {
  /** The peers of one definition with the same key are in the same room. It has the form of an actor's key. */
  readonly key: string
  /** What the other peers see of the caller, in up to 1 KiB. Unlike its state, the page cannot choose it. */
  readonly profile: Profile
}

/** The argument of `room`. */
export interface RoomDefinition<Args, State, Event, Caller, Profile> {
  /** Validates the arguments. Without it, the room accepts none. */
  readonly args?: Args
  /** Validates the state of each peer, of up to 1 KiB. It must be synchronous. */
  readonly state: State
  /** Validates each event, of up to 1 KiB. It must be synchronous. Without it, the room has no events. */
  readonly event?: Event
  /** A live query that decides who may join. The peer leaves as soon as it throws. */
  readonly run: (
    db: QueryDatabase,
    caller: Caller,
    args: TypeBy<Args, 'output', undefined>,
  ) => RoomAdmission<Profile> | Promise<RoomAdmission<Profile>>
}

/** The result of `room`. Its `run` is counted and traced as a query. */
export interface LiveRoom<Args, State, Event, Caller, Profile>
  extends LiveFunction<'query', Args, RoomAdmission<Profile>, Caller> {
  /** The schemas of its values. */
  readonly room: { readonly state: Schema; readonly event: Schema | undefined }
  /** Only for type inference. */
  readonly '~room'?: {
    readonly args: Args
    readonly profile: Profile
    readonly state: TypeBy<State, 'output', never>
    readonly stateInput: TypeBy<State, 'input', never>
    readonly event: TypeBy<Event, 'output', never>
    readonly eventInput: TypeBy<Event, 'input', never>
  }
}

export type RoomSchemas = LiveRoom<unknown, unknown, unknown, LiveCaller, unknown>['room']

const maxValueBytes = 1 << 10

/**
 * Defines a room for `serve`. Its peers see each other's latest state, and exchange events. Nothing is stored.
 *
 * @example
 * const board = room({
 *   args: z.string(),
 *   state: z.object({ x: z.number(), y: z.number() }),
 *   run: (_db, { user }, id) => ({ key: id, profile: { user } }),
 * })
 */
export function room<
  Profile,
  State extends Schema,
  Args extends Schema | undefined = undefined,
  Event extends Schema | undefined = undefined,
  Caller extends LiveCaller = LiveCaller,
>(
  definition: RoomDefinition<Args, State, Event, Caller, Profile> &
    StorableRun<TypeBy<Args, 'input', undefined>, Profile>,
): LiveRoom<TypeBy<Args, 'input', undefined>, State, Event, Caller, Profile> {
  checkDefinition('room', definition ?? null, {
    args: is.schema,
    state: is.required(is.schema),
    event: is.schema,
    run: is.required(is.callback),
  })
  const { args, state, event, run } = definition
  const admit = async (db: QueryDatabase, caller: Caller, parsed: never): Promise<RoomAdmission<string>> => {
    const { key, profile } = (await run(db, caller, parsed)) ?? {}
    checkKey('room', key, 'the key that run of a room returns')
    return { key, profile: withinLimit(encode(profile), 'the profile') }
  }
  return { kind: 'query', args, run: admit, room: { state, event } }
}

/** Undefined unless the function is a room. */
export function schemasOf(target: AnyFunction | undefined): RoomSchemas | undefined {
  return target !== undefined && 'room' in target ? (target.room as RoomSchemas) : undefined
}

/** Returns the encoded output of the schema, which the other peers may see. Throws a `RequestError`, unless the schema itself fails. */
export function checkedValue(schema: Schema | undefined, text: string, what: string): string {
  if (schema === undefined)
    throw new RequestError('INVALID_ARGUMENTS', `${what} has no schema in event, so it is not accepted`)
  withinLimit(text, what)
  let value: unknown
  try {
    value = decode(text)
  } catch (error) {
    throw new RequestError('INVALID_ARGUMENTS', `${what} cannot be decoded: ${errorMessage(error)}`)
  }
  try {
    return withinLimit(encode(checkedArguments(schema, value, what)), what)
  } catch (error) {
    throw error instanceof Invalid ? new RequestError('INVALID_ARGUMENTS', error.message) : error
  }
}

function withinLimit(text: string, what: string): string {
  if (Buffer.byteLength(text) <= maxValueBytes) return text
  throw new RequestError(
    'LIMIT_EXCEEDED',
    `${what} exceeds the limit of a value in a room (${maxValueBytes} bytes)`,
  )
}
