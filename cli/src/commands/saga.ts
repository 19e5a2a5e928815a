/** `cluster saga`: inspects and controls the sagas, workflows and queues of an application. */

import { clusterLine } from '@synod/cluster/config/command.ts'
import {
  applicableCommands,
  type HistoryPage,
  historyLimits,
  listLimits,
  type RunCommandName,
  type RunDetails,
  type RunId,
  type RunQuery,
  type SagaQuery,
  type SignalResult,
  stateFilters,
} from '@synod/cluster/node/admin/saga-messages.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import type { Json } from '@synod/runtime/protocol'
import { type Command, Option } from 'commander'
import { findCluster, sameCluster } from '../admin-client/find-cluster.ts'
import {
  commandRun,
  deleteRun,
  listRuns,
  listSagas,
  outcomeUnknownExitCode,
  readHistory,
  readRun,
  restartRuns,
  resumeAllRuns,
  signalRun,
} from '../admin-client/sagas.ts'
import { detailLines, runTable, stackText, stepTable, unfinishedTable } from '../format/saga-lines.ts'
import { repeated, timeOrAge, within } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { print, printable, printJson, shellWord } from '../program/output.ts'
import { clusterSubcommand, type QueryCommandOptions } from '../program/query-command.ts'
import { rejectTags } from './app.ts'
import { printQueues } from './queue.ts'

const listStates = [...stateFilters, 'completed', 'compensated', 'failed', 'all'] as const

interface Options
  extends QueryCommandOptions,
    Pick<RunQuery, 'type' | 'prefix' | 'since' | 'until' | 'after'> {
  readonly state?: (typeof listStates)[number]
  readonly limit: number
  readonly force?: true
  readonly step?: readonly string[]
  readonly reason?: string
  readonly dryRun?: true
  readonly id?: string
  readonly tagged?: true
}
/** `args`: all positional arguments, including the type and the key. */
type Action<Own = object> = (
  options: Options & Own,
  id: RunId,
  args: readonly (string | undefined)[],
) => Promise<void>

const summaries: Readonly<Record<RunCommandName, string>> = {
  cancel: 'fail the run, and compensate its steps',
  retry: 'run its parked or failing steps now',
  skip: 'skip parked compensations that you have settled manually, or confirm that a restart may reuse the earlier result of a step',
  restart: 'start a failed run again, or all that failed in a time range',
}
const signalTexts: Readonly<Record<SignalResult['outcome'], string>> = {
  accepted: 'the run has the signal',
  buffered: 'the signal is kept until a run with this key starts',
  duplicate: 'this signal was sent earlier',
  conflict: 'a different value was sent earlier',
  late: 'the wait has timed out, or the run has failed or ended',
  unexpected: 'the run has no step that waits for this signal',
}
const deliveredOutcomes: readonly SignalResult['outcome'][] = ['accepted', 'buffered', 'duplicate']
const exitCodes = `
Exit codes:
  ${exitCode.fine}  success
  ${exitCode.failed}  not found, rejected or unavailable (nothing changed); incomplete list
     or bulk restart
  ${exitCode.usage}  invalid arguments or credentials
  ${outcomeUnknownExitCode}  the command may have taken effect: check the status`

