/** `cluster start`: a local cluster, in the foreground or detached. */

import { fork } from 'node:child_process'
import { closeSync, statSync } from 'node:fs'
import { getCompileCacheDir } from 'node:module'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { stripVTControlCharacters } from 'node:util'
import type { Restore } from '@synod/cluster/backup/restore.ts'
import { isBucket } from '@synod/cluster/config/backup.ts'
import { clusterLine, isInstalled } from '@synod/cluster/config/command.ts'
import { type ClusterConfig, loadClusterConfig } from '@synod/cluster/config/config.ts'
import { ConfigError } from '@synod/cluster/config/config-error.ts'
import { isLoopback } from '@synod/cluster/config/endpoint.ts'
import { redirected, redirectionNotice } from '@synod/cluster/config/rehearsal.ts'
import {
  backupFolder,
  launcherLog,
  readLayout,
  refuseStrangers,
  tokenFile,
  usualPort,
} from '@synod/cluster/launcher/data/data-folder.ts'
import { Replacement } from '@synod/cluster/launcher/data/replacement.ts'
import { savedSettings } from '@synod/cluster/launcher/data/saved-settings.ts'
import { noSpaceOn } from '@synod/cluster/launcher/disk.ts'
import type { StartOptions } from '@synod/cluster/launcher/launcher.ts'
import type { FromDetached, ToDetached } from '@synod/cluster/launcher/main.ts'
import { openOutput } from '@synod/cluster/launcher/output-file.ts'
import { type RunningCluster, stillStarting } from '@synod/cluster/launcher/running.ts'
import { endedEarly, runUntil, untilSignal } from '@synod/cluster/launcher/signals.ts'
import { loginLink } from '@synod/cluster/node/http/auth/signed-sessions.ts'
import { exitCode, Failure, writableFolder } from '@synod/cluster/process/failure.ts'
import { duration } from '@synod/cluster/text/format.ts'
import type { Command } from 'commander'
import {
  atHelp,
  beginHelp,
  dataHelp,
  dataOption,
  drillHelp,
  identityFile,
  identityHelp,
  restored,
  restoreHelp,
  timelineHelp,
  usualData,
} from '../admin-client/paths.ts'
import { type AppFlags, appOf } from '../program/app-options.ts'
import { moment, wholeNumber, within } from '../program/arguments.ts'
import { outliveReader } from '../program/closed-pipe.ts'
import type { CommandDefinition } from '../program/command.ts'
import { colour, print, printError, printJson } from '../program/output.ts'
import { type TlsOptions, tlsOptions, tlsSettingsOf } from '../program/tls-options.ts'

interface Options extends TlsOptions, AppFlags {
  readonly tls?: boolean
  readonly nodes?: number
  readonly host?: string
  readonly tokenFile?: string
  readonly otlpPort?: number
  readonly data?: string
  readonly faults?: true
  readonly restart: boolean
  readonly dashboard: boolean
  readonly otlp?: string
  readonly jaeger?: string
  readonly begin?: true
  readonly drill?: true
  readonly at?: number
  readonly timeline?: string
  readonly identity?: string
  readonly detach?: true
  readonly json?: true
}

