/** [SC9] A row that lacks a field keeps the default with which that field was added. */
import type { Json } from '@synod/runtime/protocol'
import type { Actor } from './definition.ts'
import { type Fields, type VersionDefaults, without } from './earlier-defaults.ts'
import { initialStateOf, typeOf } from './initial-state.ts'
import { fieldsOfSteps, stepsBetween } from './steps.ts'

/** The recorded defaults of these declared fields, and of the removed ones, which a later step may read. */
export function keptDefaults(actor: Actor, versions: readonly VersionDefaults[], declared: Fields): Fields {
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

/** Gives the copy of a definition the record of its type. */
export function loadVersions(actor: Actor, versions: readonly VersionDefaults[]): void {
  const kept = keptDefaults(actor, versions, initialStateOf(actor).fields)
  actor.earlierDefaults?.load(versions, without(kept, actor.definition.removed ?? []))
}
