/** [SC10, SC12] The mistakes in a definition that no single row shows. Each message includes the remedy. */
import type { StoredConstraint } from '../indexes/constraints.ts'
import { pathOf } from '../indexes/field-values.ts'
import { declaredIndex, uniqueIndexesOf } from '../indexes/markers.ts'
import type { Actor } from './definition.ts'
import type { Shape, VersionDefaults } from './earlier-defaults.ts'
import { indexedFields } from './field-history.ts'
import { knowsField } from './schema.ts'
import { type Declared, shapeIn } from './shapes.ts'
import { consumedFields, fieldsOfSteps, type RecordedStep, recordedSteps, stepsOf } from './steps.ts'

export function removedButDeclared({ definition: { removed = [] } }: Actor, { shapes }: Declared): string[] {
  return removed
    .filter(name => Object.hasOwn(shapes, name))
    .map(name => `${name} is both in the state and in removed. Delete it from one of them`)
}

export interface UndeclaredField {
  readonly message: string
  /** It belongs to a constraint that the cluster has not recorded, which would be enforced at once. */
  readonly admitsDuplicates: boolean
}

/** [SC12] The fields of indexes that neither the state nor its schema declares. */
export function undeclaredFields(
  actor: Actor,
  declared: Declared,
  recorded: readonly StoredConstraint[],
): UndeclaredField[] {
  // Its library owns the schema, and the initial state has only the columns with a default.
  if (actor.hasExternalSchema) return []
  return indexedFields(actor)
    .filter(({ field }) => !declares(actor, declared, pathOf(field)))
    .map(({ index, field }) => {
      const isUnique = uniqueIndexesOf(actor).includes(index)
      const isRecorded = (one: StoredConstraint): boolean =>
        one.index === index && one.identity.source === declaredIndex(actor, index).fields?.join(', ')
      return {
        admitsDuplicates: isUnique && !recorded.some(isRecorded),
        message:
          `the ${isUnique ? 'unique ' : ''}index ${index} names ${field}, which neither the state nor its schema declares, so it ` +
          `${isUnique ? 'would admit duplicates' : 'may find nothing'}. Correct the name. If the field is optional, add it to the state, with the value undefined`,
      }
    })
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

function recordOf({ version }: RecordedStep, versions: readonly VersionDefaults[]): RecordedStep[] {
  return recordedSteps(versions, version - 1, version)
}

/** [SC10] The steps that would lose values. A step that the record already has is accepted. */
export function lossySteps(
  actor: Actor,
  { shapes }: Declared,
  versions: readonly VersionDefaults[],
): string[] {
  const fresh = stepsOf(actor).filter(step => recordOf(step, versions).length === 0)
  if (fresh[0] === undefined || versions.length === 0) return []
  const isCounter = (name: string): boolean =>
    [shapes, ...versions.map(entry => entry.shapes)].some(all => shapeIn(all, name) === 'counter')
  const counters = [...new Set(fieldsOfSteps(fresh).filter(isCounter))]
  const consumed = consumedFields(actor, fresh[0].version - 1).filter(name => Object.hasOwn(shapes, name))
  return [
    ...counters.map(
      name =>
        `a step names the counter ${name}, which is stored apart from the state. Move its value in a method. To hide it, add removed: ['${name}']`,
    ),
    ...consumed.map(
      name =>
        `a step has ${name} only in from, which resets it to its default: to keep it, add it to to, and return it. ` +
        'To reset it, return its default, or remove it in a step without run',
    ),
  ]
}

/** [SC10] By version: the fields that a step names, although a release with that version or a later one has run without them. */
export function extendedSteps(
  actor: Actor,
  versions: readonly VersionDefaults[],
  samples: readonly RecordedStep[],
): Map<number, string[]> {
  const extended = new Map<number, string[]>()
  for (const step of stepsOf(actor)) {
    // The record of a version also has the steps that were replaced before they had converted a row.
    const sample = samples.find(({ version }) => version === step.version)
    const recorded = sample === undefined ? recordOf(step, versions) : [sample]
    const replacesMigrate =
      recorded.length === 0 && versions.some(({ migratesTo = 0 }) => migratesTo >= step.version)
    const further = (['from', 'to'] as const).flatMap(side =>
      step[side].filter(name => !recorded.some(other => [...other[side], ...other.to].includes(name))),
    )
    if (
      further.length > 0 &&
      !replacesMigrate &&
      [...versions, ...recorded].some(({ version }) => version >= step.version)
    )
      extended.set(step.version, [...new Set(further)])
  }
  return extended
}
