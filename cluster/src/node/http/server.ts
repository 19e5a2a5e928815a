/** The only port of a node: HTTP for clients and operators, and the upgrades of mesh links and client sockets. */
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Agent } from 'node:https'
import { getRequestListener } from '@hono/node-server'
import { errorMessage } from '@synod/runtime/errors'
import { brokenRequest, notHttp } from '../gateway/broken-request.ts'
import { principalOf } from '../gateway/principal.ts'
import { type ProblemType, problemText } from '../gateway/problem.ts'
import { viewerRouteProblem } from '../gateway/viewer-access.ts'
import type { NoteRequestEnd } from '../metrics/node-metrics.ts'
import type { TlsStatus } from '../metrics/tls-metrics.ts'
import { Access, type AccessSettings, type Audience, type Caller, isAdmin, isRead } from './auth/access.ts'
import { createHttpServer } from './http-server.ts'
import { listenWide } from './listen.ts'
import { addressedNode, type Relay } from './relay.ts'
import { formProblem } from './request-form.ts'
import { isShopPath } from './shop-path.ts'
import type { TlsCredentials } from './tls-credentials.ts'
import { tlsRejection } from './tls-server.ts'

type Requested = Pick<IncomingMessage, 'url'>
export type Fetch = (request: Request, env: { readonly incoming: Requested }) => Response | Promise<Response>

/** Returns false if it leaves the request to others, untouched. */
export type Direct = (incoming: IncomingMessage, outgoing: ServerResponse) => boolean

export interface ServeOptions {
  /** Whether to refuse a request with this path at the door. */
  readonly isBusy?: (path: string) => boolean
  /** Called for each request that was let in. */
  readonly ended?: NoteRequestEnd
  /** Takes the requests that are addressed to another member. */
  readonly relay?: Relay | undefined
  /** Is asked first. */
  readonly direct?: Direct | undefined
}

/** The owner of the listening server adds the credentials to it with `serveTls`. */
export interface NodeTls {
  /** Undefined without the `tls` settings. */
  readonly credentials: TlsCredentials | undefined
  /** For connections to other nodes. Undefined if they are plaintext. */
  readonly agent: Agent | undefined
  status(): TlsStatus | undefined
}

export interface NodeServer {
  readonly server: Server
  readonly access: Access
  readonly tls?: NodeTls | undefined
  /** Throws `Failure`. */
  listen(host: string, port: number): Promise<void>
  /** Before this call, every path except `/healthz` is answered with 503. */
  serve(fetch: Fetch, options?: ServeOptions): void
  /** Paths whose upgrades are accepted. All others are refused. */
  readonly upgrades: Set<string>
  /** Whether this upgrade is accepted from this caller. */
  takesUpgrade(request: IncomingMessage): boolean
  /** Refuses new connections until it listens again, and ends all others that were not upgraded. */
  close(): void
  /** Accepts nothing new. Resolves when all accepted requests are answered, or the time is up. */
  drain(withinMs: number): Promise<void>
}

/** With `ownsProcess`, Hono replaces the global `Request` and `Response` with its faster ones. */
export function createNodeServer(
  node: string,
  settings: AccessSettings,
  { ownsProcess = false, tls }: Pick<NodeServer, 'tls'> & { readonly ownsProcess?: boolean } = {},
): NodeServer {
  const access = new Access(settings)
  const denied = (caller: Caller): Refusal | undefined =>
    access.check(caller, audienceOf(caller, access.isClosed)) ?? deniedToViewer(caller)
  const insecure = (request: IncomingMessage): Refusal | undefined =>
    tls?.credentials && tlsRejection(tls.credentials, request.socket, pathOf(request) === meshPath)
  let fetch: Fetch = request => starting(node, new URL(request.url).pathname)
  const listener = getRequestListener((request, env) => fetch(request, env), {
    ...listenerOptions,
    overrideGlobalObjects: ownsProcess,
  })
  let { isBusy, ended, direct, relay }: Required<ServeOptions> = unused
  const upgrades = new Set<string>()
  const work = new Work()
  const crowded = refusalOf({
    status: 503,
    type: 'overloaded',
    detail: `node ${node} has too many requests waiting`,
  })
  const serve = (request: IncomingMessage, response: ServerResponse) => {
    // First, and without a look at the headers, because in a flood this is most of a node's work.
    if (work.refusal === undefined && isBusy(pathOf(request))) {
      answer(response, crowded)
      return
    }
    const refused = malformed(request) ?? insecure(request) ?? denied(callerOf(request)) ?? work.refusal
    if (refused !== undefined) {
      access.rejections.record(request, refused)
      refuse(response, refused)
      return
    }
    access.track(request, response)
    work.begin()
    if (relay?.handle(request, response)) {
      // The member that serves it counts it.
      response.on('close', () => work.done())
      return
    }
    const beganAt = performance.now()
    // A response closes only once.
    response.on('close', () => {
      work.done()
      if (response.statusCode === 403) access.rejections.record(request, { status: 403 })
      const status = response.writableFinished ? response.statusCode : undefined
      const { method = '', headers } = request
      ended(method, pathOf(request), status, performance.now() - beganAt, headers['user-agent'])
    })
    if (direct?.(request, response) !== true) void listener(request, response)
  }
  const takesUpgrade = (request: IncomingMessage) =>
    upgrades.has(pathOf(request)) &&
    insecure(request) === undefined &&
    denied(callerOf(request)) === undefined
  const server = createHttpServer({ serve, refuse: refuseBroken, takesUpgrade })
  server.on('upgrade', (request, socket) => access.track(request, socket))
  server.on(
    'upgrade',
    (request, socket) => pathOf(request) === meshPath && tls?.credentials?.trackPeer(socket),
  )
  let closeOthers: () => void = () => undefined
  const close = () => {
    server.close()
    closeOthers()
    server.closeIdleConnections()
  }
  return {
    server,
    access,
    tls,
    async listen(host, port) {
      closeOthers = await listenWide(server, host, port)
    },
    serve(next, options = {}) {
      fetch = next
      ;({ isBusy, ended, direct, relay } = { ...unused, ...options })
    },
    upgrades,
    takesUpgrade,
    close() {
      close()
      server.closeAllConnections()
    },
    drain(withinMs) {
      close()
      return work.end(withinMs)
    },
  }
}

