/** `cluster dashboard`: for an application, or for nodes on several machines. `cluster start` brings its own. */
import { join, resolve } from 'node:path'
import { readSecret, readToken } from '@synod/cluster/config/config.ts'
import { firstPort } from '@synod/cluster/config/schema.ts'
import { trustCaFile, trustedCaFile } from '@synod/cluster/config/tls-client.ts'
import { loadTls } from '@synod/cluster/config/tls-material.ts'
import type { DashboardSettings } from '@synod/cluster/launcher/dashboard-settings.ts'
import { dashboardFiles } from '@synod/cluster/launcher/data/dashboard-files.ts'
import { dashboardFolder } from '@synod/cluster/launcher/data/data-folder.ts'
import { tryPort } from '@synod/cluster/launcher/port.ts'
import { logToStderr } from '@synod/cluster/text/printable.ts'
import { localServer, serverUrl, urlOf } from '../admin-client/find-cluster.ts'
import { localApplicationUrls } from '../admin-client/local-application.ts'
import { tlsServerNameOption } from '../admin-client/tls-server-name.ts'
import { within } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import {
  chooseDataFolder,
  createOwnSecret,
  defaultDataFolder,
  prepareDataFolder,
} from '../program/dashboard-folder.ts'
import { print } from '../program/output.ts'
import { serveDashboard } from '../program/serve-dashboard.ts'
import { type TlsOptions, tlsOptions, tlsSettingsOf } from '../program/tls-options.ts'

interface Options extends TlsOptions {
  readonly tlsServerName?: string
  readonly nodes?: string
  readonly secretFile?: string
  readonly acceptedSecretFile?: string | undefined
  readonly tokenFile?: string
  readonly host: string
  readonly port: number
  readonly otlpPort?: number
  readonly otlpBody?: number
  readonly data: string
  readonly otlp?: string
  readonly jaeger?: string
}

export const dashboard: CommandDefinition = {
  examples: ['dashboard', 'dashboard --nodes 10.0.0.1:8001,10.0.0.2:8001 --secret-file secret'],
  define(command) {
    command
      .option(
        '--nodes <urls>',
        "comma-separated node URLs; one is enough (default: this project's application)",
      )
      .option('--secret-file <file>', 'file with the cluster secret; not needed for your own local nodes')
      .option('--accepted-secret-file <file>', 'file with a second secret to accept during a rotation')
      .option('--token-file <file>', 'file with an access token for clients')
      .option('--host <address>', 'address to listen on', '127.0.0.1')
      .option('--port <port>', 'port to listen on', within(1, 65_535), firstPort)
      .option('--otlp-port <port>', 'additional port for receiving OpenTelemetry traces', within(1, 65_535))
      .option('--otlp-body <MiB>', 'maximum size of an OTLP request (default: 64)', within(1, 1_024))
      .option('--data <folder>', 'folder for the trace store', defaultDataFolder)
      .option('--otlp <url>', 'also export traces to this OTLP endpoint, such as Jaeger')
      .option('--jaeger <url>', 'URL of the Jaeger UI that the dashboard links to', urlOf)
      .option(...tlsServerNameOption)
    tlsOptions(command).action((options: Options) => act(options))
  },
}

/** Until a node tells its name, its address stands for it. */
const nodesOf = (text: string, preferTls: boolean): DashboardSettings['nodes'] =>
  text.split(',').map(part => {
    const given = serverUrl(part, preferTls)
    const application = localServer(given)?.application
    // The port of a local application is enough.
    const url = application === undefined ? given : new URL(new URL(application.url).pathname, given).href
    return { id: new URL(url).host, url }
  })

async function act(options: Options): Promise<void> {
  const { host, port, otlpPort } = options
  const data = chooseDataFolder(options.data, logToStderr)
  const settings = settingsOf({ ...options, data })
  if (settings.tls !== undefined) await loadTls(settings.tls)
  // A repeated command must fail before it replaces the settings of the dashboard that is running.
  await tryPort(host, port)
  if (otlpPort !== undefined) await tryPort(host, otlpPort, '--otlp-port')
  prepareDataFolder(data, logToStderr)
  if (settings.usesLocalTokens) createOwnSecret(settings.secretFile)
  // The dashboard's process, and the commands that it runs, inherit the variable.
  if (options.tlsServerName !== undefined) process.env.SYNOD_TLS_SERVER_NAME = options.tlsServerName
  await serveDashboard({
    settings,
    data: resolve(data),
    ready: link => print(`The dashboard is at ${link}`),
  })
}

function requireLocalNode(nodes: DashboardSettings['nodes']): void {
  if (nodes.some(({ url }) => localServer(url) !== undefined)) return
  throw usageError(
    `you run no node on this machine at ${nodes.map(({ url }) => url).join(', ')}. Start it first, or pass the cluster secret with --secret-file.`,
  )
}

/** Throws `ConfigError` if a file cannot be used. */
function settingsOf({
  nodes: urls = localApplicationUrls(process.cwd()).join(),
  host,
  port,
  data,
  otlp,
  jaeger,
  otlpPort,
  otlpBody: otlpBodyMiB,
  ...files
}: Options): DashboardSettings {
  const givenCa = files.caFile ?? (process.env.SYNOD_CA_FILE || undefined)
  const nodes = nodesOf(urls, givenCa !== undefined)
  trustCaFile(givenCa ?? nodes.map(({ url }) => localServer(url)?.tls?.caFile).find(Boolean))
  const caFile = trustedCaFile()
  // A CA file alone is for the connections to the nodes.
  const servesTls = (files.certFile ?? files.keyFile ?? files.tlsMode) !== undefined
  const tls = servesTls ? tlsSettingsOf({ ...files, ...(caFile && { caFile }) }) : undefined
  const usesLocalTokens = files.secretFile === undefined
  const secretFile = resolve(files.secretFile ?? join(dashboardFolder(data), dashboardFiles.secret))
  const tokenFile = files.tokenFile === undefined ? undefined : resolve(files.tokenFile)
  if (usesLocalTokens) requireLocalNode(nodes)
  else readSecret(secretFile, '--secret-file')
  const acceptedSecretFile = files.acceptedSecretFile && resolve(files.acceptedSecretFile)
  if (acceptedSecretFile !== undefined) readSecret(acceptedSecretFile, '--accepted-secret-file')
  if (tokenFile !== undefined) readToken(tokenFile, '--token-file')
  const own = { data: dashboardFolder(resolve(data)), listen: { host, port }, tls, caFile }
  return {
    ...own,
    launcher: undefined,
    nodes,
    secretFile,
    usesLocalTokens,
    acceptedSecretFile,
    tokenFile,
    otlp,
    jaeger,
    otlpPort,
    otlpBodyMiB,
  }
}
