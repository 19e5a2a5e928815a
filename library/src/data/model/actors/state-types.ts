/**
 * [SC5] The types that a definition declares for the fields of its state. A field has the type of its default, or null, unless
 * `schema.state` declares it. Every read and every write compares a state with these types, so no order of releases can make
 * a method compute with a value of another type.
 */

import { isDate, placeAt } from '@synod/runtime/protocol'
import { Collection } from '../../collections/model/collection.ts'
import { hashSuffix } from '../indexes/encoding.ts'
import { Counter } from './counter.ts'
import type { Actor } from './definition.ts'
import {
  fieldsOfSchema,
  type Issue,
  issuesOf,
  keysOf,
  kindsInSchema,
  labelOf,
  namesLookedUp,
  partAt,
} from './schema.ts'

type State = Readonly<Record<string, unknown>>

interface FieldType {
  readonly name: string
  /** Undefined if the default is null, or if the schema decides. */
  readonly kind: string | undefined
  readonly nested: readonly FieldType[]
}

export interface StateTypes {
  /** The initial state without its counters and collections. An optional field is undefined. */
  readonly defaults: State
  /** The top-level fields that have a default. Every state has them. */
  readonly required: readonly FieldType[]
  /** The top-level fields that the schema declares. */
  readonly schemaFields: readonly string[]
  /** All declared top-level fields, including the optional ones, the counters and the collections. */
  readonly names: readonly string[]
  /** Whether a default is an empty object. The names in such a field differ from row to row. */
  readonly hasMap: boolean
}

export interface Mismatch {
  readonly path: readonly PropertyKey[]
  /** It names kinds instead of values, unless a schema's message quotes one. */
  readonly reason: string
}

const typesByDefinition = new WeakMap<Actor['definition'], StateTypes>()

export function typesOf(actor: Actor): StateTypes {
  return typesByDefinition.get(actor.definition) ?? deriveTypes(actor)
}

function deriveTypes({ definition, columns, isInternal, isOutbox }: Actor): StateTypes {
  const { schema, removed = [] } = definition
  const state = definition.state()
  const defaults = Object.fromEntries(
    Object.entries(state).filter(([, value]) => !(value instanceof Counter || value instanceof Collection)),
  )
  const schemaFields = fieldsOfSchema(schema?.state, defaults).filter(name => !removed.includes(name))
  const lookedUp = (path: readonly string[]): string[] =>
    schema?.state ? namesLookedUp(schema.state, defaults, path) : []
  const required = fieldTypesOf(defaults).map(type => {
    // The records of the library have formats of their own. An outbox is the row of an application's actor.
    if (isInternal && !isOutbox) return opened(type, () => [])
    return schemaFields.includes(type.name) ? opened(type, lookedUp) : type
  })
  const names = new Set([...Object.keys(state), ...schemaFields, ...Object.values(columns ?? {})])
  const types = { defaults, required, schemaFields, names: [...names], hasMap: hasMap(state) }
  typesByDefinition.set(definition, types)
  return types
}

function hasMap(value: unknown): boolean {
  if (kindOf(value) !== 'object' || value instanceof Counter || value instanceof Collection) return false
  const parts = Object.values(value as State)
  return parts.length === 0 || parts.some(hasMap)
}

/** Leaves a field to the schema, apart from the nested fields that it skips while it validates their siblings. */
function opened(
  { name, nested }: FieldType,
  lookedUp: (path: readonly string[]) => string[],
  parent: readonly string[] = [],
): FieldType {
  const path = [...parent, name]
  const names = nested.length === 0 ? [] : lookedUp(path)
  const parts = nested.map(type => (names.includes(type.name) ? opened(type, lookedUp, path) : type))
  return { name, kind: undefined, nested: nested.some(type => names.includes(type.name)) ? parts : [] }
}

function fieldTypesOf(defaults: State): FieldType[] {
  return Object.entries(defaults).flatMap(([name, value]) => {
    const kind = kindOf(value)
    if (kind === 'undefined') return []
    return {
      name,
      kind: kind === 'null' ? undefined : kind,
      nested: kind === 'object' ? fieldTypesOf(value as State) : [],
    }
  })
}

export function kindOf(value: unknown): string {
  if (typeof value !== 'object') return typeof value
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'array'
  return isDate(value) ? 'Date' : 'object'
}

