/** The lifecycle of a member: startup, hot reload, backups and shutdown. */

import type { Server } from 'node:http'
import { hostname } from 'node:os'
import { join as inFolder } from 'node:path'
import { isDeepStrictEqual, types } from 'node:util'
import { pendingRebuild, replicaType } from '@synod/actors'
import { detached } from '@synod/cluster/client/tracing.ts'
import type { NodeConfig } from '@synod/cluster/config/config.ts'
import { urlOfMember } from '@synod/cluster/config/endpoint.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { mapOf } from '@synod/cluster/config/shard-map.ts'
import type { TlsMaterial } from '@synod/cluster/config/tls-material.ts'
import { optionCheck } from '@synod/cluster/config/unknown-options.ts'
import type { Warn } from '@synod/cluster/config/warnings.ts'
import { type HostedNode, type Parts, startHost } from '@synod/cluster/node/host.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { createNodeServer } from '@synod/cluster/node/http/server.ts'
import { type Log, logTo } from '@synod/cluster/node/logging/log.ts'
import { LogOutput } from '@synod/cluster/node/logging/log-output.ts'
import { flushStandardError, withStandardError } from '@synod/cluster/node/logging/standard-error.ts'
import { waitText } from '@synod/cluster/node/status/readiness.ts'
import { monotonicMs } from '@synod/runtime/host'
import { type ActorId, actorId, address, getOrCreate, nodeId, withCode } from '@synod/runtime/protocol'
import { type App, Application } from '../../application/application.ts'
import { startBackgroundWork } from '../../application/build-phase.ts'
import type { Definitions } from '../../application/definitions.ts'
import { warningsTo, withLogger } from '../../application/logger.ts'
import { environment, releasableTimers } from '../../application/releasable-timers.ts'
import { runStartupCheck } from '../../application/startup-check.ts'
import type { Wiring } from '../../application/wiring.ts'
import { CallLog } from '../../data/calls/call-log.ts'
import type { CountsListener } from '../../data/calls/function-stats.ts'
import { refuseOtherLayout } from '../../data/groups/layout.ts'
import { remoteServer } from '../../data/groups/remote/server.ts'
import { idempotencyLimits } from '../../data/idempotency/model/records.ts'
import { IncompatibleDefinition } from '../../data/model/actors/unreadable.ts'
import type { SessionNode } from '../../data/model/environment.ts'
import {
  defineIndexes,
  listenerFor,
  type Replica,
  replicasOf,
  wakeWaiters,
} from '../../data/replica/replicas.ts'
import { WallClock } from '../../data/timers/wall-clock.ts'
import { attachAdmin } from './admin.ts'
import { type BackupOptions, backupOptionsOf, locationOf } from './backup-options.ts'
import { ClientService } from './client-service.ts'
import { announceLeaving, requireInitialMembers, withResultBudget } from './join-folder.ts'
import { type JoinOptions, path, restoreOf } from './join-options.ts'
import type { LaunchedMember } from './launched.ts'
import { MemberTls } from './member-tls.ts'
import { mount } from './mount.ts'
import { AlreadyJoined } from './open-applications.ts'
import { publishToken } from './publish-token.ts'
import { confine, confineTarget, rehearsalFolder } from './rehearsal.ts'

/** The options of `leave`. */
export interface LeaveOptions {
  /** Decommissions this member. If the process starts again later, it rejoins the cluster. Default: false. */
  readonly forGood?: boolean | undefined
}

const checkLeaveOptions = optionCheck<LeaveOptions>('leave', { forGood: is.boolean })

/** As a listener, `leave` receives a signal name, an exit code, an event or an error, none of which is an option. */
export function leaveOptionsOf(given: unknown): LeaveOptions {
  const isEvent =
    types.isNativeError(given) || (is.isObject(given) && typeof given.preventDefault === 'function')
  if (isEvent || (typeof given !== 'boolean' && Object(given) !== given)) return {}
  checkLeaveOptions(given)
  return given as LeaveOptions
}

