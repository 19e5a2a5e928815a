/** [AP82, SC5] The warnings about a changed initial state, each with its remedy. */

import type { Actor } from './definition.ts'
import type { Comparison, InitialStateRecord } from './initial-state.ts'
import { firstState } from './row.ts'
import { consumedFields, describeConsumed } from './steps.ts'

const maxReportedFields = 10

export function warningsFor(actor: Actor, comparison: Comparison): string[] {
  const { record, changes, added, incompatible } = comparison
  return [
    ...(incompatible.length > 0 ? [incompatibleWarning(actor, incompatible, record)] : []),
    ...(added.length > 0 ? [nestedFieldWarning(actor, added, record)] : []),
    ...(changes.length > 0 ? [warningFor(actor, changes, record)] : []),
  ]
}

/** [MG17] For the steps that are new to the cluster. */
export function stepWarnings(actor: Actor, stored: InitialStateRecord | null): string[] {
  return (stored === null ? [] : consumedFields(actor, stored.version))
    .filter(name => Object.hasOwn(firstState(actor).state, name))
    .map(name => `actor type ${actor.type}: ${describeConsumed(name)}.`)
}

/** A version that was rolled back has stored actors, which a new step for that version would skip. */
function highestVersion({ version, rollback }: InitialStateRecord): number {
  return Math.max(version, rollback?.version ?? 0)
}

function incompatibleWarning(
  { type, definition: { version = 1 } }: Actor,
  changes: readonly string[],
  record: InitialStateRecord,
): string {
  const step = Math.max(version, highestVersion(record) + 1)
  return (
    `the state of actor type ${type} changed in a way that does not apply to stored actors: ${changes.slice(0, maxReportedFields).join('; ')}. ` +
    `Set version: ${step}, and convert these fields with migrations: { ${step}: { from, to, run } }. ` +
    `If the stored values are still correct, set initialStateRevision: ${record.revision + 1}.`
  )
}

function nestedFieldWarning({ type }: Actor, paths: readonly string[], record: InitialStateRecord): string {
  return (
    `the initial state of actor type ${type} has new nested fields, which are undefined in stored actors: ${paths.slice(0, maxReportedFields).join(', ')}. ` +
    `Set version: ${highestVersion(record) + 1}, and add them with a step in migrations. If they are optional, set initialStateRevision: ${record.revision + 1}.`
  )
}

function warningFor({ type }: Actor, changes: readonly string[], { revision }: InitialStateRecord): string {
  return (
    `the initial state of actor type ${type} changed: ${changes.slice(0, maxReportedFields).join(', ')}. ` +
    'Actors whose state equalled the old initial state were not stored, and now have the new values. To keep their ' +
    'values, restore the old initial state, and set the new values in a method. To accept the change, set ' +
    `initialStateRevision: ${revision + 1} in the definition. alwaysStore: true protects later writes.`
  )
}
