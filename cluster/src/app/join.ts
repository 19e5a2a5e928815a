/** Makes a process of an application a member of its own cluster. */
import type { Server } from 'node:http'
import { frontDoor } from '@synod/actors'
import { monotonicMs } from '@synod/runtime/host'
import { actorOf, address, nodeId } from '@synod/runtime/protocol'
import { writeBackup } from '../backup/file.ts'
import type { NodeConfig } from '../config/config.ts'
import { urlOfMember } from '../config/endpoint.ts'
import { pathFrom } from '../config/path.ts'
import { mapOf } from '../config/shard-map.ts'
import { type HostedNode, startHost } from '../node/host.ts'
import { adminToken } from '../node/http/access.ts'
import { createNodeServer } from '../node/http/server.ts'
import { type Log, logTo } from '../node/log/log.ts'
import { LogOutput } from '../node/log/log-output.ts'
import { waitText } from '../node/state/readiness.ts'
import { writableFolder } from '../process/failure.ts'
import { leaveToken } from '../process/port-token.ts'
import { attachAdmin } from './admin.ts'
import { type App, Application } from './application.ts'
import { CallLog } from './calls/call-log.ts'
import type { Outside, SessionNode } from './environment.ts'
import { refuseOtherLayout } from './groups/layout.ts'
import { listenerFor, replicasOf } from './groups/replicas.ts'
import { configOf, type JoinOptions, path, restoreOf } from './join-options.ts'
import { mount } from './mount.ts'
import { remoteServer } from './remote/server.ts'

/**
 * Starts this process's node. Calls wait until a majority of the members is there, so the order in which processes start
 * and servers listen does not matter.
 *
 * Throws a `TypeError` if the options do not fit together, and an error that names the remedy if the folder cannot be
 * used.
 *
 * @example
 * const app = await join({ actors: [Counter], data: 'data' })
 * await app.get(Counter, 'visits').add({ by: 1 })
 */
export async function join(options: JoinOptions): Promise<Joined> {
  const config = configOf(options)
  writableFolder(config.data)
  const first = mapOf(config)
  refuseOtherLayout(config.data, first)
  const output = new LogOutput(config.logFile)
  const log = logTo(output, { node: config.node })
  const admin = adminToken(config.secret)
  const door = createNodeServer(config.node, { admin, isClosed: true })
  const dismount = options.server && mount(options.server, path, door)
  const forget = options.server && leaveTokenFor(options.server, admin, log)
  const onFatal = options.onFatal ?? throwLater
  let hosted: HostedNode | undefined
  const own = nodeId(config.node)
  const replicas = replicasOf(first, {
    node: own,
    state: group => hosted?.running.kernel?.state(actorOf(frontDoor(own, group))),
    members: group => hosted?.map().groups[group]?.members ?? [],
    monotonicMs,
  })
  const isPartial = options.replicas !== undefined
  let application: Application | undefined
  hosted = await startHost(config, door, { log, output }, onFatal, {
    changes: group => listenerFor(replicas, group),
    beside: isPartial ? [remoteServer((...asked) => application?.serve(...asked))] : [],
    begin: options.begin,
    restore: restoreOf(options),
  })
  const { running, calls, noRoom, backups, part, stop } = hosted
  const session = address(own, 'session', 'main')
  const { actors, sagas, deadlineMs, idempotency } = options
  const ask: SessionNode['ask'] = (to, message, timeoutMs, open) =>
    calls.edge.asking(open, () => running.ask(to, message, timeoutMs))
  const doors = [{ session, ask }]
  const waits = () => {
    const wait = running.waitsFor()
    return wait === undefined ? part.lacks() : waitText(own, wait)
  }
  const app = new Application({
    actors,
    sagas,
    doors,
    outside,
    replicas,
    isPartial,
    waits,
    deadlineMs,
    noRoom,
    log: new CallLog({ ...calls, url: () => urlOf(config, options.server) }),
    logger: log,
    idempotency,
    level: () => running.writtenLevel,
  })
  application = app
  attachAdmin(calls, app)
  void running.whenReady.then(() => part.begin())
  const end = async (forGood: boolean) => {
    await app.end()
    if (forGood) await part.given()
    await stop('the application leaves')
    dismount?.()
    forget?.()
  }
  let ending: Promise<void> | undefined
  const leave = async ({ forGood = false }: LeaveOptions = {}) => {
    if (forGood && ending === undefined) await part.leave()
    ending ??= end(forGood)
    return ending
  }
  const backup = async (file: string) => {
    await running.whenReady
    await writeBackup(pathFrom(process.cwd(), file), await backups.begin())
  }
  return Object.assign(app, { ready: running.whenReady, leave, backup })
}

export interface LeaveOptions {
  /** Whether the process is not to come back. If it does, it joins again. */
  readonly forGood?: boolean | undefined
}

/** An application whose process is a member of the cluster. */
export interface Joined extends App {
  /** Resolves when this process takes part. Calls need not wait for it. */
  readonly ready: Promise<void>
  /**
   * Lets the calls in progress finish, refuses later ones with `Unavailable`, and ends the subscriptions and the node of
   * this process. The others go on, and wait for it to come back.
   *
   * With `forGood`, it first gives its part to the others, and they no longer count on it. This takes as long as they need
   * to get all data. If too few would be left, it throws an error that says so, and the process goes on.
   */
  leave(options?: LeaveOptions): Promise<void>
  /**
   * Writes everything to a file, while all members serve. It appears when it is complete, and replaces one of this name.
   * A new cluster begins with it by the option `restore`. Throws an error that says what keeps it from being made.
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

const outside: Outside = {
  nowMs: monotonicMs,
  sleep: ms => new Promise(done => setTimeout(done, ms)),
  schedule(ms, run) {
    const timer = setTimeout(run, Math.min(ms, 2 ** 31 - 1))
    return () => clearTimeout(timer)
  },
  random: Math.random,
  unique: () => crypto.randomUUID(),
}

function throwLater(error: unknown): void {
  setImmediate(() => {
    throw error
  })
}