export const saga: CommandDefinition = {
  examples: [
    'saga list --state parked --url 3001/_synod',
    'saga status orders order-7 --url 3001/_synod',
    'saga retry orders order-7 --url 3001/_synod',
    'saga list --state failed --since 2h --url 3001/_synod',
    'saga restart orders --since 2h --dry-run --url 3001/_synod',
    'saga restart orders order-7 --from reserve --url 3001/_synod',
    'saga signal orders order-7 approved true --url 3001/_synod',
    'saga delete orders order-7 --url 3001/_synod',
    'saga queues --url 3001/_synod',
  ],
  define(command) {
    command.addHelpText('after', exitCodes)
    subcommand(command, 'list', 'list runs; by default the unfinished ones, parked first', list)
      .option('--type <type>', 'only runs of this type')
      .option(
        '--prefix <text>',
        'only keys that start with this text, in key order; the default state is all',
      )
      .addOption(
        new Option(
          '--state <state>',
          'only runs in this state; running and waiting match the state field of --json, and stuck means parked or without progress for a minute',
        ).choices(listStates),
      )
      .option(
        '--since <time>',
        'only runs that ended (or started, if unfinished) at or after this time, or within a duration such as 2h',
        timeOrAge,
      )
      .option(
        '--until <time>',
        'likewise, before this time; with a range, the default state is all',
        timeOrAge,
      )
      .option('--after <cursor>', 'continue after an earlier page')
      .option('--limit <n>', 'maximum number of runs', within(1, listLimits.max), listLimits.default)
    subcommand(command, 'status <type> <key>', 'show the steps, errors and history of a run', status)
      .alias('show')
      .option(
        '--from <index>',
        'first operation of the history, from 0 (default: the latest ones)',
        within(0),
      )
      .option(
        '--limit <n>',
        'maximum number of operations',
        within(1, historyLimits.max),
        historyLimits.default,
      )
    for (const name of ['cancel', 'retry', 'skip'] as const) {
      const own = subcommand(command, `${name} <type> <key>`, summaries[name], async (options, id) => {
        const { reason, force, step: steps } = options
        show(await commandRun(await findCluster(options), name, { ...id, reason, force, steps }), options)
      })
      if (name === 'cancel')
        own
          .option('--reason <text>', 'recorded as the cause of the failure')
          .option('--force', 'do not wait for the finally blocks of a workflow')
      if (name === 'skip')
        own.option('--step <name>', 'only this one, also while it waits for a retry (repeatable)', repeated)
    }
    subcommand(command, 'restart <type> [key]', summaries.restart, restart)
      .option(
        '--from <step>',
        'also repeat this step, whose result was wrong; a name, or an ID such as poll#3 (repeatable)',
        repeated,
      )
      .option(
        '--since <time>',
        'instead of a key: the runs that failed at or after this time, or within a duration such as 2h, except cancelled runs and children',
        timeOrAge,
      )
      .option('--until <time>', 'likewise, before this time', timeOrAge)
      .option('--dry-run', 'list the runs in the range, and restart none')
    subcommand(
      command,
      'signal <type> <key> <name> [value]',
      'send a signal with a JSON value (default: true)',
      signal,
    )
      .option('--id <id>', 'for a workflow: a repeated signal with this ID is ignored')
      .option('--tagged', 'read {"$date":"…"} and {"$bigint":"…"} as a Date and a bigint')
    subcommand(
      command,
      'delete <type> <key>',
      'delete a run and free its key, also while storage is full',
      remove,
    )
    subcommand(
      command,
      'resume-all',
      'end the pause of all runs in a restore drill or a staging copy',
      resumeAll,
    )
    subcommand(command, 'queues', 'the same as queue list', printQueues)
  },
}

function subcommand<Own>(parent: Command, usage: string, summary: string, action: Action<Own>): Command {
  const command = clusterSubcommand(parent, usage, summary)
  return command.action(async () => {
    const [type = '', key = ''] = command.processedArgs as string[]
    try {
      await action(command.opts<Options & Own>(), { type, key }, command.processedArgs)
    } catch (error) {
      throw error instanceof Failure ? new Failure(printable(error.message), error.exitCode) : error
    }
  })
}

async function list(options: Options): Promise<void> {
  const { type, state, since, until, after, limit, prefix } = options
  const unfinished = stateFilters.find(filter => filter === state)
  if (unfinished === state && (since ?? until ?? after ?? prefix) === undefined)
    return listUnfinished(options, unfinished)
  if (state === 'stuck')
    throw usageError('--state stuck cannot be used with --prefix, --since, --until or --after')
  checkRange(options)
  const query = { type, state: state === 'all' ? undefined : state, since, until, after, limit, prefix }
  const page = await listRuns(await findCluster(options), query)
  if (options.json === true) return printJson(page)
  print(page.runs.length === 0 ? 'no runs found' : runTable(page.runs))
  if (page.next !== undefined)
    print(`\nfor ${prefix === undefined ? 'older' : 'further'} runs, add: --after ${shellWord(page.next)}`)
}

function checkRange({ since, until }: Options): void {
  if (since !== undefined && until !== undefined && since >= until)
    throw usageError('--since must be earlier than --until')
}

async function listUnfinished(
  { type, limit, json, ...where }: Options,
  state: SagaQuery['state'],
): Promise<void> {
  const result = await listSagas(await findCluster(where), { type, state, limit })
  const { sagas, total, isComplete, warnings } = result
  if (json === true) printJson(result)
  else if (total === 0) print('no unfinished runs found')
  else {
    print(unfinishedTable(sagas))
    if (total > sagas.length) print(`\nshowing ${sagas.length} of ${total}: use --type, --state or --limit`)
  }
  if (!isComplete) throw new Failure(`the list is incomplete: ${warnings.join('; ')}`)
}

async function restart(
  options: Options & { readonly from?: readonly string[] },
  id: RunId,
  [, key]: Parameters<Action>[2],
): Promise<void> {
  const hasRange = (options.since ?? options.until) !== undefined
  if (hasRange === (key !== undefined))
    throw usageError('give either a key, or a time range with --since or --until')
  if (hasRange && options.from !== undefined)
    throw usageError('--from requires a key instead of a time range')
  if (hasRange) return restartRange(options, id.type)
  if (options.dryRun) throw usageError('--dry-run requires a time range instead of a key')
  show(await commandRun(await findCluster(options), 'restart', { ...id, from: options.from }), options)
}

