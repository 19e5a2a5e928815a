/** The types by which the compiler checks the names in a field index, and infers its values. */

import type { Collection } from '../../collections/model/collection.ts'
import type { Actor, IndexElement, IndexOf, methods } from '../actors/definition.ts'
import type { IsNull, QueryValue } from './is-null.ts'

declare const declared: unique symbol

/** The result of `unique` or `each` for a list of fields. */
export interface FieldIndex<Fields, IsMultiEntry extends boolean = boolean> {
  /** For the compiler only. */
  readonly [declared]: { readonly fields: Fields; readonly isMultiEntry: IsMultiEntry }
}

/** One field, or several. */
export type FieldList<Path = string> = Path | readonly [Path, ...Path[]]

type Scalar = IndexElement | null | undefined

/** The paths of up to four names that lead to a `Leaf`. The limit ends the recursion of a state that contains its own type. */
type PathsTo<Leaf, State, Depth extends readonly 0[] = []> = Depth['length'] extends 4
  ? never
  : {
      [Name in keyof State & string]-?: PathsAt<Leaf, Name, State[Name], Depth>
    }[keyof State & string]

type PathsAt<Leaf, Name extends string, Value, Depth extends readonly 0[]> = unknown extends Value
  ? Name | `${Name}.${string}`
  : [Value] extends [Leaf]
    ? Name
    : [Value] extends [readonly unknown[] | Collection | null | undefined]
      ? never
      : `${Name}.${PathsTo<Leaf, Exclude<Value, Scalar>, [...Depth, 0]>}`

/** An index of a state that is declared by its fields. */
export type FieldDeclaration<State> =
  | FieldList<PathsTo<Scalar, State>>
  | FieldIndex<FieldList<PathsTo<Scalar, State>>, false>
  | FieldIndex<FieldList<PathsTo<Scalar | readonly Scalar[], State>>, true>

type ValueAt<State, Path> = unknown extends State
  ? State
  : State extends object
    ? Path extends `${infer Name}.${infer Rest}`
      ? ValueAt<ValueAt<State, Name>, Rest>
      : Path extends keyof State
        ? State[Path]
        : undefined
    : undefined

type ElementOf<Value> = unknown extends Value
  ? IndexElement | IsNull
  : Value extends readonly (infer Element)[]
    ? ElementOf<Element>
    : Value extends IndexElement
      ? Value
      : IsNull

type ValueOfFields<State, Fields> = Fields extends readonly unknown[]
  ? { -readonly [At in keyof Fields]: ElementOf<ValueAt<State, Fields[At]>> }
  : ElementOf<ValueAt<State, Fields>>

export type AnyIndexFunction = (state: never, key: string) => QueryValue | undefined

/** The indexes of a definition, with a function in place of each field index. Its result is what a query can pass. */
export type AsFunctions<State, Index> = {
  [Name in keyof Index]: Index[Name] extends AnyIndexFunction
    ? Index[Name]
    : FieldFunction<State, Index[Name] extends FieldIndex<infer Fields> ? Fields : Index[Name]>
}

type FieldFunction<State, Fields> = ((state: State) => Extract<ValueOfFields<State, Fields>, QueryValue>) & {
  /** For the compiler only. */
  readonly '~fields'?: Fields
}

/** The fields of an index. An index function has none. */
export type FieldsOf<Type extends Actor, Name extends IndexOf<Type>> = NonNullable<
  Type[typeof methods]
>['index'][Name] extends { readonly '~fields'?: infer Fields }
  ? Extract<Fields extends readonly unknown[] ? Fields[number] : Fields, string>
  : never

/** What an index has for a field. */
export type StoredValue<State, Path> = NullFor<ElementOf<ValueAt<State, Path>>>
type NullFor<Element> = Element extends IsNull ? null : Element
