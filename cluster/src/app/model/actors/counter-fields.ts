/** [VD7 to VD9] Adds the counters to the state that a method sees, and removes them from the state that is stored. */
import { type Json, usageError } from '@synod/runtime/protocol'
import { warnOnce } from '../../../config/warnings.ts'
import { collectionsOf } from '../collections/fields.ts'
import { Counter } from './counter.ts'
import type { Actor } from './definition.ts'
import { isField, withNumbers } from './field-values.ts'

interface Binding {
  readonly counter: Counter
  /** The state before the method. */
  readonly stored: Json | undefined
  readonly args: unknown
}

interface Accessor {
  /** The non-enumerable property of a state that holds the binding. */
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
    get(this: Record<symbol, Binding>): Counter | undefined {
      return this[slot]?.counter
    },
    set(this: Record<symbol, Binding>, value: unknown): void {
      const binding = this[slot] as Binding
      if (isCopy(value, name, binding)) return
      if (!isReturnedCopy(value, name, this, binding.args))
        throw usageError(`${name} is a counter, and cannot be assigned: use ${name}.add`)
      warnOnce(
        'SYNOD_COUNTER_ASSIGNED',
        `a method assigned a copy of the state with another value of the counter ${name}. That value was ignored: only ${name}.add changes it.`,
      )
    },
  }
  accessors.set(name, { slot, descriptor })
  return { slot, descriptor }
}

export function defineCounter(actor: Actor, state: object, name: string, binding: Binding): void {
  if (actor.definition.enumerableCounters === false) {
    // Copies omit this property, so it needs no setter for assigning them back.
    Object.defineProperty(state, name, { value: binding.counter, configurable: true })
    return
  }
  const { slot, descriptor } = accessors.get(name) ?? createAccessor(name)
  Object.defineProperty(state, slot, { value: binding })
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

function isCopy(value: unknown, name: string, { counter, stored }: Binding): boolean {
  if (typeof value !== 'number') return value === counter || (isField(value) && !(value instanceof Counter))
  return counter.hasReported(value) || hasCopy(stored, name, value) || value === counter.value
}

/** Whether the arguments, or one of their fields, are a whole state with this value: the caller has read it earlier. */
function isReturnedCopy(value: unknown, name: string, state: object, args: unknown): boolean {
  const fields = Object.keys(state).filter(field => !isField(Reflect.get(state, field)))
  const candidates: object[] = [args, ...Object.values(args ?? {})].map(Object)
  return (
    typeof value === 'number' &&
    fields.length > 0 &&
    candidates.some(copy => Reflect.get(copy, name) === value && fields.every(field => field in copy))
  )
}

function hasCopy(stored: unknown, name: string, value: number): boolean {
  if (typeof stored !== 'object' || stored === null) return false
  return Reflect.get(stored, name) === value || Object.values(stored).some(part => hasCopy(part, name, value))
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
