/** The definition of a room, and the validation of the values that its peers share. */
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkDefinition } from '@synod/cluster/config/unknown-options.ts'
import { encode } from '../../browser/protocol.ts'
import type { RoomRef } from '../../browser/room-types.ts'
import type { Received } from '../../browser/types.ts'
import { roomLimits } from '../../data/groups/remote/room-protocol.ts'
import { checkKey } from '../../data/model/actors/keys.ts'
import { checkedArguments, Invalid, type Schema, type SchemaType } from '../../data/model/actors/schema.ts'
import type { QueryDatabase } from '../../data/model/reads.ts'
import type { StorableRun } from '../../data/model/values/storable.ts'
import type { AnyFunction, LiveCaller, LiveFunction } from '../definition.ts'
import { decodeInput, RequestError } from '../outcomes.ts'

type ArgsBy<Of, Side extends 'input' | 'output'> = Of extends Schema ? SchemaType<Of, Side> : undefined
type ValueBy<Of> = Of extends Schema ? Received<SchemaType<Of, 'output'>> : never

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
    args: ArgsBy<Args, 'output'>,
  ) => RoomAdmission<Profile> | Promise<RoomAdmission<Profile>>
}

/** The result of `room`. Its `run` is counted and traced as a query. */
export interface LiveRoom<Args, State, Event, Caller, Profile>
  extends LiveFunction<'query', Args, RoomAdmission<Profile>, Caller> {
  /** The schemas of its values. `~ref` is only for type inference. */
  readonly room: RoomSchemas & { readonly '~ref'?: RoomRef<Args, State, Event, Received<Profile>> }
}

export type RoomSchemas = { readonly state: Schema; readonly event: Schema | undefined }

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
    StorableRun<ArgsBy<Args, 'input'>, Profile>,
): LiveRoom<ArgsBy<Args, 'input'>, ValueBy<State>, ValueBy<Event>, Caller, Profile> {
  const rules = { args: is.schema, state: is.required(is.schema), event: is.schema }
  checkDefinition('room', definition ?? null, { ...rules, run: is.required(is.callback) })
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
  const value = decodeInput(withinLimit(text, what), what)
  try {
    return withinLimit(encode(checkedArguments(schema, value, what)), what)
  } catch (error) {
    throw error instanceof Invalid ? new RequestError('INVALID_ARGUMENTS', error.message) : error
  }
}

function withinLimit(text: string, what: string): string {
  if (Buffer.byteLength(text) <= roomLimits.valueBytes) return text
  throw new RequestError('LIMIT_EXCEEDED', `${what} has more than ${roomLimits.valueBytes} bytes`)
}
