/** Recognizes an actor as `synod app get --json` prints it. */
import { isFields } from '@synod/library/data/model/actors/row.ts'
import type { Fields } from './input.ts'
import { excerpt, InvalidRow, untagInput } from './record.ts'

export interface PrintedActor {
  readonly key: string
  /** Undefined if the actor has its initial state. */
  readonly state: Fields | undefined
  readonly stateVersion: number
  readonly counters: Fields
  /** It has timers, collection entries or an outbox, which the output only summarizes. */
  readonly hasOtherParts: boolean
}

const summaries = ['timers', 'collections', 'pendingSagas']

/** Returns undefined for any other row. Throws `InvalidRow`. */
export function printedActor(row: Fields, expectedType: string): PrintedActor | undefined {
  const { type, key, state, stateVersion = 1, counters = [] } = row
  if (typeof type !== 'string' || typeof key !== 'string') return undefined
  if (!summaries.every(name => Array.isArray(row[name]))) return undefined
  if (type !== expectedType)
    throw new InvalidRow(`the actor has the type ${excerpt(type)}, but --type is ${expectedType}`)
  if (row.isInvalid === true || (state !== undefined && !isFields(state)))
    throw new InvalidRow(`${excerpt(state)} is not the state of an actor`)
  if (typeof stateVersion !== 'number' || !Number.isSafeInteger(stateVersion) || stateVersion < 1)
    throw new InvalidRow(`stateVersion must be a positive integer, not ${excerpt(stateVersion)}`)
  if (!Array.isArray(counters) || !counters.every(isFields))
    throw new InvalidRow(`counters must be an array of names and values, not ${excerpt(counters)}`)
  return {
    key,
    state: (row.isLiteral === true ? state : untagInput(state)) as Fields | undefined,
    stateVersion,
    counters: Object.fromEntries(counters.map(({ name, value }) => [name, value])),
    hasOtherParts: 'pendingMessages' in row || summaries.some(name => (row[name] as unknown[]).length > 0),
  }
}
