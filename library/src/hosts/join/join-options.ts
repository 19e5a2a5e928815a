/** What a process says when it joins its cluster, and the configuration that follows for its node. */

import { randomBytes } from 'node:crypto'
import type { Server } from 'node:http'
import { join as inFolder } from 'node:path'
import { Server as TlsServer } from 'node:tls'
import { isIdentityText } from '@synod/cluster/backup/encryption.ts'
import type { Restore } from '@synod/cluster/backup/restore.ts'
import { expectedTime, parseTimestamp } from '@synod/cluster/backup/time-format.ts'
import { connectRules } from '@synod/cluster/client/options.ts'
import type { BackupSettings, Member, NodeConfig } from '@synod/cluster/config/config.ts'
import { endpointForm, splitEndpoint } from '@synod/cluster/config/endpoint.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { findVariable, pathFrom } from '@synod/cluster/config/path.ts'
import { plaintextProblem } from '@synod/cluster/config/plaintext.ts'
import { defaultLimits } from '@synod/cluster/config/schema.ts'
import { checkDefinition, invalidOption, type OptionRules } from '@synod/cluster/config/unknown-options.ts'
import { launcherChannel } from '@synod/cluster/process/launcher-channel.ts'
import { usageError } from '@synod/runtime/protocol'
import { type Logger, loggerRule, type PinoLogger } from '../../application/logger.ts'
import { actorsRule, checkDefinitions } from '../../application/run-types.ts'
import { carried, layoutFor } from '../../data/groups/layout.ts'
import { type IdempotencyOptions, idempotencyRule } from '../../data/idempotency/model/records.ts'
import type { Actor } from '../../data/model/actors/definition.ts'
import type { Saga } from '../../runs/journal/definition.ts'
import { type WorkerOptions, workerRules } from '../../runs/worker/worker-options.ts'
import { backupSettingsOf, locationOf, rejectMisplacedEncryption } from './backup-options.ts'
import { type TlsOptions, tlsRule, tlsSettingsOf } from './member-tls.ts'

