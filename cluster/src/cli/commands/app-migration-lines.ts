/** The text output of `synod app check` and `synod app migrate`. */
import type { DataCheck } from '../../app/migration/check.ts'
import type { MigratedType, Migration } from '../../app/migration/migrate.ts'
import type { DataProblem, DataProblemKind } from '../../app/migration/problems.ts'
import type { Actor } from '../../app/model/actors/definition.ts'

export const problemTitles: Readonly<Record<DataProblemKind, string>> = {
  definition: 'problems of the definition',
  migration: 'actors that cannot be migrated',
  newer: 'actors of a newer version',
  index: 'actors for which an index fails',
  state: 'states that violate the schema',
  entry: 'entries that violate the schema',
  duplicate: 'duplicate values',
  run: 'incompatible runs',
  write: 'actors whose write was rejected',
  oldWriter: 'actors that older code wrote meanwhile',
  constraint: 'constraints that stay pending',
}

export function checkLines({ checked, unchecked, problems }: DataCheck): string[] {
  return [
    ...checked.map(
      ({ type, count, outdated }) =>
        `${type}: ${count} checked${outdated > 0 ? `, ${outdated} to migrate` : ''}`,
    ),
    ...unchecked.map(
      ({ type, count }) => `${type}: ${count} not checked, because this check has no definition of the type`,
    ),
    ...(problems.length === 0 ? ['no problems found'] : problems.flatMap(problemLines)),
  ]
}

export function migrationLines(
  { types, problems }: Migration,
  actors: readonly Actor[],
  end: Date,
): string[] {
  const hasMigrate = (type: string): boolean =>
    actors.some(actor => actor.type === type && actor.definition.migrate !== undefined)
  return [
    ...types.flatMap(one => [
      `${one.type}: ${one.count} stored, ${one.rewritten} rewritten`,
      ...one.enforced.map(index => `  the unique index ${index} is enforced`),
      ...(hasMigrate(one.type) ? branchLines(one, end) : []),
    ]),
    ...problems.flatMap(problemLines),
  ]
}

/** [MG10] Neither clients nor backups can be inspected, so the advice names them as conditions. */
function branchLines({ version, oldestVersion }: MigratedType, end: Date): string[] {
  const keep = `  keep the branches of migrate for ${versions(oldestVersion, version)}, which stored actors or members may still have`
  const remove = [
    `  you can delete the branches of migrate for ${versions(1, oldestVersion)}, if`,
    '    - no client with such a version still runs (if one does, stop it and migrate again), and',
    `    - you will not restore a backup or import an export from before ${end.toISOString()}`,
  ]
  return [...(oldestVersion < version ? [keep] : []), ...(oldestVersion > 1 ? remove : [])]
}

/** `end` is excluded. */
function versions(first: number, end: number): string {
  return end - first === 1 ? `version ${first}` : `versions ${first} to ${end - 1}`
}

function problemLines({ kind, type, name, count, examples }: DataProblem): string[] {
  return [
    `${type}${name === undefined ? '' : ` ${name}`}: ${problemTitles[kind]} (${kind}): ${count}`,
    ...examples.map(({ keys, message }) => {
      const subject = keys.map(key => JSON.stringify(key)).join(', ')
      return `  ${subject}${subject && ': '}${message}`
    }),
    ...(count > examples.length ? [`  and ${count - examples.length} more`] : []),
  ]
}
