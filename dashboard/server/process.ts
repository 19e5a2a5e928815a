/** The life of the dashboard's process: it listens on the base port, and ends with its launcher. */
import { readFileSync } from 'node:fs'
import type { Server } from 'node:http'
import { createRequire } from 'node:module'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import {
  adminToken,
  auditFile,
  baseUrl,
  type DashboardSettings,
  dashboardFiles,
  decodeText,
  errorMessage,
  exitAfterFailedStart,
  fail,
  isDashboardFile,
  isShopOpen,
  leaveToken,
  listen,
  logToStderr,
  nextHop,
  parent,
  RejectionLog,
  RemoteTokens,
  restrictFolder,
  setEntryPoints,
} from '@synod/cli/edge'
import { Cluster } from './cluster/cluster.ts'
import { nodeToken } from './cluster/node-token.ts'
import { Nodes } from './cluster/nodes.ts'
import type { Collecting } from './collector/index.ts'
import { clusterMetrics, metricsRoute } from './metrics.ts'
import { buildPages, installedPages } from './pages/build.ts'
import { Pages } from './pages/pages.ts'
import { SavedRecording } from './saved/saved-recording.ts'
import { dashboardServer, otlpServer } from './server.ts'
import { sourcesOf } from './sources.ts'
import { setUpTls } from './tls.ts'
import { traceRoutes } from './traces/routes.ts'
import { TraceStore } from './traces/store.ts'

const { version } = createRequire(import.meta.url)('../package.json') as { version: string }

/** How long until it is tried again to listen on a port that is taken. */
const tryAgainMs = 5_000

/** A stopping process exports its last traces for at most this time. A launcher kills it after 5 s. */
const lastExportMs = 3_000

const traceRetention = { maxBytes: 256 << 20, maxAgeMs: 7 * 86_400_000 }

/** Runs until the process ends, and never throws. */
export async function runDashboard(file: string): Promise<void> {
  // Output without space or reader is lost; the process goes on.
  for (const output of [process.stdout, process.stderr]) output.on('error', () => undefined)
  process.on('uncaughtException', error => {
    logToStderr(error.stack ?? error.message)
    fail(error)
  })
  try {
    await start(JSON.parse(readFileSync(file, 'utf8')) as DashboardSettings)
  } catch (error) {
    exitAfterFailedStart(error)
  }
}

async function start(settings: DashboardSettings): Promise<void> {
  const tls = await setUpTls(settings)
  const audit = auditFile(join(settings.data, dashboardFiles.auditLog))
  const rejections: RejectionLog = new RejectionLog(() => access.tokens.names, audit)
  process.once('exit', () => rejections.flush())
  if (settings.launcher === undefined)
    setEntryPoints(
      settings.nodes.map(({ url }) => url),
      { prefersDirect: true },
    )
  const admin = adminToken(secretIn(settings.secretFile))
  const token = nodeToken(settings, admin)
  const access = {
    admin,
    acceptedAdmin: settings.acceptedSecretFile && adminToken(secretIn(settings.acceptedSecretFile)),
    access: settings.tokenFile === undefined ? undefined : tokenIn(settings.tokenFile),
    hosts: settings.hosts,
    isShopOpen: isShopOpen(settings.listen.host, settings.tokenFile, settings.requireToken),
    tokens: new RemoteTokens(() => [...new Set(members.urls().map(nextHop))], token),
    port: settings.listen.port,
    deadlineMs: settings.deadlineMs,
    audit,
    rejections,
  }
  restrictFolder(settings.data, isDashboardFile)
  const store = new TraceStore({ ...traceRetention, file: join(settings.data, dashboardFiles.traces) })
  process.once('exit', () => store.close())
  const maxBytes = settings.otlpBodyMiB && settings.otlpBodyMiB << 20
  let collecting: Collecting | undefined
  const traces = metricsRoute(
    store,
    () => collecting,
    () => sources.cluster.failedCheck(),
    () => [...tls.metrics(), ...clusterMetrics(sources.cluster.name), ...rejections.metrics()],
  ).route('/', traceRoutes(store, maxBytes))
  const pages = new Pages()
  const known = {
    store,
    collecting: () => collecting,
    ...(settings.jaeger !== undefined && { jaeger: settings.jaeger }),
  }
  const saved = settings.recording === undefined ? undefined : new SavedRecording(settings.recording)
  const shown = saved === undefined ? settings : { ...settings, nodes: await saved.serve() }
  const incidentFile = saved === undefined ? join(settings.data, dashboardFiles.incidents) : undefined
  const sources = sourcesOf(new Cluster(shown, token, saved), known, incidentFile)
  const members: Nodes = new Nodes(shown.nodes, token)
  const server = dashboardServer(sources, access, traces, pages)
  const stop = (): void => {
    setTimeout(() => process.exit(0), lastExportMs)
    void Promise.resolve(collecting?.exported && collecting.stop()).then(() => process.exit(0))
  }
  process.on('SIGTERM', stop)
  // Ctrl-C reaches the whole foreground group. Under a launcher, the launcher decides.
  for (const signal of ['SIGINT', 'SIGHUP'] as const) process.on(signal, () => parent.present() || stop())
  parent.onLost(stop)
  const { listen: base, otlpPort } = settings
  const installed = installedPages()
  if (installed !== undefined) pages.open(installed)
  await listen(tls.secure(server), base.host, base.port)
  leaveToken(server.address() as AddressInfo, access.admin, logToStderr, settings.tls)
  if (otlpPort !== undefined) await alsoListen(tls.secure(otlpServer(access, traces)), base.host, otlpPort)
  parent.tell({ type: 'ready' })
  void sources.incidents.run(shown.nodes)
  sources.cluster.startUnattendedChecks(({ message }) =>
    logToStderr(`cannot poll the nodes for the consistency check: ${message}`),
  )
  await members.members()
  // Only now, because both take a processor from nodes that start.
  if (installed === undefined) {
    void buildPages(settings.data).then(
      folder => pages.open(folder),
      (error: Error) => logToStderr(error.message),
    )
  }
  if (saved !== undefined) return
  void sources.monitor.follow(sources.eventLogs)
  const { collect } = await import('./collector/index.ts')
  collecting = collect({
    nodes: async () => (await members.view()).nodes,
    adminToken: token,
    url: baseUrl({ ...base, tls: settings.tls }),
    data: settings.data,
    version,
    store,
    settings,
    reportProblem: reportExportProblem,
  })
}

/** In the log, and in `cluster status`. */
function reportExportProblem(trouble: string | undefined): void {
  logToStderr(trouble ?? 'trace export resumed')
  parent.tell({ type: 'troubled', message: trouble ?? '' })
}

/** The page does not wait for a port that another process took in the meantime. */
async function alsoListen(server: Server, host: string, port: number, isNews = true): Promise<void> {
  try {
    await listen(server, host, port, '--otlp-port')
  } catch (error) {
    if (isNews) logToStderr(errorMessage(error))
    setTimeout(() => void alsoListen(server, host, port, false), tryAgainMs)
  }
}

const secretIn = (file: string) => readFileSync(file, 'utf8').trim()
const tokenIn = (file: string): string => decodeText(readFileSync(file), file).trim()
