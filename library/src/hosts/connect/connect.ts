/** Connects a process to an application's cluster, without making it a member. */

import { hostname } from 'node:os'
import { checkedTls, checkUrls, connectRules } from '@synod/cluster/client/options.ts'
import { detached } from '@synod/cluster/client/tracing.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { optionCheck } from '@synod/cluster/config/unknown-options.ts'
import type { OpenRequest } from '@synod/cluster/node/gateway/request-recorder.ts'
import { flushStandardError, withStandardError } from '@synod/cluster/node/logging/standard-error.ts'
import { usageError } from '@synod/runtime/protocol'
import { type App, Application } from '../../application/application.ts'
import { startBackgroundWork } from '../../application/build-phase.ts'
import type { Definitions } from '../../application/definitions.ts'
import { type Logger, type PinoLogger, warningsTo, withLogger } from '../../application/logger.ts'
import { releasableTimers, environment as system } from '../../application/releasable-timers.ts'
import { checkDefinitions, checkRunTypes } from '../../application/run-types.ts'
import { runStartupCheck } from '../../application/startup-check.ts'
import type { Wiring } from '../../application/wiring.ts'
import type { Actor } from '../../data/model/actors/definition.ts'
import { AccessDenied } from '../../data/store/access-errors.ts'
import type { Saga } from '../../runs/journal/definition.ts'
import { type WorkerOptions, workerSettings } from '../../runs/worker/worker-options.ts'
import { applicationRules, path } from '../join/join-options.ts'
import { callReporter } from './call-reports.ts'
import { ImpactReporter } from './impact-reports.ts'
import { MemberPool } from './member-pool.ts'
import { ClientCalls, type ClientMetricPorts, clientMetrics, reportCounts } from './metrics.ts'
import { clientPorts, readOnly } from './remote-node.ts'
import { type ClientCode, type ClientSettings, type OpenClient, shareClient } from './shared-clients.ts'
import { SocketLink } from './socket-link.ts'

/** The options of `connect`. */
export interface ConnectionOptions extends WorkerOptions {
  /** The servers of one or more members, or a load balancer in front of them: `http://10.0.0.1:3001`. */
  readonly urls: readonly string[]
  /** A token with permission on the keyspace `app`: `synod token create web --write app`. */
  readonly token: string | undefined
  /** The actor types that this process calls. */
  // biome-ignore lint/suspicious/noExplicitAny: methods and states are private to each type.
  readonly actors: readonly Actor<any, any>[]
  /** The job, workflow and saga types that this process starts or runs. */
  // biome-ignore lint/suspicious/noExplicitAny: the steps are private to each type.
  readonly runs?: readonly Saga<any>[] | undefined
  /**
   * Whether this process executes the steps of its runs, and fires the timers that the members do not define. With `false`, it
   * only starts and awaits runs. Default: true, unless the token is read-only.
   */
  readonly worker?: boolean | undefined
  /** The CA certificates to trust for `https:` URLs, in PEM format. Default: the CAs that Node.js trusts. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined
  /** A client certificate, then any intermediate CAs, for a server or proxy that requires mutual TLS. PEM format. */
  readonly cert?: string | Uint8Array | undefined
  /** The unencrypted private key of `cert`. */
  readonly key?: string | Uint8Array | undefined
  /** The timeout of `connect`, and of each call with its retries. Default: 10,000; maximum: 600,000. */
  readonly deadlineMs?: number | undefined
  /** Receives warnings and errors, such as failed steps of runs. Default: they go to standard error. */
  readonly logger?: Logger | PinoLogger | undefined
  /** With `false`, this call gets a client of its own, which no other `connect` returns or closes. Default: true. */
  readonly shared?: boolean | undefined
}

/** The result of `connect`. */
export interface Connected extends App {
  /** Returns the metrics of this process's calls and workers, in the Prometheus text format. It sends no request. */
  metrics(): string
  /**
   * Waits for calls in progress, rejects new ones with `Unavailable`, ends subscriptions, hands unfinished runs over to
   * other processes, and closes the connections. It ends the client for all modules that share it.
   */
  close(): Promise<void>
}

/**
 * Connects to the members of an application as a client, which has no data folder and does not vote. It resolves when
 * one member has accepted the token. Afterwards, it reconnects and fails over automatically.
 *
 * If this process already has a client with the same options, apart from `actors`, `runs` and `logger`, `connect` adds the
 * definitions to that client and returns it. So call it in each bundle, and again after a hot reload.
 *
 * Throws a `TypeError` for invalid options, `AccessDenied` if the token is rejected, and `Unavailable` if no member can
 * be used within `deadlineMs`. Throws `IncompatibleDefinition` if an actor type does not fit its stored actors. If the cluster has
 * no quorum yet, the calls throw that error instead.
 *
 * @example
 * const app = await connect({ urls: ['http://127.0.0.1:3001'], token, actors: [Counter] })
 * await app.get(Counter, 'visits').add({ by: 1 })
 * await app.close()
 */
export function connect(options: ConnectionOptions): Promise<Connected> {
  return detached(() => findOrOpen(options))
}

/** How long after its start a client delays `close` to record its definitions. */
const maxRecordingMs = 1_000

