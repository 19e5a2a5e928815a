/** [OQ30] `unique` and `each`, which attach properties to an index function without changing that function. */
import { usageError } from '@synod/runtime/protocol'
import type { Actor } from '../actors/definition.ts'
import type { IndexResult } from './encoding.ts'

/** An entry of `index`, with its markers taken off. */
export interface DeclaredIndex {
  /** The application's own function. Only this is called, and only this determines the identity of the index. */
  readonly target: (state: never, key: string) => unknown
  readonly isUnique: boolean
  /** The function returns an array with one value for each entry. */
  readonly isMultiEntry: boolean
}

/** A registered symbol, because another copy of the library may have defined the actor. */
const marker = Symbol.for('synod.index')

// The results are plain function types. Only then does the compiler infer the actor's state before it checks these calls.
/**
 * Declares that no two actors may have the same value in an index, as in `index: { slug: unique(article => article.slug) }`.
 * Actors for which the function returns undefined are exempt. Adding it to an existing index does not rebuild that index.
 */
export function unique<State, Value extends IndexResult | undefined>(
  index: (state: State, key: string) => Value,
): (state: State, key: string) => Value {
  const declared = { ...declarationOf(requireFunction('unique', index)), isUnique: true }
  return Object.assign((state: State, key: string) => index(state, key), { [marker]: declared })
}

/**
 * Gives an actor one index entry for each distinct value in the array that the function returns, as in
 * `index: { tag: each(article => article.tags) }`. A value may be compound. `find` returns an actor once for each entry that
 * matches, and `count` counts entries. An actor can have 1,000 entries and 256 KiB in one index.
 */
export function each<State, Value extends IndexResult>(
  index: (state: State, key: string) => readonly Value[] | undefined,
): (state: State, key: string) => Value {
  const declared = { ...declarationOf(requireFunction('each', index)), isMultiEntry: true }
  // A function that wraps this one would lose the marker, and its array would pass for one compound value.
  const reject = (): never => {
    throw usageError('the result of each cannot be called: use it directly in `index`, or pass it to unique')
  }
  return Object.assign(reject, { [marker]: declared })
}

function requireFunction(name: string, index: unknown): DeclaredIndex['target'] {
  if (typeof index === 'function') return index as DeclaredIndex['target']
  throw usageError(`${name} needs an index function, like ${name}(state => state.field)`)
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
