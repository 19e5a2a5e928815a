/** The text output of `synod app check` and `synod app migrate`. */
import type { DataCheck } from '@synod/library/data/migration/check.ts'
import type { DeploymentEffects } from '@synod/library/data/migration/deployment.ts'
import type { MigratedType, Migration } from '@synod/library/data/migration/migrate.ts'
import type { DataProblem, DataProblemKind } from '@synod/library/data/migration/problems.ts'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import { stepsOf } from '@synod/library/data/model/actors/steps.ts'

export const problemTitles: Readonly<Record<DataProblemKind, string>> = {
  definition: 'problems of the definition',
  migration: 'actors that cannot be migrated',
  newer: 'actors of a newer version',
  index: 'actors for which an index fails',
  state: 'states that violate the schema',
  fieldType: 'actors with a value that does not have its declared type',
  renamed: 'actors with a field that may have been renamed',
  undeclared: 'fields that are not declared',
  step: 'problems of the steps',
  entry: 'entries that violate the schema',
  duplicate: 'duplicate values',
  run: 'incompatible runs',
  write: 'actors whose write was rejected',
  oldWriter: 'actors that older code wrote meanwhile',
  constraint: 'constraints that stay pending',
}

export function checkLines({
  checked,
  unchecked,
  problems,
  notes = [],
  deployment = [],
}: DataCheck): string[] {
  return [
    ...checked.map(
      ({ type, count, outdated }) =>
        `${type}: ${count} checked${outdated > 0 ? `, ${outdated} to migrate` : ''}`,
    ),
    ...unchecked.map(
      ({ type, count }) => `${type}: ${count} not checked, because this check has no definition of the type`,
    ),
    ...deploymentLines(deployment),
    ...notes.flatMap(note => problemLines(note).map((line, at) => (at === 0 ? `note: ${line}` : line))),
    ...(problems.length === 0 ? ['no problems found'] : problems.flatMap(problemLines)),
  ]
}

const indexChanges = {
  built: 'will be built',
  rebuilt: 'will be rebuilt',
  unknown: 'may be rebuilt; a member is down',
} as const

function deploymentLines(types: readonly DeploymentEffects[]): string[] {
  if (types.length === 0) return []
  const indexes = types.flatMap(({ type, indexes }) =>
    indexes.map(({ name, change }) => `${type}: the index ${name} ${indexChanges[change]}`),
  )
  const obstacles = types.flatMap(({ type, rollbackObstacles }) =>
    rollbackObstacles.map(obstacle => `${type}: the deployment cannot be rolled back: ${obstacle}`),
  )
  return [
    ...(indexes.length > 0 ? indexes : ['no index needs a build']),
    ...(obstacles.length > 0 ? obstacles : ['the deployment can be rolled back']),
  ]
}

export function migrationLines(
  { types, problems }: Migration,
  actors: readonly Actor[],
  end: Date,
): string[] {
  const definitions = new Map(actors.map(actor => [actor.type, actor]))
  return [
    ...types.flatMap(one => [
      `${one.type}: ${one.count} stored, ${one.rewritten} rewritten`,
      ...one.enforced.map(index => `  the unique index ${index} is enforced`),
      ...cleanupLines(one, definitions.get(one.type) as Actor, end),
    ]),
    ...problems.flatMap(problemLines),
  ]
}

/** [MG10] Neither clients nor backups can be inspected, so the advice names them as conditions. */
function cleanupLines({ version, oldestVersion }: MigratedType, actor: Actor, end: Date): string[] {
  const steps = stepsOf(actor).map(step => step.version)
  const needed = steps.filter(step => step > oldestVersion)
  const finished = steps.filter(step => step <= oldestVersion)
  const names = (own: readonly number[]): string => own.map(step => `migrations[${step}]`).join(', ')
  const keep = `  keep ${names(needed)}, which stored actors or members may still need`
  const remove = [
    `  you can delete ${names(finished)} (but set version: ${version}), if`,
    '    - no client with an earlier version still runs (if one does, stop it and migrate again), and',
    `    - you will not restore a backup or import an export from before ${end.toISOString()}`,
  ]
  return [...(needed.length > 0 ? [keep] : []), ...(finished.length > 0 ? remove : [])]
}

/** Examples with one key and the same message share a line. */
function problemLines({ kind, type, name, count, examples }: DataProblem): string[] {
  const groups = Map.groupBy(examples, (example, at) => (example.keys.length === 1 ? example.message : at))
  return [
    `${type}${name === undefined ? '' : ` ${name}`}: ${problemTitles[kind]} (${kind}): ${count}`,
    ...Array.from(groups.values(), group => {
      const subject = group.flatMap(({ keys }) => keys.map(key => JSON.stringify(key))).join(', ')
      return `  ${subject}${subject && ': '}${group[0]?.message}`
    }),
    ...(count > examples.length ? [`  and ${count - examples.length} more`] : []),
  ]
}
