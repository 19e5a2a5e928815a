/** Schemas of any library that follows Standard Schema (https://standardschema.dev), such as Zod, Valibot and ArkType. */
import { isErrorOfClass, placeAt, usageError, withCode } from '@synod/runtime/protocol'

/**
 * A synchronous [Standard Schema](https://standardschema.dev) validator, such as a Zod schema.
 */
export interface Schema {
  /** Provided by the validation library. */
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

/** An argument or a state does not match its schema. No changes were applied. */
export class Invalid extends TypeError {
  static readonly code: string = 'SYNOD_INVALID'
  override readonly name = 'Invalid'
  /** Always `SYNOD_INVALID`. */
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
  const result = validate(schema, value, what)
  const [issue] = result.issues ?? []
  if (issue === undefined) return (result as { readonly value: unknown }).value
  throw invalid(issue, what)
}

/** [AP101] Like `checked`, but accepts issues at the paths where the value was already invalid. */
export function requireNoNewIssue(schema: Schema, value: unknown, before: () => unknown, what: string): void {
  const { issues = [] } = validate(schema, value, what)
  if (issues.length === 0) return
  const known = new Set(validate(schema, before(), what).issues?.map(issue => placeOf(issue, what)))
  const added = issues.find(issue => !known.has(placeOf(issue, what)))
  if (added !== undefined) throw invalid(added, what)
}

function validate(schema: Schema, value: unknown, what: string): Validated {
  const result = schema['~standard'].validate(value)
  if (result instanceof Promise)
    throw usageError(`the schema of ${what} is asynchronous: use a synchronous schema`)
  return result
}

function placeOf({ path = [] }: Issue, what: string): string {
  const keys = path.map(step => (typeof step === 'object' ? step.key : step))
  return placeAt(keys, what)
}

function invalid(issue: Issue, what: string): Invalid {
  return new Invalid(`${placeOf(issue, what)}: ${issue.message}`)
}
