/** [SC5, SC10 to SC12] Decides whether a definition fits the stored actors of its type. `join`, `connect` and `check` all use it. */
import { SynodError } from '@synod/cluster/client/errors.ts'
import type { StoredConstraint } from '../indexes/constraints.ts'
import { pathOf } from '../indexes/field-values.ts'
import { declaredIndex, uniqueIndexesOf } from '../indexes/markers.ts'
import type { Actor } from './definition.ts'
import type { Shape, Shapes, VersionDefaults } from './earlier-defaults.ts'
import { knowsField } from './schema.ts'
import { type Declared, digestOf, isOpen, shapeIn, storedShapes, typeName } from './shapes.ts'
import {
  consumedFields,
  describeConsumed,
  fieldsOfSteps,
  type RecordedStep,
  recordedSteps,
  stepsOf,
  unknownVersion,
} from './steps.ts'

/** A definition would misread the stored actors of its type, or could not keep a constraint. No changes were applied. */
export class IncompatibleDefinition extends SynodError {
  static override readonly code: string = 'SYNOD_INCOMPATIBLE_DEFINITION'
  override readonly name = 'IncompatibleDefinition'
}

/** What the cluster has recorded about a type. */
export interface History {
  readonly versions: readonly VersionDefaults[]
  /** The recorded `initialStateRevision`. */
  readonly revision: number
  readonly constraints: readonly StoredConstraint[]
}

/** A reason for a refusal. The message includes the remedy. */
export interface Misfit {
  readonly kind: 'definition' | 'step'
  readonly message: string
}

export function misfitsOf(actor: Actor, declared: Declared, history: History, hasRows: boolean): Misfit[] {
  // Its library owns the schema, and the application cannot write a step for it.
  if (actor.hasExternalSchema) return []
  const isKnown = isRecorded(actor, declared, history.versions)
  const hasData = hasRows && history.versions.length > 0
  const messages = [
    ...declarationMisfits(actor, declared, isKnown ? history.constraints : []),
    ...(hasData && !isKnown ? fieldMisfits(actor, declared, history) : []),
  ]
  const steps = hasData ? stepMisfits(actor, declared, history.versions) : []
  return [
    ...messages.map((message): Misfit => ({ kind: 'definition', message })),
    ...steps.map((message): Misfit => ({ kind: 'step', message })),
  ]
}

/** Whether a definition with the same version and fields has started before. */
export function isRecorded(
  { definition: { version = 1, removed } }: Actor,
  { shapes, schemaFields }: Declared,
  versions: readonly VersionDefaults[],
): boolean {
  const entry = versions.find(one => one.version === version)
  if (entry === undefined) return false
  const omitted = [...entry.excluded, ...schemaFields]
  const fixed = Object.fromEntries(Object.entries(shapes).filter(([name]) => !omitted.includes(name)))
  return (
    entry.digests?.includes(digestOf(shapes, removed)) || entry.partialDigest === digestOf(fixed, removed)
  )
}

/** [SC12] These mistakes need no rows to do harm. */
function declarationMisfits(
  actor: Actor,
  declared: Declared,
  recorded: readonly StoredConstraint[],
): string[] {
  const hidden = (actor.definition.removed ?? []).filter(name => Object.hasOwn(declared.shapes, name))
  const constraints = uniqueIndexesOf(actor).flatMap(name => {
    const { fields = [] } = declaredIndex(actor, name)
    if (recorded.some(({ index, identity }) => index === name && identity.source === fields.join(', ')))
      return []
    return fields
      .filter(field => !declares(actor, declared, pathOf(field)))
      .map(
        field =>
          `the unique index ${name} names ${field}, which neither the state nor its schema declares, so it would admit duplicates. ` +
          'Correct the name. If the field is optional, add it to the state, with the value undefined',
      )
  })
  return [
    ...hidden.map(name => `${name} is both in the state and in removed. Delete it from one of them`),
    ...constraints,
  ]
}

