/** Combines files, flags and defaults into one object, in the form that the rest of the package uses. */

import { readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { NodeAddress } from '@synod/actors'
import type { z } from 'zod'
import { decodeText } from '../process/text-input.ts'
import { type BackupEncryption, locationFrom, locationProblem, plaintextBucketProblem } from './backup.ts'
import { ConfigError } from './config-error.ts'
import { splitEndpoint } from './endpoint.ts'
import { type KeyspaceSettings, settleKeyspaces, type Unsaid, unsaidOf } from './keyspaces.ts'
import { type Parsed, type Path, parseYaml, validate } from './parse.ts'
import { findVariable, pathFrom } from './path.ts'
import {
  type ClusterInput,
  clusterSchema,
  firstPort,
  type NodeInput,
  nodeSchema,
  type SharedInput,
} from './schema.ts'
import { resolveTls, type TlsSettings } from './tls-files.ts'

export type { KeyspaceSettings } from './keyspaces.ts'

/** The settings that all nodes of a cluster share. */
export interface Settings {
  readonly keyspaces: Readonly<Record<string, KeyspaceSettings>>
  readonly faults: boolean
  readonly deadlineMs: number
  readonly limits: SharedInput['limits']
  readonly idempotency?: SharedInput['idempotency']
  /** Whether the flight recorder stores values; by default it does. */
  readonly recordValues?: boolean | undefined
  /** Backups that the cluster makes by itself. The folder is an absolute path or a bucket URL. */
  readonly backup?: BackupSettings | undefined
}
export interface BackupSettings {
  /** A path, or `s3://bucket/prefix`. */
  readonly folder: string
  readonly everyMs: number
  /** The number of files that stay. */
  readonly keep: number
  /** How often a moment is added to the last one. 0: never. */
  readonly momentsMs: number
  /** Required for a bucket. `false` allows unencrypted backups there, and after encrypted ones. */
  readonly encryption?: BackupEncryption | false
  /**
   * For a single process with a bucket: it stops serving when it has not reached the bucket for this time, and a successor
   * waits longer than that. Default: it keeps serving.
   */
  readonly leaseMs?: number
  /** For a single process with a bucket: it passes its data to a replacement that starts while it runs. Default: false. */
  readonly handover?: boolean
}
/** The application that a launcher runs instead of the shop. */
export interface AppSettings {
  /** The path of its main file, from `cwd`. */
  readonly program: string
  /** Its working directory, as an absolute path. */
  readonly cwd: string
  /** Undefined: the port after those of the initial members. */
  readonly servicePort?: number | undefined
  /** Its members may use their own `backup` and `restore` options. */
  readonly realBackups?: true | undefined
}
export interface ClusterConfig extends Settings {
  readonly app?: AppSettings | undefined
  /** Undefined: created at the first start and kept in the data folder. */
  readonly cluster: string | undefined
  readonly nodes: number
  readonly port: number
  readonly host: string
  readonly otlpPort: number | undefined
  readonly otlpBodyMiB: number | undefined
  /** An absolute path. */
  readonly data: string
  readonly restart: boolean
  /** `true`: with certificates from a local CA. */
  readonly tls?: true | TlsSettings | undefined
  readonly tokenFile: string | undefined
  /** Names by which others may call, as a proxy passes them on. */
  readonly hosts: readonly string[]
  /** The demo shop needs a token too. */
  readonly requireToken?: boolean | undefined
  /** Where traces are sent, too. */
  readonly otlp: string | undefined
  /** The address of a Jaeger UI, to which pages link. */
  readonly jaeger: string | undefined
  /** Undefined: as the data was created; a new folder gets the shop. */
  readonly shop: boolean | undefined
  readonly unsaid: Unsaid
  /** One line about settings that should be deleted, or that were kept from the last start. */
  readonly advice: string | undefined
}
export interface Member extends NodeAddress {
  readonly id: string
}
export interface NodeConfig extends Settings {
  readonly cluster: string
  readonly node: string
  readonly listen: { readonly host: string; readonly port: number }
  /** Those with which the cluster began. */
  readonly members: readonly Member[]
  /** Those that have joined since, or are about to, as far as the configuration knows. */
  readonly later?: readonly Member[]
  /** Whether this node joins as a read replica. */
  readonly readReplica?: true
  /** Whether the nodes are the processes of an application. Its shards stay in their groups. */
  readonly isApplication?: boolean
  /** Whether each node has a replica of each group, as in an application without the option `replicas`. */
  readonly isEverywhere?: boolean
  readonly data: string
  readonly secret: string
  /** Whether the operator has configured none, so that it differs at each start. */
  readonly isSecretRandom?: boolean
  /** Accepted but never sent, during a rotation of the secret. */
  readonly acceptedSecret?: string | undefined
  /** The access token. It implies `requireToken`. */
  readonly token: string | undefined
  /** Names by which others may call, besides those of the members. */
  readonly hosts: readonly string[]
  /** The demo shop needs a token too. */
  readonly requireToken?: boolean | undefined
  readonly tls?: TlsSettings | undefined
  readonly logFile: string | undefined
  /** The status page of the whole cluster, to which the node's own page links. */
  readonly statusPage: string | undefined
  /** One line about settings that should be deleted or checked. */
  readonly advice: string | undefined
}

/** The flags typed on the command line. They win over the file. */
export interface ClusterFlags {
  readonly nodes?: number | undefined
  readonly port?: number | undefined
  readonly host?: string | undefined
  readonly tokenFile?: string | undefined
  readonly otlpPort?: number | undefined
  readonly data?: string | undefined
  readonly faults?: boolean | undefined
  readonly restart?: boolean | undefined
  readonly tls?: boolean | undefined
  readonly otlp?: string | undefined
  readonly jaeger?: string | undefined
}

/**
 * Throws `ConfigError`. Relative paths in flags are relative to `base`, and those in the file to the file's folder.
 * If neither gives a port, `usualPort` returns the one of the data folder. Without a file, `savedSettings` returns
 * the settings of the folder's last start.
 */
export function loadClusterConfig(
  file: string | undefined,
  flags: ClusterFlags,
  base: string,
  usualPort: (data: string) => number = () => firstPort,
  savedSettings: (data: string) => Readonly<Record<string, unknown>> = () => ({}),
): ClusterConfig {
  // Fault injection must be requested at each start.
  const { faults: hadFaults, ...saved } =
    file === undefined ? savedSettings(pathFrom(base, flags.data ?? '.synod')) : {}
  const lastStart = (): string => 'settings of the last start (--config replaces them)'
  const parsed: Parsed<ClusterInput> =
    file === undefined
      ? { value: validate(clusterSchema, saved, lastStart), place: lastStart }
      : readYaml(clusterSchema, resolve(base, file), file)
  const folder = file === undefined ? base : dirname(resolve(base, file))
  rejectVariables(parsed, folder)
  const { tokenFile: typedToken, ...others } = flags
  const value = { ...parsed.value, ...checkFlags(others) }
  const data = flags.data === undefined ? pathFrom(folder, parsed.value.data) : pathFrom(base, flags.data)
  const [token, setting] =
    typedToken === undefined
      ? [value.access.tokenFile, said(parsed.place, tokenPath)]
      : [pathFrom(base, typedToken), '--token-file']
  const tokenFile = token === undefined ? undefined : pathFrom(folder, token)
  // Each node reads the token itself. A problem with it is reported here, where the user wrote the setting.
  if (tokenFile !== undefined) readToken(tokenFile, setting)
  const inherited = Object.keys(saved)
    .filter(name => flags[name as keyof ClusterFlags] === undefined)
    .flatMap(name => (name === 'access' ? inheritedAccess(value.access, flags) : [name]))
  const faultsOff = hadFaults === true && !value.faults ? '; fault injection is off without --faults' : ''
  const notice = `keeping settings of the last start (--config replaces them): ${inherited.join(', ')}${faultsOff}`
  return {
    cluster: value.cluster,
    nodes: value.nodes,
    port: value.port ?? usualPort(data),
    host: value.host,
    otlpPort: value.otlpPort,
    otlpBodyMiB: value.otlpBodyMiB,
    data,
    restart: value.restart,
    ...(value.tls && { tls: value.tls === true || resolveTls(value.tls, folder) }),
    tokenFile,
    hosts: value.access.hosts,
    requireToken: value.access.requireToken,
    otlp: value.otlp,
    jaeger: value.jaeger,
    shop: value.shop,
    unsaid: unsaidOf(value),
    advice: inherited.length > 0 ? notice : undefined,
    ...settle(value, value.nodes, parsed.place, folder),
  }
}

function inheritedAccess(
  { tokenFile, hosts, requireToken }: ClusterInput['access'],
  flags: ClusterFlags,
): string[] {
  const keepsToken = tokenFile !== undefined && flags.tokenFile === undefined
  return [
    ...(keepsToken ? ['access.tokenFile'] : []),
    ...(hosts.length > 0 ? ['access.hosts'] : []),
    ...(requireToken ? ['access.requireToken'] : []),
  ]
}

/** `otlpPort` is `--otlp-port` on the command line. */
const optionOf = (key: PropertyKey) => String(key).replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)

