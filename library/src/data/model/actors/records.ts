/** [AP210 to AP212] The methods of a record: an actor whose definition has no `on`. */
import { DefiniteError } from '@synod/cluster/client/errors.ts'
import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { Collection } from '../../collections/model/collection.ts'
import { reportAssignment } from './assignments.ts'
import { copyOf } from './copy.ts'
import { Counter } from './counter.ts'
import type { Actor, Context } from './definition.ts'
import { isField } from './field-values.ts'
import { checked, Invalid } from './schema.ts'

/** `create` was called on a record that exists. No changes were applied. */
export class RecordExists extends DefiniteError {
  static override readonly code: string = 'SYNOD_RECORD_EXISTS'
  override readonly name = 'RecordExists'
}

/** `update` was called on a record that does not exist. No changes were applied. */
export class RecordNotFound extends DefiniteError {
  static override readonly code: string = 'SYNOD_RECORD_NOT_FOUND'
  override readonly name = 'RecordNotFound'
}

/**
 * The argument of `create` and `update`: new values for top-level fields. A counter takes a number, and a collection an array
 * of all its entries. A field that is undefined is ignored.
 */
export type RecordFields<State> = { readonly [Name in keyof State]?: Assignable<State[Name]> | undefined }
type Assignable<Field> = Field extends Counter
  ? number
  : Field extends Collection<infer Entry>
    ? readonly Entry[]
    : Field

/** The methods of an actor that is defined without `on`. */
export type RecordMethods<State> = {
  /** Returns the state, or undefined if the record does not exist. */
  readonly get: (state: State, args: never, context: Context<never>) => State | undefined
  /** Stores the initial state with these fields, and returns it. Throws `RecordExists` if the record exists. */
  readonly create: (state: State, fields: RecordFields<State> | undefined, context: Context<never>) => State
  /** Replaces these fields, and returns the new state. Throws `RecordNotFound` if the record does not exist. */
  readonly update: (state: State, fields: RecordFields<State>, context: Context<never>) => State
  /** Deletes the record, and returns whether it existed. */
  readonly delete: (state: State, args: never, context: Context<never>) => boolean
}

type Fields = Record<string, unknown>
type RecordDefinition = Pick<Actor['definition'], 'type' | 'state' | 'schema'>

/** They need `alwaysStore`, because a record exists even if it equals the initial state. */
export function recordMethods(definition: RecordDefinition): RecordMethods<Fields> {
  const { type } = definition
  const methods: RecordMethods<Fields> = {
    get: (state, _, { exists }) => (exists() ? state : undefined),
    create(state, fields = {}, { key, exists }) {
      if (exists()) throw new RecordExists(`${type} ${key} already exists; no changes were applied`)
      assign(definition, 'create', state, fields)
      reportAssignment(state)
      return state
    },
    update(state, fields, { key, exists }) {
      if (!exists()) throw new RecordNotFound(`${type} ${key} does not exist; no changes were applied`)
      assign(definition, 'update', state, fields)
      return state
    },
    delete(_state, _, { exists, deleteActor }) {
      const existed = exists()
      if (existed) deleteActor()
      return existed
    },
  }
  for (const [name, method] of Object.entries(methods)) namesOfMethods.set(method, name)
  return methods
}

const namesOfMethods = new WeakMap<object, string>()

/** Which method of a record this function is, if any. Their effects are known without running them. */
export function recordMethodOf(method: object | undefined): string | undefined {
  return method && namesOfMethods.get(method)
}

/** Whether a method is one of a record, whose arguments no code of the application sees, and which nothing changes. */
export function onlyStoresArguments({ definition: { on, schema } }: Actor, name: string): boolean {
  return recordMethodOf(on[name]) !== undefined && schema?.args?.[name] === undefined
}

function assign(definition: RecordDefinition, method: string, state: Fields, fields: unknown): void {
  const subject = `${definition.type}.${method}`
  if (Object.prototype.toString.call(fields) !== '[object Object]')
    throw new Invalid(`${subject} needs an object with the fields to set`)
  const given = fields as Fields
  const names = Object.keys(given)
  const unknown = names.every(name => Object.hasOwn(state, name))
    ? undefined
    : unknownField(definition, state, given)
  if (unknown !== undefined) {
    const hint = suggestion(unknown, Object.keys(definition.state()))
    throw new Invalid(`${subject}: the state has no field ${JSON.stringify(unknown)}; ${hint}`)
  }
  for (const name of names) {
    const value = given[name]
    const field = state[name]
    if (value === undefined) continue
    // Their `instanceof` calls a function, which most fields can do without.
    if (typeof field !== 'object') state[name] = value
    else if (field instanceof Counter) setCounter(field, value, `${subject}: ${name}`)
    else if (field instanceof Collection) setEntries(field, value, `${subject}: ${name}`)
    else state[name] = value
  }
}

/** A Standard Schema does not list its fields, but its output omits those that it does not know. */
function unknownField(
  { type, state: initial, schema }: RecordDefinition,
  state: Fields,
  fields: Fields,
): string | undefined {
  const given = Object.entries(fields).filter(([, value]) => value !== undefined)
  // A field whose initial value is undefined is not stored.
  const added = given
    .map(([name]) => name)
    .filter(name => !Object.hasOwn(state, name) && !Object.hasOwn(initial(), name))
  if (added.includes('__proto__')) return '__proto__'
  if (added.length === 0 || schema?.state === undefined) return added[0]
  const stored = [...Object.entries(state), ...given].filter(([name]) => !isField(state[name]))
  const output = Object(checked(schema.state, copyOf(Object.fromEntries(stored)), `the state of ${type}`))
  return added.find(name => !Object.hasOwn(output, name))
}

function setCounter(counter: Counter, value: unknown, subject: string): void {
  if (!Number.isSafeInteger(value)) throw new Invalid(`${subject} is a counter, and needs an integer`)
  // The commit must fail if another call adds to the counter first.
  const difference = (value as number) - counter.validatedValue
  if (difference !== 0) counter.add(difference)
}

function setEntries(collection: Collection, entries: unknown, subject: string): void {
  if (!Array.isArray(entries)) throw new Invalid(`${subject} is a collection, and needs an array of entries`)
  collection.clear()
  for (const entry of entries) collection.append(entry)
}