export const start: CommandDefinition = {
  examples: [
    'start',
    'start --app server.ts --faults',
    'start --nodes 5 --port 9000 --faults',
    'start --tls',
    'start --detach --json --data /tmp/shop',
    'start --config cluster.yaml --fresh',
    'start --otlp http://127.0.0.1:4318',
  ],
  define(command: Command) {
    command
      .option(
        '--app <file>',
        'run this program as each node, instead of the shop (default: that of the last start)',
      )
      .option(
        '--service-port <port>',
        "with --app: the port that forwards to the ready nodes (default: the one after the nodes')",
        within(1, 65_535),
      )
      .option('--nodes <n>', 'number of nodes: 1, 3 or 5 (default: 3)', wholeNumber)
      .option(
        '--port <port>',
        'base port, for the dashboard and the shop; node i listens on port + i (default: the last port used, initially 8000)',
        wholeNumber,
      )
      .option('--host <address>', 'address to listen on (default: 127.0.0.1)')
      .option('--token-file <file>', 'file with an access token for clients; the shop then needs a token too')
      .option('--otlp-port <port>', 'additional port for receiving OpenTelemetry traces', wholeNumber)
      .option('--data <folder>', dataHelp)
      .option('--config <file>', 'cluster configuration file (YAML)')
      .option('--fresh', 'discard existing data; it is kept if the start fails')
      .option('--begin', beginHelp)
      .option(
        '--real-backups',
        "use the configured backup folder or bucket, and the program's restore option (default: backups go into the data folder)",
      )
      .option('--restore <path>', restoreHelp)
      .option('--drill', drillHelp)
      .option('--at <time>', atHelp, moment)
      .option('--identity <file>', identityHelp, identityFile)
      .option('--timeline <name>', timelineHelp)
      .option('--faults', 'enable fault injection')
      .option('--no-restart', 'do not restart a node that exits unexpectedly')
      .option(
        '--no-dashboard',
        'start only the nodes; nothing serves the base port, or stores or exports traces',
      )
      .option('--otlp <url>', 'also export traces to this OTLP endpoint, such as Jaeger')
      .option('--jaeger <url>', 'URL of the Jaeger UI that the dashboard links to')
      .option('--detach', 'run in the background; return when the cluster is ready')
      .option('--json', 'print one line of JSON when ready')
      .option('--tls', 'use TLS; creates a local CA unless certificate files are configured')
      .option('--no-tls', 'turn off TLS, which is otherwise kept from the last start')
    tlsOptions(command).action((options: Options) => act(options))
  },
}

async function act(options: Options): Promise<void> {
  const begun = performance.now()
  const config = configOf(options)
  if (config.app !== undefined && !isLoopback(config.host))
    printError(
      `warning: every machine that reaches ${config.host} can call the application's routes, so the program must authenticate its callers; tokens protect only Synod's own routes`,
    )
  if (!options.dashboard && (config.otlp !== undefined || config.otlpPort !== undefined))
    printError(
      'warning: the OTLP settings have no effect with --no-dashboard, because the dashboard handles traces',
    )
  const { json } = options
  const restore = restored(options.restore, options.at, options.timeline, options.identity, {
    isDrill: options.drill,
  })
  // The head of the cluster's own prefix may select another source.
  const hasHead = config.cluster !== undefined && isBucket(config.backup?.folder ?? '') && !options.drill
  const how: StartOptions = {
    fresh: options.fresh === true,
    begin: options.begin === true,
    ...(!options.dashboard && { dashboard: false }),
    restore: hasHead ? restore : await chosen(restore),
    ...(options.config === undefined && { inherit: { tls: options.tls !== false, requireToken: true } }),
  }
  const report = (running: RunningCluster) => {
    if (running.trouble !== undefined) process.exitCode = exitCode.failed
    if (json === true) printJson(summary(running))
    else print(welcome(running, performance.now() - begun, options.detach === true))
  }
  const end = untilSignal()
  if (options.detach === true) {
    report(await detached(config, how, end))
    return
  }
  // A detached cluster loads this in another process.
  const { Launcher } = await import('@synod/cluster/launcher/launcher.ts')
  outliveReader()
  const output =
    json === true ? memberOutput(process.stderr, printError) : memberOutput(process.stdout, print)
  const launcher = await Launcher.start(config, { ...how, report: printError, output }, end)
  report(launcher.running())
  await runUntil(end, launcher, () => json !== true && print('stopping …'))
}

const maxUnreadOutputBytes = 1024 * 1024

/** Omits lines while the reader, such as a pager, is far behind. They would otherwise fill the launcher's memory. */
function memberOutput(stream: NodeJS.WriteStream, write: (line: string) => void): (line: string) => void {
  let omitted = 0
  stream.on('drain', () => {
    if (omitted > 0)
      write(
        `${omitted} lines were not printed, because the output was not read in time; see each member's output.log`,
      )
    omitted = 0
  })
  return line => {
    if (stream.writableLength > maxUnreadOutputBytes) omitted += 1
    else write(stripVTControlCharacters(line))
  }
}