/** Those that the file has under the same name. */
type SettingFlags = Omit<ClusterFlags, 'tokenFile'>

/** Checks only the typed flags, because parsing fills in the defaults of all others. */
function checkFlags(flags: SettingFlags): Partial<Pick<ClusterInput, keyof SettingFlags>> {
  const typed = Object.fromEntries(Object.entries(flags).filter(([, value]) => value !== undefined))
  const checked = validate(clusterSchema, typed, path => `--${path.map(optionOf).join('.')}`)
  return Object.fromEntries(Object.entries(checked).filter(([name]) => name in typed))
}

/** Throws `ConfigError`. Relative paths are relative to the file's folder. */
export function loadNodeConfig(file: string, base: string): NodeConfig {
  const path = resolve(base, file)
  const folder = dirname(path)
  const { value, place } = readYaml(nodeSchema, path, file)
  rejectVariables({ value, place }, folder)
  const members = Object.entries(value.members).map(([id, at]) => ({ id, ...splitEndpoint(at) }))
  const later = Object.entries(value.later).map(([id, at]) => ({ id, ...splitEndpoint(at) }))
  const self = [...members, ...later].find(({ id }) => id === value.node)
  if (value.readReplica === true && members.some(({ id }) => id === value.node)) {
    throw new ConfigError([
      `${place(['readReplica'])}: readReplica: a founding member always votes; list a read replica under later, not under members`,
    ])
  }
  if (self === undefined) {
    const known = members.map(({ id }) => id).join(', ')
    throw new ConfigError([
      `${place(['node'])}: node: ${JSON.stringify(value.node)} is not among the members ${known}; to let it join them, add later: { ${value.node}: host:port }`,
    ])
  }
  const { tokenFile, hosts } = value.access
  const secret = readSecret(pathFrom(folder, value.secretFile), said(place, ['secretFile']))
  const secretAdvice = /[\0\ufffd]/.test(secret)
    ? `${said(place, ['secretFile'])}: the file is not UTF-8, so every node needs an exact copy; converting it changes the secret`
    : undefined
  return {
    cluster: value.cluster,
    node: value.node,
    listen: value.listen === undefined ? { host: self.host, port: self.port } : splitEndpoint(value.listen),
    members,
    later,
    ...(value.readReplica === true && { readReplica: true as const }),
    data: pathFrom(folder, value.data),
    secret,
    acceptedSecret:
      value.acceptedSecretFile &&
      readSecret(pathFrom(folder, value.acceptedSecretFile), said(place, ['acceptedSecretFile'])),
    token:
      tokenFile === undefined ? undefined : readToken(pathFrom(folder, tokenFile), said(place, tokenPath)),
    hosts,
    requireToken: value.access.requireToken,
    ...(value.tls && { tls: resolveTls(value.tls, folder) }),
    logFile: value.logFile === undefined ? undefined : pathFrom(folder, value.logFile),
    statusPage: value.statusPage,
    advice: secretAdvice,
    ...settle(value, members.length, place, folder),
  }
}