function declares({ definition }: Actor, { shapes, initial }: Declared, path: readonly string[]): boolean {
  let shape: Shape | undefined = shapes
  for (const [depth, name] of path.entries()) {
    // Any field may lie below a nullable object, or in a map.
    if (typeof shape === 'string' || (depth > 0 && Object.keys(shape).length === 0)) return true
    shape = shapeIn(shape, name)
    if (shape === undefined)
      return knowsField(definition.schema?.state, initial.fields, path.slice(0, depth + 1))
  }
  return true
}

/** [SC5] A definition must have every recorded field, because the record does not show which ones the rows hold. */
function fieldMisfits(actor: Actor, declared: Declared, { versions, revision }: History): string[] {
  const stored = storedShapes(actor, versions)
  if (stored === undefined) return []
  const { version = 1, removed = [], initialStateRevision = 1 } = actor.definition
  const { shapes, varying } = declared
  const next = nextVersion(actor, versions)
  const step = (from: string, to: string, value: string): string =>
    `version: ${next}, migrations: { ${next}: { from: [${from && `'${from}'`}], to: ['${to}'], run: old => ({ ${to}: ${value} }) } }`
  const orAccept = `If that is intended, set initialStateRevision: ${revision + 1}`
  const isRevised = initialStateRevision > revision
  const added = Object.keys(shapes).filter(name => shapeIn(stored, name) === undefined)
  const { fields = {}, optional = [] } = versions.findLast(entry => entry.version <= version) ?? {}
  const hadDefault = (name: string): boolean =>
    Object.hasOwn(fields, name) && !optional.includes(name) && !isOpen(shapeIn(stored, name) ?? 'unknown')

  // [SC2] The field of a script that ran once must not stop the next deployment.
  const omissible = [...removed, ...(versions.at(-1)?.clientFields ?? [])]
  const gone = Object.keys(stored).filter(
    name => !omissible.includes(name) && !declares(actor, declared, [name]),
  )
  const messages = gone.map(name => {
    const hide = `${name} is stored, but no longer declared. To hide it, add removed: ['${name}']`
    if (hasOwnRows(stored[name])) return `${hide}. A ${stored[name]} cannot be renamed`
    // Users paste this step, so it must not copy a value into an unrelated field, or into one of another type.
    const target = (gone.length === 1 && added.length === 1 && added[0]) || 'newName'
    const isCopy = changesOf(stored[name], shapeIn(shapes, target) ?? 'unknown', name).length === 0
    return `${hide}. To rename it, add ${step(name, target, isCopy ? `old.${name}` : '…')}`
  })
  for (const [name, shape] of Object.entries(shapes)) {
    const before = shapeIn(stored, name)
    const convert = `Convert it with ${step(name, name, '…')}`
    for (const { text, isRetyped } of changesOf(before, shape, name)) {
      if (before === 'collection' || [before, shape].includes('counter'))
        messages.push(
          `${text}. Use a new name, move the value in a method, and then add removed: ['${name}']`,
        )
      else if (isRetyped) messages.push(`${text}. ${convert}`)
      else if (!isRevised) messages.push(`${text}. ${convert}. ${orAccept}`)
    }
    // [SC9] No default can be kept, because new rows will lack the field too.
    if (shape === 'undefined' && hadDefault(name) && !isRevised)
      messages.push(
        `${name} no longer has a default, so the stored actors that lack it would lose its value. ` +
          `Store it with ${step(name, name, `old.${name}`)}. ${orAccept}`,
      )
    if (varying.includes(name) && (before ?? 'undefined') === 'undefined' && !isRevised)
      messages.push(
        `${name} is new, and its default varies, so a stored actor would get another value on each read. ` +
          `Use a fixed default, or set it with ${step('', name, '…')}. ${orAccept}`,
      )
  }
  return messages
}

function hasOwnRows(shape: Shape | undefined): boolean {
  return shape === 'counter' || shape === 'collection'
}

interface Change {
  readonly text: string
  /** False if the change may be harmless, like another key of a map. */
  readonly isRetyped: boolean
}

