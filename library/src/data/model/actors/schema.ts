/** Schemas of any library that follows Standard Schema (https://standardschema.dev), such as Zod, Valibot and ArkType. */
import { hash32 } from '@synod/actors'
import { getOrCreate, isErrorOfClass, placeAt, usageError, withCode } from '@synod/runtime/protocol'
import { asJson } from '../values/tags.ts'
import { copyValue } from '../values/value.ts'
import { validateWithinLimit } from './bounded-validation.ts'

/**
 * A synchronous [Standard Schema](https://standardschema.dev) validator, such as a Zod schema.
 */
export interface Schema {
  /** Provided by the validation library. */
  readonly '~standard': {
    validate(value: unknown): Validated | Promise<Validated>
  }
}

/** What a schema accepts or returns. `unknown` if it does not declare that. */
export type SchemaType<Of, Side extends 'input' | 'output'> = Of extends {
  readonly '~standard': { readonly types?: infer Types }
}
  ? NonNullable<Types> extends Record<Side, infer Value>
    ? Value
    : unknown
  : unknown
type Validated =
  | { readonly value: unknown; readonly issues?: undefined }
  | { readonly issues: readonly Issue[] }
export interface Issue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

const maxMessageLength = 2_000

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
  return schema === undefined ? value : validValue(validate(schema, value, what), what)
}

/** Like `checked`, for arguments, whose size and content a client may control. The caller must own `value`. */
export function checkedArguments(schema: Schema, value: unknown, what: string): unknown {
  return validValue(
    validateArguments(value, () => validate(schema, value, what)),
    what,
  )
}

/** The result of `run`, or an issue if it takes too much memory. */
export function validateArguments<Result extends Validated | Promise<Validated>>(
  value: unknown,
  run: () => Result,
): Result | Validated {
  return validateWithinLimit(value, run) ?? { issues: [{ message: 'too many of its values are invalid' }] }
}

/** The value of a validation. Throws its first issue. */
export function validValue(result: Validated, what: string): unknown {
  const [issue] = result.issues ?? []
  if (issue === undefined) return (result as { readonly value: unknown }).value
  throw invalid(issue, what)
}

export function issuesOf(schema: Schema, value: unknown, what: string): readonly Issue[] {
  return validate(schema, value, what).issues ?? []
}

/** Whether the output of a schema has a value at this path. A state that exceeds a limit has no output, so it may. */
export function mayAdd(schema: Schema | undefined, state: object, path: readonly PropertyKey[]): boolean {
  const result = schema && observe(schema, copyValue(state))
  return result === undefined || partAt(result.value, path) !== undefined
}

/** Undefined if the schema rejects the state, or throws, which the calls report. */
function observe(schema: Schema, state: unknown): { readonly value?: unknown } | undefined {
  try {
    const result = validate(schema, state, 'the state')
    return result.issues === undefined ? result : undefined
  } catch {
    return undefined
  }
}

export function partAt(value: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce((part, key) => (Object.hasOwn(Object(part), key) ? Object(part)[key] : undefined), value)
}

/** The codes of Zod, and then those of ArkType. */
const limitCode =
  /^(too_(big|small)|invalid_(format|string)|not_multiple_of|unrecognized_keys|(min|max)(Length)?|exactLength|before|after|divisor|pattern|predicate|intersection|undeclared)$/

/**
 * [SC5] Standard Schema does not classify issues, but Zod, Valibot and ArkType do. `kind` is that of the offending value. Undefined
 * if the issue has no label, or if it may concern the members of an enum.
 */
