/** Schemas of any library that follows Standard Schema (https://standardschema.dev), such as Zod, Valibot and ArkType. */
import { isErrorOfClass, placeAt, usageError, withCode } from '@synod/runtime/protocol'

/** A schema of such a library, for example `z.object({ by: z.number() })`. It must not be asynchronous. */
export interface Schema {
  readonly '~standard': {
    validate(value: unknown): Validated | Promise<Validated>
  }
}
type Validated =
  | { readonly value: unknown; readonly issues?: undefined }
  | { readonly issues: readonly Issue[] }
interface Issue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

/** The value does not fit its schema. Nothing has happened. */
export class Invalid extends TypeError {
  static readonly code: string = 'SYNOD_INVALID'
  override readonly name = 'Invalid'
  declare readonly code: string

  constructor(message?: string, options?: ErrorOptions) {
    super(message, options)
    withCode(this, Invalid.code)
  }

  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: `this` may be a subclass.
    return isErrorOfClass(value, this)
  }
}

/** The value as the schema returns it. `what` names the value in the error. */
export function checked(schema: Schema | undefined, value: unknown, what: string): unknown {
  if (schema === undefined) return value
  const result = schema['~standard'].validate(value)
  if (result instanceof Promise) throw usageError(`the schema of ${what} waits: methods are synchronous`)
  const [issue] = result.issues ?? []
  if (issue === undefined) return (result as { readonly value: unknown }).value
  const path = (issue.path ?? []).map(step => (typeof step === 'object' ? step.key : step))
  throw new Invalid(`${placeAt(path, what)}: ${issue.message}`)
}