export function describeKind(kind: string): string {
  if (kind === 'null' || kind === 'undefined') return kind
  return `${kind === 'array' || kind === 'object' ? 'an' : 'a'} ${kind}`
}

/** [FI3] The kinds that a value at this path may have, apart from null. Undefined if the definition does not say. */
export function kindsAt(
  actor: Actor,
  indexed: readonly [string, ...string[]],
): readonly string[] | undefined {
  // The hash of a string is a string.
  const path = indexed.filter((name, at) => at === 0 || name !== hashSuffix)
  const { required, schemaFields } = typesOf(actor)
  const schema = actor.definition.schema?.state
  if (schema !== undefined && schemaFields.includes(indexed[0])) return kindsInSchema(schema, path)
  const root: FieldType = { name: '', kind: 'object', nested: required }
  const type = path.reduce<FieldType | undefined>(
    (parent, name) => parent?.nested.find(one => one.name === name),
    root,
  )
  return type?.kind === undefined ? undefined : [type.kind]
}

/** The first top-level field that is missing, or the first value of another kind than its default. */
export function kindMismatchIn(actor: Actor, state: object): Mismatch | undefined {
  return mismatchAmong(typesOf(actor).required, state as State, true)
}

function mismatchAmong(types: readonly FieldType[], state: State, isRequired: boolean): Mismatch | undefined {
  let at = 0
  let mismatch: Mismatch | undefined
  // V8 reads a field several times faster in this loop than by its name, and states usually keep the declared order.
  for (const name in state) {
    if (mismatch !== undefined || types[at]?.name !== name) break
    mismatch = mismatchOf(types[at++] as FieldType, state[name], isRequired)
  }
  for (; mismatch === undefined && at < types.length; at++) {
    const type = types[at] as FieldType
    mismatch = mismatchOf(type, state[type.name], isRequired)
  }
  return mismatch
}

/** A nested field may be missing, because the variants of a union and the keys of a map differ from their default. */
function mismatchOf(
  { name, kind, nested }: FieldType,
  value: unknown,
  isRequired: boolean,
): Mismatch | undefined {
  const actual = kindOf(value)
  if (actual === kind || (kind === undefined && actual === 'object')) {
    const inner = nested.length === 0 ? undefined : mismatchAmong(nested, value as State, false)
    return inner && { ...inner, path: [name, ...inner.path] }
  }
  // No state holds a function, so that is an inherited property, such as `constructor`.
  if (actual === 'undefined' || actual === 'function')
    return isRequired ? { path: [name], reason: ' is missing' } : undefined
  if (kind === undefined || actual === 'null') return undefined
  return { path: [name], reason: ` is ${describeKind(actual)}, but its default is ${describeKind(kind)}` }
}

/** The type errors that `schema.state` finds. The caller must own `state`, which has no hidden fields, counters or collections. */
export function schemaMismatchesIn(actor: Actor, state: object): Mismatch[] {
  const schema = actor.definition.schema?.state
  const issues = schema === undefined ? [] : issuesOf(schema, state, `the state of ${actor.type}`)
  const reasonOf = ({ message }: Issue): string =>
    actor.hasExternalSchema ? `: ${message}` : ` does not match schema.state (${message})`
  return issues
    .filter(issue => !isLimit(actor, state, issue))
    .map(issue => ({ path: keysOf(issue), reason: reasonOf(issue) }))
}

/**
 * Whether an issue concerns only the range of a value, such as its length or its membership in an enum. A method can compute with such a
 * value, and may repair it (AP100).
 */
export function isLimit(actor: Actor, state: object, issue: Issue): boolean {
  if (actor.hasExternalSchema) return false
  const path = keysOf(issue)
  const kind = kindOf(partAt(state, path))
  const label = labelOf(issue, kind)
  if (label === 'limit' || label === 'type') return label === 'limit'
  const { defaults } = typesOf(actor)
  const initial = kindOf(partAt(defaults, path))
  // A custom check is usually a refinement, but it can also test the type.
  if (label === 'custom')
    return [kind, initial].some(one => one === 'null' || one === 'undefined') || kind === initial
  return (
    kind === initial &&
    (kind !== 'undefined' || Object.hasOwn(Object(partAt(defaults, path.slice(0, -1))), path.at(-1) ?? ''))
  )
}

/** For example, `address.zip is a string, but its default is a number`. */
export function describeMismatch({ path, reason }: Mismatch): string {
  return `${placeAt(path) || 'the state'}${reason}`
}
