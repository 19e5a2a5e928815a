/**
 * Makes a type that can never be stored a compile error (VL7). Programs that work must keep compiling, so this accepts
 * `any`, `unknown`, type parameters, optional fields, and unions with a storable member.
 */

import type { Collection } from '../../collections/model/collection.ts'
import type { Counter } from '../actors/counter.ts'

type Leaf = string | number | boolean | bigint | null | undefined | Date | Counter | Collection

/** True for each unstorable member of a union. `Map`, `Set`, `Buffer` and other classes are recognized by their methods. */
type IsUnstorable<Value, Depth extends readonly unknown[], Empty> = Value extends Leaf
  ? false
  : Value extends symbol
    ? symbol extends Value // A unique symbol is usually a brand, which does not exist at run time.
      ? true
      : false
    : Value extends (...args: never) => unknown
      ? true
      : Depth['length'] extends 5
        ? false
        : Value extends readonly (infer Element)[]
          ? IsNeverStorable<Element, [...Depth, 0], Empty>
          : true extends {
                [Name in FieldOf<Value>]: IsNeverStorable<Value[Name], [...Depth, 0], Empty>
              }[FieldOf<Value>]
            ? HasOnlyInstances<Value>
            : false

/** A type such as `{ getTime(): number }` has methods, but a storable value satisfies it. */
type HasOnlyInstances<Value> = Date extends Value
  ? false
  : string extends Value
    ? false
    : number extends Value
      ? false
      : never[] extends Value
        ? false
        : true

type EmptyContainer = never[] | Record<never, never>

/** Every object inherits methods like `toString`. */
type FieldOf<Value> = Exclude<keyof Value & string, keyof typeof Object.prototype>

/**
 * The first test also accepts `any` and `unknown`, and optional fields without `strictNullChecks`. The second accepts a type that
 * a member of `Empty` satisfies.
 */
type IsNeverStorable<Value, Depth extends readonly unknown[] = [], Empty = never> = undefined extends Value
  ? false
  : true extends (Empty extends Value ? true : false)
    ? false
    : [Value] extends [never]
      ? false
      : false extends IsUnstorable<Value, Depth, Empty>
        ? false
        : true

// For an unstorable value, it has an index signature, which no function has. With `any` in one branch, the compiler judges an
// unresolved type parameter by the other branch alone.
/** In an intersection with a function that returns `Value`, it rejects that function if `Value` can never be stored. */
export type MustReturnStorableData<Value> = {
  // biome-ignore lint/suspicious/noExplicitAny: any other type would reject generic callers.
  readonly [Key in IsNeverStorable<Value> extends true ? any : never]: unknown
}

/** Like `MustReturnStorableData`, for the arguments of a function. Its callers may always pass an empty array or record. */
export type MustTakeStorableData<Value> = {
  // biome-ignore lint/suspicious/noExplicitAny: any other type would reject generic callers.
  readonly [Key in IsNeverStorable<Value, [], EmptyContainer> extends true ? any : never]: unknown
}

/** In an intersection with a definition, it rejects `run` if its arguments or its result can never be stored or sent. */
export interface StorableRun<Args, Result = unknown> {
  readonly run: NoInfer<MustTakeStorableData<Args> & MustReturnStorableData<Result>>
}

/** The `this` of a method that returns `Value`. No object matches it if `Value` can never be stored. */
export type StorableReceiver<Value> =
  // biome-ignore lint/suspicious/noConfusingVoidType: this is the type of `this` after destructuring.
  | void
  | MustReturnStorableData<Value>
  // biome-ignore lint/suspicious/noExplicitAny: the method of a mock may use any field of its object.
  | (IsNeverStorable<Value> extends true ? never : any)