function settle(
  input: NodeInput | ClusterInput,
  nodes: number,
  place: (path: Path) => string,
  folder: string,
): Settings {
  const { faults, deadlineMs, limits, backup, idempotency, recordValues } = input
  const keyspaces = settleKeyspaces(input, nodes, (name, setting, problem) => {
    if (problem === undefined) return
    const path = setting === undefined ? ['keyspaces', name] : ['keyspaces', name, setting]
    throw new ConfigError([`${place(path)}: ${path.join('.')}: ${problem}`])
  })
  const problem = backup && locationProblem(folder, backup.folder)
  if (problem !== undefined)
    throw new ConfigError([`${place(['backup', 'folder'])}: backup.folder: ${problem}`])
  const plaintext = backup && plaintextBucketProblem(backup.folder, backup.encryption)
  if (plaintext !== undefined) throw new ConfigError([`${place(['backup'])}: backups ${plaintext}`])
  const backups = backup && { ...backup, folder: locationFrom(folder, backup.folder) }
  return {
    keyspaces,
    faults,
    deadlineMs,
    limits,
    backup: backups,
    ...(idempotency && { idempotency }),
    ...(recordValues === false && { recordValues }),
  }
}

function rejectVariables({ value, place }: Parsed<unknown>, folder: string): void {
  const found = findVariable(folder, value)
  if (found !== undefined) throw new ConfigError([`${said(place, found.keys)}: ${found.problem}`])
}

