/** The settings of a member of an application, as `node-yaml.ts` has them for a node of the shop. */
import { join, resolve } from 'node:path'
import type { AppSettings, ClusterConfig } from '../../config/config.ts'
import { joinEndpoint } from '../../config/endpoint.ts'
import { baseUrl, nodePort, reachable, serviceUrl } from '../addresses.ts'
import { backupFolder, type FolderLayout, nodeFolder } from '../data/data-folder.ts'
import type { NodeSpec } from '../node-process.ts'
import type { Secrets } from '../secrets.ts'
import { MemberProgram, type MemberSettings, outputLog } from './program.ts'

/** Where `join` serves the paths of its node. */
const memberPath = '/_synod'
/** After this many unexpected exits in a row, a member stays down. */
const maxFailures = 5

export interface MemberContext {
  readonly config: ClusterConfig
  readonly app: AppSettings
  /** Changes when a member joins. */
  layout(): FolderLayout
  readonly secrets: Pick<Secrets, 'files'>
  readonly begin: boolean | undefined
  /** Receives each line of the program's output, after the member's name. */
  readonly output: ((line: string) => void) | undefined
  readonly report: ((line: string) => void) | undefined
}

export function memberSpec(id: string, context: MemberContext): NodeSpec {
  const { config } = context
  const settings = (): MemberSettings => settingsOf(id, context)
  const { listen, logFile } = settings()
  return {
    id,
    url: baseUrl({ ...config, port: listen.port }) + memberPath,
    program: new MemberProgram(
      settings,
      line => context.output?.(`${id} | ${line}`),
      line => context.report?.(`${id}: ${line}`),
    ),
    // Each process gets the current settings in its environment.
    configure: () => undefined,
    logFile,
    listen: { host: config.host, port: listen.port },
    restart: config.restart,
    maxFailures,
  }
}

function settingsOf(id: string, { config, app, layout, secrets, begin }: MemberContext): MemberSettings {
  const { nodes, later } = layout()
  const host = reachable(config.host)
  const portOf = (node: string): number => nodePort(config, [...nodes, ...(later ?? [])].indexOf(node))
  const addresses = (names: readonly string[]): Record<string, string> =>
    Object.fromEntries(names.map(name => [name, joinEndpoint(host, portOf(name))]))
  const data = nodeFolder(config.data, id)
  return {
    file: resolve(app.cwd, app.program),
    cwd: app.cwd,
    options: {
      name: id,
      members: addresses(nodes),
      data,
      ...(later && { later: addresses(later) }),
      ...(begin && { begin }),
    },
    ...secrets.files(),
    host: config.host,
    listen: { host, port: portOf(id) },
    service: serviceUrl(config),
    hasFaults: config.faults,
    backups: app.realBackups ? undefined : backupFolder(config.data),
    logFile: join(data, outputLog),
  }
}
