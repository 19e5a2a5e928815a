#!/usr/bin/env node
/** `pnpm bench [name|all]`: ratios beside a peer or limit of the same run, and times and sizes beside their goals. */
import { quorums } from '@synod/actors'
import { Argument, Command, InvalidArgumentError, Option } from 'commander'
import { printJson } from '../cli/src/program/output.ts'
import { actorDefaults, actorParts, actorSystems, actorWorkloadNames, benchActors } from './actors/actors.ts'
import { benchAgainst } from './against.ts'
import { benchAggregate } from './aggregate/aggregate.ts'
import { benchApp } from './app.ts'
import { benchChange } from './change.ts'
import { benchCheckout } from './checkout.ts'
import { benchContended } from './contended.ts'
import { benchCost, costParts } from './cost/cost.ts'
import { costWorkloads } from './cost/workloads.ts'
import { benchDashboard } from './dashboard.ts'
import { benchFailover } from './failover.ts'
import { benchFeeds, feedParts } from './feeds/feeds.ts'
import { type BenchReport, misses, printReport } from './figures/figure.ts'
import { thisMachine } from './figures/machine.ts'
import { benchFiles } from './files.ts'
import { benchForEach } from './for-each.ts'
import { benchGrow } from './grow.ts'
import { installCleanup } from './harness/cleanup.ts'
import type { BenchOptions } from './harness/options.ts'
import { maxWarmUpSeconds } from './harness/warm-up.ts'
import { benchImport, defaultRecords, importParts } from './import.ts'
import { benchLive, liveDefaults, liveParts } from './live/live.ts'
import { benchMessages } from './messages.ts'
import { benchPut } from './put.ts'
import { benchRateLimit } from './rate-limit.ts'
import { benchReady } from './ready.ts'
import { benchRecorder } from './recorder.ts'
import { benchRemoteTell } from './remote-tell.ts'
import { benchRooms } from './rooms.ts'
import { benchScaling, scalingSeconds } from './scaling.ts'
import { benchSearch, searchSeconds } from './search.ts'
import { benchService, serviceSeconds, systemNames } from './service/service.ts'
import { workloads } from './service/workloads.ts'
import { benchSimulation } from './simulation.ts'
import { benchSize, defaultActors, sizeParts, sizeSeconds } from './size/size.ts'
import { benchTable, tableDefaults, tableParts, tableSystems } from './table/table.ts'
import { hotRows, tableWorkloads } from './table/workloads.ts'
import { benchTell } from './tell.ts'
import { benchTraceExport } from './trace-export.ts'
import { benchTracing } from './tracing.ts'
import {
  benchWorkflows,
  workflowDefaults,
  workflowParts,
  workflowSystems,
  workflowWorkloads,
} from './workflows/workflows.ts'

interface Bench {
  readonly run: (options: BenchOptions) => Promise<BenchReport>
  /** The default measuring time of each line. */
  readonly seconds?: number
  readonly parts?: readonly string[]
  readonly workloads?: readonly string[]
  readonly systems?: readonly string[]
}

const serviceWorkloads = [...Object.keys(workloads), 'idle']