/** Says which moment it will be. */
async function chosen(restore: Restore | undefined): Promise<Restore | undefined> {
  if (restore === undefined) return undefined
  const { findRestorePoint } = await import('@synod/cluster/backup/catalog.ts')
  const { isStream } = await import('@synod/cluster/backup/file.ts')
  // A pipe can be read only once.
  if (await isStream(restore.path)) return restore
  const { identity } = restore
  // The launcher checks what it downloads, before it changes anything.
  const checksFrames = isBucket(restore.path)
  const { file, begin, atMs, warnings } = await findRestorePoint(
    restore.path,
    restore.atMs,
    restore.timeline,
    {
      identity,
      checksFrames,
    },
  )
  for (const warning of warnings) printError(`warning: ${warning}`)
  const { restoreReport } = await import('@synod/cluster/backup/restore-report.ts')
  printError((await restoreReport({ file, begin: { ...begin, madeMs: atMs } }, restore)).message)
  return { path: file, atMs, identity, isDrill: restore.isDrill }
}

/** Without a configuration file, a start uses the settings that the data was created with. */
function configOf(options: Options): ClusterConfig {
  const { nodes, port, host, otlpPort, otlp, jaeger, data, faults, restart } = options
  // A configuration file has its own data folder, beside the file unless it names another.
  const usual = options.config === undefined ? defaultData(options) : undefined
  const files = tlsSettingsOf(options)
  if (files !== undefined && options.tls === false)
    throw new ConfigError(['--no-tls cannot be used with --cert-file'])
  const flags = {
    tls: files !== undefined || options.tls === false ? false : undefined,
    nodes,
    port,
    host,
    tokenFile: options.tokenFile,
    otlpPort,
    otlp,
    jaeger,
    data: data ?? usual,
    faults,
    restart: restart ? undefined : false,
  }
  const loaded = loadClusterConfig(options.config, flags, process.cwd(), usualPort, savedSettings)
  const config = { ...loaded, tls: files ?? loaded.tls ?? (options.tls || undefined) }
  const last = lastSettings(config.data)
  if (requiresToken(last.access) && !requiresToken(config) && config.requireToken !== false)
    throw new ConfigError([
      `the last start required a token for the shop, but ${options.config} does not: set access.requireToken to true or false`,
    ])
  if (config.tls === undefined && options.tls !== false && last.tls !== undefined)
    throw new ConfigError([
      `the last start used TLS, but ${options.config} does not enable it: add tls: true, or start once with --no-tls`,
    ])
  if (config.advice !== undefined) printError(config.advice)
  new Replacement(config.data).recover()
  const layout = options.config === undefined && options.fresh !== true ? readLayout(config.data) : undefined
  const app = appOf(options, config)
  const backup = options.realBackups ? config.backup : confinedBackup(config, last.backup?.folder, options)
  if (layout === undefined) return { ...config, app, backup }
  return { ...config, app, backup, nodes: nodes ?? layout.nodes.length, keyspaces: layout.keyspaces }
}

/** A deployment keeps the location of its last start, so that a forgotten flag cannot end its backups. */
function confinedBackup(
  { backup, data }: ClusterConfig,
  lastFolder: string | undefined,
  { fresh }: Options,
): ClusterConfig['backup'] {
  const own = backupFolder(data)
  if (backup === undefined || backup.folder === lastFolder || backup.folder === own) return backup
  if (lastFolder !== undefined && lastFolder !== own && !fresh)
    throw new ConfigError([
      `the backups of ${data} went to ${lastFolder}, and backup.folder is now ${backup.folder}: add --real-backups to confirm that, or use another --data`,
    ])
  printError(`warning: ${redirectionNotice(backup.folder, own)}`)
  return redirected(backup, own)
}

/** The folder of a clone belongs to its shop, and not to the project from which the user runs the clone's command. */
function defaultData({ app }: Options): string {
  return app === undefined || isInstalled ? usualData(process.cwd()) : resolve('.synod')
}

type AccessConfig = Partial<Pick<ClusterConfig, 'requireToken' | 'tokenFile'>>

function requiresToken(access: AccessConfig = {}): boolean {
  return access.requireToken === true || access.tokenFile !== undefined
}

function lastSettings(data: string): {
  tls?: unknown
  access?: AccessConfig
  backup?: { folder?: string }
} {
  try {
    return savedSettings(data)
  } catch (error) {
    // `--config` is the remedy for unreadable settings.
    if (error instanceof ConfigError) return {}
    throw error
  }
}

