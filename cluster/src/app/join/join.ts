/** Makes a process of an application a member of its own cluster. */
import { realpathSync } from 'node:fs'
import type { Server } from 'node:http'
import { isDeepStrictEqual } from 'node:util'
import { frontDoor, pendingRebuild } from '@synod/actors'
import { monotonicMs } from '@synod/runtime/host'
import { actorOf, address, nodeId, withCode } from '@synod/runtime/protocol'
import { nanoid } from 'nanoid'
import { IndefiniteError, Unavailable } from '../../client/errors.ts'
import { detached } from '../../client/tracing.ts'
import type { NodeConfig } from '../../config/config.ts'
import { urlOfMember } from '../../config/endpoint.ts'
import { pathFrom } from '../../config/path.ts'
import { mapOf } from '../../config/shard-map.ts'
import { warnOnUnknownOptions } from '../../config/unknown-options.ts'
import { type HostedNode, startHost } from '../../node/host.ts'
import { adminToken } from '../../node/http/auth/access.ts'
import { createNodeServer } from '../../node/http/server.ts'
import { type Log, logTo } from '../../node/logging/log.ts'
import { LogOutput } from '../../node/logging/log-output.ts'
import { waitText } from '../../node/status/readiness.ts'
import { writableFolder } from '../../process/failure.ts'
import { leaveToken } from '../../process/port-token.ts'
import { type App, Application } from '../application/application.ts'
import { deferredApp, deferredMethod, isBuilding, startBackgroundWork } from '../application/build-phase.ts'
import { type Warn, warningsTo, withLogger } from '../application/logger.ts'
import { releasableTimers } from '../application/releasable-timers.ts'
import { CallLog } from '../calls/call-log.ts'
import { refuseOtherLayout } from '../groups/layout.ts'
import { remoteServer } from '../groups/remote/server.ts'
import type { Outside, SessionNode } from '../model/environment.ts'
import { idempotencyLimits } from '../model/idempotency/records.ts'
import { messageOf } from '../model/sagas/errors.ts'
import { defineIndexes, listenerFor, replicasOf } from '../replica/replicas.ts'
import type { EventLoop } from '../store/store.ts'
import { WallClock } from '../timers/wall-clock.ts'
import { attachAdmin } from './admin.ts'
import { ClientService } from './client-service.ts'
import { explainBusyStore, lockFolder, requireInitialMembers } from './join-folder.ts'
import { configOf, type JoinOptions, path, restoreOf } from './join-options.ts'
import { mount } from './mount.ts'
import { AlreadyJoined, claimFolder, ownerOf } from './open-folders.ts'

/**
 * Starts a cluster member in this process. Calls wait for a majority of the members, up to their deadline, so
 * processes can start in any order.
 *
 * If this process has already joined with the same folder, as after a hot reload, `join` returns the running
 * application with the new definitions, or throws `AlreadyJoined` if the settings differ.
 *
 * During `next build`, the member starts only when it is used, and runs no background work.
 *
 * Throws a `TypeError` for invalid options, and an `Error` if the data folder cannot be used.
 *
 * @example
 * const app = await join({ actors: [Counter], data: 'data' })
 * await app.get(Counter, 'visits').add({ by: 1 })
 */
export function join(options: JoinOptions): Promise<Joined> {
  const open = (): Promise<Joined> => detached(() => openMember(options)).catch(operationFailed)
  return isBuilding() ? openOnFirstUse(open) : open()
}

/** [AP114] */
async function openOnFirstUse(open: () => Promise<Joined>): Promise<Joined> {
  let opening: Promise<Joined> | undefined
  const member = (): Promise<Joined> => (opening ??= open())
  return {
    ...deferredApp(member),
    ready: Promise.resolve(),
    backup: deferredMethod(member, 'backup'),
    async leave(options) {
      checkLeaveOptions(options)
      await (await opening)?.leave(options)
    },
  }
}

/** [AP93] For errors from the node, the store and the file system. */
function operationFailed(error: unknown): never {
  throw withCode(error, 'SYNOD_OPERATION_FAILED')
}