const benches: Readonly<Record<string, Bench>> = {
  tell: { run: benchTell },
  'remote-tell': { run: benchRemoteTell },
  recorder: { run: benchRecorder, seconds: 40 },
  dashboard: { run: benchDashboard, seconds: 40 },
  tracing: { run: benchTracing },
  'trace-export': { run: benchTraceExport, seconds: 10 },
  put: { run: benchPut },
  app: { run: benchApp },
  service: { run: benchService, seconds: serviceSeconds, workloads: serviceWorkloads, systems: systemNames },
  actors: {
    run: benchActors,
    seconds: actorDefaults.seconds,
    parts: actorParts,
    workloads: actorWorkloadNames,
    systems: actorSystems,
  },
  table: {
    run: benchTable,
    seconds: tableDefaults.seconds,
    parts: tableParts,
    workloads: Object.keys(tableWorkloads),
    systems: tableSystems,
  },
  cost: { run: benchCost, parts: costParts, workloads: Object.keys(costWorkloads) },
  workflows: {
    run: benchWorkflows,
    seconds: workflowDefaults.seconds,
    parts: workflowParts,
    workloads: workflowWorkloads,
    systems: workflowSystems,
  },
  live: { run: benchLive, seconds: liveDefaults.seconds, parts: liveParts },
  feeds: { run: benchFeeds, parts: feedParts },
  messages: { run: benchMessages },
  'rate-limit': { run: benchRateLimit, seconds: 4 },
  'for-each': { run: benchForEach, seconds: 6 },
  rooms: { run: benchRooms },
  files: { run: benchFiles },
  aggregate: { run: benchAggregate, seconds: 4 },
  search: { run: benchSearch, seconds: searchSeconds },
  checkout: { run: benchCheckout },
  contended: { run: benchContended },
  failover: { run: benchFailover },
  change: { run: benchChange },
  scaling: { run: benchScaling, seconds: scalingSeconds },
  grow: { run: benchGrow },
  size: { run: benchSize, seconds: sizeSeconds, parts: sizeParts },
  import: { run: benchImport, parts: importParts },
  ready: { run: benchReady },
  simulation: { run: benchSimulation },
}
const defaultSeconds = 8

const againstReleased = (commit: string, name: string): Bench => ({
  run: options => benchAgainst(commit, name, options),
  seconds: 40,
})

interface Flags extends Partial<Omit<BenchOptions, 'progress'>> {
  readonly json?: true
  readonly check?: true
}

function positive(text: string): number {
  const number = Number(text)
  if (Number.isInteger(number) && number > 0 && number <= 100_000) return number
  throw new InvalidArgumentError('use a whole number from 1 to 100000.')
}

function rowCount(text: string): number {
  const number = Number(text)
  if (Number.isInteger(number) && number > 0 && number <= 1e7) return number
  throw new InvalidArgumentError('use a whole number from 1 to 1e7.')
}

function actorCount(text: string): number {
  const number = Number(text)
  if (number % 10_000 === 0 && number > 0 && number <= 1e9) return number
  throw new InvalidArgumentError('use a multiple of 10000, up to 1e9.')
}

/** A run parks at 50,000 steps (WF13). */
function stepCount(text: string): number {
  const number = Number(text)
  if (Number.isInteger(number) && number > 0 && number <= 49_000) return number
  throw new InvalidArgumentError('use a whole number from 1 to 49000.')
}

function fiveOrSeven(text: string): number {
  if (text === '5' || text === '7') return Number(text)
  throw new InvalidArgumentError('use 5 or 7.')
}

function listOption(flags: string, description: string, names: readonly string[]): Option {
  return new Option(flags, `${description}: ${names.join(',')}`).argParser((text: string) => {
    const list = text.split(',')
    if (list.every(name => names.includes(name))) return list
    throw new InvalidArgumentError(`choose from ${names.join(',')}.`)
  })
}

async function bench(name: string, flags: Flags, command: Command): Promise<void> {
  for (const list of ['parts', 'workloads', 'systems'] as const) {
    const names = benches[name]?.[list]
    if (names !== undefined && flags[list]?.some(one => !names.includes(one)))
      command.error(`error: the ${list} of ${name} are ${names.join(',')}.`)
  }
  if (name === 'table' && (flags.rows ?? hotRows) < hotRows)
    command.error(`error: table needs at least ${hotRows} rows.`)
  installCleanup()
  const machine = thisMachine()
  const progress = (what: string) => {
    if (process.stderr.isTTY) process.stderr.write(`${what} …\n`)
  }
  const reports: BenchReport[] = []
  for (const one of name === 'all' && flags.against === undefined ? Object.keys(benches) : [name]) {
    const found =
      flags.against === undefined || ['cost', 'service', 'size', 'table', 'workflows'].includes(one)
        ? benches[one]
        : againstReleased(flags.against, one)
    if (found === undefined) continue
    const seconds = flags.seconds ?? found.seconds ?? defaultSeconds
    const report = await found.run({ ...flags, seconds, progress })
    reports.push(report)
    if (flags.json !== true) printReport(report, machine)
  }
  if (flags.json === true) printJson({ machine, reports })
  if (flags.check === true && reports.some(misses)) process.exitCode = 1
}