/** The options of `join`. */
export interface JoinOptions extends WorkerOptions {
  /**
   * All actor types of the application. Include those that this process does not call, because it may fire their
   * timers.
   */
  // biome-ignore lint/suspicious/noExplicitAny: methods and states are private to each type.
  readonly actors: readonly Actor<any, any>[]
  /** All job, workflow and saga types. Include those that this process does not start, because it may resume them. */
  // biome-ignore lint/suspicious/noExplicitAny: the steps are private to each type.
  readonly runs?: readonly Saga<any>[] | undefined
  /**
   * Whether this process executes the steps of its runs. With `false`, it only starts and awaits them, and other members or
   * the clients of `connect` execute them. Default: true.
   */
  readonly worker?: boolean | undefined
  /**
   * The data folder, which no other process may use. A relative path starts at the working directory, and `~` is the
   * home directory.
   */
  readonly data: string
  /** The member name of this process. Required with `members`. */
  readonly name?: string | undefined
  /**
   * The initial members: 1, 3, 5 or 7 names, each with the `host:port` of its server. Use the same value in all
   * processes, and never change it. Default: a single-process cluster.
   */
  readonly members?: Readonly<Record<string, string>> | undefined
  /**
   * The `host:port` of this process's server. If `name` is not in `members`, the process joins the running cluster at
   * this address.
   */
  readonly address?: string | undefined
  /**
   * The name and `host:port` of each member that was added later. If `members` has only one entry, that process needs
   * this list: otherwise it creates a second cluster when it starts with an empty data folder.
   */
  readonly later?: Readonly<Record<string, string>> | undefined
  /**
   * The replication factor: 3 or 5, the same in all processes. With more processes than replicas, each process stores
   * a subset of the actors. Default: every process stores all actors.
   */
  readonly replicas?: number | undefined
  /**
   * The shared secret with which members authenticate each other: at least 16 characters. Required with more than one
   * member. A single process with `backup.handover` hands over only to a process with its secret.
   */
  readonly secret?: string | undefined
  /**
   * A second secret that this process accepts but never sends. To rotate the secret, deploy three times: with the new
   * secret here, with the two exchanged, and without this option. An empty string means none.
   */
  readonly acceptedSecret?: string | undefined
  /**
   * The application's HTTP server, on which Synod handles the paths under `/_synod/`. With a `node:https` server,
   * connections between members use TLS. Required with more than one member.
   */
  readonly server?: Server | undefined
  /**
   * Mutual TLS between members. A `node:http` server then also accepts HTTPS on its port, and the paths under `/_synod/`
   * require it. A `node:https` server keeps its own certificate for clients.
   *
   * Members that are not all on loopback need this option or a `node:https` server. `false` lets them connect in plaintext,
   * for a private network.
   */
  readonly tls?: TlsOptions | false | undefined
  /**
   * The CA certificates of the other members' `node:https` servers, in PEM format. Mutual TLS uses `tls.caFile` instead.
   * Default: the CAs that Node.js trusts.
   */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined
  /**
   * Bootstraps the cluster with a majority of the members; by default the first start waits for all of them. Use it
   * only if the absent members never had data, because their history would diverge.
   */
  readonly begin?: boolean | undefined
  /**
   * A backup file, folder or `s3://` URL from which to restore a new cluster, the same for all members. The membership may differ
   * from that of the backup. The restore waits for all members (see `begin`). Ignored if any member has data, except that a
   * single process replaces data that its bucket shows to be outdated.
   *
   * If it is the bucket URL of `backup.folder`, the current timeline is restored, and the cluster starts empty if the prefix
   * has no backup yet. With backups in a bucket, any other source, `at` or `timeline` takes effect only once.
   */
  readonly restore?: string | undefined
  /**
   * With `restore`: the target time for point-in-time recovery, such as `10:01`, `2026-12-24 10:01` (both local time)
   * or `2026-12-24T10:01:30Z`. Default: the latest restore point.
   */
  readonly at?: string | Date | number | undefined
  /** With `restore`: the name or id of a timeline, if the folder has backups of several. Each restore starts a new one. */
  readonly timeline?: string | undefined
  /** With `restore`: the private key for encrypted backups, as the path or the text of an age identity file. */
  readonly identity?: string | undefined
  /**
   * With `restore`: tests the restore. The cluster takes no scheduled backups, so it never changes what production restores. Its
   * runs are paused until `sagas.resumeAll`.
   */
  readonly drill?: boolean | undefined
  /**
   * With `restore` and backups in a bucket: restores that source at every start on an empty folder, and not only once. Use it
   * for staging that copies production. Each such start replaces the current data of `backup.folder`, and pauses all runs
   * until `sagas.resumeAll`. Default: false.
   */
  readonly alwaysRestore?: boolean | undefined
  /**
   * Scheduled backups. One member writes a full backup to `folder` every `everyMs` (default: 24 hours), and retains
   * the latest `keep` (default: 7). In between, it writes a restore point every `momentsMs` (default: 10,000; 0
   * disables them). `folder` may be `s3://bucket/prefix`. With `encryption: { recipients }`, all backups are encrypted for
   * these age public keys. A bucket needs that, or `encryption: false`.
   * `leaseMs` and `handover` protect a single process on a disposable machine from overlapping starts.
   */
  readonly backup?: Partial<BackupSettings> & Pick<BackupSettings, 'folder'>
  /**
   * The timeout of a call, including its retries. After it, the call throws `Unavailable` or `IndefiniteError`.
   * Default: 10,000.
   */
  readonly deadlineMs?: number | undefined
  /** The retention and capacity of idempotency keys. */
  readonly idempotency?: IdempotencyOptions | undefined
  /**
   * The application's logger, such as pino, winston or `console`. It receives the entries of `node.log`. Default: none,
   * and warnings and errors also go to standard error.
   */
  readonly logger?: Logger | PinoLogger | undefined
  /**
   * Whether the flight recorder stores the values that traced calls changed. `false` also deletes those that this
   * process has stored. Default: true.
   */
  readonly recordValues?: boolean | undefined
  /**
   * Finalizes an upgrade of Synod as soon as all members run the new release, like `synod upgrade --confirm`. This enables
   * the new features, and disables rollback. Default: false.
   */
  readonly finalizeUpgrade?: boolean | undefined
  /**
   * Called after an unrecoverable storage error, and when a process that has replaced this one in its backup bucket has stopped.
   * The process must then exit. Default: an uncaught exception.
   */
  readonly onFatal?: ((error: unknown) => void) | undefined
}

