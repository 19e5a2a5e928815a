/** `synod app constraints`, `enforce` and `drop-constraint` (library/src/data/transactions/SPEC.md, UQ2 to UQ5). */

import { SynodError } from '@synod/cluster/client/errors.ts'
import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import { uniqueIndexesOf } from '@synod/library/data/model/indexes/markers.ts'
import type { ConstraintControl, Enforcement } from '@synod/library/data/transactions/constraint-control.ts'
import { scanLimits } from '@synod/library/data/transactions/duplicate-scan.ts'
import { findCluster } from '../admin-client/find-cluster.ts'
import { usageError } from '../program/command.ts'
import { print, printable, printJson, printResult, table } from '../program/output.ts'
import type { QueryCommandOptions } from '../program/query-command.ts'
import { loadActorModule } from './actor-module.ts'
import { connectCommand } from './app-client.ts'

/** Of one step. The first page of a check waits for the index to be built. */
const deadlineMs = 60_000

async function withConstraints<Result>(
  options: QueryCommandOptions,
  actors: readonly Actor[],
  use: (constraints: ConstraintControl) => Promise<Result>,
): Promise<Result> {
  try {
    const app = await connectCommand(await findCluster(options, { isDataOnly: true }), { actors, deadlineMs })
    return await use(app.constraints).finally(app.close)
  } catch (error) {
    throw error instanceof SynodError ? new Failure(error.message) : error
  }
}

export async function listConstraints(options: QueryCommandOptions): Promise<void> {
  const constraints = await withConstraints(options, [], control => control.list())
  if (options.json) return printJson({ constraints })
  if (constraints.length === 0) return print('no unique constraints')
  print(
    table(constraints, [
      { title: 'type', value: one => printable(one.type) },
      { title: 'index', value: one => printable(one.index) },
      { title: 'state', value: one => one.state },
      { title: 'other writers', value: one => (one.rejectsOtherWriters ? 'rejected' : 'allowed') },
    ]),
  )
}

export async function enforceConstraints(
  type: string,
  index: string | undefined,
  options: QueryCommandOptions & { readonly module: string },
): Promise<void> {
  const { actor } = await loadActorModule(options.module, type)
  const declared = uniqueIndexesOf(actor)
  if (declared.length === 0) throw usageError(`${type} has no unique index`)
  if (index !== undefined && !declared.includes(index))
    throw usageError(`${type} has no unique index ${index}; ${suggestion(index, declared)}`)
  const constraints: Enforcement[] = []
  await withConstraints(options, [actor], async control => {
    for (const name of index === undefined ? declared : [index])
      constraints.push(await control.enforce(actor, name as never))
  })
  printResult(options, { constraints }, constraints.flatMap(enforcementLines).map(printable).join('\n'))
  if (constraints.some(({ state }) => state === 'pending'))
    throw new Failure('duplicates exist: change or delete those actors, and run the command again')
}

function enforcementLines({ type, index, state, duplicates }: Enforcement): string[] {
  if (state === 'enforced') return [`${type} ${index}: enforced`]
  return [
    `${type} ${index}: pending; the actors in each line have the same value`,
    ...duplicates.map(keys => `  ${keys.map(key => JSON.stringify(key)).join(', ')}`),
    ...(duplicates.length === scanLimits.values
      ? [`  the check stopped after ${duplicates.length} values`]
      : []),
  ]
}

export async function dropConstraint(
  type: string,
  index: string,
  options: QueryCommandOptions,
): Promise<void> {
  const dropped = await withConstraints(options, [], control => control.drop({ type }, index))
  if (options.json) printJson({ type, index, dropped })
  else print(printable(dropped ? `${type} ${index}: dropped` : `${type} has no constraint ${index}`))
}
