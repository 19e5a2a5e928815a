/** [SC9, SC13] How the record of a type changes what a definition reads: the defaults that its rows keep, and the hidden fields. */
import type { Json } from '@synod/runtime/protocol'
import { pathOf } from '../indexes/field-values.ts'
import { declaredIndex } from '../indexes/markers.ts'
import type { Actor } from './definition.ts'
import { type Fields, type VersionDefaults, without } from './earlier-defaults.ts'
import { initialStateOf, typeOf } from './initial-state.ts'
import { knowsField } from './schema.ts'
import { storedShapes } from './shapes.ts'
import { fieldsOfSteps, stepsBetween } from './steps.ts'

/** The recorded defaults of these declared fields, and of the removed ones, which a later step may read. */
export function recordedDefaults(
  actor: Actor,
  versions: readonly VersionDefaults[],
  declared: Fields,
): Fields {
  let recorded: Fields = {}
  for (const { version, fields, excluded } of versions) {
    // A default from the other side of a step has another meaning.
    const converted = fieldsOfSteps(stepsBetween(actor, versions, version))
    const varying = excluded.filter(name => !converted.includes(name))
    recorded = { ...without(recorded, varying), ...without(fields, converted) }
  }
  // A type without rows may change the type of a field, and that release may be rolled back.
  const applies = ([name, value]: [string, Json]): boolean =>
    Object.hasOwn(declared, name)
      ? value === null || declared[name] === null || typeOf(value) === typeOf(declared[name])
      : actor.definition.removed?.includes(name) === true
  return Object.fromEntries(Object.entries(recorded).filter(applies))
}

/** The recorded fields that this definition does not name. Deleting the field that was added last looks like a rollback, and so starts. */
function foreignFields(actor: Actor, versions: readonly VersionDefaults[], initial: Fields): string[] {
  const { state, schema, index = {} } = actor.definition
  const named = [
    ...Object.keys(state()),
    ...Object.keys(index).flatMap(
      name => declaredIndex(actor, name).fields?.map(one => pathOf(one)[0]) ?? [],
    ),
    ...versions.flatMap(({ visible = [] }) => visible),
    ...(versions.at(-1)?.clientFields ?? []),
  ]
  return Object.keys(storedShapes(actor, versions) ?? {}).filter(
    name => !named.includes(name) && !knowsField(schema?.state, initial, [name]),
  )
}

/** Gives the copy of a definition the record of its type. */
export function loadVersions(actor: Actor, versions: readonly VersionDefaults[]): void {
  const { fields } = initialStateOf(actor)
  // Its library selects the columns.
  const foreign = actor.hasExternalSchema ? [] : foreignFields(actor, versions, fields)
  const hidden = [...new Set([...(actor.definition.removed ?? []), ...foreign])]
  actor.earlierDefaults?.load(versions, without(recordedDefaults(actor, versions, fields), hidden), hidden)
}
