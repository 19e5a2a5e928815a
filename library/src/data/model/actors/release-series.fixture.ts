/** Releases of one actor type, with the true meaning of their fields, and the edits that lead from one release to the next. */
import { z } from 'zod'
import { type Actor, actor } from './definition.ts'

/** `id` survives a rename. A release stores the fact `n` of a field as `encode(field, n)`. */
export interface Field {
  readonly id: string
  readonly name: string
  readonly kind: 'number' | 'string'
  readonly form: 'scalar' | 'array' | 'nested'
  readonly presence: 'required' | 'nullable' | 'optional'
  readonly keys: readonly string[]
  readonly unit: number
}

export interface Step {
  readonly version: number
  readonly from: string
  readonly to: string
  readonly text: string
  convert(leaf: unknown): unknown
}

export interface Release {
  readonly fields: readonly Field[]
  readonly steps: readonly Step[]
  /** It also has the steps that the release has deleted. */
  readonly lineage: readonly Step[]
  readonly removed: readonly string[]
  readonly hasSchema: boolean
  readonly version: number
}

export type Fact = number | null | undefined

export function field(id: string, more: Partial<Field> = {}): Field {
  return { id, name: id, kind: 'number', form: 'scalar', presence: 'required', keys: ['x'], unit: 1, ...more }
}

export function encode({ kind, unit, form, keys }: Field, n: Fact): unknown {
  if (n === null || n === undefined) return n
  const leaf = kind === 'number' ? n * unit : String(n * unit)
  return form === 'scalar'
    ? leaf
    : form === 'array'
      ? [leaf]
      : Object.fromEntries(keys.map(key => [key, leaf]))
}

export function emptyFact({ presence }: Field): Fact {
  return presence === 'nullable' ? null : undefined
}

function defaultOf(one: Field): unknown {
  if (one.presence !== 'required') return emptyFact(one)
  return one.form === 'array' ? [] : encode(one, 0)
}

export function leaves({ form, keys }: Field, value: unknown): unknown[] {
  return form === 'scalar'
    ? [value]
    : form === 'array'
      ? (value as unknown[])
      : keys.map(key => Object(value)[key])
}

export function mapLeaves(value: unknown, change: Step['convert']): unknown {
  if (value === null || value === undefined) return value
  if (Array.isArray(value)) return value.map(change)
  if (typeof value !== 'object') return change(value)
  return Object.fromEntries(Object.entries(value).map(([key, leaf]) => [key, change(leaf)]))
}

function schemaOf({ kind, form, keys, presence }: Field): z.ZodType {
  const leaf = kind === 'number' ? z.number() : z.string()
  const value =
    form === 'scalar'
      ? leaf
      : form === 'array'
        ? z.array(leaf)
        : z.object(Object.fromEntries(keys.map(key => [key, leaf])))
  return presence === 'required' ? value : presence === 'nullable' ? value.nullable() : value.optional()
}

/** All that the product sees of a release. */
export function define({ fields, steps, removed, hasSchema, version }: Release): Actor {
  const migrations = steps.map(({ version, from, to, text, convert }) => {
    const run = (old: Record<string, unknown>) => ({ [to]: mapLeaves(old[from], convert) })
    return [version, { from: [from], to: [to], run: Object.assign(run, { toString: () => text }) }]
  })
  return actor({
    type: 'things',
    version,
    removed,
    state: () => Object.fromEntries(fields.map(one => [one.name, defaultOf(one)])),
    migrations: Object.fromEntries(migrations),
    on: { set: (state: object, values: object) => void Object.assign(state, values) },
    ...(hasSchema && {
      schema: { state: z.object(Object.fromEntries(fields.map(one => [one.name, schemaOf(one)]))) },
    }),
  } as never)
}

export const otherKind = ({ kind }: Field): Field['kind'] => (kind === 'number' ? 'string' : 'number')

function replace(release: Release, old: Field, changes: Partial<Field>, steps = release.steps): Release {
  const lineage = [
    ...release.lineage.filter(one => !steps.some(({ version }) => version === one.version)),
    ...steps,
  ]
  const fields = release.fields.map(one => (one === old ? { ...old, ...changes } : one))
  return { ...release, fields, steps, lineage }
}

function withStep(
  release: Release,
  old: Field,
  changes: Partial<Field>,
  text: string,
  convert: Step['convert'],
): Release {
  const version = release.version + 1
  const step = { version, from: old.name, to: changes.name ?? old.name, text, convert }
  return { ...replace(release, old, changes, [...release.steps, step]), version }
}

const scale = (factor: number) => (leaf: unknown) =>
  typeof leaf === 'number' ? leaf * factor : String(Number(leaf) * factor)
const others = ({ fields }: Release, old: Field) => fields.filter(one => one !== old)

/** It takes a release, one of its fields and an unused name, and returns false if it does not apply. */
type Edit = (release: Release, old: Field, name: string) => Release | false

const add =
  (more?: Partial<Field>): Edit =>
  (release, _, id) => ({ ...release, fields: [...release.fields, field(id, more)] })

export const edits = {
  add: add(),
  addNullable: add({ presence: 'nullable' }),
  addOptional: add({ presence: 'optional' }),
  addArray: add({ form: 'array' }),
  addNested: add({ form: 'nested' }),
  omit: (r, old) => r.fields.length > 1 && { ...r, fields: others(r, old) },
  remove: (r, old) =>
    r.fields.length > 1 && { ...r, fields: others(r, old), removed: [...r.removed, old.name] },
  swap: (r, old, id) => ({ ...r, fields: [...others(r, old), field(id)] }),
  swapRemoved: (r, old, id) => ({
    ...r,
    fields: [...others(r, old), field(id)],
    removed: [...r.removed, old.name],
  }),
  rename: (r, old, name) => replace(r, old, { name }),
  renameStep: (r, old, name) => withStep(r, old, { name }, 'copy', leaf => leaf),
  retype: (r, old) => replace(r, old, { kind: otherKind(old) }),
  retypeStep: (r, old) =>
    withStep(r, old, { kind: otherKind(old) }, otherKind(old), old.kind === 'number' ? String : Number),
  nullable: (r, old) => old.presence === 'required' && replace(r, old, { presence: 'nullable' }),
  notNull: (r, old) => old.presence !== 'required' && replace(r, old, { presence: 'required' }),
  nestAdd: (r, old, key) => old.form === 'nested' && replace(r, old, { keys: [...old.keys, key] }),
  nestDrop: (r, old) =>
    old.form === 'nested' && old.keys.length > 1 && replace(r, old, { keys: old.keys.slice(1) }),
  unitStep: (r, old) => withStep(r, old, { unit: old.unit * 10 }, 'x10', scale(10)),
  editStep(r, old) {
    const last = r.steps.at(-1)
    if (last?.text !== 'x10' || last.to !== old.name) return false
    return replace(
      r,
      old,
      { unit: old.unit * 10 },
      r.steps.with(-1, { ...last, text: 'x100', convert: scale(100) }),
    )
  },
  deleteStep: r => r.steps.length > 0 && { ...r, steps: r.steps.slice(1) },
  // The version goes with the step.
  deleteVersion: r =>
    r.steps.at(-1)?.text === 'copy' && { ...r, steps: r.steps.slice(0, -1), version: r.version - 1 },
  // The step and the state disagree on the new name.
  misspeltStep(r, old, name) {
    const stepped = withStep(r, old, { name: `${name}x` }, 'copy', leaf => leaf)
    return { ...stepped, fields: stepped.fields.map(one => (one.id === old.id ? { ...one, name } : one)) }
  },
} satisfies Record<string, Edit>