/** Where the paths of the node begin on the server of the application. */
export const path = '/_synod'
const alone = { name: 'n1', members: { n1: '127.0.0.1:1' } }

/** The options that `connect` has too. */
export const applicationRules = {
  actors: actorsRule,
  runs: true,
  worker: is.boolean,
  ...workerRules,
  logger: loggerRule,
  ca: connectRules.ca,
} as const

const addresses = is.rule("addresses by name, like { n1: '10.0.0.1:3001' }", is.isObject)
const secretRule = is.secret(is.text('a string of at least 16 characters'))

const joinRules: OptionRules<JoinOptions> = {
  ...applicationRules,
  data: is.required(is.text('the path of a folder for this process')),
  name: is.text('the name of this member'),
  members: addresses,
  address: is.text('host:port, like 10.0.0.1:3001'),
  later: addresses,
  replicas: true,
  secret: secretRule,
  acceptedSecret: secretRule,
  server: is.server,
  tls: tlsRule,
  begin: is.boolean,
  restore: is.text('the location of a backup'),
  at: is.either(is.text('a time as a string'), is.date),
  timeline: is.text('the ID of a timeline'),
  identity: is.secret(is.text('the path or the text of an age identity file', /\S/)),
  drill: is.boolean,
  alwaysRestore: is.boolean,
  backup: is.secret(is.rule('{ folder, everyMs, keep }', is.isObject)),
  deadlineMs: is.timeout,
  idempotency: idempotencyRule,
  recordValues: is.boolean,
  finalizeUpgrade: is.boolean,
  onFatal: is.callback,
}

/** Throws a `TypeError` that says what to change. */
export function configOf(options: JoinOptions): NodeConfig {
  if (options.backup?.encryption === undefined)
    rejectMisplacedEncryption(options, joinRules, /backup.*(crypt|recip)|crypt.*backup/i)
  checkDefinition('join', options, joinRules, { sagas: 'runs' })
  const { actors, runs = [], data, secret, replicas, deadlineMs = 10_000 } = options
  checkDefinitions(actors, runs)
  const { recordValues = true } = options
  rejectVariables(options)
  const { self, members, later } = membersOf(options)
  if ((members.length > 1 || later !== undefined) && (secret ?? '').length < 16) {
    throw usageError('members need a secret of at least 16 characters, the same in all processes')
  }
  const tls = tlsSettingsOf(options.tls, options.server)
  // The members of a launcher share one machine, whatever its address is.
  if (options.tls !== false && launcherChannel() === undefined) {
    const problem = plaintextProblem({ members, later: later ?? [], tls }, 'tls: false')
    if (problem !== undefined) throw usageError(problem)
  }
  const folder = pathFrom(process.cwd(), data)
  return {
    cluster: 'app',
    node: self.id,
    listen: self,
    members,
    ...(later && { later }),
    isApplication: true,
    isEverywhere: replicas === undefined,
    data: folder,
    keyspaces: layoutFor(members.length, replicas),
    secret: secret ?? randomBytes(16).toString('hex'),
    isSecretRandom: secret === undefined,
    acceptedSecret: acceptedSecretOf(options),
    tls,
    token: undefined,
    hosts: [],
    statusPage: undefined,
    logFile: inFolder(folder, 'node.log'),
    advice: undefined,
    faults: false,
    deadlineMs,
    limits: defaultLimits,
    backup: backupSettingsOf(options.backup),
    recordValues,
  }
}

