/** [VD7 to VD9] Adds the counters to the state that a method sees, and removes them from the state that is stored. */
import { usageError } from '@synod/runtime/protocol'
import { collectionsOf } from '../../collections/model/fields.ts'
import { Counter } from './counter.ts'
import type { Actor } from './definition.ts'
import { isField, numberOf, withNumbers } from './field-values.ts'

interface Accessor {
  /** The non-enumerable property of a state that holds the counter. */
  readonly slot: symbol
  readonly descriptor: PropertyDescriptor
}

/** By counter name. New functions for each call would make V8 store every state as a dictionary. */
const accessors = new Map<string | symbol, Accessor>()

function createAccessor(name: string): Accessor {
  const slot = Symbol(name)
  const descriptor: PropertyDescriptor = {
    enumerable: true,
    configurable: true,
    get(this: Record<symbol, Counter>): Counter | undefined {
      return this[slot]
    },
    set(this: Record<symbol, Counter>, value: unknown): void {
      if (changesNothing(value, this[slot] as Counter)) return
      throw usageError(
        `${name} is a counter, and cannot be assigned another value: use ${name}.add, and omit ${name} from a copy of the state that you assign back`,
      )
    },
  }
  accessors.set(name, { slot, descriptor })
  return { slot, descriptor }
}

export function defineCounter(actor: Actor, state: object, name: string, counter: Counter): void {
  if (actor.definition.enumerableCounters === false) {
    // Copies omit this property, so it needs no setter for assigning them back.
    Object.defineProperty(state, name, { value: counter, configurable: true })
    return
  }
  const { slot, descriptor } = accessors.get(name) ?? createAccessor(name)
  Object.defineProperty(state, slot, { value: counter })
  Object.defineProperty(state, name, descriptor)
}

/** An own property as a copy should have it: a counter's accessor becomes data, and its slot is omitted. */
export function descriptorForCopy(owner: object, name: string | symbol): PropertyDescriptor | undefined {
  if (typeof name === 'symbol' && accessors.get(name.description ?? '')?.slot === name) return undefined
  const own = Object.getOwnPropertyDescriptor(owner, name)
  // A state that a method returns has its counters, even if they are not enumerable.
  if (own?.value instanceof Counter) return { ...own, enumerable: true }
  const isCounter = own?.get !== undefined && own.get === accessors.get(name)?.descriptor.get
  return isCounter ? { value: Reflect.get(owner, name), enumerable: true } : own
}

/** An outdated copy cannot be told from an edit, so both are rejected (VD8). */
function changesNothing(value: unknown, counter: Counter): boolean {
  if (value instanceof Counter) return value === counter
  return (isField(value) ? numberOf(value) : value) === counter.value
}

/** The part of a method's state that is stored in the actor's own row. */
export function rowFields(actor: Actor, state: object, counters: ReadonlyMap<string, Counter>): object {
  const collections = collectionsOf(actor)
  if (counters.size === 0 && collections.length === 0) return state
  const fields: Record<string, unknown> = {}
  for (const name of Object.keys(state)) {
    if (counters.has(name) || collections.includes(name)) continue
    // An assignment would set the prototype. The caller's JSON check rejects this name.
    if (name === '__proto__') return { [name]: null }
    fields[name] = (state as typeof fields)[name]
  }
  return actor.isInternal && !actor.isOutbox ? fields : withNumbers(fields, actor.definition.schema?.state)
}
