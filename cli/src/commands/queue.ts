/** `synod queue`: inspects and operates the queues of an application. */

import { type PurgeBody, purgePhases, type QueueLimits } from '@synod/cluster/node/admin/saga-messages.ts'
import { workerName, workerTypes } from '@synod/cluster/node/admin/worker-messages.ts'
import { duration } from '@synod/cluster/text/format.ts'
import { type Command, InvalidArgumentError } from 'commander'
import { findCluster } from '../admin-client/find-cluster.ts'
import {
  commandQueue,
  listQueues,
  pollQueueDrain,
  purgeQueue,
  readQueue,
  startQueueDrain,
} from '../admin-client/queues.ts'
import { listWorkers } from '../admin-client/workers.ts'
import { limitsText, queueTable } from '../format/saga-lines.ts'
import { past, within } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { print, printable, printResult, table } from '../program/output.ts'
import { clusterSubcommand, type QueryCommandOptions } from '../program/query-command.ts'

interface Options extends QueryCommandOptions, Pick<QueueLimits, 'concurrency' | 'rate'> {
  readonly perKey?: number
  readonly reset?: true
  readonly confirm?: true
  readonly phase?: PurgeBody['phases']
  readonly type?: string
}

const positive = within(1)

export const queue: CommandDefinition = {
  examples: [
    'queue list --url 3001/_synod',
    'queue workers --url 3001/_synod',
    'queue pause mail --url 3001/_synod',
    'queue limit mail --concurrency 2 --rate 100/1m --url 3001/_synod',
    'queue limit mail --reset --url 3001/_synod',
    'queue drain mail --confirm --url 3001/_synod',
    'queue purge mail --confirm --url 3001/_synod',
    'queue purge mail --phase completed,failed --confirm --url 3001/_synod',
  ],
  define(command) {
    const add = (usage: string, summary: string): Command => clusterSubcommand(command, usage, summary)
    add('list', 'show the backlog, limits and state of each queue').action(printQueues)
    add('workers', 'show which process runs which types, and when it was last seen').action(printWorkers)
    add('pause <name>', 'give no further slots; steps that have one continue').action(pause)
    add('resume <name>', 'end a pause, including one that RetryAfter requested').action(resume)
    add('limit <name>', 'override limits of the code, and keep other overrides')
      .option('--concurrency <n>', 'steps that run at once', positive)
      .option('--per-key <n>', 'steps in progress with the same queue key', positive)
      .option('--rate <count/period>', 'attempts per period, such as 100/1m or 5/200ms', parseRate)
      .option('--reset', 'remove all overrides')
      .action(limit)
    add('drain <name>', 'cancel the runs that wait for a slot')
      .option('--confirm', 'required; without it, the command only reports the backlog')
      .action(drain)
    add('purge <name>', 'delete the runs of a queue, also while storage is full')
      .option(
        '--phase <phases>',
        `a comma-separated list of ${purgePhases.join(', ')} (default: the first three)`,
        parsePhases,
      )
      .option('--type <type>', 'only runs of this type')
      .option('--confirm', 'required; without it, the command only reports the backlog')
      .action(purge)
  },
}

export async function printQueues(options: QueryCommandOptions): Promise<void> {
  const result = await listQueues(await findCluster(options))
  printResult(options, result, result.queues.length === 0 ? 'no queues found' : queueTable(result.queues))
}

function parseRate(text: string): QueueLimits['rate'] {
  const [, count, length = '1', unit] = /^(\d+)\/([1-9]\d{0,5})?(ms|[smhd])$/.exec(text) ?? []
  if (count === undefined) throw new InvalidArgumentError('It must be a count and a period, such as 100/1m.')
  return { count: positive(count), perMs: unit === 'ms' ? Number(length) : past(length + unit) }
}

function parsePhases(text: string, earlier: PurgeBody['phases'] = []): PurgeBody['phases'] {
  const phases = text.split(',').map(given => {
    const phase = purgePhases.find(one => one === given)
    if (phase === undefined) throw new InvalidArgumentError(`It must list some of ${purgePhases.join(', ')}.`)
    return phase
  })
  return [...earlier, ...phases]
}

async function pause(name: string, options: Options): Promise<void> {
  await commandQueue(await findCluster(options), 'pause', { name })
  printResult(options, { name, isPaused: true }, `paused queue ${name}; steps that have a slot continue`)
}

async function resume(name: string, options: Options): Promise<void> {
  await commandQueue(await findCluster(options), 'resume', { name })
  printResult(options, { name, isPaused: false }, `resumed queue ${name}`)
}

async function limit(name: string, options: Options): Promise<void> {
  const { concurrency, rate, perKey, reset = false } = options
  if (reset === ((concurrency ?? rate ?? perKey) !== undefined))
    throw usageError('give either --reset, or any of --concurrency, --per-key and --rate')
  const limits = reset
    ? null
    : { concurrency, rate, ...(perKey !== undefined && { perKey: { concurrency: perKey } }) }
  await commandQueue(await findCluster(options), 'limit', { name, limits })
  const text = limits === null ? 'the limits of the code apply again' : limitsText(limits, limits)
  printResult(options, { name, limits }, `queue ${name}: ${text}`)
}

async function drain(name: string, options: Options): Promise<void> {
  const found = await findCluster(options)
  if (options.confirm !== true) {
    const { depth } = (await readQueue(found, name)).queue
    throw usageError(
      `queue ${name} has a depth of ${depth}. To cancel the waiting runs, add --confirm; no changes were applied`,
    )
  }
  let status = await startQueueDrain(found, name)
  if (status.cancelled === undefined && options.json !== true)
    print(`${status.node} is draining queue ${name}, and continues if you interrupt this command`)
  while (status.cancelled === undefined) status = await pollQueueDrain(found, status)
  const { cancelled } = status
  printResult(options, { name, cancelled }, `drained queue ${name}: ${cancelled} cancelled`)
}

async function purge(name: string, options: Options): Promise<void> {
  const { phase: phases, type, confirm, json } = options
  const found = await findCluster(options)
  if (confirm !== true) {
    const { depth } = (await readQueue(found, name)).queue
    const runs = `${phases?.join(', ') ?? 'queued, delayed and retrying'} runs`
    throw usageError(
      `queue ${name} has a depth of ${depth}. To delete its ${runs} permanently, add --confirm; no changes were applied`,
    )
  }
  const { deleted, skipped = 0 } = await purgeQueue(found, { name, phases, type }, node => {
    if (json !== true) print(`${node} is purging queue ${name}, and continues if you interrupt this command`)
  })
  const rest = skipped === 0 ? '' : `, ${skipped} skipped; saga delete reports why a run cannot be deleted`
  printResult(options, { name, deleted, skipped }, `purged queue ${name}: ${deleted} deleted${rest}`)
}

async function printWorkers(options: QueryCommandOptions): Promise<void> {
  const result = await listWorkers(await findCluster(options))
  const text = table(result.workers, [
    { title: 'process', value: worker => printable(workerName(worker)) },
    { title: 'state', value: ({ isGone }) => (isGone ? 'gone' : 'active') },
    { title: 'last seen', right: true, value: ({ silentMs }) => `${duration(silentMs)} ago` },
    { title: 'types', value: worker => printable(workerTypes(worker)) },
  ])
  printResult(options, result, text)
}
