/** Maps the collection fields of a definition to a stored row. */
import { type Json, usageError } from '@synod/runtime/protocol'
import type { Actor } from '../../model/actors/definition.ts'
import { Collection } from './collection.ts'
import { fieldNameForm, type Heads, headIn } from './format.ts'

const fieldsByActor = new WeakMap<Actor, readonly string[]>()

export function collectionsOf(actor: Actor): readonly string[] {
  const known = fieldsByActor.get(actor)
  if (known !== undefined) return known
  const { state, schema } = actor.definition
  const fields = Object.entries(state()).flatMap(([name, value]) =>
    value instanceof Collection ? [name] : [],
  )
  const invalid = fields.find(name => !fieldNameForm.test(name))
  if (invalid !== undefined) {
    throw usageError(
      `${actor.type}: the name of collection ${invalid} must have 1 to 32 characters, and no slash`,
    )
  }
  const unknown = Object.keys(schema?.entries ?? {}).find(name => !fields.includes(name))
  if (unknown !== undefined) throw usageError(`${actor.type}: schema.entries.${unknown} names no collection`)
  fieldsByActor.set(actor, fields)
  return fields
}

/** [CO6] The entries that a migrated state still holds as an array. */
export function inlineEntries(
  actor: Actor,
  state: object,
  heads: Heads | undefined,
  field: string,
): readonly Json[] {
  if (!Object.hasOwn(state, field)) return []
  const value: unknown = Reflect.get(state, field)
  if (!Array.isArray(value)) {
    throw usageError(
      `${actor.type}: ${field} is defined as a collection, but its stored value is not an array: convert it to one in a step`,
    )
  }
  if (value.length > 0 && headIn(heads, field) !== undefined) {
    throw usageError(
      `${actor.type}: collection ${field} already has entries: omit it from the result of the step`,
    )
  }
  return value
}

/** [CO8] Sets each collection field of a migrated state to its length. */
export function withLengths(actor: Actor, state: object, heads: Heads | undefined): object {
  for (const field of collectionsOf(actor)) {
    const { length } = inlineEntries(actor, state, heads, field)
    Reflect.set(state, field, headIn(heads, field)?.length ?? length)
  }
  return state
}

export function withoutCollections(actor: Actor, state: object): object {
  const fields = collectionsOf(actor)
  if (fields.length === 0) return state
  return Object.fromEntries(Object.entries(state).filter(([name]) => !fields.includes(name)))
}