/** Lets a browser in to the dashboard. */
const linkOf = ({ dashboard, adminToken }: RunningCluster) => loginLink(dashboard, adminToken, 'operator')

function summary(running: RunningCluster) {
  const { dashboard, dashboardProblem, shop = null, service, nodes, data, trouble, caFile } = running
  const [page, link] = dashboardProblem === undefined ? [dashboard, linkOf(running)] : [null, null]
  // A node that died a moment ago has no process. Its 0 would mean the caller's own group to `kill`.
  const members = nodes.map(({ id, url, process: { pid } }) => ({ id, url, pid: pid === 0 ? null : pid }))
  return {
    dashboard: page,
    link,
    shop,
    service,
    nodes: members,
    data,
    tokenFile: tokenFile(data),
    trouble,
    caFile,
  }
}

function welcome(running: RunningCluster, tookMs: number, isDetached: boolean): string {
  const example =
    running.service !== undefined
      ? `curl ${running.service}`
      : clusterLine('kv', 'put', 'greeting', 'hello', ...dataOption(running.data))
  const nodes = running.nodes.map(
    ({ id, url, process: { pid } }) => `  ${id.padEnd(9)} ${url}   process ${pid}`,
  )
  const linkHint = `; get a link later with: ${clusterLine('link', ...dataOption(running.data))}`
  return [
    running.trouble === undefined
      ? colour.bold(`Synod ${running.cluster} is ready`) + colour.dim(` after ${duration(tookMs)}`)
      : `${colour.red(`Synod ${running.cluster} is running, but unavailable:`)} ${running.trouble}`,
    running.dashboardProblem === undefined
      ? `  dashboard ${linkOf(running)}`
      : `  dashboard ${running.dashboardProblem}${running.dashboardProblem === stillStarting ? linkHint : ''}`,
    ...(running.shop === undefined ? [] : [`  shop      ${running.shop}`]),
    ...(running.service === undefined ? [] : [`  service   ${running.service}`]),
    ...nodes,
    `  data      ${running.data}`,
    `  token     in ${tokenFile(running.data)}`,
    ...(running.caFile === undefined ? [] : [`  CA        ${running.caFile}`]),
    '',
    ...(running.trouble === undefined ? [`Try   ${example}`] : []),
    isDetached ? `Stop  ${clusterLine('stop', ...dataOption(running.data))}` : 'Stop  Ctrl-C',
  ].join('\n')
}

const launcherMain = fileURLToPath(new URL('../../../cluster/src/launcher/main.ts', import.meta.url))

/**
 * Starts a launcher in its own process, which outlives this command, and waits until it is ready. A start that fails,
 * or is ended before, has left nothing when this rejects.
 */
function detached(config: ClusterConfig, options: StartOptions, end: AbortSignal): Promise<RunningCluster> {
  refuseStrangers(config.data)
  writableFolder(config.data)
  const logFile = launcherLog(config.data)
  const log = openOutput(logFile)
  const sizeOfLog = () => statSync(logFile, { throwIfNoEntry: false })?.size
  const size = sizeOfLog()
  const child = fork(launcherMain, [config.data], {
    detached: true,
    stdio: ['ignore', log, log, 'ipc'],
    env: { ...process.env, NODE_COMPILE_CACHE: getCompileCacheDir() },
  })
  if (log !== 'ignore') closeSync(log)
  const message: ToDetached = { config, options }
  child.send(message)
  end.addEventListener('abort', () => child.kill('SIGTERM'), { once: true })
  return new Promise((resolve, reject) => {
    let failure: Failure | undefined
    child.on('message', (answer: FromDetached) => {
      if (answer.type === 'notice') printError(answer.line)
      else if (answer.type === 'failed') failure = new Failure(answer.message, answer.code)
      else if (end.aborted) failure = endedEarly()
      else {
        child.disconnect()
        child.unref()
        resolve(answer.running)
      }
    })
    child.once('exit', code => {
      const untold = sizeOfLog() === size ? noSpaceOn(config.data) : undefined
      reject(failure ?? untold ?? new Failure(`the launcher exited with code ${code}; see ${logFile}`))
    })
  })
}
