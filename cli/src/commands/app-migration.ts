/** `synod app check` and `synod app migrate` (library/src/data/migration/SPEC.md). The library is loaded only when they run. */

import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { counted } from '@synod/cluster/text/format.ts'
import type { DataProblem } from '@synod/library/data/migration/problems.ts'
import type { DataProgress, DataScanOptions } from '@synod/library/data/migration/scanner.ts'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import { type Command, InvalidArgumentError } from 'commander'
import { findCluster, type WhereOptions } from '../admin-client/find-cluster.ts'
import { within } from '../program/arguments.ts'
import { usageError } from '../program/command.ts'
import { endProgress, printable, printError, printResult, progress } from '../program/output.ts'
import type { CommandClient } from './app-client.ts'
import { checkLines, migrationLines, problemTitles } from './app-migration-lines.ts'

interface Options extends WhereOptions {
  readonly module: string
  readonly timeout: number
  readonly json?: true
  readonly ignore?: readonly string[]
  readonly force?: true
  readonly rate?: number
}

/** `add` creates a subcommand with the connection options and `--json`. */
export function addMigrationCommands(add: (usage: string, summary: string) => Command): void {
  const withModule = (usage: string, summary: string): Command =>
    add(usage, summary)
      .requiredOption('--module <file>', 'a module that exports the actor and run types')
      .option('--timeout <seconds>', 'stop if a request keeps failing for this long', within(0, 604_800), 60)
  withModule(
    'check [types...]',
    'read all data with new code, and change nothing; exit code 4 means problems',
  )
    .option('--ignore <kinds>', 'kinds of problems that do not affect the exit code (comma-separated)', kinds)
    .action(check)
  withModule(
    'migrate [types...]',
    'rewrite old actors, which rules out a rollback, and enforce unique constraints',
  )
    .option('--rate <n>', 'rewrite at most this many actors per second', within(1))
    .option('--force', 'proceed although a member has other code, or does not respond')
    .action(migrate)
}

function kinds(text: string, earlier: readonly string[] = []): string[] {
  const names = text.split(',')
  if (names.every(name => Object.hasOwn(problemTitles, name))) return [...earlier, ...names]
  throw new InvalidArgumentError(`The kinds are ${Object.keys(problemTitles).join(', ')}.`)
}

async function check(types: readonly string[], options: Options): Promise<void> {
  const { loadDefinitions } = await import('./actor-module.ts')
  const { actors, sagas: runs } = await loadDefinitions(options.module, types)
  const result = await withClient(options, [], 'the check did not finish', (app, common) =>
    app.check({ ...common, actors, runs }),
  )
  printResult(options, result, checkLines(result).map(printable).join('\n'))
  requireNoProblem(
    result.problems.filter(({ kind }) => !options.ignore?.includes(kind)),
    'do not deploy this code yet',
  )
}

async function migrate(types: readonly string[], options: Options): Promise<void> {
  const { loadDefinitions } = await import('./actor-module.ts')
  const { actors } = await loadDefinitions(options.module, types)
  if (actors.length === 0) throw usageError('there is no actor type to migrate')
  printError(
    'note: older code cannot read an actor with a higher version or a converted array, also after a rollback',
  )
  const outcome =
    'the migration did not finish; actors that it has rewritten stay so, and the same command continues it'
  const result = await withClient(options, actors, outcome, (app, common) =>
    app.migrate({ ...common, force: options.force, actorsPerSecond: options.rate }),
  )
  printResult(options, result, migrationLines(result, actors, new Date()).map(printable).join('\n'))
  requireNoProblem(result.problems, 'the migration is incomplete: correct them, and run the command again')
}

/** `outcome` describes the effect of an error. */
async function withClient<Result>(
  options: Options,
  actors: readonly Actor[],
  outcome: string,
  use: (app: CommandClient, common: DataScanOptions) => Promise<Result>,
): Promise<Result> {
  const { connectCommand } = await import('./app-client.ts')
  const { AccessDenied, SynodError } = await import('@synod/cluster/client/errors.ts')
  try {
    const app = await connectCommand(await findCluster(options, { isDataOnly: true }), { actors })
    return await use(app, { timeoutMs: 1_000 * options.timeout, onProgress }).finally(app.close)
  } catch (error) {
    if (!(error instanceof SynodError)) throw error
    const code = error instanceof AccessDenied ? exitCode.usage : exitCode.failed
    throw new Failure(`${error.message}\n${outcome}`, code)
  } finally {
    endProgress()
  }
}

function onProgress({ phase, done, total, waitingFor }: DataProgress): void {
  if (waitingFor !== undefined) progress(`waiting: ${waitingFor}`)
  else if (phase === 'runs') progress('replaying open workflows')
  else if (phase === 'enforcing') progress('enforcing unique constraints')
  else progress(`${phase}: ${done} of ${counted(Math.max(done, total), 'actor')}`)
}

function requireNoProblem(problems: readonly DataProblem[], advice: string): void {
  const total = problems.reduce((sum, { count }) => sum + count, 0)
  if (total > 0) throw new Failure(`found ${counted(total, 'problem')}; ${advice}`, exitCode.problemsFound)
}
