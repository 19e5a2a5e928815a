/** `cluster link`: lets a browser in to the dashboard. */
import { readFileSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { clusterLine } from '@synod/cluster/config/command.ts'
import { isLoopback } from '@synod/cluster/config/endpoint.ts'
import { baseUrl } from '@synod/cluster/launcher/addresses.ts'
import type { DashboardSettings } from '@synod/cluster/launcher/dashboard-settings.ts'
import { dashboardFile } from '@synod/cluster/launcher/data/data-folder.ts'
import { readRunning } from '@synod/cluster/launcher/running.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import {
  loginLink,
  type Role,
  roles,
  sessionLifetimeMs,
} from '@synod/cluster/node/http/auth/signed-sessions.ts'
import { codeOf, Failure } from '@synod/cluster/process/failure.ts'
import { type Command, Option } from 'commander'
import { dataFolder, serverUrl, tokenOf, urlOf } from '../admin-client/find-cluster.ts'
import { dataHelp } from '../admin-client/paths.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { print, printError } from '../program/output.ts'

export interface TokenOptions {
  readonly data?: string
  readonly url?: string
  readonly role?: Role
}
interface Options extends TokenOptions {
  readonly address?: string
}

const may: Readonly<Record<Role, string>> = {
  viewer: 'read-only access (without credentials and backups)',
  operator: 'full access',
}

const roleHelp = 'viewer: read-only, without credentials and backups; operator: full access'

export const link: CommandDefinition = {
  examples: ['link', 'link --role viewer', 'link --address https://synod.example.org'],
  define(command) {
    tokenOptions(command)
      .option('--address <url>', 'external URL of the base port, for example behind a proxy')
      .action((options: Options) => act(options))
  },
}

/** Of the commands that let somebody in. */
export function tokenOptions(command: Command): Command {
  return command
    .option('--data <folder>', dataHelp)
    .option('--url <url>', 'local server, instead of a data folder: http://127.0.0.1:8000, or 8000')
    .addOption(new Option('--role <role>', roleHelp).choices(roles))
}

function act({ address, ...options }: Options): void {
  const base = address === undefined ? baseOf(options) : urlOf(address)
  // Whoever runs this on the machine of the cluster may do everything anyway.
  const role = options.role ?? (isLoopback(new URL(base).hostname) ? 'operator' : 'viewer')
  print(loginLink(base, tokenFor(options), role))
  const [minutes, days] = [sessionLifetimeMs.link / 60_000, sessionLifetimeMs.cookie / 86_400_000]
  print(`This link expires in ${minutes} minutes. It grants ${may[role]} for ${days} days.`)
  const problem = options.url === undefined ? readRunning(dataFolder(options))?.dashboardProblem : undefined
  if (problem !== undefined) printError(`warning: the dashboard ${problem}`)
}

/** The admin token. Throws `Failure` if this user has none. */
export function tokenFor(options: TokenOptions): string {
  if (options.url === undefined) {
    return adminToken(readFileSync(settingsIn(dataFolder(options)).secretFile, 'utf8').trim())
  }
  const url = serverUrl(options.url)
  const token = tokenOf(url)
  if (token !== undefined) return token
  throw new Failure(
    `the current user has no server at ${url}; run this command on the server's machine, as the user that started it`,
  )
}

function baseOf(options: TokenOptions): string {
  if (options.url !== undefined) return new URL(serverUrl(options.url)).origin
  const { listen, tls } = settingsIn(dataFolder(options))
  const { host, port } = listen
  const isAll = host === '0.0.0.0' || host === '::'
  return baseUrl({ host: isAll ? ownAddress() : host, port, tls })
}

function settingsIn(data: string): DashboardSettings {
  try {
    return JSON.parse(readFileSync(dashboardFile(data), 'utf8')) as DashboardSettings
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error
    throw usageError(
      `${data} has no dashboard; start a cluster with: ${clusterLine('start', '--data', data)}, or name a server with --url`,
    )
  }
}

/** The first address by which others reach this machine. */
function ownAddress(): string {
  const all = Object.values(networkInterfaces()).flatMap(addresses => addresses ?? [])
  const others = all.filter(({ internal }) => !internal)
  return (others.find(({ family }) => family === 'IPv4') ?? others[0])?.address ?? '127.0.0.1'
}
