/** Exposes the queries and mutations of an application to browsers. */
import type { IncomingHttpHeaders, Server } from 'node:http'
import { detached } from '@synod/cluster/client/tracing.ts'
import { getOrCreate, usageError } from '@synod/runtime/protocol'
import type { App, Application } from '../application/application.ts'
import { isBuilding } from '../application/build-phase.ts'
import { clientOver } from '../browser/client.ts'
import type { LiveClient, SessionOptions } from '../browser/types.ts'
import { functionsOf, type LiveApi, type LiveCaller } from './definition.ts'
import { Endpoint } from './endpoint.ts'
import { checkServeOptions, defaultPath, limitsOf, type ServeOptions } from './options.ts'
import { acceptSockets, type Link, localTransport } from './transports.ts'

/** The result of `serve`. */
export interface LiveServer<Api> {
  /**
   * Creates a client within this process, for tests and for rendering on the server. In `simulate`, each of its connections
   * goes to a random process, and can break. `authenticate` receives `headers`, such as those of the request for a page.
   */
  client(
    options?: SessionOptions & {
      readonly headers?: IncomingHttpHeaders | Iterable<readonly [string, string]> | undefined
    },
  ): LiveClient<Api>
  /** Makes this user's connections to this process authenticate again. */
  disconnect(user: string): void
  /** Closes the endpoint and its connections. Clients retry their open mutations elsewhere. `leave` does this too. */
  close(): void
}

/** Provided by the application of `simulate`, which stands for several processes. @internal */
export interface LiveHost {
  /** Chooses the process for a new connection. */
  liveLink(): { readonly application: Application; readonly link: Link }
  /** Time is not skipped while the function returns true. */
  keepAwake(isBusy: () => boolean): void
}

/** By path. A hot reload calls `serve` again, which replaces the earlier endpoint. */
const servedOn = new WeakMap<Server, Map<string, () => void>>()

/**
 * Serves live queries and mutations to the clients of `synod/browser`, over a WebSocket on your server. Other requests and
 * WebSockets are not affected. `application` is from `join`, `connect` or `simulate`.
 *
 * @example
 * serve(app, { server, api, authenticate: ({ token }) => verify(token) })
 */
export function serve<Api, Caller extends LiveCaller>(
  application: App,
  options: ServeOptions<Api, Caller>,
): LiveServer<Api> {
  checkServeOptions(options as ServeOptions<LiveApi, LiveCaller>)
  const { server, authenticate, path = defaultPath, origins = [] } = options
  const api = {
    functions: functionsOf(options.api as LiveApi),
    limits: limitsOf(options.limits),
  }
  const host = hostOf(application, server)
  const endpoints = new Map<Application, Endpoint>()
  let isClosed = false
  let detach: (() => void) | undefined
  const connect = (): { readonly endpoint: Endpoint; readonly link: Link } => {
    if (isClosed) throw usageError('the endpoint is closed')
    const { application: app, link } = host.liveLink()
    const endpoint = getOrCreate(endpoints, app, () =>
      detached(() => new Endpoint(app.wiring, api, authenticate, path)),
    )
    return { endpoint, link }
  }
  const close = (): void => {
    isClosed = true
    detach?.()
    for (const endpoint of endpoints.values()) endpoint.close()
  }
  host.keepAwake(() => [...endpoints.values()].some(({ isBusy }) => isBusy))
  if (server !== undefined && !isBuilding()) {
    const paths = servedOn.get(server) ?? new Map<string, () => void>()
    paths.get(path)?.()
    servedOn.set(server, paths.set(path, close))
    detach = acceptSockets(connect().endpoint, server, path, origins)
  }
  return {
    client: ({ headers, ...session } = {}) =>
      clientOver(localTransport(connect, incomingHeaders(headers)), session),
    disconnect(user) {
      for (const endpoint of endpoints.values()) endpoint.revoke(user)
    },
    close,
  }
}

function incomingHeaders(
  headers: IncomingHttpHeaders | Iterable<readonly [string, string]> = {},
): IncomingHttpHeaders {
  const entries = Symbol.iterator in headers ? [...headers] : Object.entries(headers)
  return Object.fromEntries(entries.map(([name, value]) => [name.toLowerCase(), value]))
}

function hostOf(app: App, server: Server | undefined): LiveHost {
  if ('liveLink' in Object(app)) {
    if (server === undefined) return app as App & LiveHost
    throw usageError('a simulation has no sockets: omit server, and use client() of the result of serve')
  }
  const liveLink: LiveHost['liveLink'] = () => {
    if (!('wiring' in Object(app)))
      throw usageError('serve needs the awaited result of join or connect, outside next build')
    return { application: app as Application, link: { carry: async () => true } }
  }
  if (!isBuilding()) liveLink()
  return { liveLink, keepAwake: () => undefined }
}
