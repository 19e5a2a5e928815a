/** [BU134, BU135] A request handler for the AWS SDK that sends each request through its proxy, if it has one. */
import { stringify } from 'node:querystring'
import type { Readable } from 'node:stream'
import { codeOf } from '../../process/failure.ts'
import { ProxyClient } from './proxy-client.ts'
import { proxyFor } from './proxy-settings.ts'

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

export class ProxyRouter implements Handler {
  readonly #direct: Handler
  readonly #ca: Buffer | undefined
  /** By origin. The SDK also uses this handler for the token service. */
  readonly #clients = new Map<string, ProxyClient>()

  constructor(direct: Handler, ca: Buffer | undefined) {
    this.#direct = direct
    this.#ca = ca
  }

  async handle(request: SdkRequest, options: SdkOptions = {}): Promise<SdkResult> {
    const server = new URL(`${request.protocol}//${request.hostname}:${request.port ?? ''}`)
    const proxy = proxyFor(server)
    if (proxy === undefined) return this.#direct.handle(request, options)
    const { abortSignal: signal } = options
    signal?.throwIfAborted()
    try {
      const client = this.#clients.get(server.origin) ?? new ProxyClient(proxy.url, server, this.#ca)
      this.#clients.set(server.origin, client)
      const { method, headers } = request
      const body = await client.send({ method, path: pathOf(request), headers, signal }, request.body)
      return { response: { statusCode: body.statusCode ?? 0, headers: body.headers, body } }
    } catch (error) {
      const message = `the request through the proxy in ${proxy.variable} failed: ${(error as Error).message || codeOf(error)}`
      throw Object.assign(new Error(message), codeOf(error) && { code: codeOf(error) })
    }
  }

  destroy(): void {
    this.#direct.destroy?.()
    for (const client of this.#clients.values()) client.destroy()
  }
}

/** The signature covers the query in the strict encoding of RFC 3986. */
function pathOf({ path, query }: SdkRequest): string {
  const encoded = stringify(query).replace(
    /[!'()*]/g,
    mark => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`,
  )
  return encoded === '' ? path : `${path}?${encoded}`
}
