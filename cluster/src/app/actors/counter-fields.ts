/** [VR7, VR8] Adds the counters to the state that a method sees, and removes them from the state that is stored. */
import { type Json, usageError } from '@synod/runtime/protocol'
import { collectionsOf } from '../collections/fields.ts'
import { Counter } from './counter.ts'
import type { Actor } from './definition.ts'
import { isField, withNumbers } from './field-values.ts'

const counterKey = Symbol('counter')

/** `stored`: the state before the method. */
export function defineCounter(state: object, name: string, counter: Counter, stored: Json | undefined): void {
  const get = (): Counter => counter
  get[counterKey] = counter
  const set = (value: unknown): void => {
    const isCopy =
      typeof value === 'number'
        ? counter.hasReported(value) || hasCopy(stored, name, value) || value === counter.value
        : value === counter || (isField(value) && !(value instanceof Counter))
    if (!isCopy) throw usageError(`${name} is a counter, and cannot be assigned: use ${name}.add`)
  }
  Object.defineProperty(state, name, { get, set, enumerable: true, configurable: true })
}

/** The counter behind a property that `defineCounter` has created. */
export function counterBehind({ get }: PropertyDescriptor): Counter | undefined {
  return get && Reflect.get(get, counterKey)
}

function hasCopy(stored: unknown, name: string, value: number): boolean {
  if (typeof stored !== 'object' || stored === null) return false
  return Reflect.get(stored, name) === value || Object.values(stored).some(part => hasCopy(part, name, value))
}

/** The part of a method's state that is stored in the actor's own row. */
export function rowFields(actor: Actor, state: object, counters: ReadonlyMap<string, Counter>): object {
  const collections = collectionsOf(actor)
  if (counters.size === 0 && collections.length === 0) return state
  const fields = Object.entries(state).filter(([name]) => !counters.has(name) && !collections.includes(name))
  return withNumbers(Object.fromEntries(fields), actor.definition.schema?.state)
}
