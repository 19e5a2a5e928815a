/** Reads the stored state of one actor, without running a method or a timer. */
import { ageBoundOf, type ReadOptions } from '../../client/read-options.ts'
import { warnOnUnknownOptions } from '../../config/unknown-options.ts'
import type { ActorCalls } from '../calls/actor-calls.ts'
import type { Counter } from '../model/actors/counter.ts'
import type { Actor, Methods } from '../model/actors/definition.ts'
import { checkKey, rowKey } from '../model/actors/keys.ts'
import { firstState, foreignValue, stateOf } from '../model/actors/row.ts'
import type { Collection } from '../model/collections/collection.ts'
import type { Caller } from '../model/environment.ts'
import type { Store } from '../store/store.ts'

/** The result of `read`. */
export interface ReadResult<State> {
  /** A copy of the state, in which each counter and collection is a number. An actor that is not stored has its initial state. */
  readonly state: { [Name in keyof State]: State[Name] extends Counter | Collection ? number : State[Name] }
  /** The state includes every change that was acknowledged more than this many milliseconds before the call. */
  readonly ageMs: number
}

const checkOptions = warnOnUnknownOptions<ReadOptions>('read', { maxAgeMs: true })

export async function readState<On extends Methods, State extends object>(
  store: Store,
  actorCalls: ActorCalls,
  actor: Actor<On, State>,
  key: string,
  options: ReadOptions,
  caller: Caller,
): Promise<ReadResult<State>> {
  checkKey(actor.type, key)
  checkOptions(options)
  const bound = ageBoundOf(options)
  const kind = (bound?.maxAgeMs ?? 0) === 0 ? 'linearizable' : 'stale'
  const { row, counters, ageMs } = await actorCalls.admitRead(rowKey(actor.type, key), kind, caller, () =>
    store.readWithin(actor, key, bound, caller),
  )
  const values = [...firstState(actor).counters].map(([name, initial]) => {
    const value = counters?.[name] ?? initial.value
    if (!Number.isSafeInteger(value)) throw foreignValue(rowKey(`${actor.type}#${name}`, key), value)
    return [name, value]
  })
  return { state: { ...stateOf(actor, rowKey(actor.type, key), row), ...Object.fromEntries(values) }, ageMs }
}