export function labelOf(issue: Issue, kind: string): 'limit' | 'type' | 'custom' | undefined {
  const { code, kind: group, expected }: Issue & { code?: string; kind?: string; expected?: unknown } = issue
  // Valibot expects no value of an unknown key, and Zod counts a fraction as another type than an integer.
  const isNarrower =
    (group === 'schema' && expected === 'never') || (kind === 'number' && /^int/.test(`${expected}`))
  if (limitCode.test(code ?? '') || group === 'validation' || isNarrower) return 'limit'
  if (code === 'custom') return code
  // A union reports a mismatch within an array or an object as one issue.
  if (kind === 'array' || kind === 'object') return (code ?? group) === undefined ? undefined : 'type'
  const expectsKind = /^(an? )?(string|number|boolean|bigint|date|array|object)$/i.test(`${expected}`)
  return expectsKind && kind !== 'null' && kind !== 'undefined' ? 'type' : undefined
}

/** [AP101] Like `checked`, but accepts a limit at a path where the value was already invalid. */
export function requireNoNewIssue(
  schema: Schema,
  value: unknown,
  before: () => unknown,
  what: string,
  isLimit: (issue: Issue) => boolean,
): void {
  const issues = issuesOf(schema, value, what)
  if (issues.length === 0) return
  const known = new Set(issuesOf(schema, before(), what).map(fieldOf))
  const added = issues.find(issue => !known.has(fieldOf(issue)) || !isLimit(issue))
  if (added !== undefined) throw invalid(added, what)
}

/** [AP100] Like `checked`, but accepts a partial repair: fewer issues, all with values that were already invalid. */
export function requireRepair(schema: Schema, value: unknown, before: () => unknown, what: string): void {
  const issues = issuesOf(schema, value, what)
  if (issues.length === 0) return
  const previous = before()
  const earlier = issuesOf(schema, previous, what)
  const known = new Set(earlier.map(issue => identityOf(issue, previous)))
  const added = issues.find(issue => !known.has(identityOf(issue, value)))
  const rejected = added ?? (issues.length < earlier.length ? undefined : issues[0])
  if (rejected !== undefined) throw invalid(rejected, what)
}

/**
 * [SC12] Whether a schema has a rule for this field of `sample`. A Standard Schema does not list its fields, so the field gets a value
 * that no state can hold, and the schema must object to it.
 */
export function knowsField(schema: Schema | undefined, sample: object, path: readonly string[]): boolean {
  if (schema === undefined) return false
  const probe = (value: unknown, [name, ...rest]: readonly string[]): unknown =>
    name === undefined ? Symbol('probe') : { ...Object(value), [name]: probe(Object(value)[name], rest) }
  try {
    const { issues = [] } = validate(schema, probe(sample, path), 'the state')
    return issues.some(issue => path.every((name, at) => keysOf(issue)[at] === name))
  } catch {
    // A transform has failed on that value, so it has read the field.
    return true
  }
}

/** [SC5] The top-level fields that a schema declares. It must look each of them up, even in a state that lacks it. */
export function fieldsOfSchema(schema: Schema | undefined, defaults: object): string[] {
  if (schema === undefined) return []
  const sample = copyValue(defaults) as Record<string, unknown>
  const present = Object.keys(sample).filter(name => {
    const { [name]: _, ...others } = sample
    return namesLookedUp(schema, others).includes(name) || knowsField(schema, sample, [name])
  })
  const absent = namesLookedUp(schema, sample).filter(
    name => !(name in sample) && knowsField(schema, sample, [name]),
  )
  return [...present, ...absent]
}

/** The names that a schema looks up in the object at `path` of the sample. */
export function namesLookedUp(schema: Schema, sample: object, path: readonly string[] = []): string[] {
  const names = new Set<string | symbol>()
  const noting =
    <Result>(lookUp: (target: object, name: string | symbol) => Result) =>
    (target: object, name: string | symbol): Result => {
      names.add(name)
      return lookUp(target, name)
    }
  const traps = {
    get: noting(Reflect.get),
    has: noting(Reflect.has),
    getOwnPropertyDescriptor: noting(Reflect.getOwnPropertyDescriptor),
  }
  const observed = (value: object, [name, ...rest]: readonly string[]): object =>
    name === undefined
      ? new Proxy(value, traps)
      : { ...value, [name]: observed(Reflect.get(value, name), rest) }
  observe(schema, observed(copyValue(sample) as object, path))
  // A library looks this one up to recognize a promise.
  names.delete('then')
  return [...names].filter(name => typeof name === 'string')
}

