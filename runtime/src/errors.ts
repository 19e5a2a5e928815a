/** The hierarchy of the errors that applications see. It also holds between two copies of the package. */

/** The codes of an error's class and of its base classes. The symbol is the same in all copies. */
const lineage = Symbol.for('synod.error.lineage')

interface ErrorClass {
  readonly code: string
}

/** The base class of Synod's errors. `instanceof` also accepts the `TypeError`s and `RangeError`s that Synod throws. */
export class SynodError extends Error {
  static readonly code: string = 'SYNOD_ERROR'
  /** Identifies the kind of error. Unlike the message, it is stable across releases. */
  declare readonly code: string

  constructor(message?: string, options?: ErrorOptions) {
    super(message, options)
    const codes: string[] = []
    for (let type: ErrorClass = new.target; 'code' in type; type = Object.getPrototypeOf(type))
      codes.push(type.code)
    mark(this, new.target.code, codes)
  }

  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: `this` is the subclass on the right of `instanceof`.
    return isErrorOfClass(value, this)
  }
}

/** An application's subclass has no code of its own, and matches only its own instances. */
export function isErrorOfClass(value: unknown, type: ErrorClass): boolean {
  if (Function.prototype[Symbol.hasInstance].call(type, value)) return true
  const codes = (value as { readonly [lineage]?: readonly string[] } | null | undefined)?.[lineage]
  return Object.hasOwn(type, 'code') && codes?.includes(type.code) === true
}

/** Also recognizes the errors of another realm. Under Jest, those include all errors of Node.js itself. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === '[object Error]'
}

/** The message of any thrown value. */
export function errorMessage(thrown: unknown): string {
  return isError(thrown) ? thrown.message : String(thrown)
}

/** Adds an error to the hierarchy without changing its class, on which programs may depend. A code that it has stays. */
export function withCode<Thrown>(error: Thrown, code: string): Thrown {
  if (isError(error) && !(lineage in error) && Object.isExtensible(error)) {
    mark(error, 'code' in error ? error.code : code, [code, SynodError.code])
  }
  return error
}

/** For an invalid definition, option, key or value. */
export function usageError(message: string, options?: ErrorOptions): TypeError {
  return withCode(new TypeError(message, options), 'SYNOD_USAGE')
}

export function rangeError(message: string): RangeError {
  return withCode(new RangeError(message), 'SYNOD_OUT_OF_RANGE')
}

/** Like `message`, the properties are not enumerable, so they do not affect comparisons of errors. */
function mark(error: Error, code: unknown, codes: readonly string[]): void {
  Object.defineProperties(error, {
    code: { value: code, writable: true, configurable: true },
    [lineage]: { value: codes, configurable: true },
  })
}