/** Links between nodes authenticate themselves with the cluster's secret. */
export const meshPath = '/mesh'

function audienceOf(caller: Caller, isClosed: boolean): Audience {
  const { path } = caller
  // The relay needs an authenticated caller, so it rejects this path.
  if (path === meshPath) return 'everybody'
  const open = addressedNode(caller) === undefined ? 'everybody' : 'admins'
  if (path === '/healthz' || path === '/readyz') return open
  // Load balancers ask it by default.
  if (path === '/' && !isClosed) return open
  if (path === '/metrics') return 'metrics'
  if (open === 'everybody' && isShopPath(path)) return 'shop'
  return isAdmin(path) ? 'admins' : 'clients'
}

function deniedToViewer(caller: Caller): Refusal | undefined {
  // The only writes that the gate admits for a viewer are those of the open shop.
  if (!isRead(caller.method)) return undefined
  const detail = viewerRouteProblem(principalOf(caller), caller.path)
  return detail === undefined ? undefined : { status: 403, detail }
}

const unused: Required<ServeOptions> = {
  isBusy: () => false,
  ended: () => undefined,
  direct: undefined,
  relay: undefined,
}

interface Refusal {
  readonly status: 400 | 401 | 403 | 408 | 413 | 431 | 503
  readonly detail: string
  /** If it is not the default type of the status. */
  readonly type?: ProblemType
  /** Whether the connection ends after this answer. */
  readonly last?: true
  /** Whether the cause is the TLS configuration of the caller. */
  readonly isTls?: true
}

/** Requests that were accepted and not answered yet. */
class Work {
  refusal: Refusal | undefined
  #open = 0
  #idle: () => void = () => undefined

  begin(): void {
    this.#open += 1
  }

  done(): void {
    this.#open -= 1
    if (this.#open === 0) this.#idle()
  }

  end(withinMs: number): Promise<void> {
    this.refusal = { status: 503, detail: 'this node is stopping; use another node', last: true }
    if (this.#open === 0) return Promise.resolve()
    return new Promise(resolve => {
      setTimeout(resolve, withinMs)
      this.#idle = resolve
    })
  }
}

/**
 * The path as it was sent, by which access is judged. A `Request` has resolved its dots (`/x/../admin`), so every
 * decision about access by path must use this function.
 */
export function pathOf({ url = '/' }: Requested): string {
  const query = url.indexOf('?')
  return query < 0 ? url : url.slice(0, query)
}

export function callerOf(request: IncomingMessage): Caller {
  return {
    method: request.method ?? 'GET',
    path: pathOf(request),
    headers: request.headers,
  }
}

function starting(node: string, path: string): Response {
  if (path === '/healthz') return Response.json({ status: 'alive', node })
  return new Response(problemText(503, 'unavailable', `node ${node} is starting`), {
    status: 503,
    headers: { 'Content-Type': 'application/problem+json', 'Retry-After': '1' },
  })
}

/** For code that turns input into a `Request`. HTTP/1.0 need not send a host, and no route depends on it. */
export const listenerOptions = { errorHandler: badRequest, hostname: 'node' }

/** Finds a reason to refuse a request whatever its content, or returns undefined. */
export function malformed(request: IncomingMessage): Refusal | undefined {
  const detail = formProblem(request)
  return detail === undefined ? undefined : { status: 400, type: 'bad-request', detail, last: true }
}

export function refuseBroken(error: Error, response: ServerResponse): void {
  refuse(response, { ...(brokenRequest(error) ?? notHttp), last: true })
}

/** The input has a request line and headers, but is not a valid request: for example, its address is invalid. */
function badRequest(error: unknown): Response {
  const detail = `this request cannot be served: ${errorMessage(error)}`
  return new Response(problemText(400, 'bad-request', detail), {
    status: 400,
    headers: { 'Content-Type': 'application/problem+json' },
  })
}

const types: Readonly<Record<number, ProblemType>> = {
  401: 'unauthorized',
  403: 'forbidden',
  503: 'unavailable',
}

export function refuse(response: ServerResponse, refusal: Refusal): void {
  answer(response, refusalOf(refusal))
}

/** Ready to be sent any number of times. */
interface Answer {
  readonly status: number
  /** Alternating names and values, which Node writes unchanged. */
  readonly headers: string[]
  readonly body: string
}

function refusalOf({ status, detail, type, last, isTls }: Refusal): Answer {
  const body = problemText(status, type ?? types[status] ?? 'bad-request', detail, isTls && { reason: 'tls' })
  const headers = {
    'Content-Type': 'application/problem+json',
    'Content-Length': String(Buffer.byteLength(body)),
    ...(status === 401 ? { 'WWW-Authenticate': 'Bearer' } : {}),
    ...(status === 503 ? { 'Retry-After': '1' } : {}),
    ...(last === true ? { Connection: 'close' } : {}),
  }
  return { status, headers: Object.entries(headers).flat(), body }
}

function answer(response: ServerResponse, { status, headers, body }: Answer): void {
  response.writeHead(status, headers)
  response.end(body)
}
