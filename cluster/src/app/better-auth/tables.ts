/** [BA1] Derives actor types and their indexes from the schema of Better Auth. */
import type { BetterAuthOptions } from 'better-auth'
import { getAuthTables } from 'better-auth/db'
import type { Actor } from '../model/actors/definition.ts'
import { type Index, type RowActor, rowActor, Sequence } from './rows.ts'

type Schema = ReturnType<typeof getAuthTables>
type Model = Schema[string]

/** A column of another model that refers to a column of this one. */
interface Reference {
  readonly model: string
  readonly column: string
  readonly target: string
  readonly onDelete: string
}

export interface Table {
  readonly actor: RowActor
  /** Without `id`. */
  readonly columns: readonly string[]
  /** The most selective first. */
  readonly indexes: readonly Index[]
  readonly referencedBy: readonly Reference[]
}

/** [BA2] Better Auth searches by these fields, but its schema declares no index for them. */
const undeclaredIndexes: Readonly<Record<string, readonly string[]>> = {
  account: ['providerId', 'accountId'],
  verification: ['expiresAt'],
}

/**
 * Returns the actor types for the models of Better Auth and its plugins. Add them to `actors` of `join`, `connect` or
 * `simulate`, and pass the same options to `betterAuth`.
 */
export function authActors(options: BetterAuthOptions = {}): Actor[] {
  const actors: Actor[] = Array.from(tablesOf(options).values(), ({ actor }) => actor)
  return hasSerialIds(options) ? [...actors, Sequence] : actors
}

export function hasSerialIds(options: BetterAuthOptions): boolean {
  return options.advanced?.database?.generateId === 'serial'
}

/** By the configured name of each model. */
export function tablesOf(options: BetterAuthOptions): ReadonlyMap<string, Table> {
  const schema = getAuthTables(options)
  return new Map(
    Object.entries(schema).map(([name, model]): [string, Table] => {
      const indexes = indexesOf(model, undeclaredIndexes[name])
      const expiryColumn = expires(name, options) ? columnOf(model, 'expiresAt') : undefined
      const actor = rowActor({ type: `auth.${model.modelName}`, indexes, expiryColumn })
      const columns = Object.keys(model.fields).map(field => columnOf(model, field))
      return [model.modelName, { actor, columns, indexes, referencedBy: referencesTo(name, model, schema) }]
    }),
  )
}

function columnOf(model: Model, field: string): string {
  return model.fields[field]?.fieldName || field
}

/** [BA8] Better Auth can be configured to keep expired rows, and a timer must not delete those. */
function expires(model: string, { session, verification }: BetterAuthOptions): boolean {
  if (model === 'session') return session?.preserveSessionInDatabase !== true
  return model === 'verification' && verification?.disableCleanup !== true
}

function indexesOf(model: Model, undeclared: readonly string[] | undefined): Index[] {
  const wanted: readonly { readonly fields: readonly string[]; readonly unique?: boolean | undefined }[] = [
    ...Object.entries(model.fields)
      .filter(([field, { unique, index, references }]) => field !== 'id' && (unique || index || references))
      .map(([field, { unique }]) => ({ fields: [field], unique })),
    ...(model.indexes ?? []),
    ...(undeclared === undefined ? [] : [{ fields: undeclared }]),
  ]
  const byName = new Map<string, Index>()
  for (const { fields, unique = false } of wanted) {
    const columns = fields.map(field => columnOf(model, field))
    // A constraint is recorded by its name, so a renamed column replaces it instead of leaving one behind.
    const name = fields.join('+')
    byName.set(name, { name, columns, isUnique: unique || byName.get(name)?.isUnique === true })
  }
  return [...byName.values()].sort(
    (a, b) => Number(b.isUnique) - Number(a.isUnique) || b.columns.length - a.columns.length,
  )
}

function referencesTo(name: string, target: Model, schema: Schema): Reference[] {
  return Object.values(schema).flatMap(model =>
    Object.entries(model.fields).flatMap(([field, { references }]) => {
      if (references === undefined) return []
      const referenced = schema[references.model]?.modelName ?? references.model
      if (references.model !== name && referenced !== target.modelName) return []
      return {
        model: model.modelName,
        column: columnOf(model, field),
        target: columnOf(target, references.field),
        // Better Auth's migrations have the same default.
        onDelete: references.onDelete ?? 'cascade',
      }
    }),
  )
}
