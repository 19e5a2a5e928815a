/** The life of one node process: configuration, port, node, readiness, and the ways it ends. */
import type { AddressInfo } from 'node:net'
import { errorMessage } from '@synod/runtime/errors'
import { DamagedRow } from '@synod/runtime/host'
import { Replaced } from '../backup/head/active-writer.ts'
import { loadNodeConfig, type NodeConfig } from '../config/config.ts'
import { plaintextProblem } from '../config/plaintext.ts'
import { isShopOpen } from '../config/shop-access.ts'
import { loadNodeTls } from '../config/tls-material.ts'
import { exitCode, Failure, PortTaken, writableFolder } from '../process/failure.ts'
import { isIgnored } from '../process/hangup.ts'
import { parent } from '../process/parent.ts'
import { leaveToken } from '../process/port-token.ts'
import { exitAfterFailedStart, exitWithoutRestart, fail } from './exit.ts'
import { type HostedNode, type Parts, startHost } from './host.ts'
import { adminToken } from './http/auth/access.ts'
import { createNodeServer, type NodeServer } from './http/server.ts'
import { TlsCredentials } from './http/tls-credentials.ts'
import { serveTls } from './http/tls-server.ts'
import { type Log, logTo } from './logging/log.ts'
import { LogOutput } from './logging/log-output.ts'
import { withStandardError } from './logging/standard-error.ts'
import { reportReadiness } from './report-readiness.ts'

/** How long a stop may take before the process ends anyway. */
const stopWithinMs = 4000
/** How long a stop waits for the answers to requests that were already accepted. */
const drainWithinMs = 2000

/** Runs until the process ends, and never throws. `parts` is for tests. */
export async function runNode(file: string, base: string, parts: Parts = {}): Promise<void> {
  try {
    await start(loadNodeConfig(file, base), parts)
  } catch (error) {
    exitAfterFailedStart(error)
  }
}

async function start(config: NodeConfig, parts: Parts): Promise<void> {
  // An IPC channel is no evidence of a launcher, because supervisors such as PM2 provide one too.
  const { hasLauncher = false } = parts
  // The nodes of a launcher share one machine, whatever its address is.
  const plaintext = hasLauncher ? undefined : plaintextProblem(config)
  if (plaintext !== undefined) throw new Failure(plaintext, exitCode.usage)
  writableFolder(config.data)
  const output = new LogOutput(config.logFile)
  const secrets = [config.secret, config.acceptedSecret, config.token]
  const needsCopy = !hasLauncher && !output.reachesOperator()
  const log = withStandardError(logTo(output, { node: config.node }), config.node, () => needsCopy, secrets)
  if (config.advice !== undefined) log('warn', config.advice, {})
  const admin = adminToken(config.secret)
  const members = [...config.members, ...(config.later ?? [])]
  const self = members.find(({ id }) => id === config.node)
  const warn = (problem: string): void =>
    log('warn', 'other nodes would reject the TLS certificate', { problem })
  const material = config.tls && (await loadNodeTls(config.tls, self?.host, members.length > 1, warn))
  const credentials = material && new TlsCredentials(material, log).watch()
  const tls = credentials && { credentials, agent: credentials.agent, status: () => credentials.status() }
  const door = createNodeServer(
    config.node,
    {
      access: config.token,
      admin,
      acceptedAdmin: config.acceptedSecret && adminToken(config.acceptedSecret),
      audit: log,
      hosts: hostsOf(config),
      isShopOpen: isShopOpen(config.listen.host, config.token, config.requireToken),
    },
    { ownsProcess: true, tls },
  )
  if (credentials !== undefined) serveTls(door.server, credentials)
  let hosted: HostedNode | undefined
  const stop = stopOnce(log, door, () => hosted)
  process.on('SIGTERM', () => stop('SIGTERM', exitCode.fine))
  // Ctrl-C reaches the whole foreground group. Under a launcher, the launcher decides.
  for (const signal of ['SIGINT', 'SIGHUP'] as const) {
    process.on(signal, () => hasLauncher || isIgnored(signal) || stop(signal, exitCode.fine))
  }
  parent.onLost(() => stop('the launcher has exited', exitCode.fine))
  process.on('uncaughtException', error => {
    log('fatal', 'uncaught exception', { err: error })
    fail(error)
  })
  const open = () => door.listen(config.listen.host, config.listen.port)
  await open()
  leaveToken(door.server.address() as AddressInfo, admin, reason => log('warn', reason, {}), config.tls)
  log('info', 'listening', { host: config.listen.host, port: config.listen.port, pid: process.pid })
  parent.tell({ type: 'listening' })
  const onFatal = (error: unknown) => {
    if (error instanceof PortTaken) exitWithoutRestart(error.message, error.exitCode, error.port)
    if (error instanceof Replaced) fail(error)
    if (error instanceof Failure) exitWithoutRestart(error.message, error.exitCode)
    if (error instanceof DamagedRow) exitWithoutRestart(error.message, exitCode.failed)
    log('fatal', 'the store or an essential actor has failed, so this process is exiting', {
      err: error,
    })
    fail(error)
  }
  const hopeless = (message: string) => parent.tell({ type: 'troubled', message })
  hosted = await startHost(config, door, { log, output }, onFatal, {
    mayHaveUnlistedPeers: !hasLauncher,
    ...parts,
    hopeless,
    port: { open, close: door.close },
  })
  await reportReadiness(hosted, parent.tell)
  log('info', 'ready', {})
}

/** Nodes call each other by these names, so nobody else could have pointed them here. */
const hostsOf = ({ members, later = [], hosts }: NodeConfig) => [
  ...[...members, ...later].map(({ host }) => host),
  ...hosts,
]

function stopOnce(log: Log, door: NodeServer, hosted: () => HostedNode | undefined) {
  let stopping = false
  return (why: string, code: number): void => {
    if (stopping) return
    stopping = true
    log('info', 'stopping', { why })
    const exitLater = (): NodeJS.Timeout => setTimeout(() => process.exit(code), stopWithinMs).unref()
    const timer = exitLater()
    door
      .drain(drainWithinMs)
      .then(async () => {
        // The last restore point has its own timeout, which follows the progress of the upload.
        clearTimeout(timer)
        await hosted()
          ?.flushBackups(why)
          .catch((error: unknown) =>
            log('error', 'the shutdown has left writes behind', { why: errorMessage(error) }),
          )
        exitLater()
      })
      .then(() => hosted()?.stop(why))
      .catch((error: unknown) => log('error', 'an error occurred during shutdown', { err: error }))
      .finally(() => {
        log('info', 'stopped', {})
        process.exit(code)
      })
  }
}
