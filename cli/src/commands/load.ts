/** `cluster load`: runs simulated users on a cluster, and reports their results. */
import { resolve } from 'node:path'
import { DefiniteError, IndefiniteError } from '@synod/cluster/client'
import { clusterLine } from '@synod/cluster/config/command.ts'
import { isLoopback } from '@synod/cluster/config/endpoint.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { parent } from '@synod/cluster/process/parent.ts'
import { errorMessage } from '@synod/runtime/errors'
import {
  dataFolder,
  findCluster,
  getJson,
  sameCluster,
  type WhereOptions,
  whereOptions,
} from '../admin-client/find-cluster.ts'
import { clientNodes, type NodeAt } from '../admin-client/node-routes.ts'
import { fraction, within } from '../program/arguments.ts'
import { type CommandDefinition, unknownName, usageError } from '../program/command.ts'
import { endProgress, print, printJson, progress } from '../program/output.ts'
import { whenStuck } from '../program/stuck.ts'
import { type Finding, worst } from '../verify/finding.ts'
import { drive } from '../workloads/drive.ts'
import { HistoryWriter } from '../workloads/history-writer.ts'
import { runName } from '../workloads/kv-clients.ts'
import { usualReads } from '../workloads/presence.ts'
import { type Report, reportOf, saveReport, stretchLine, summaryLines } from '../workloads/report.ts'
import { type WorkloadKind, workloads } from '../workloads/workloads.ts'

interface Options extends WhereOptions {
  readonly users: number
  readonly seconds: number
  readonly rate?: number
  readonly keys?: number
  readonly orders?: number
  readonly create?: true
  readonly replace?: true
  readonly history?: string
  readonly keyspace?: string
  readonly reads?: number
  readonly json?: true
  readonly follow?: true
}

const loadLimits = { users: 10_000, seconds: 86_400, rate: 1_000_000, keys: 1_000_000, orders: 1_000_000 }
const ordersPerSecond = 5_000
const maxOrdersByDefault = 100_000

const usual = 'shop'

export const load: CommandDefinition = {
  examples: [
    'load --users 200 --seconds 30',
    'load hot',
    'load shop --create --rate 500',
    'load register --keys 4 --history history.jsonl',
    'load presence --keyspace presence --reads 0.5',
  ],
  define(command) {
    whereOptions(command)
      .argument(
        '[workload]',
        `workload to run (default: ${usual}):\n${Object.entries(workloads)
          .map(([name, { summary }]) => `  ${name.padEnd(9)} ${summary}`)
          .join('\n')}\n`,
      )
      .option('--users <n>', 'concurrent users', within(1, loadLimits.users), 64)
      .option('--seconds <s>', 'duration of the run', within(1, loadLimits.seconds), 10)
      .option(
        '--rate <r>',
        'target operations per second, open loop (default: closed loop, as fast as possible)',
        within(1, loadLimits.rate),
      )
      .option('--keys <k>', 'number of items, accounts, registers or lists', within(1, loadLimits.keys))
      .option('--orders <n>', 'shop: number of orders to prepare', within(1, loadLimits.orders))
      .option('--create', 'shop: create orders during the run instead of in advance')
      .option(
        '--replace',
        'shop: overwrite users, items and orders 0, 1, 2, … (default: each run uses new keys)',
      )
      .option('--keyspace <name>', 'presence: keyspace to use (default: kv)')
      .option(
        '--reads <share>',
        `presence: fraction of reads, from 0 to 1 (default: ${usualReads})`,
        fraction,
      )
      .option('--history <file>', 'register, append: record the operation history as JSON lines')
      .option('--json', 'print JSON')
      .option('--follow', 'with --json: also print a line each second')
      .action((workload: string | undefined, options: Options) => act(workload ?? usual, options))
  },
}

function requireLocal(nodes: readonly NodeAt[]): void {
  const remote = nodes.find(({ url }) => !isLoopback(new URL(url).hostname.replace(/^\[|\]$/g, '')))
  if (remote === undefined) return
  throw usageError(`load requires a local cluster, and ${remote.url} is not a loopback address`)
}

function rejectApplication(nodes: readonly NodeAt[]): void {
  if (!nodes.some(({ url }) => url.endsWith('/_synod'))) return
  throw usageError(
    'the workloads of load need the example shop, and this cluster runs an application; send requests to its own routes instead',
  )
}

