/**
 * The types of values that compile: everything that JSON can express, in the caller's own types. At run time,
 * `validation.ts` checks more.
 */
import type { Json } from '@synod/runtime/protocol'

type Odd =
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
  : T extends Odd
    ? never
    : { readonly [Name in keyof T]: Plain<T[Name]> }

/** A value of type `T` that JSON can represent. Unlike `Json`, it accepts interface types. */
export type Kept<T> = Json | (T & Plain<T>)