function changesOf(before: Shape | undefined, after: Shape, path: string): Change[] {
  if (before === undefined || before === after || [before, after].includes('unknown')) return []
  if (typeof before === 'object' && typeof after === 'object') return nestedChanges(before, after, path)
  const isNullable = [before, after].some(isOpen) && ![before, after].some(hasOwnRows)
  // The record cannot tell which type the stored values have.
  if (isNullable && !isOpen(after))
    return [
      {
        text: `${path} had the default ${typeName(before)}, so stored actors may hold that, or a value of any type`,
        isRetyped: false,
      },
    ]
  if (isNullable || (before === 'array' && after === 'collection')) return []
  return [
    {
      text: `the type of ${path} has changed from ${typeName(before)} to ${typeName(after)}`,
      isRetyped: true,
    },
  ]
}

/** Only a top-level field gets its default when a row lacks it. An empty object is a map, which may have any field. */
function nestedChanges(before: Shapes, after: Shapes, path: string): Change[] {
  if (Object.keys(after).length === 0) return []
  return Object.keys({ ...before, ...after }).flatMap(name => {
    const [old = 'undefined', current] = [shapeIn(before, name), shapeIn(after, name)]
    if (current === undefined)
      return [{ text: `${path}.${name} is stored, but no longer declared`, isRetyped: false }]
    if (old === 'undefined' && current !== old)
      return [{ text: `${path}.${name} is new, and would be undefined in stored actors`, isRetyped: false }]
    return changesOf(old, current, `${path}.${name}`)
  })
}

/** [SC10] A step that the record already has is accepted. */
function stepMisfits(actor: Actor, { shapes }: Declared, versions: readonly VersionDefaults[]): string[] {
  const { version: own = 1 } = actor.definition
  const deployed = versions.map(({ version }) => version)
  const recordOf = ({ version }: RecordedStep): RecordedStep[] =>
    recordedSteps(versions, version - 1, version)
  const fresh = stepsOf(actor).filter(step => recordOf(step).length === 0)
  const messages: string[] = []
  for (const step of stepsOf(actor)) {
    const { version } = step
    const replacesMigrate =
      fresh.includes(step) && versions.some(({ migratesTo = 0 }) => migratesTo >= version)
    const beyond = (['from', 'to'] as const).flatMap(side =>
      step[side].filter(name => !recordOf(step).some(other => other[side].includes(name))),
    )
    if (beyond.length > 0 && version <= Math.max(...deployed) && !replacesMigrate)
      messages.push(
        `the step for version ${version} now names ${[...new Set(beyond)].join(', ')}, but version ${Math.max(...deployed)} is already ` +
          `deployed, and its actors would skip that step. Undo the edit, and make the change in a step for version ${nextVersion(actor, versions)}`,
      )
  }
  const isCounter = (name: string): boolean =>
    [shapes, ...versions.map(entry => entry.shapes)].some(all => shapeIn(all, name) === 'counter')
  for (const name of new Set(fieldsOfSteps(fresh).filter(isCounter)))
    messages.push(
      `a step names the counter ${name}, which is stored apart from the state. Move its value in a method. To hide it, add removed: ['${name}']`,
    )
  const consumed = consumedFields(actor, (fresh[0]?.version ?? own + 1) - 1)
  messages.push(...consumed.filter(name => Object.hasOwn(shapes, name)).map(describeConsumed))
  const readable = deployed.filter(version => version <= own)
  const missing = readable.length === 0 ? undefined : unknownVersion(actor, versions, Math.max(...readable))
  if (missing !== undefined)
    messages.push(
      `version ${missing} has no step. If you have deleted that step, restore it, and run synod app migrate. ` +
        `If that version changes no field, add migrations: { ${missing}: { from: [], to: [] } }`,
    )
  return messages
}

/** A version that was rolled back may have stored actors, which a new step for that version would skip. */
export function nextVersion(actor: Actor, versions: readonly VersionDefaults[]): number {
  const { version = 1 } = actor.definition
  const used = [...versions, ...stepsOf(actor)].map(one => one.version)
  return Math.max(version, Math.max(...used) + 1)
}