function rejectVariables({ data, name, members, address, later, tls, restore }: JoinOptions): void {
  const found = findVariable(process.cwd(), { data, name, members, address, later, restore, tls })
  if (found !== undefined) throw usageError(`${found.keys.join('.')} ${found.problem}`)
}

/** Throws a `TypeError` if `at` is no time. */
export function restoreOf({
  restore,
  at,
  timeline,
  identity,
  drill,
  alwaysRestore,
}: JoinOptions): Restore | undefined {
  if (drill && restore === undefined) throw usageError('drill requires restore')
  if (alwaysRestore && restore === undefined) throw usageError('alwaysRestore requires restore')
  if ((at || timeline) && restore === undefined) throw usageError('at and timeline require restore')
  if (restore === undefined) return undefined
  const atMs = typeof at === 'string' ? parseTimestamp(at, Date.now()) : at?.valueOf()
  if (at !== undefined && !Number.isFinite(atMs))
    throw usageError(`at: ${JSON.stringify(at)} is not ${expectedTime(String(at), Date.now())}`)
  const key =
    identity === undefined || isIdentityText(identity) ? identity : pathFrom(process.cwd(), identity)
  return {
    path: locationOf('restore', restore),
    identity: key,
    atMs: atMs || undefined,
    spelling: [restore, at instanceof Date ? at.getTime() : at],
    isDrill: drill,
    isRepeated: alwaysRestore,
    timeline,
    carried,
  }
}

function acceptedSecretOf({ secret, acceptedSecret }: JoinOptions): string | undefined {
  if (acceptedSecret === undefined || acceptedSecret === '') return undefined
  if (acceptedSecret.length < 16)
    throw usageError('acceptedSecret must be a string of at least 16 characters')
  if (secret === undefined) throw usageError('acceptedSecret requires secret')
  return acceptedSecret
}

function membersOf({ name, members: all, address, later = {}, server }: JoinOptions) {
  const own = all === undefined ? alone : { name, members: all }
  const isSecure = server instanceof TlsServer
  const members = Object.entries(own.members).map(([id, at]) => memberAt(id, at, isSecure))
  const first = members.find(({ id }) => id === own.name)
  const isLater = first === undefined && name !== undefined && address !== undefined
  const joined = Object.entries({ ...later, ...(isLater && { [name]: address }) }).map(([id, at]) =>
    memberAt(id, at, isSecure),
  )
  if (all === undefined && joined.length > 0) throw usageError('later requires members')
  const duplicate = members.find(({ id }) => Object.hasOwn(later, id))
  if (duplicate !== undefined) throw usageError(`${duplicate.id} is in members: remove it from later`)
  const self = first ?? joined.find(({ id }) => id === name)
  if (self === undefined) {
    const names = members.map(({ id }) => id).join(', ')
    throw usageError(
      `name ${JSON.stringify(name)} is not among the members ${names}; to join as a new member, set address: 'host:port'`,
    )
  }
  const { length } = members
  if (length % 2 === 0 || length > 7) throw usageError(`${length} members: use 1, 3, 5 or 7`)
  if (length + joined.length > 1 && server === undefined)
    throw usageError('members need a server to reach each other')
  return { self, members, later: joined.length > 0 ? joined : undefined }
}

function memberAt(id: string, at: string, isSecure: boolean): Member {
  if (endpointForm.test(at)) return { id, ...splitEndpoint(at), path, isSecure }
  throw invalidOption(`the address of member ${id}`, at, 'use host:port, like 10.0.0.1:3001')
}
