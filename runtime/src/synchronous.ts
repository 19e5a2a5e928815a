/**
 * Handlers are synchronous. A handler that waited would continue after its turn was committed, with an outdated
 * state.
 */
import { InvariantBroken } from './actor.ts'
import { withCode } from './errors.ts'

type Returned<H> = H extends (...input: never) => infer Result ? Result : never
type IsAny<T> = 0 extends 1 & T ? true : false
type Waits<T> = IsAny<T> extends true ? false : T extends PromiseLike<unknown> ? true : false

/**
 * Intersected with a type of handlers, this type rejects handlers that return a promise, with an error that says why.
 */
export type Synchronous<H> = {
  readonly [Name in keyof H]: true extends Waits<Returned<H[Name]>>
    ? 'a handler is synchronous: it returns its answer, not a promise'
    : unknown
}

/** The return type of a function that neither answers nor waits. */
export type Nothing =
  | undefined
  | null
  | boolean
  | number
  | string
  | (object & { readonly then?: never })
  // biome-ignore lint/suspicious/noConfusingVoidType: a function that is declared to return nothing has this type.
  | void

/** The same check at run time: returns `value`, or throws if it is a promise. The error names `what` and `name`. */
export function synchronous<T>(value: T, what: string, name: string): T {
  if (typeof value !== 'object' || value === null || !('then' in value)) return value
  if (typeof value.then !== 'function') return value
  // The promise was refused. Its later rejection concerns nobody and must not end the process.
  value.then(undefined, () => undefined)
  throw withCode(
    new InvariantBroken(`${what}${name} is synchronous: it returns its answer, not a promise`),
    'SYNOD_USAGE',
  )
}