async function act(name: string, options: Options): Promise<void> {
  const kind = kindOf(name, options)
  const found = await findCluster(options)
  const { token } = found
  // A port forward is local too, so the advertised addresses also count.
  requireLocal(found.nodes)
  if (options.keyspace === undefined) rejectApplication(found.nodes)
  const nodes = await clientNodes(found.nodes, token)
  requireLocal(nodes)
  const history = options.history === undefined ? undefined : new HistoryWriter(resolve(options.history))
  const { users, seconds, rate, json, follow } = options
  const workload = kind.make({
    nodes: nodes.map(node => ({ ...node, token })),
    users,
    keys: options.keys ?? kind.keys,
    orders: options.orders ?? Math.min(maxOrdersByDefault, ordersPerSecond * seconds),
    prefix: options.replace === true ? '' : `load-${runName()}-`,
    create: options.create === true,
    history,
    keyspace: options.keyspace,
    reads: options.reads,
    admin: (url, withinMs) => getJson(url, token, withinMs),
  })
  const stop = new AbortController()
  const onSignal = () => stop.abort()
  process.once('SIGINT', onSignal)
  const forgetParent = parent.onLost(onSignal)
  try {
    const say = (line: string): void => {
      if (json === true) return
      // Each line is a measurement, so none may be throttled.
      endProgress()
      progress(line)
    }
    say(`preparing ${name} …`)
    const prepared = new AbortController()
    const stuck = whenStuck(found, prepared.signal).then(() => stopped(stop.signal))
    await Promise.race([
      Promise.race([workload.prepare?.(), stuck]).catch(error => cannotPrepare(error, options)),
      stopped(stop.signal),
    ]).finally(() => prepared.abort())
    const pace = { users, seconds, rate }
    const totals = await drive(
      workload,
      pace,
      stretch => (follow === true ? printJson(stretch) : say(stretchLine(stretch, workload.unit))),
      stop.signal,
    )
    const findings = (await workload.finish?.().catch(cannotSay)) ?? []
    tell(
      reportOf({ workload: name, unit: workload.unit, nodes: nodes.length, pace }, totals, findings),
      options,
    )
  } finally {
    process.off('SIGINT', onSignal)
    forgetParent()
    workload.close()
    history?.close()
  }
}

/** If Ctrl-C comes before anything was measured, there is nothing to report. */
function stopped(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    signal.addEventListener('abort', () =>
      reject(new Failure('interrupted before the run started', exitCode.stopped)),
    )
  })
}

/** Only an answer of the cluster, or its silence, is an expected failure. Any other error is a bug. */
export function cannotPrepare(error: unknown, where: WhereOptions): never {
  const isCluster =
    error instanceof Failure || error instanceof DefiniteError || error instanceof IndefiniteError
  if (!isCluster) throw error
  throw new Failure(
    `workload setup failed: ${error.message}; see: ${clusterLine('status', ...sameCluster(where))}`,
  )
}

/** The cluster went away, but the measurements so far are still reported. */
function cannotSay(error: unknown): readonly Finding[] {
  const detail = `the cluster stopped responding: ${errorMessage(error)}`
  return [{ check: 'after it', verdict: 'unknown', detail }]
}

function kindOf(name: string, options: Options): WorkloadKind {
  const kind = workloads[name]
  if (kind === undefined) throw unknownName('workload', name, Object.keys(workloads))
  if (options.history !== undefined && !kind.history) {
    throw usageError(`${name} records no history; register and append do`)
  }
  const idle = idleOption(name, options)
  if (idle !== undefined) throw usageError(idle)
  return kind
}

/** An option without effect is refused, because the user meant something by it. */
function idleOption(name: string, options: Options): string | undefined {
  const { orders, create, replace, keys, json, follow } = options
  if (follow === true && json !== true) return '--follow has no effect without --json'
  const isShop = name === 'shop' || name === 'hot'
  if (!isShop && orders !== undefined)
    return `--orders has no effect with ${name}; it applies to shop and hot`
  if (!isShop && create === true) return `--create has no effect with ${name}; it applies to shop and hot`
  if (!isShop && replace === true) return `--replace has no effect with ${name}, which always uses new keys`
  if (name === 'hot' && keys !== undefined) return '--keys has no effect with hot, which uses a single item'
  if (name === 'presence' && keys !== undefined)
    return '--keys has no effect with presence: each user has a key'
  const ofPresence = (['keyspace', 'reads'] as const).find(option => options[option] !== undefined)
  if (name !== 'presence' && ofPresence !== undefined) {
    return `--${ofPresence} has no effect with ${name}; it applies to presence`
  }
  if (create === true && orders !== undefined)
    return '--orders has no effect with --create, which prepares no orders'
  return undefined
}

function tell(report: Report, options: Options): void {
  // A data folder on this machine has a place for reports. A cluster known only by its URL has none.
  const file =
    options.url === undefined || options.data !== undefined
      ? saveReport(dataFolder(options), report)
      : undefined
  const verdict = report.findings.length === 0 ? 'ok' : worst(report.findings)
  if (options.json === true) {
    printJson({ ...report, report: file ?? null })
  } else {
    endProgress()
    for (const line of summaryLines(report)) print(line)
    for (const { check, verdict: one, detail } of report.findings)
      print(`${check.padEnd(9)} ${one}: ${detail}`)
    if (file !== undefined) print(`report    ${file}`)
    if (options.history !== undefined)
      print(`history   ${options.history}; check it: ${clusterLine('verify', '--history', options.history)}`)
  }
  if (verdict === 'violated' || report.outcomes.ok === 0) process.exitCode = exitCode.failed
}
