/**
 * Relays an HTTP request to the member that its `Synod-Node` header names, so that one reachable address is enough to
 * administer a cluster (cli/src/admin-client/README.md). The path is unchanged, so all access rules apply as usual.
 */
import { createHash } from 'node:crypto'
import http, { type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http'
import https from 'node:https'
import { pipeline } from 'node:stream'
import { describeTlsError } from '@synod/runtime/tls-errors'
import { principalOf } from '../gateway/principal.ts'
import { type ProblemType, problemText } from '../gateway/problem.ts'
import { anyNode, type RelayError, relayHeaders } from './relay-headers.ts'
import {
  agentOptions,
  droppedFromResponse,
  forwardedFor,
  hopHeaders,
  whenConnected,
  without,
} from './upstream.ts'

export interface RelayOptions {
  /** Undefined in the dashboard, which is not a member. */
  readonly node?: string
  /** Undefined for a name that is not a member's. */
  urlOf(node: string): string | undefined | Promise<string | undefined>
  /** Maps a member's URL to that of another relay, if this process cannot reach it. */
  nextHop?(url: string): string
  clusterId?(): string | undefined
  tlsAgent?(): https.Agent | undefined
}

/** Per member, so that one that hangs does not block the others. A request holds only its stream buffers. */
export const maxRelayedRequests = 256
/** Callers have their own deadlines. This one releases the request of a caller that has vanished. */
const idleTimeoutMs = 3_600_000
const plainAgent = new http.Agent(agentOptions)

/** `Transfer-Encoding` stays: without it, the body of a `DELETE` would be sent without framing. */
const droppedFromRequest = new Set([...hopHeaders, 'host', 'expect', 'cookie', 'origin'])

/** The member that a request is addressed to, if any. */
export function addressedNode({ headers }: Pick<IncomingMessage, 'headers'>): string | undefined {
  const node = headers[relayHeaders.node]
  return node === undefined || node === anyNode ? undefined : String(node)
}

export class Relay {
  readonly #options: RelayOptions
  readonly #open = new Map<string, number>()

  constructor(options: RelayOptions) {
    this.#options = options
  }

  /** For a request that has passed the access check. Returns false if this process must serve it. */
  handle(request: IncomingMessage, response: ServerResponse): boolean {
    if (request.headers[relayHeaders.node] === undefined) return false
    const target = addressedNode(request)
    if (target === undefined || target === this.#options.node) {
      this.#identify(request, response)
      return false
    }
    this.#relay(request, response, target).catch((error: Error) =>
      reject(response, 503, 'unavailable', `${this.#name} cannot relay the request: ${error.message}`),
    )
    return true
  }

  async #relay(request: IncomingMessage, response: ServerResponse, target: string): Promise<void> {
    const url = await this.#options.urlOf(target)
    if (response.destroyed) return
    if (!mayRelay(request))
      reject(response, 403, 'forbidden', 'relaying requires a token with the viewer or operator role')
    else if (url === undefined)
      reject(response, 404, 'not-found', `${this.#name} knows no member ${target.slice(0, 100)}`)
    else if (request.headers[relayHeaders.relayedBy] !== undefined)
      reject(response, 503, 'unavailable', `the address of ${target} leads to ${this.#name}`)
    else if ((this.#open.get(target) ?? 0) >= maxRelayedRequests)
      reject(response, 503, 'overloaded', `${this.#name} is relaying too many requests to ${target}`)
    else this.#forward(request, response, target, url)
  }

  get #name(): string {
    return this.#options.node ?? 'the dashboard'
  }

  #identify(request: IncomingMessage, response: ServerResponse): void {
    const { node, clusterId } = this.#options
    const id = clusterId?.()
    const role = principalOf(request)?.role
    if (node !== undefined) response.setHeader(relayHeaders.node, node)
    if (role !== undefined) response.setHeader(relayHeaders.role, role)
    if (id !== undefined)
      response.setHeader(relayHeaders.cluster, createHash('sha256').update(id).digest('hex').slice(0, 32))
  }

  #forward(request: IncomingMessage, response: ServerResponse, target: string, memberUrl: string): void {
    const url = new URL(this.#options.nextHop?.(memberUrl) ?? memberUrl)
    const isMember = url.href === new URL(memberUrl).href
    const isSecure = url.protocol === 'https:'
    const upstream = (isSecure ? https : http).request(url, {
      method: request.method,
      // Not resolved as a URL: the member must check the same path as this process did.
      path: `${url.pathname.replace(/\/$/, '')}${request.url}`,
      headers: this.#headersFor(request),
      agent: isSecure ? this.#options.tlsAgent?.() : plainAgent,
    })
    const timeOut = (): void => void upstream.destroy(new Error('the connection timed out'))
    let isConnected = false
    whenConnected(upstream, () => {
      isConnected = true
      upstream.setTimeout(idleTimeoutMs, timeOut)
      request.pipe(upstream)
    })
    upstream.once('response', reply => {
      // The caller may have left in this turn of the event loop, and `pipeline` throws for a destroyed stream.
      if (response.destroyed) return void reply.destroy()
      // A member that is still starting has no relay, and so does not name itself.
      const headers = {
        ...(isMember && { [relayHeaders.node]: target }),
        ...without(reply.headers, droppedFromResponse),
      }
      response.writeHead(reply.statusCode ?? 502, headers)
      // An error destroys both streams, so the caller sees that the response is incomplete.
      pipeline(reply, response, () => undefined)
    })
    upstream.on('error', (error: NodeJS.ErrnoException) => {
      if (response.headersSent || response.destroyed) return
      const cause = describeTlsError(error) ?? (error.message || error.code)
      request.unpipe(upstream).resume()
      if (isConnected)
        reject(response, 504, 'outcome-unknown', `${this.#name} lost its connection to ${target}: ${cause}`)
      else reject(response, 503, 'unavailable', `${this.#name} cannot connect to ${target}: ${cause}`)
    })

    // The server allows half-open connections, so the response does not close when the caller gives up.
    const { socket } = request
    const abandon = (): void => void response.destroy()
    if (socket.readableEnded) abandon()
    else socket.once('end', abandon)
    this.#count(target, 1)
    response.once('close', () => {
      this.#count(target, -1)
      socket.off('end', abandon)
      upstream.destroy()
    })
  }

  /** Only the caller's own token is sent. `X-Forwarded-For` keeps it from counting as a local caller. */
  #headersFor(request: IncomingMessage): IncomingHttpHeaders {
    const { node } = this.#options
    return {
      ...without(request.headers, droppedFromRequest),
      'x-forwarded-for': forwardedFor(request),
      ...(node !== undefined && { [relayHeaders.relayedBy]: node }),
    }
  }

  #count(target: string, change: number): void {
    const count = (this.#open.get(target) ?? 0) + change
    if (count === 0) this.#open.delete(target)
    else this.#open.set(target, count)
  }
}

function mayRelay(request: IncomingMessage): boolean {
  const { name, role } = principalOf(request) ?? {}
  return name !== 'session' && (role === 'viewer' || role === 'operator')
}

function reject(response: ServerResponse, status: number, type: ProblemType, detail: string): void {
  const error: RelayError = type === 'outcome-unknown' ? 'no-response' : 'not-sent'
  response.writeHead(status, { 'Content-Type': 'application/problem+json', [relayHeaders.error]: error })
  response.end(problemText(status, type, detail))
}
