/** [OQ30] The declarations in `index`: lists of fields, and `unique` and `each`, which mark an index without changing its values. */

import { rejectOptions } from '@synod/cluster/config/unknown-options.ts'
import { isTagKey, usageError } from '@synod/runtime/protocol'
import type { Actor } from '../actors/definition.ts'
import { type IndexResult, maxElements } from './encoding.ts'
import type { FieldIndex, FieldList } from './field-types.ts'
import { pathOf, valueAt } from './field-values.ts'

/** An entry of `index`, with its markers taken off. */
export interface DeclaredIndex {
  /** The application's own function. Only this is called. */
  readonly target: (state: never, key: string) => unknown
  /** Of a field index, whose `target` returns the values of these fields. */
  readonly fields?: readonly string[] | undefined
  readonly isUnique: boolean
  /** The function returns an array with one value for each entry. */
  readonly isMultiEntry: boolean
}

/** A registered symbol, because another copy of the library may have defined the actor. */
const marker = Symbol.for('synod.index')

// The results for functions are plain function types, and their overloads come first. Only then does the compiler infer the
// actor's state before it checks these calls.
/**
 * Declares that no two actors may have the same computed value, as in `unique(user => user.email.toLowerCase())`. Actors for which
 * the function returns undefined are exempt. Adding it to an existing index does not rebuild that index.
 */
export function unique<State, Value extends IndexResult | undefined>(
  index: (state: State, key: string) => Value,
): (state: State, key: string) => Value
/** Declares that no two actors may have the same values in these fields, as in `unique(['project', 'number'])`, unless one is null. */
export function unique<const Fields extends FieldList>(fields: Fields): FieldIndex<Fields, false>
/** Declares the same for each entry of a multi-entry index, as in `unique(each('emails'))`. */
export function unique<Fields>(index: FieldIndex<Fields, true>): FieldIndex<Fields, true>
export function unique(given: unknown, surplus?: unknown): object {
  rejectOptions('unique', surplus)
  const index = requireFunction('unique', given)
  const declared = { ...declarationOf(index), isUnique: true }
  return Object.assign((state: never, key: string) => index(state, key), { [marker]: declared })
}

/**
 * Gives an actor one index entry for each distinct value in the array that the function returns, as in
 * `each(article => article.tags.map(tag => tag.toLowerCase()))`. A value may be compound. `find` returns an actor once for each entry that
 * matches, and `count` counts entries. An actor can have 1,000 entries and 256 KiB in one index.
 */
export function each<State, Value extends IndexResult>(
  index: (state: State, key: string) => readonly Value[] | undefined,
): (state: State, key: string) => Value
/** Gives an actor one entry for each element of an array field, as in `each(['project', 'labels'])`. Exactly one field is an array. */
export function each<const Fields extends FieldList>(fields: Fields): FieldIndex<Fields, true>
export function each(index: unknown, surplus?: unknown): object {
  rejectOptions('each', surplus)
  const declared = { ...declarationOf(requireFunction('each', index)), isMultiEntry: true }
  // A function that wraps this one would lose the marker, and its array would pass for one compound value.
  const reject = (): never => {
    throw usageError('the result of each cannot be called: use it directly in `index`, or pass it to unique')
  }
  return Object.assign(reject, { [marker]: declared })
}

function requireFunction(name: string, index: unknown): DeclaredIndex['target'] {
  if (typeof index === 'function') return index as DeclaredIndex['target']
  if (isFieldList(index)) return fieldFunction(index, name)
  throw usageError(`${name} needs fields or an index function, like ${name}(['project', 'number'])`)
}

export function isFieldList(index: unknown): index is string | readonly unknown[] {
  return typeof index === 'string' || Array.isArray(index)
}

/** A field index as a marked function, so that every entry of a definition's `index` is a function. */
export function fieldFunction(list: string | readonly unknown[], subject: string): DeclaredIndex['target'] {
  const fields = [list].flat() as string[]
  // A comma separates the fields in the index's stored name, and a row may store the key of a tag under another name.
  const isPath = (field: unknown): boolean =>
    typeof field === 'string' && /^[^.,]+(\.[^.,]+)*$/.test(field) && !isTagKey(pathOf(field)[0])
  if (fields.length === 0 || fields.length > maxElements || !fields.every(isPath))
    throw usageError(`${subject} needs 1 to ${maxElements} fields, each like 'project' or 'address.city'`)
  const paths = fields.map(pathOf)
  const target = (state: never): unknown[] => paths.map(path => valueAt(state, path))
  const declared: DeclaredIndex = { target, fields, isUnique: false, isMultiEntry: false }
  return Object.assign((state: never) => target(state), { [marker]: declared })
}

export function declarationOf(index: DeclaredIndex['target']): DeclaredIndex {
  return Reflect.get(index, marker) ?? { target: index, isUnique: false, isMultiEntry: false }
}

/** The index must exist. */
export function declaredIndex({ definition }: Actor, name: string): DeclaredIndex {
  return declarationOf(definition.index?.[name] as DeclaredIndex['target'])
}

/** [OQ8] With one required parameter, the key would replace the default value of a second one. */
export function takesKey({ target }: DeclaredIndex): boolean {
  return target.length !== 1
}

const uniqueNames = new WeakMap<Actor, readonly string[]>()

/** The names of the indexes that are marked with `unique`. */
export function uniqueIndexesOf(actor: Actor): readonly string[] {
  const known = uniqueNames.get(actor)
  if (known !== undefined) return known
  const names = Object.keys(actor.definition.index ?? {}).filter(name => declaredIndex(actor, name).isUnique)
  uniqueNames.set(actor, names)
  return names
}