/** The result of `join`: an `Application`, and the lifecycle of its member. */
export interface Joined extends App {
  /**
   * Resolves when this member is ready. Calls need not wait for it. If a definition turns out not to fit the stored actors after `join`
   * has resolved, the member shuts down, and this rejects with `IncompatibleDefinition`. While the member rejects all calls, as during an
   * outage of its bucket, this resolves without that check, and `onFatal` receives the error.
   */
  readonly ready: Promise<void>
  /**
   * Shuts this member down gracefully: waits for calls in progress, rejects new ones with `Unavailable`, and ends
   * subscriptions. The process remains a member, and counts as down until it restarts.
   *
   * With `forGood`, it also waits until its replicas have moved to other members. If too few members would remain, it
   * throws, and this member keeps running.
   *
   * With backups in a bucket, it stores a last restore point. It throws, after the shutdown, if another process has taken over
   * the prefix without some acknowledged writes. With `backup.leaseMs` or `backup.handover`, it also throws if that point fails.
   *
   * It can be a listener, as in `process.once('SIGTERM', app.leave)`, because it ignores a signal name, an exit code and an event.
   */
  leave(options?: LeaveOptions | NodeJS.Signals | number | Event | Error): Promise<void>
  /**
   * Writes an online backup of the whole cluster, for the `restore` option of `join`. The file is created or replaced
   * only when the backup is complete. It may be an `s3://` URL.
   */
  backup(file: string, options?: BackupOptions): Promise<void>
}

interface MemberApp extends Joined {
  readonly wiring: Definitions & Pick<Wiring, 'definitions' | 'serve' | 'end'>
}

const stopReason = 'the application is shutting down'
const maxCheckWaitMs = 5_000
const maxFitRetryMs = 1_000
const rebuildPollMs = 10

/** [AP117] The fake timers of Jest, Vitest and Sinon have a `clock` property. */
const fakeTimers =
  'fake timers are installed, so calls hang until they advance. Use real timers with join, or simulate({ faults: false }) for virtual time.'

const unusedCa =
  'ca has no effect, because the members connect in plaintext. Use the tls option, or a node:https server.'

/** [AP92] What a member holds. It is released in reverse order, even if a step throws. */
export class Resources {
  readonly #releases: (() => unknown)[] = []

  add(release: () => unknown): void {
    this.#releases.push(release)
  }

  async release(): Promise<void> {
    try {
      await this.#releases.pop()?.()
    } finally {
      if (this.#releases.length > 0) await this.release()
    }
  }
}

export class Member {
  readonly #config: NodeConfig
  readonly #resources: Resources
  readonly #settings: Settings
  readonly #hasPeers: boolean
  readonly #timers = releasableTimers(environment)
  readonly #output: LogOutput
  readonly #log: Log
  readonly #warn: Warn
  readonly #tls: MemberTls
  readonly #nodeServer: ReturnType<typeof createNodeServer>
  readonly #replicas: readonly Replica[]
  #logger: JoinOptions['logger']
  #onFatal: (error: unknown) => void
  #server: Server | undefined
  #attachments: (() => void)[] = []
  #hosted: HostedNode | undefined
  #rehearsalFolder: string | undefined
  #app: MemberApp | undefined
  #ending: Promise<void> | undefined
  /** The number of checks that have started. A later one ends the retries of the earlier ones. */
  #checks = 0
  #lastBackup: Promise<void> = Promise.resolve()

