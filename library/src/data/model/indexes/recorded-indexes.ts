/** [UQ9] Converts a unique list of fields to its entry in the record, and such entries to a definition that checks them. */
import { constraintId, hash32 } from '@synod/actors'
import type { Actor } from '../actors/definition.ts'
import { EarlierDefaults } from '../actors/earlier-defaults.ts'
import { countersOf } from '../actors/stored-actor.ts'
import type { Caller } from '../environment.ts'
import { tag } from '../values/tags.ts'
import type { RecordedFields, StoredConstraint } from './constraints.ts'
import type { Obligations } from './entry-changes.ts'
import { fieldIndexOf } from './field-index.ts'
import { pathOf, varyingDefault } from './field-values.ts'
import { checkLabels } from './labels.ts'
import { declaredIndex, each, unique, uniqueIndexesOf } from './markers.ts'

/** Keeps the name of a recorded index apart from that of an own one, which may have other fields. */
const recordedSuffix = ' (recorded)'

/** The name of the constraint that an index of this definition checks. */
export function constraintName(actor: Actor, index: string): string {
  return actor.recorded === undefined ? index : index.slice(0, -recordedSuffix.length)
}

/** Undefined if the index cannot be recorded, because it runs the application's code. */
export function recordedFields(actor: Actor, name: string): RecordedFields | undefined {
  const index = fieldIndexOf(actor, name)
  if (index === undefined || index.isComputed) return undefined
  // Any value can stand for a varying default. A row that gets it has another label, and so is not trusted.
  const defaults = tag(index.defaults.map(value => (value === varyingDefault ? 0 : value)))
  return { fields: index.fields, isMultiEntry: declaredIndex(actor, name).isMultiEntry, defaults }
}

export function acknowledgementOf(label: number | undefined): number {
  return hash32(`has read ${label}`) || 1
}

/** Whether the definition has the entry's unique list of fields under the same name, with defaults that suit it. */
export function hasLabel(actor: Actor, { index, label }: StoredConstraint): boolean {
  return uniqueIndexesOf(actor).includes(index) && Object.values(checkLabels(actor, index)).includes(label)
}

/** The unique index of this definition that has the same fields, whatever its name. */
export function equivalentIndex(actor: Actor, recorded: RecordedFields): string | undefined {
  return uniqueIndexesOf(actor).find(name => hasFieldsOf(actor, name, recorded))
}

export function hasFieldsOf(actor: Actor, name: string, recorded: RecordedFields): boolean {
  const { fields, isMultiEntry } = declaredIndex(actor, name)
  return isMultiEntry === recorded.isMultiEntry && JSON.stringify(fields) === JSON.stringify(recorded.fields)
}

/** `entries` are recorded lists of fields of the actor's type, which the actor does not declare in the same way. */
export function obligationsOf(
  actor: Actor,
  entries: readonly StoredConstraint[],
  confirm: (caller: Caller) => Promise<void>,
): Obligations {
  const labels: number[] = []
  const indexes = new Map<string, unknown>()
  for (const { type, index, label, recorded } of entries) {
    if (recorded === undefined) continue
    labels.push(constraintId(type, index), acknowledgementOf(label))
    if (equivalentIndex(actor, recorded) !== undefined) continue
    // No index can read a counter, and the writer's rows then lack the field.
    if (recorded.fields.some(field => countersOf(actor).includes(pathOf(field)[0]))) continue
    const fields = recorded.fields as never
    indexes.set(index + recordedSuffix, unique((recorded.isMultiEntry ? each(fields) : fields) as never))
  }
  if (indexes.size === 0) return { labels, actor: undefined }
  const definition = { ...actor.definition, index: Object.fromEntries(indexes) } as Actor['definition']
  // [FI7] The lookups need the record of versions to tell whether they may trust the rows of newer code.
  const { earlierDefaults = new EarlierDefaults(false) } = actor
  return { labels, actor: { ...actor, definition, earlierDefaults, recorded: { base: actor, confirm } } }
}
