/** Derives actor types and their indexes from the schema of Better Auth. */
import { isDate } from '@synod/runtime/protocol'
import type { BetterAuthOptions } from 'better-auth'
import { getAuthTables } from 'better-auth/db'
import { converted, schemaOf } from './column-types.ts'
import { type Index, type Row, type RowActor, rowActor } from './rows.ts'

type Schema = ReturnType<typeof getAuthTables>
type Model = Schema[string]

/** A column of `model` that refers to the column `target` of `targetModel`. */
interface Reference {
  readonly model: string
  readonly column: string
  readonly targetModel: string
  readonly target: string
  readonly onDelete: string
  /** Set if the schema lacks the reference. The column then holds the ID of a row of any of these models, as a string. */
  readonly owners?: readonly string[]
}

export interface Table {
  /** The name of the model in Better Auth's own code, which `modelName` does not change. */
  readonly name: string
  readonly actor: RowActor
  /** Without `id`. */
  readonly columns: readonly string[]
  /** The most selective first. */
  readonly indexes: readonly Index[]
  readonly referencedBy: readonly Reference[]
  /** The columns that hold the ID of another row, with the actor of that row. */
  readonly parents: readonly { readonly column: string; readonly actor: RowActor }[]
  columnOf(field: string): string
  /** By column, the defaults that are functions or dates. The actor's state supplies the others. */
  readonly generatedDefaults: readonly (readonly [column: string, generate: () => unknown])[]
}

/** Better Auth and its plugins search by these fields, but their schemas declare no index for them. */
const undeclaredIndexes: Readonly<Record<string, readonly (readonly string[])[]>> = {
  user: [['createdAt'], ['role']],
  account: [['providerId', 'accountId']],
  verification: [['expiresAt']],
  rateLimit: [['lastRequest']],
  member: [
    ['organizationId', 'userId'],
    ['organizationId', 'role'],
    ['organizationId', 'createdAt'],
  ],
  invitation: [
    ['organizationId', 'email'],
    ['organizationId', 'status'],
  ],
  teamMember: [['teamId', 'userId']],
  organizationRole: [['organizationId', 'role']],
  apikey: [['expiresAt']],
  deviceCode: [['userId']],
}

/** These credentials would outlive their owners, because their schemas declare no reference. */
const undeclaredReferences = [
  { name: 'apikey', field: 'referenceId', ownerNames: ['user', 'organization'] },
  { name: 'deviceCode', field: 'userId', ownerNames: ['user'] },
] as const

export function hasSerialIds(options: BetterAuthOptions): boolean {
  return options.advanced?.database?.generateId === 'serial'
}

/** By the configured name of each model. */
export function tablesOf(options: BetterAuthOptions): ReadonlyMap<string, Table> {
  const schema = getAuthTables(options)
  const references = [
    ...Object.values(schema).flatMap(model => referencesOf(model, schema)),
    ...credentialsIn(schema),
  ]
  const tables = Object.entries(schema).map(([name, model]) => {
    const indexes = indexesOf(model, undeclaredIndexes[name])
    const expiryColumn = expires(name, options) ? columnOf(model, 'expiresAt') : undefined
    const fields = Object.entries(model.fields).filter(([field]) => field !== 'id')
    const layout = {
      // The nodes hide the types with this prefix from viewers.
      type: `auth.${model.modelName}`,
      model: name,
      columns: Object.fromEntries(fields.map(([field]) => [field, columnOf(model, field)])),
      schema: schemaOf(fields.map(([field, attributes]) => [columnOf(model, field), attributes])),
      indexes,
      expiryColumn,
      defaults: constantDefaults(model),
    }
    return { name, model, indexes, actor: rowActor(layout) }
  })
  return new Map(
    tables.map(({ model, ...table }): [string, Table] => [
      model.modelName,
      {
        ...table,
        columns: Object.keys(model.fields).map(field => columnOf(model, field)),
        referencedBy: references.filter(({ targetModel }) => targetModel === model.modelName),
        parents: references
          .filter(reference => reference.model === model.modelName && reference.target === 'id')
          .flatMap(({ column, targetModel }) =>
            tables
              .filter(other => other.model.modelName === targetModel)
              .map(({ actor }) => ({ column, actor })),
          ),
        columnOf: field => columnOf(model, field),
        generatedDefaults: generatedDefaults(model),
      },
    ]),
  )
}

/** A unique column has no default for existing rows, because all of them would get the same value. */
function constantDefaults(model: Model): Row {
  return Object.fromEntries(
    Object.entries(model.fields)
      .filter(([field, { unique }]) => field !== 'id' && !unique)
      .filter(([, { defaultValue = null }]) => defaultValue !== null && !isGenerated(defaultValue))
      .map(([field, attributes]) => [columnOf(model, field), storedDefault(attributes)]),
  )
}

function generatedDefaults(model: Model): Table['generatedDefaults'] {
  return Object.entries(model.fields)
    .filter(
      ([, { defaultValue, required, unique }]) => isGenerated(defaultValue) && required !== false && !unique,
    )
    .map(([field, attributes]) => [columnOf(model, field), () => storedDefault(attributes)])
}

/** `new Date()` differs at each start. In the actor's state, it would be a changed default every time. */
function isGenerated(defaultValue: unknown): boolean {
  return typeof defaultValue === 'function' || isDate(defaultValue)
}

function storedDefault(field: Model['fields'][string]): unknown {
  const value = (typeof field.defaultValue === 'function' ? field.defaultValue() : field.defaultValue) ?? null
  const isJson = typeof value === 'object' && value !== null && !isDate(value)
  return isJson ? JSON.stringify(value) : converted(field, value)
}

function columnOf(model: Model, field: string): string {
  return model.fields[field]?.fieldName || field
}

/** Better Auth can be configured to keep expired rows, and a timer must not delete those. */
function expires(model: string, { session, verification }: BetterAuthOptions): boolean {
  if (model === 'session') return session?.preserveSessionInDatabase !== true
  return model === 'verification' && verification?.disableCleanup !== true
}

function indexesOf(model: Model, undeclared: readonly (readonly string[])[] = []): Index[] {
  const wanted: readonly { readonly fields: readonly string[]; readonly unique?: boolean | undefined }[] = [
    ...Object.entries(model.fields)
      .filter(([field, { unique, index, references }]) => field !== 'id' && (unique || index || references))
      .map(([field, { unique }]) => ({ fields: [field], unique })),
    ...(model.indexes ?? []),
    ...undeclared.filter(fields => fields.every(field => field in model.fields)).map(fields => ({ fields })),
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

function referencesOf(model: Model, schema: Schema): Reference[] {
  return Object.entries(model.fields).flatMap(([field, { references }]) => {
    if (references === undefined) return []
    const target =
      schema[references.model] ??
      Object.values(schema).find(({ modelName }) => modelName === references.model)
    if (target === undefined) return []
    return {
      model: model.modelName,
      column: columnOf(model, field),
      targetModel: target.modelName,
      target: columnOf(target, references.field),
      // Better Auth's migrations have the same default.
      onDelete: references.onDelete ?? 'cascade',
    }
  })
}

function credentialsIn(schema: Schema): Reference[] {
  return undeclaredReferences.flatMap(({ name, field, ownerNames }) => {
    const model = schema[name]
    if (model?.fields[field] === undefined || model.fields[field].references !== undefined) return []
    const owners = ownerNames.flatMap(owner => schema[owner]?.modelName ?? [])
    const source = { model: model.modelName, column: columnOf(model, field) }
    return owners.map(targetModel => ({ ...source, targetModel, target: 'id', onDelete: 'cascade', owners }))
  })
}