async function findOrOpen(options: ConnectionOptions): Promise<Connected> {
  checkRunTypes('connect', options)
  checkOptions(options)
  const { worker, token = '', deadlineMs = 10_000 } = options
  const urls = options.urls.map(mountUrl)
  const settings = {
    urls,
    token,
    tls: checkedTls(urls, options),
    deadlineMs,
    worker,
    ...workerSettings(options),
  }
  if (options.shared === false) return (await openClient(settings, options)).app
  return shareClient(settings, options, () => openClient(settings, options))
}

type ClientWiring = Definitions & ClientMetricPorts & Pick<Wiring, 'definitions' | 'end'>

async function openClient(settings: ClientSettings, code: ClientCode): Promise<OpenClient> {
  const { urls, token, tls, deadlineMs, worker, drainMs, leaseMs } = settings
  let { logger } = code
  const { environment, releaseTimers } = releasableTimers(system)
  const toLogger = withLogger(
    () => undefined,
    'client',
    () => logger,
  )
  const log = withStandardError(toLogger, 'client', () => logger === undefined, [token])
  const pool = new MemberPool({
    urls,
    environment,
    log,
    dial: (url, onReport) => new SocketLink(url, token, tls, onReport),
  })
  const release = (): void => {
    pool.close()
    releaseTimers()
    flushStandardError()
  }
  try {
    const info = await pool.ready(deadlineMs)
    if (worker === true && !info.canWrite) throw new AccessDenied(readOnly)
    const warn = warningsTo(toLogger, () => logger !== undefined)
    const reportCall = callReporter(pool, token)
    const impact = new ImpactReporter(pool, environment)
    const onCallEnded = (call: OpenRequest): void => {
      reportCall(call)
      impact.onCallEnded(call)
    }
    const calls = new ClientCalls(environment, onCallEnded, impact)
    let reported: Promise<void> | undefined
    const started = Promise.withResolvers<void>()
    const app = new Application({
      ...clientPorts(pool, info, environment),
      actors: code.actors,
      runs: code.runs,
      deadlineMs,
      worker: worker ?? info.canWrite,
      process: { host: hostname(), pid: process.pid },
      drainMs,
      leaseMs,
      spanAttributes: {},
      log: calls,
      onFunctionCounts: counts => {
        reported = reportCounts(pool, token, counts)
      },
      logger: log,
      warn,
      started: started.promise,
      checksDefinitions: true,
      isReadOnly: !info.canWrite,
    })
    const wiring: ClientWiring = app.wiring
    await wiring.requireFit(code.actors).catch(async (error: unknown) => {
      await wiring.end()
      throw error
    })
    void wiring.definitions.passed.then(() => startBackgroundWork(started.resolve))
    let closing: Promise<void> | undefined
    // The check continues in the background, because a client can connect while the cluster has no quorum.
    const check = async (): Promise<void> => {
      if (!info.canWrite) return wiring.checkDefinitions()
      await wiring.checkInitialStates(message => warn('SYNOD_INITIAL_STATE_CHANGED', message))
      await wiring.reportConstraints()
    }
    let checks = 0
    const record = (): Promise<void> => {
      const number = ++checks
      const checked = runStartupCheck(
        check,
        warn,
        () => closing !== undefined || checks !== number,
        environment,
      )
      // [SC2] A short script would otherwise never record its definitions.
      return Promise.race([checked, environment.sleep(info.canWrite ? maxRecordingMs : 0)])
    }
    let recorded = record()
    const closed = Promise.withResolvers<void>()
    const close = (): Promise<void> => {
      closed.resolve()
      closing ??= wiring
        .end()
        .then(() => recorded)
        .then(async () => void (await Promise.all([reported, impact.flush()])))
        .finally(release)
      return closing
    }
    return {
      app: Object.assign(app, { close, metrics: () => clientMetrics(wiring, pool, calls) }),
      closed: closed.promise,
      isUsable: async () =>
        closing === undefined && (await pool.confirm(deadlineMs)) && closing === undefined,
      async add(next) {
        if (await wiring.reload(next.actors, next.runs)) recorded = record()
        logger = next.logger ?? logger
      },
    }
  } catch (error) {
    release()
    throw error
  }
}

const { startAt: _, ...clientRules } = connectRules
const checkConnectOptions = optionCheck<ConnectionOptions>(
  'connect',
  {
    urls: is.secret(is.rule("an array, like ['http://127.0.0.1:3001']", Array.isArray)),
    ...applicationRules,
    ...clientRules,
    shared: is.boolean,
  },
  { sagas: 'runs' },
)

function checkOptions(options: ConnectionOptions): void {
  if (Array.isArray(options) || options?.urls === undefined) {
    throw usageError(
      "use connect({ urls: ['http://127.0.0.1:3001'], token, actors: [] }); the key-value client is in synod/client",
    )
  }
  checkConnectOptions(options)
  checkUrls(options.urls)
  if (!options.token)
    throw usageError('connect needs a token: create one with synod token create NAME --write app')
  checkDefinitions(options.actors, options.runs)
}

/** Accepts the URL of a server, or the one that the CLI takes. */
function mountUrl(url: string): string {
  const { origin, pathname } = new URL(url)
  const base = origin + pathname.replace(/\/+$/, '')
  return base.endsWith(path) ? base : base + path
}