/** The part of a JSON Schema that names the kinds of values. */
interface JsonSchema {
  readonly type?: string | readonly string[]
  readonly anyOf?: readonly JsonSchema[]
  readonly properties?: Readonly<Record<string, JsonSchema>>
}

/** For Zod. JSON has no dates and bigints, and a schema that coerces its input admits any kind. */
const libraryOptions = {
  unrepresentable: 'any',
  override({
    zodSchema,
    jsonSchema,
  }: {
    zodSchema: { def?: { type: string; coerce?: boolean } }
    jsonSchema: { type?: string }
  }): void {
    if (zodSchema.def?.coerce) delete jsonSchema.type
    else if (zodSchema.def?.type === 'date') jsonSchema.type = 'Date'
    else if (zodSchema.def?.type === 'bigint') jsonSchema.type = 'bigint'
  },
}

const jsonSchemas = new WeakMap<Schema, JsonSchema>()

/** The Standard JSON Schema of its input. It is empty if the library offers none. */
function jsonSchemaOf(schema: Schema): JsonSchema {
  return getOrCreate(jsonSchemas, schema, () => {
    const { jsonSchema }: Schema['~standard'] & { jsonSchema?: { input(options: object): JsonSchema } } =
      schema['~standard']
    try {
      return jsonSchema?.input({ target: 'draft-2020-12', libraryOptions }) ?? {}
    } catch {
      // The standard has no other way to say that a schema cannot be converted.
      return {}
    }
  })
}

/** [SC16] Defaults and bounds do not count, because they can come from the clock, and never make a row unreadable. */
export function schemaDigestOf(schema: Schema | undefined): number {
  const types = (name: string, value: unknown): unknown =>
    name === 'default' || typeof value === 'number' ? undefined : value
  return schema === undefined ? 0 : hash32(JSON.stringify(jsonSchemaOf(schema), types))
}

/** [FI3] The kinds that a schema allows at a path. Undefined if its JSON Schema does not name all of them. */
export function kindsInSchema(schema: Schema, path: readonly string[]): readonly string[] | undefined {
  const kindsIn = ({ type, anyOf, properties }: JsonSchema, depth: number): (string | undefined)[] => {
    if (anyOf !== undefined) return anyOf.flatMap(one => kindsIn(one, depth))
    const name = path[depth]
    if (name === undefined || type === 'null')
      return [type].flat().map(one => (one === 'integer' ? 'number' : one))
    return kindsIn(properties?.[name] ?? {}, depth + 1)
  }
  const kinds = kindsIn(jsonSchemaOf(schema), 0)
  return kinds.every(kind => kind !== undefined) ? kinds : undefined
}

function validate(schema: Schema, value: unknown, what: string): Validated {
  const result = schema['~standard'].validate(value)
  if (!(result instanceof Promise)) return result
  // Zod also returns a promise if a transform throws. Its unhandled rejection would end the process.
  result.catch(() => undefined)
  throw usageError(`the schema of ${what} is asynchronous: use a synchronous schema that does not throw`)
}

export function keysOf({ path = [] }: Issue): PropertyKey[] {
  return path.map(step => (typeof step === 'object' ? step.key : step))
}

/** The path without array indexes, because elements can move. */
function fieldOf(issue: Issue): string {
  return JSON.stringify(keysOf(issue).map(key => (typeof key === 'number' ? 0 : key)))
}

/** The field and its invalid value. */
function identityOf(issue: Issue, state: unknown): string {
  return fieldOf(issue) + JSON.stringify(asJson(partAt(state, keysOf(issue))))
}

function invalid(issue: Issue, what: string): Invalid {
  const message = `${placeAt(keysOf(issue), what)}: ${issue.message}`
  // A message can quote the input, and is logged and sent to clients.
  return new Invalid(
    message.length > maxMessageLength ? `${message.slice(0, maxMessageLength).toWellFormed()}…` : message,
  )
}