function readYaml<Schema extends z.ZodType>(
  schema: Schema,
  path: string,
  shown: string,
): Parsed<z.output<Schema>> {
  return parseYaml(schema, decode(readBytes(path, shown), shown).replace(/\r+\n|\r/g, '\n'), shown)
}

function decode(bytes: Buffer, shown: string): string {
  try {
    return decodeText(bytes, shown)
  } catch (error) {
    throw new ConfigError([(error as Error).message])
  }
}

const tokenPath: Path = ['access', 'tokenFile']

const said = (place: (path: Path) => string, at: Path) => `${place(at)}: ${at.join('.')}`

/**
 * The secret is key material that every release must derive alike, so its encoding is neither detected nor checked.
 * Throws a `ConfigError` that begins with the setting.
 */
export function readSecret(path: string, setting: string): string {
  const shown = `${setting}: ${path}`
  return longEnough(readBytes(path, shown).toString().trim(), shown)
}

/** The access token is text that clients send. Throws a `ConfigError` that begins with the setting. */
export function readToken(path: string, setting: string): string {
  const shown = `${setting}: ${path}`
  return longEnough(decode(readBytes(path, shown), shown).trim(), shown)
}

function longEnough(secret: string, shown: string): string {
  if (secret.length >= 16) return secret
  throw new ConfigError([`${shown} must hold at least 16 characters (try: openssl rand -hex 32)`])
}

const whyUnread: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  ENOTDIR: 'there is no such file',
  EISDIR: 'it is a folder',
  EACCES: 'permission denied',
  EPERM: 'permission denied',
}

/** Throws a `ConfigError` that begins with `shown`. */
function readBytes(path: string, shown: string): Buffer {
  try {
    return readFileSync(path)
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException
    throw new ConfigError([`${shown}: ${whyUnread[code] ?? message}`])
  }
}
