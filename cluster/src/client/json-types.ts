/** Checks at compile time that JSON can represent a caller's type. `validation.ts` checks more at run time. */
import type { Json } from '@synod/runtime/protocol'

type NonJson =
  | ((...args: never) => unknown)
  | bigint
  | symbol
  | Date
  | ReadonlyMap<unknown, unknown>
  | ReadonlySet<unknown>
  | ArrayBufferView
  | PromiseLike<unknown>

type Plain<T> = T extends Json | undefined
  ? T
  : T extends NonJson
    ? never
    : { readonly [Name in keyof T]: Plain<T[Name]> }

/** A value of type `T` that JSON can represent. Unlike `Json`, it accepts interface types. */
export type Kept<T> = Json | (T & Plain<T>)
