/** [BU134, BU135] A request handler for the AWS SDK that chooses between a proxy and a direct connection. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { stringify } from 'node:querystring'
import type { Readable } from 'node:stream'
import { codeOf } from '../../process/failure.ts'
import { ProxyClient } from './proxy-client.ts'
import { addressOf, type ProxySetting, proxyFor } from './proxy-settings.ts'
import { warnOnce } from './warnings.ts'

interface SdkRequest {
  readonly protocol: string
  readonly hostname: string
  readonly port?: number
  readonly method: string
  readonly path: string
  readonly query?: Record<string, string | string[] | null>
  readonly headers: Record<string, string>
  readonly body?: string | Uint8Array
}

interface SdkResult {
  readonly response: {
    readonly statusCode: number
    readonly headers: Record<string, unknown>
    readonly body: Readable
  }
}

interface SdkOptions {
  readonly abortSignal?: AbortSignal
}

interface Handler {
  handle(request: SdkRequest, options?: SdkOptions): Promise<SdkResult>
  destroy?(): void
}

interface Route {
  readonly server: URL
  readonly proxy: ProxySetting
  client?: ProxyClient
  /** The server has responded through the proxy. */
  isConfirmed?: true
  /** Resolves to the proxy's failure if the server accepts direct connections. */
  fallback?: Promise<string | undefined> | undefined
}

/** Short enough that a request can still report the proxy's error if a firewall drops direct connections. */
const connectTimeoutMs = 3_000
/** A proxy sends these when it does not forward a request. */
const proxyStatuses = [403, 500, 502, 503, 504]

export class ProxyRouter implements Handler {
  readonly #direct: Handler
  readonly #ca: Buffer | undefined
  /** By origin. The SDK also uses this handler for the token service. */
  readonly #routes = new Map<string, Route>()
  #isDestroyed = false

  constructor(direct: Handler, ca: Buffer | undefined) {
    this.#direct = direct
    this.#ca = ca
  }

  async handle(request: SdkRequest, options: SdkOptions = {}): Promise<SdkResult> {
    const server = new URL(`${request.protocol}//${request.hostname}:${request.port ?? ''}`)
    const proxy = proxyFor(server)
    if (proxy === undefined) return this.#direct.handle(request, options)
    const route = this.#routes.get(server.origin) ?? { server, proxy }
    this.#routes.set(server.origin, route)
    const outcome = (await route.fallback) ?? (await this.#tryProxy(route, request, options))
    if (typeof outcome !== 'string') return outcome
    options.abortSignal?.throwIfAborted()
    const result = await this.#direct.handle(request, options).catch((error: unknown) => {
      route.fallback = undefined
      throw error
    })
    warnOnce(
      `Synod connects to ${server.host} directly, because ${outcome}. Correct the variable, or add the server to NO_PROXY.`,
    )
    return result
  }

  destroy(): void {
    this.#isDestroyed = true
    this.#direct.destroy?.()
    for (const { client } of this.#routes.values()) client?.destroy()
  }

  /** Returns the proxy's failure if the request should be repeated without it. */
  async #tryProxy(route: Route, request: SdkRequest, options: SdkOptions): Promise<SdkResult | string> {
    const failed = `the request through the proxy in ${route.proxy.variable} failed`
    try {
      const result = await this.#sendToProxy(route, request, options)
      const { statusCode, headers, body } = result.response
      if (
        request.protocol === 'https:' ||
        'x-amz-request-id' in headers ||
        !proxyStatuses.includes(statusCode)
      )
        route.isConfirmed = true
      const failure = await this.#fallBack(route, `${failed}: it responded with ${statusCode}`)
      if (failure !== undefined) body.destroy()
      return failure ?? result
    } catch (error) {
      const message = `${failed}: ${(error as Error).message || codeOf(error)}`
      if (await this.#fallBack(route, message)) return message
      throw Object.assign(new Error(message), codeOf(error) && { code: codeOf(error) })
    }
  }

  async #fallBack(route: Route, failure: string): Promise<string | undefined> {
    if (route.isConfirmed || this.#isDestroyed) return undefined
    route.fallback = acceptsConnections(route.server).then(accepts => (accepts ? failure : undefined))
    return route.fallback
  }

  async #sendToProxy(
    route: Route,
    request: SdkRequest,
    { abortSignal: signal }: SdkOptions,
  ): Promise<SdkResult> {
    signal?.throwIfAborted()
    route.client ??= new ProxyClient(route.proxy.url, route.server, this.#ca)
    const { method, headers } = request
    // The signature covers the query in the strict encoding of RFC 3986.
    const query = stringify(request.query).replace(
      /[!'()*]/g,
      mark => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`,
    )
    const path = query === '' ? request.path : `${request.path}?${query}`
    const body = await route.client.send({ method, path, headers, signal }, request.body)
    return { response: { statusCode: body.statusCode ?? 0, headers: body.headers, body } }
  }
}

function acceptsConnections(server: URL): Promise<boolean> {
  const socket = connect(addressOf(server))
  return once(socket, 'connect', { signal: AbortSignal.timeout(connectTimeoutMs) })
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy())
}
