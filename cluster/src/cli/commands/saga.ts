/** `cluster saga`: lists, inspects, cancels, retries and skips the sagas of an application. */
import { type Command, Option } from 'commander'
import { findCluster, sameCluster, whereOptions } from '../../admin-client/find-cluster.ts'
import { commandSaga, listSagas, outcomeUnknownExitCode, readSaga } from '../../admin-client/sagas.ts'
import { clusterLine } from '../../config/command.ts'
import {
  applicableCommands,
  listLimits,
  type SagaCommandName,
  type SagaDetails,
  type SagaId,
  type SagaQuery,
  sagaCommands,
  stateFilters,
} from '../../node/admin/saga-messages.ts'
import { exitCode, Failure } from '../../process/failure.ts'
import { duration } from '../../text/format.ts'
import { within } from '../arguments.ts'
import type { CommandDefinition } from '../command.ts'
import { print, printable, printJson, shellWord, table } from '../output.ts'
import type { QueryCommandOptions } from '../query-command.ts'

interface Options extends QueryCommandOptions, SagaQuery {
  readonly reason?: string
}
type Action = (options: Options, id: SagaId) => Promise<void>

const summaries: Readonly<Record<SagaCommandName, string>> = {
  cancel: 'fail the saga, and compensate its steps',
  retry: 'run its parked or failing steps now',
  skip: 'skip parked compensations that you have settled manually',
}
const exitCodes = `
Exit codes:
  ${exitCode.fine}  success
  ${exitCode.failed}  not found, rejected or unavailable (nothing changed); incomplete list
  ${exitCode.usage}  invalid arguments or credentials
  ${outcomeUnknownExitCode}  the command may have taken effect: check the status`
const maxValueLength = 200
const stateLabels: Readonly<Record<string, string>> = { inDoubt: 'in doubt', timedOut: 'timed out' }

export const saga: CommandDefinition = {
  examples: [
    'saga list --state parked --url 3001/_synod',
    'saga status orders order-7 --url 3001/_synod',
    'saga retry orders order-7 --url 3001/_synod',
  ],
  define(command) {
    command.addHelpText('after', exitCodes)
    subcommand(command, 'list', 'list unfinished sagas, parked ones first', list)
      .option('--type <type>', 'only sagas of this type')
      .addOption(new Option('--state <state>', 'only sagas in this state').choices(stateFilters))
      .option('--limit <n>', 'maximum number of sagas', within(1, listLimits.max), listLimits.default)
    subcommand(command, 'status <type> <key>', 'show the steps and errors of a saga', async (options, id) => {
      show((await readSaga(await findCluster(options), id)).saga, options)
    })
    for (const name of sagaCommands) {
      const own = subcommand(command, `${name} <type> <key>`, summaries[name], async (options, id) => {
        show(await commandSaga(await findCluster(options), name, { ...id, reason: options.reason }), options)
      })
      if (name === 'cancel') own.option('--reason <text>', 'recorded as the cause of the failure')
    }
  },
}

function subcommand(parent: Command, usage: string, summary: string, action: Action): Command {
  const command = parent.command(usage).description(summary).helpOption('-h, --help', 'show this help')
  whereOptions(command).option('--json', 'print JSON')
  return command.action(async () => {
    const [type = '', key = ''] = command.processedArgs as string[]
    try {
      await action(command.opts<Options>(), { type, key })
    } catch (error) {
      throw error instanceof Failure ? new Failure(printable(error.message), error.exitCode) : error
    }
  })
}

async function list({ type, state, limit, json, ...where }: Options): Promise<void> {
  const result = await listSagas(await findCluster(where), { type, state, limit })
  const { sagas, total, isComplete, warnings } = result
  if (json === true) printJson(result)
  else if (total === 0) print('no unfinished sagas found')
  else {
    print(
      table(sagas, [
        { title: 'type', value: row => printable(row.type) },
        { title: 'key', value: row => shellWord(row.key) },
        {
          title: 'state',
          value: row => (row.isStuck && row.state !== 'parked' ? `${row.state} (stuck)` : row.state),
        },
        { title: 'no progress', right: true, value: row => duration(row.stalledMs) },
        { title: 'waiting for', value: row => abbreviated(row.waitingFor) },
      ]),
    )
    if (total > sagas.length) print(`\nshowing ${sagas.length} of ${total}: use --type, --state or --limit`)
  }
  if (!isComplete) throw new Failure(`the list is incomplete: ${warnings.join('; ')}`)
}

function show(details: SagaDetails, options: Options): void {
  if (options.json === true) {
    printJson(details)
    return
  }
  const { type, key, state, waitingFor, failure, args, unusedSignals, steps } = details
  const fields = {
    saga: `${type} ${shellWord(key)}`,
    state,
    'waiting for': waitingFor,
    failure: failure && `${failure.step}: ${failure.message} (${failure.cause})`,
    arguments: args === undefined ? undefined : abbreviated(JSON.stringify(args)),
    signals: unusedSignals && `${abbreviated(JSON.stringify(unusedSignals))} (unused)`,
  }
  for (const [name, value] of Object.entries(fields)) {
    if (value !== undefined) print(`${name.padEnd(12)} ${printable(value)}`)
  }
  const rows = table(steps, [
    { title: 'step', value: step => printable(step.name) },
    {
      title: 'state',
      value: step => `${stateLabels[step.state] ?? step.state}${step.isParked ? ', parked' : ''}`,
    },
    { title: 'failed attempts', right: true, value: step => step.failedAttempts },
    { title: 'result', value: step => abbreviated(JSON.stringify(step.result) ?? '') },
    { title: 'error', value: step => printable(step.error ?? '') },
  ])
  print(`\n${rows}`)
  if (!steps.some(({ isParked }) => isParked)) return
  for (const name of applicableCommands(details)) {
    const line = clusterLine(
      'saga',
      name,
      ...sameCluster(options),
      ...(key.startsWith('-') ? ['--'] : []),
      type,
    )
    print(`\nTo ${summaries[name]}:\n  ${line} ${shellWord(key)}`)
  }
}

function abbreviated(text: string): string {
  return printable(text.length > maxValueLength ? `${text.slice(0, maxValueLength)}…` : text)
}