  constructor(options: JoinOptions, config: NodeConfig, resources: Resources, material?: TlsMaterial) {
    const initialMap = mapOf(config)
    refuseOtherLayout(config.data, initialMap)
    requireInitialMembers(config.data, initialMap)
    this.#config = config
    this.#resources = resources
    this.#settings = fixedSettingsOf(options)
    this.#hasPeers = options.members !== undefined
    this.#logger = options.logger
    this.#onFatal = options.onFatal ?? throwLater
    resources.add(this.#timers.releaseTimers)
    this.#output = new LogOutput(config.logFile)
    resources.add(() => this.#output.close())
    resources.add(flushStandardError)
    const log = withLogger(logTo(this.#output, { node: config.node }), config.node, () => this.#logger)
    const secrets = [config.secret, config.acceptedSecret]
    this.#log = withStandardError(log, config.node, () => this.#logger === undefined, secrets)
    this.#warn = warningsTo(log, () => this.#logger !== undefined)
    if ('clock' in setTimeout) this.#warn('SYNOD_FAKE_TIMERS', fakeTimers)
    const { server, ca } = options
    this.#tls = new MemberTls({ material, server, ca, host: config.listen.host, log: this.#log })
    resources.add(() => this.#tls.credentials?.stop())
    if (ca !== undefined && this.#hasPeers && this.#tls.agent === undefined)
      this.#warn('SYNOD_CA_UNUSED', unusedCa)
    const admin = adminToken(config.secret)
    const acceptedAdmin = config.acceptedSecret && adminToken(config.acceptedSecret)
    this.#nodeServer = createNodeServer(
      config.node,
      { admin, acceptedAdmin, isClosed: true, audit: this.#log },
      { tls: this.#tls },
    )
    this.#mountOn(options.server)
    resources.add(() => this.#mountOn(undefined))
    const node = nodeId(config.node)
    const offsetsMs = () => this.#hosted?.running.links().map(({ clock }) => clock?.offsetMs) ?? []
    const wallClock = new WallClock({ monotonicMs, localMs: () => Date.now(), offsetsMs })
    // Each call asks for the state several times.
    const replicaIds = new Map<string, ActorId>()
    const idOf = (group: string): ActorId => getOrCreate(replicaIds, group, () => actorId(replicaType, group))
    this.#replicas = replicasOf(initialMap, {
      node,
      state: group => this.#hosted?.running.kernel?.state(idOf(group)),
      members: group => this.#hosted?.map().groups[group]?.members ?? [],
      monotonicMs,
      wallMs: () => wallClock.now(),
    })
    defineIndexes(this.#replicas, options.actors, true)
  }

  async start(options: JoinOptions, launched?: LaunchedMember): Promise<Joined> {
    // [AP92] Until `join` resolves, a fatal error rejects it.
    const failure = Promise.withResolvers<{ readonly error: unknown }>()
    let reportFatal = (error: unknown): void => failure.resolve({ error })
    const logging = { log: this.#log, output: this.#output }
    const given: Parts = {
      changes: group => listenerFor(this.#replicas, group),
      onPosition: (group, index) => wakeWaiters(this.#replicas, group, index),
      beside: [remoteServer((...request) => this.#app?.wiring.serve(...request))],
      begin: options.begin,
      finalizeUpgrade: options.finalizeUpgrade,
      mayHaveUnlistedPeers: this.#hasPeers,
      restore: restoreOf(options),
      ...launched?.parts(),
    }
    this.#rehearsalFolder = rehearsalFolder(this.#config, launched !== undefined)
    const [config, parts] = confine(this.#rehearsalFolder, this.#config, given, this.#log)
    const hosted = await startHost(config, this.#nodeServer, logging, error => reportFatal(error), parts)
    this.#hosted = hosted
    this.#resources.add(() => hosted.stop(stopReason))
    const started = Promise.withResolvers<void>()
    const joined = Promise.withResolvers<void>()
    const application = this.#createApplication(options, hosted, started.promise)
    const { definitions, registry, checkDefinitions, hasEnded } = application.wiring
    const fenced = Promise.withResolvers<void>()
    const refusal = this.#findRefusal({ checkDefinitions, hasEnded }, () => {
      // The check cannot read behind a fence. The program must still start, so that its calls report the reason.
      if (hosted.fence.reason !== undefined && !hosted.fence.isRenewing()) fenced.resolve()
    })
    const accepted = refusal.then(async error => {
      if (error === undefined) return
      await joined.promise
      this.#log('error', error.message, { code: error.code })
      await app.leave()
      throw error
    })
    fenced.promise.then(() => accepted).catch((error: unknown) => this.#onFatal(error))
    const app: MemberApp = Object.assign(application, {
      // It has no handler, so a program that ignores a refusal ends with that error.
      ready: Promise.all([hosted.running.whenReady, Promise.race([accepted, fenced.promise])]).then(
        () => undefined,
      ),
      leave: (leaveOptions?: unknown) => this.#leave(hosted, leaveOptions),
      backup: (file: string, backupOptions?: BackupOptions) => this.#backup(hosted, file, backupOptions),
    })
    this.#app = app
    void hosted.running.whenReady.then(() => hosted.part.begin())
    const failed = await Promise.race([
      failure.promise,
      refusal.then(error => (error === undefined ? failure.promise : { error })),
      whenRebuilt(hosted).then(() => this.#checkInitialStates()),
    ])
    if (failed !== undefined) {
      await app.leave()
      throw failed.error
    }
    this.#resources.add(() => hosted.flushBackups(stopReason).catch(operationFailed))
    reportFatal = error => this.#onFatal(error)
    void failure.promise.then(({ error }) => reportFatal(error))
    void definitions.passed.then(() => {
      defineIndexes(this.#replicas, [...registry.actors.values()])
      startBackgroundWork(started.resolve)
    })
    joined.resolve()
    launched?.report(hosted, () => this.#ending !== undefined)
    return app
  }

  /** [SC11] It does not wait until the member is ready, because that may need indexes, which wait for this check. */
  async #findRefusal(
    wiring: Pick<Wiring, 'checkDefinitions' | 'hasEnded'>,
    onFailure: () => void,
  ): Promise<IncompatibleDefinition | undefined> {
    let refusal: IncompatibleDefinition | undefined
    const check = (): Promise<void> =>
      wiring.checkDefinitions().catch((error: unknown) => {
        if (error instanceof IncompatibleDefinition) refusal = error
        else {
          onFailure()
          throw error
        }
      })
    const { environment } = this.#timers
    await runStartupCheck(check, this.#warn, wiring.hasEnded, environment, undefined, maxFitRetryMs)
    return refusal
  }

  #createApplication(options: JoinOptions, hosted: HostedNode, started: Promise<void>): Application {
    const { running, calls, capacityError, budget, part, fence } = hosted
    const { actors, runs, worker, deadlineMs, drainMs, leaseMs } = options
    const idempotency = withResultBudget(options.idempotency, this.#config.data)
    const { node } = running
    const { host, port } = this.#config.listen
    const ask: SessionNode['ask'] = (to, message, timeoutMs, open) =>
      calls.edge.asking(open, () => detached(() => running.ask(to, message, timeoutMs)))
    const shared = { replicas: this.#replicas, clusterId: calls.clusterId }
    const onFunctionCounts: CountsListener = counts => calls.functions.add(counts)
    const callLog = new CallLog({ ...calls, url: () => urlOf(this.#config, this.#server) })
    const app = new Application({
      ...shared,
      clusterVersion: () => running.writtenVersion,
      actors,
      runs,
      worker,
      drainMs,
      leaseMs,
      deadlineMs,
      idempotency,
      capacityError,
      budget,
      started,
      checksDefinitions: true,
      runPause: () => hosted.timeline()?.runPause,
      rewoundAtMs: () => hosted.timeline()?.rewoundAtMs,
      flush: () => running.runTurn(),
      isInTurn: () => running.kernel?.isInTurn === true,
      process: { member: node, host: hostname(), pid: process.pid },
      sessionNodes: [{ session: address(node, 'session', 'main'), ask, fence }],
      environment: this.#timers.environment,
      isPartial: options.replicas !== undefined,
      waits: () => {
        const wait = running.waitsFor()
        return wait === undefined ? part.notReadyReason() : waitText(node, wait)
      },
      log: callLog,
      onFunctionCounts,
      spanAttributes: {
        'synod.node': node,
        'server.address': host,
        ...(this.#hasPeers && { 'server.port': port }),
      },
      logger: this.#log,
      warn: this.#warn,
    })
    attachAdmin(calls, app)
    const { runPause, clockOf, engine } = app.wiring
    const clients = new ClientService({
      ...shared,
      clusterVersion: () => running.writtenVersion,
      node,
      ask,
      fence,
      onFunctionCounts,
      timeline: hosted.timeline,
      runPause: () => runPause.id,
      clientImpact: calls.clientImpact,
      recordCall: (report, principal) => callLog.recordReported(report, principal),
      clockOf,
      idempotency: idempotencyLimits(idempotency),
      reachablePeers: () => running.links().flatMap(({ peer, reachable }) => (reachable ? [peer] : [])),
    })
    fence.drain = async () => {
      // Clients can follow only a writer that has a lease (CN34).
      const hasLease = this.#config.backup?.leaseMs !== undefined
      const withdraw = hasLease ? await clients.announceHandover(environment) : undefined
      const resume = await engine.shutdown.suspend()
      return () => {
        withdraw?.()
        resume()
      }
    }
    calls.attachClients((request, principal) => clients.handle(request, principal))
    return app
  }

  /** [AP91] Resolves to undefined, once the folder is free, if the member is leaving. */
  async rejoin(next: JoinOptions): Promise<Joined | undefined> {
    if (this.#ending !== undefined) return Promise.allSettled([this.#ending]).then(() => undefined)
    requireSameSettings(this.#settings, next)
    const isChanged = await this.#app?.wiring.reload(next.actors, next.runs)
    if (this.#ending !== undefined) return this.rejoin(next)
    defineIndexes(this.#replicas, next.actors)
    this.#logger = next.logger ?? this.#logger
    this.#onFatal = next.onFatal ?? this.#onFatal
    if (next.server !== undefined && next.server !== this.#server) this.#mountOn(next.server)
    if (isChanged) await this.#checkInitialStates()
    return this.#app
  }

  #mountOn(server: Server | undefined): void {
    for (const detach of this.#attachments.splice(0).reverse()) detach()
    if (server === undefined) return
    this.#server = server
    const token = adminToken(this.#config.secret)
    this.#attachments = [
      this.#tls.attach(server),
      mount(server, path, this.#nodeServer),
      publishToken(server, token, this.#log, this.#config.tls),
    ]
  }

  async #checkInitialStates(): Promise<void> {
    const app = this.#app
    if (app === undefined || this.#ending !== undefined) return
    const warn = this.#warn
    const number = ++this.#checks
    const isObsolete = (): boolean => this.#ending !== undefined || this.#checks !== number
    const run = (check: () => Promise<void>, purpose?: string): Promise<void> =>
      runStartupCheck(check, warn, isObsolete, this.#timers.environment, purpose)
    const { wiring } = app
    const checked = Promise.all([this.#hosted?.running.whenReady, wiring.definitions.passed]).then(() =>
      run(() => wiring.checkInitialStates(message => warn('SYNOD_INITIAL_STATE_CHANGED', message))),
    )
    // The record of the constraints follows that check, which takes any row for existing data.
    void checked.then(() =>
      Promise.all([
        run(
          () => wiring.reportConstraints().then(() => wiring.declareConstraints()),
          'record the unique constraints',
        ),
        run(() => wiring.checkIndexes(), 'check the stored indexes'),
      ]),
    )
    // Members cannot wait for each other here: their servers may not listen yet. A server that does needs `app` now.
    if (this.#hasPeers || this.#server?.listening === true) return
    const timeout = Promise.withResolvers<void>()
    await Promise.race([checked, timeout.promise]).finally(
      environment.schedule(maxCheckWaitMs, timeout.resolve),
    )
  }

  /** One at a time, so that calls to a hanging share cannot fill libuv's thread pool. */
  #backup({ running, backups, isDrill }: HostedNode, file: string, options: unknown): Promise<void> {
    const write = async (): Promise<void> => {
      const { encryption } = backupOptionsOf(options)
      const target = locationOf('the target of backup', file)
      await running.whenReady
      const folder = this.#rehearsalFolder ?? (isDrill() ? inFolder(this.#config.data, 'backups') : undefined)
      await backups.writeTo(confineTarget(folder, target, this.#log), encryption).catch(operationFailed)
    }
    this.#lastBackup = this.#lastBackup.then(write, write)
    return this.#lastBackup
  }

  async #leave({ part }: HostedNode, options: unknown): Promise<void> {
    const { forGood = false } = leaveOptionsOf(options)
    if (forGood && this.#ending === undefined) await part.leave().catch(operationFailed)
    const end = async (): Promise<void> => {
      announceLeaving(this.#config.data, this.#log)
      await this.#app?.wiring.end()
      if (forGood) await part.whenDrained()
      await this.#resources.release()
    }
    this.#ending ??= end()
    return this.#ending
  }
}

/** [AP93] For errors from the node, the store and the file system. */
export function operationFailed(error: unknown): never {
  throw withCode(error, 'SYNOD_OPERATION_FAILED')
}

type Settings = Readonly<Record<string, unknown>>

/** The options that a running member cannot change. */
function fixedSettingsOf(options: JoinOptions): Settings {
  const { name, members, address, replicas, secret, acceptedSecret, backup, deadlineMs, idempotency } =
    options
  return JSON.parse(
    JSON.stringify({
      name,
      members,
      address,
      replicas,
      secret,
      acceptedSecret,
      backup,
      deadlineMs,
      idempotency,
      tls: options.tls,
      ca: options.ca,
      worker: options.worker ?? true,
      finalizeUpgrade: options.finalizeUpgrade ?? false,
      recordValues: options.recordValues ?? true,
    }),
  )
}

function requireSameSettings(settings: Settings, options: JoinOptions): void {
  const next = fixedSettingsOf(options)
  const changed = Object.keys({ ...settings, ...next }).filter(
    name => !isDeepStrictEqual(settings[name], next[name]),
  )
  if (changed.length === 0) return
  throw new AlreadyJoined(
    `this process has already joined with the folder ${options.data}, and these options differ: ${changed.join(', ')}. ` +
      'To change them, call leave() first or restart the process. Another member needs its own folder.',
  )
}

/** [AP92] The only replica of a group finds out in its first turns whether its log can replace a lost state file. */
async function whenRebuilt({ running, map }: HostedNode): Promise<void> {
  const deadline = monotonicMs() + maxCheckWaitMs
  const rebuildsAlone = (group: string): boolean =>
    pendingRebuild(running.kernel?.state(actorId(replicaType, group)))?.hasPeers === false
  while (Object.keys(map().groups).some(rebuildsAlone) && monotonicMs() < deadline)
    await environment.sleep(rebuildPollMs)
}

/** The URL of this process for the CLI. A single member has no configured address, so its server's port is used. */
function urlOf(
  { node, members, later = [], tls }: NodeConfig,
  server: Server | undefined,
): string | undefined {
  const at = server?.address()
  const self = [...members, ...later].find(({ id }) => id === node)
  if (typeof at !== 'object' || at === null || self === undefined) return undefined
  const isSecure = self.isSecure === true || (tls !== undefined && tls.mode !== 'allow')
  return urlOfMember({ ...self, isSecure, port: members.length + later.length > 1 ? self.port : at.port })
}

function throwLater(error: unknown): void {
  setImmediate(() => {
    throw error
  })
}