await new Command('bench')
  .description(
    'Measures Synod beside a peer or a limit of the same run. Ratios count; absolute figures only describe this machine.',
  )
  .addArgument(new Argument('[bench]').choices([...Object.keys(benches), 'all']).default('all'))
  .addOption(
    new Option(
      '--seconds <n>',
      `measuring time of each line (default ${defaultSeconds}; service ${serviceSeconds}; table ${tableDefaults.seconds}; scaling ${scalingSeconds}; size ${sizeSeconds}; workflows ${workflowDefaults.seconds}; live ${liveDefaults.seconds})`,
    ).argParser(positive),
  )
  .addOption(
    new Option(
      '--callers <list>',
      'callers of the put bench, for example 1,64; with --members, of each process',
    ).argParser((text: string) => text.split(',').map(positive)),
  )
  .addOption(
    new Option('--replication <name>', 'put: compare this with Paxos, instead of Paxos with etcd').choices([
      quorums,
      'vr',
    ]),
  )
  .addOption(new Option('--tls', 'put: compare TLS with plaintext').conflicts(['replication', 'against']))
  .option(
    '--warm-up <seconds>',
    `a fixed warm-up of each side (default for most rates: until steady, at most ${maxWarmUpSeconds})`,
    positive,
  )
  .addOption(
    new Option('--members <n>', 'app: 5 or 7 processes with three replicas, beside 3').argParser(fiveOrSeven),
  )
  .addOption(
    new Option('--kills <n>', 'failover: leaders to kill, and to freeze (default 50)').argParser(positive),
  )
  .option(
    '--rows <n>',
    `table: issues (default ${tableDefaults.rows}); actors: counters (default ${actorDefaults.rows}); size, ready, change: rows of each kind (default 100000)`,
    rowCount,
  )
  .option('--function-indexes', 'table: declare the indexes as functions, as --against does')
  .option(
    '--actors <n>',
    `size: stored actors (default ${defaultActors}); actors: those of memory (default ${actorDefaults.actors})`,
    actorCount,
  )
  .option('--transfer-actors <n>', 'size: actors to send over the slow link (default: all)', actorCount)
  .addOption(
    listOption(
      '--parts <list>',
      'actors, size, workflows, import, live, feeds, table, cost: run only some of',
      [...new Set([...sizeParts, ...workflowParts, ...importParts, ...liveParts, ...tableParts])],
    ),
  )
  .option('--records <n>', `import: rows of the file (default ${defaultRecords})`, actorCount)
  .option('--waiting <n>', `workflows: jobs in the backlog (default ${workflowDefaults.waiting})`, actorCount)
  .option('--steps <n>', `workflows: steps of the long run (default ${workflowDefaults.steps})`, stepCount)
  .addOption(
    listOption('--workloads <list>', 'actors, service, table, workflows, cost: run only some of', [
      ...new Set(Object.values(benches).flatMap(({ workloads = [] }) => workloads)),
    ]),
  )
  .addOption(
    listOption('--systems <list>', 'actors, service, table, workflows: run Synod and only some of', [
      ...new Set([...actorSystems, ...systemNames, ...tableSystems, ...workflowSystems]),
    ]),
  )
  .option(
    '--fsync-delay-ms <n>',
    'service: add this to each fsync of all systems (needs a C compiler)',
    positive,
  )
  .addOption(
    new Option(
      '--zones',
      'service: add 1 ms to each round trip and each fsync of all systems (needs a C compiler)',
    ).conflicts('fsyncDelayMs'),
  )
  .addOption(
    new Option('--rate <n>', 'service: measure latencies at this many calls per second')
      .argParser(positive)
      .conflicts('workloads'),
  )
  .option(
    '--profile <folder>',
    "service, workflows, live: write CPU profiles of Synod's processes, from an extra round",
  )
  .option('--functions <n>', 'cost: list this many functions of each workload', positive)
  .option(
    '--against <commit>',
    'put, checkout, cost, service, table, size, workflows: compare with another commit',
  )
  .option('--json', 'print one JSON object instead of tables')
  .option('--check', 'exit with 1 if a floor or a goal is missed')
  .action(bench)
  .parseAsync()