async function openMember(options: JoinOptions): Promise<Joined> {
  const config = configOf(options)
  writableFolder(config.data)
  const folder = realpathSync(config.data)
  for (let owner = ownerOf<Owner>(folder); owner !== undefined; owner = ownerOf<Owner>(folder)) {
    const app = await (await owner)?.rejoin(options)
    if (app !== undefined) return app
  }
  const started = Promise.withResolvers<Member | undefined>()
  const resources = new Resources()
  resources.add(claimFolder<Owner>(folder, started.promise))
  try {
    resources.add(lockFolder(config.data))
    const member = await startMember(options, config, resources)
    started.resolve(member)
    return member.app
  } catch (error) {
    await resources.release().finally(() => started.resolve(undefined))
    throw explainBusyStore(error, config.data)
  }
}

interface Member {
  readonly app: Joined
  /** [AP91] Resolves to undefined, once the folder is free, if the member is leaving. */
  rejoin(options: JoinOptions): Promise<Joined | undefined>
}

/** Resolves to undefined if the member failed to start. */
type Owner = Promise<Member | undefined>

/** [AP92] What a member holds. It is released in reverse order, even if a step throws. */
class Resources {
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

async function startMember(options: JoinOptions, config: NodeConfig, resources: Resources): Promise<Member> {
  const settings = fixedSettingsOf(options)
  const first = mapOf(config)
  refuseOtherLayout(config.data, first)
  requireInitialMembers(config.data, first)
  const timers = releasableTimers(outside)
  resources.add(timers.releaseTimers)
  const output = new LogOutput(config.logFile)
  resources.add(() => output.close())
  let { server, logger, onFatal = throwLater } = options
  const log = withLogger(logTo(output, { node: config.node }), config.node, () => logger)
  const warn = warningsTo(log, () => logger !== undefined)
  if ('clock' in setTimeout) warn('SYNOD_FAKE_TIMERS', fakeTimers)
  const admin = adminToken(config.secret)
  const acceptedAdmin = config.acceptedSecret && adminToken(config.acceptedSecret)
  const door = createNodeServer(config.node, { admin, acceptedAdmin, isClosed: true })
  const attach = (to: Server | undefined): (() => void)[] =>
    to === undefined ? [] : [mount(to, path, door), leaveTokenFor(to, admin, log)]
  let attachments = attach(server)
  const detach = (): void => {
    for (const release of attachments.splice(0)) release()
  }
  resources.add(detach)
  let hosted: HostedNode | undefined
  const own = nodeId(config.node)
  const wallClock = new WallClock({
    monotonicMs,
    localMs: () => Date.now(),
    offsetsMs: () => hosted?.running.links().map(({ clock }) => clock?.offsetMs) ?? [],
  })
  const replicas = replicasOf(first, {
    node: own,
    state: group => hosted?.running.kernel?.state(actorOf(frontDoor(own, group))),
    members: group => hosted?.map().groups[group]?.members ?? [],
    monotonicMs,
    wallMs: () => wallClock.now(),
  })
  defineIndexes(replicas, options.actors)
  const isPartial = options.replicas !== undefined
  let application: Application | undefined
  // [AP92] Until `join` resolves, a fatal error rejects it.
  const failure = Promise.withResolvers<{ readonly error: unknown }>()
  let reportFatal = (error: unknown): void => failure.resolve({ error })
  hosted = await startHost(config, door, { log, output }, error => reportFatal(error), {
    changes: group => listenerFor(replicas, group),
    beside: [remoteServer((...asked) => application?.serve(...asked))],
    begin: options.begin,
    finalizeUpgrade: options.finalizeUpgrade,
    mayHaveUnlistedPeers: options.members !== undefined,
    restore: restoreOf(options),
  })
  const { running, calls, noRoom, backups, part, stop } = hosted
  resources.add(() => stop('the application is shutting down'))
  const session = address(own, 'session', 'main')
  const { actors, sagas, deadlineMs, idempotency } = options
  const ask: SessionNode['ask'] = (to, message, timeoutMs, open) =>
    calls.edge.asking(open, () => detached(() => running.ask(to, message, timeoutMs)))
  const doors = [{ session, ask }]
  const waits = () => {
    const wait = running.waitsFor()
    return wait === undefined ? part.lacks() : waitText(own, wait)
  }
  const started = Promise.withResolvers<void>()
  const app: Application = new Application({
    actors,
    sagas,
    doors,
    outside: timers.outside,
    replicas,
    isPartial,
    worker: options.worker,
    waits,
    deadlineMs,
    noRoom,
    budget: hosted.budget,
    log: new CallLog({ ...calls, url: () => urlOf(config, server) }),
    spanAttributes: {
      'synod.node': config.node,
      'server.address': config.listen.host,
      ...(options.members && { 'server.port': config.listen.port }),
    },
    logger: log,
    warn,
    started: started.promise,
    onReplaced: () => void check(),
    idempotency,
    clusterId: calls.clusterId,
    level: () => running.writtenLevel,
  })
  application = app
  attachAdmin(calls, app)
  const clients = new ClientService({
    node: own,
    replicas,
    ask,
    idempotency: idempotencyLimits(idempotency),
    clusterId: calls.clusterId,
    reachablePeers: () => running.links().flatMap(({ peer, reachable }) => (reachable ? [peer] : [])),
    level: () => running.writtenLevel,
  })
  calls.attachClients((request, principal) => clients.handle(request, principal))
  void running.whenReady.then(() => part.begin())
  const end = async (forGood: boolean) => {
    await app.end()
    if (forGood) await part.given()
    await resources.release()
  }
  let ending: Promise<void> | undefined
  const leave = async (leaveOptions: LeaveOptions = {}) => {
    checkLeaveOptions(leaveOptions)
    const { forGood = false } = leaveOptions
    if (forGood && ending === undefined) await part.leave().catch(operationFailed)
    ending ??= end(forGood)
    return ending
  }
  const writeTo = async (file: string) => {
    await running.whenReady
    await backups.writeTo(pathFrom(process.cwd(), file)).catch(operationFailed)
  }
  // One at a time, so that calls to a hanging share cannot fill libuv's thread pool.
  let lastBackup: Promise<void> = Promise.resolve()
  const backup = (file: string): Promise<void> => {
    const next = (): Promise<void> => writeTo(file)
    lastBackup = lastBackup.then(next, next)
    return lastBackup
  }
  const joined = Object.assign(app, { ready: running.whenReady, leave, backup })
  const check = async (): Promise<void> => {
    if (ending !== undefined) return
    const checked = running.whenReady.then(() => reportInitialStates(app, warn, () => ending !== undefined))
    // Members cannot wait for each other here: their servers may not listen yet. A server that does needs `app` now.
    if (options.members !== undefined || server?.listening === true) return
    const timeout = Promise.withResolvers<void>()
    await Promise.race([checked, timeout.promise]).finally(outside.schedule(maxCheckWaitMs, timeout.resolve))
  }
  const rejoin = async (next: JoinOptions): Promise<Joined | undefined> => {
    if (ending !== undefined) return ending.then(() => undefined)
    requireSameSettings(settings, next)
    logger = next.logger ?? logger
    app.define(next.actors, next.sagas)
    defineIndexes(replicas, next.actors)
    onFatal = next.onFatal ?? onFatal
    if (next.server !== undefined && next.server !== server) {
      detach()
      server = next.server
      attachments = attach(server)
    }
    await check()
    return joined
  }
  const failed = await Promise.race([failure.promise, whenRebuilt(hosted).then(check)])
  if (failed !== undefined) {
    await leave()
    throw failed.error
  }
  reportFatal = error => onFatal(error)
  void failure.promise.then(({ error }) => reportFatal(error))
  startBackgroundWork(started.resolve)
  return { app: joined, rejoin }
}

/** [AP117] The fake timers of Jest, Vitest and Sinon have a `clock` property. */
const fakeTimers =
  'fake timers are installed, so calls hang until they advance. Use real timers with join, or simulate({ faults: false }) for virtual time.'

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

const maxCheckWaitMs = 5_000
const checkRetryMs = 500
const rebuildPollMs = 10

/** [AP92] The only replica of a group finds out in its first turns whether its log can replace a lost state file. */
async function whenRebuilt({ running, map }: HostedNode): Promise<void> {
  const deadline = monotonicMs() + maxCheckWaitMs
  const rebuildsAlone = (group: string): boolean =>
    pendingRebuild(running.kernel?.state(actorOf(frontDoor(running.node, group))))?.hasPeers === false
  while (Object.keys(map().groups).some(rebuildsAlone) && monotonicMs() < deadline)
    await outside.sleep(rebuildPollMs)
}

/** [AP82] Retries until the cluster is available. */
async function reportInitialStates(app: Application, warn: Warn, hasLeft: () => boolean): Promise<void> {
  while (!hasLeft()) {
    try {
      return await app.checkInitialStates(message => warn('SYNOD_INITIAL_STATE_CHANGED', message))
    } catch (error) {
      if (hasLeft()) return
      if (!(error instanceof Unavailable || error instanceof IndefiniteError)) {
        return warn('SYNOD_INITIAL_STATE_UNCHECKED', `cannot check the initial states: ${messageOf(error)}`)
      }
      await outside.sleep(checkRetryMs)
    }
  }
}

/** The options of `leave`. */
export interface LeaveOptions {
  /** Decommissions this member. If the process starts again later, it rejoins the cluster. Default: false. */
  readonly forGood?: boolean | undefined
}

const checkLeaveOptions = warnOnUnknownOptions<LeaveOptions>('leave', { forGood: true })

/** The result of `join`: an `Application`, and the lifecycle of its member. */
export interface Joined extends App {
  /** Resolves when this member is ready. Calls need not wait for it. */
  readonly ready: Promise<void>
  /**
   * Shuts this member down gracefully: waits for calls in progress, rejects new ones with `Unavailable`, and ends
   * subscriptions. The process remains a member, and counts as down until it restarts.
   *
   * With `forGood`, it also waits until its replicas have moved to other members. If too few members would remain, it
   * throws, and this member keeps running.
   */
  leave(options?: LeaveOptions): Promise<void>
  /**
   * Writes an online backup of the whole cluster, for the `restore` option of `join`. The file is created or replaced
   * only when the backup is complete.
   */
  backup(file: string): Promise<void>
}

/** Where commands can ask this process. A process that is alone does not know its address, but the port of its server. */
function urlOf({ node, members, later = [] }: NodeConfig, server: Server | undefined): string | undefined {
  const at = server?.address()
  const self = [...members, ...later].find(({ id }) => id === node)
  if (typeof at !== 'object' || at === null || self === undefined) return undefined
  return urlOfMember(members.length + later.length > 1 ? self : { ...self, port: at.port })
}

/** For commands on this machine, as soon as the application listens. Returns the function that takes it back. */
function leaveTokenFor(server: Server, admin: string, log: Log): () => void {
  let forget: () => void = () => undefined
  const leave = () => {
    const address = server.address()
    if (address === null || typeof address === 'string') return
    forget = leaveToken(address.port, admin, reason => log('warn', reason, {}))
  }
  if (server.listening) leave()
  else server.once('listening', leave)
  return () => {
    server.off('listening', leave)
    forget()
  }
}

/** @internal */
export const outside: Outside & EventLoop = {
  defer: run => void setImmediate(run),
  nowMs: monotonicMs,
  sleep: ms => new Promise(done => setTimeout(done, ms)),
  schedule(ms, run) {
    const timer = setTimeout(run, Math.min(ms, 2 ** 31 - 1))
    return () => clearTimeout(timer)
  },
  random: Math.random,
  unique: () => nanoid(),
}

function throwLater(error: unknown): void {
  setImmediate(() => {
    throw error
  })
}
