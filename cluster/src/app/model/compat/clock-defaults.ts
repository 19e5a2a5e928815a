/**
 * [SC8] Release 0.6.0 found the defaults that change slowly, such as the current day, by evaluating `state` with a shifted clock.
 * Two evaluations at one start cannot show that, so its findings stay in the record.
 */
import type { Fields, VersionDefaults } from '../actors/earlier-defaults.ts'
import { isDate } from '../values/value.ts'

/** `varying` has the fields that this start has seen to vary. */
export function clockFieldsOf(
  versions: readonly VersionDefaults[],
  fields: Fields,
  varying: readonly string[],
): string[] {
  const last = versions.at(-1)
  const candidates = last?.clockFields ?? last?.excluded.filter(name => !varying.includes(name)) ?? []
  return candidates.filter(name => Object.hasOwn(fields, name) && !isBlank(fields[name]))
}

/** Whether a value is too plain to come from a clock or a random generator. */
export function isBlank(value: unknown): boolean {
  if (isDate(value)) return value.getTime() === 0
  if (typeof value === 'object' && value !== null) return Object.values(value).every(isBlank)
  return !value || value === true
}