/** Prints a line per run as it proceeds, also with `--json`, so an interrupted command leaves a record. */
async function restartRange(options: Options, type: string): Promise<void> {
  checkRange(options)
  const { since, until, json, dryRun: isDryRun = false } = options
  const found = await findCluster(options)
  const counts = { restarted: 0, selected: 0, omitted: 0, rejected: 0 }
  try {
    for await (const result of restartRuns(found, { type, since, until, isDryRun })) {
      const { key, outcome, reason } = result
      counts[outcome] += 1
      if (json === true) printJson({ type, ...result })
      else print(`${outcome.padEnd(10)} ${shellWord(key)}${reason ? `: ${printable(reason)}` : ''}`)
    }
  } catch (error) {
    if (!(error instanceof Failure) || counts.restarted === 0) throw error
    throw new Failure(
      `${counts.restarted} restarted, then a request failed: ${error.message}`,
      error.exitCode,
    )
  }
  const done = isDryRun ? `${counts.selected} would be restarted` : `${counts.restarted} restarted`
  const summary = `${done}, ${counts.omitted} omitted`
  if (counts.rejected > 0) throw new Failure(`${summary}, ${counts.rejected} rejected`)
  if (json !== true) print(summary)
}

async function resumeAll(options: Options): Promise<void> {
  const result = await resumeAllRuns(await findCluster(options))
  if (options.json === true) printJson(result)
  else print(result.werePaused ? 'all runs and schedules continue' : 'the runs were not paused')
}

async function remove(options: Options, id: RunId): Promise<void> {
  const result = await deleteRun(await findCluster(options), id)
  if (options.json === true) printJson(result)
  else print(printable(`${id.type} ${id.key} ${result.isDeleted ? 'was deleted' : 'no longer exists'}`))
}

async function signal(
  options: Options,
  id: RunId,
  [, , name = '', text]: Parameters<Action>[2],
): Promise<void> {
  const body = {
    ...id,
    name,
    value: text === undefined ? undefined : parseValue(text),
    id: options.id,
    tagged: options.tagged,
  }
  if (!options.tagged) await rejectTags(body.value)
  const { outcome } = await signalRun(await findCluster(options), body)
  const message = `${outcome}: ${signalTexts[outcome]}`
  if (options.json === true) printJson({ outcome })
  if (!deliveredOutcomes.includes(outcome)) throw new Failure(`${message}; no changes were applied`)
  if (options.json !== true) print(message)
}

function parseValue(text: string): Json {
  try {
    return JSON.parse(text) as Json
  } catch {
    throw usageError(`the value is not JSON: for a string, write ${shellWord(JSON.stringify(text))}`)
  }
}

async function status(options: Options & { readonly from?: number }, id: RunId): Promise<void> {
  const found = await findCluster(options)
  const { node, saga: details } = await readRun(found, id)
  if (details.workflow === undefined) return show(details, options)
  const { limit, from = Math.max(0, details.workflow.historyLength - limit) } = options
  const page = await readHistory({ ...found, nodes: [node] }, { ...id, after: from - 1, limit })
  show(details, options, { ...page, from })
}

function show(
  details: RunDetails,
  options: Options,
  history?: HistoryPage & { readonly from: number },
): void {
  if (options.json === true) {
    printJson({ ...details, history })
    return
  }
  const { type, key, steps, stack, workflow } = details
  print(`${detailLines(details).join('\n')}\n\n${stepTable(steps)}`)
  if (history !== undefined && history.steps.length > 0) {
    const total = workflow?.historyLength ?? 0
    const range = ` (${history.steps.length} of ${total} operations, from index ${history.from}; see --from and --limit)`
    print(`\nHistory${history.steps.length < total ? range : ''}:\n${stepTable(history.steps)}`)
  }
  if (stack !== undefined) print(`\nStack:\n${stackText(stack)}`)
  if (!steps.some(({ isParked }) => isParked)) return
  const remedies = applicableCommands(details).map((name): string[] =>
    name === 'cancel' && details.isCleaningUp
      ? ['abandon its cleanup, and compensate its steps', name, '--force']
      : [summaries[name], name],
  )
  for (const [summary, ...words] of remedies) {
    const line = clusterLine(
      'saga',
      ...words,
      ...sameCluster(options),
      ...(key.startsWith('-') ? ['--'] : []),
      type,
    )
    print(`\nTo ${summary}:\n  ${line} ${shellWord(key)}`)
  }
}
