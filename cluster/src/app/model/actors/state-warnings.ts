/** [AP82] The warning about a changed initial state, with its remedy. */
import type { Actor } from './definition.ts'
import type { Comparison } from './initial-state.ts'

const maxReportedFields = 10

export function warningsFor({ type }: Actor, { record, changes }: Comparison): string[] {
  if (changes.length === 0) return []
  return [
    `the initial state of actor type ${type} changed: ${changes.slice(0, maxReportedFields).join(', ')}. ` +
      'Actors whose state equalled the old initial state were not stored, and now have the new values. To keep their ' +
      'values, restore the old initial state, and set the new values in a method. To accept the change, set ' +
      `initialStateRevision: ${record.revision + 1} in the definition. alwaysStore: true protects later writes.`,
  ]
}
