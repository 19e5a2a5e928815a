/** One address for several equivalent servers. It never repeats a request that may have taken effect. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { type ProblemType, problemText } from '../gateway/problem.ts'
import { droppedFromResponse, without } from '../http/upstream.ts'
import type { BackendState, Backends } from './backends.ts'
import { type Attempt, exchange, hasBody } from './exchange.ts'
import { responseOn, tunnel } from './tunnel.ts'

export interface ForwarderOptions {
  readonly backends: Backends
  /** The time after which a backend gives up on this request, and responds with an error. May be infinite. */
  deadlineMs(request: IncomingMessage): number
  /** The backends run unknown code, so neither a method nor a response shows that a request had no effect. */
  readonly isOpaque?: boolean
  /** How much longer than its deadline a backend may take. */
  readonly graceMs?: number
  /** Each open request holds two sockets and their stream buffers. */
  readonly maxRequests?: number
}

/** Only a response up to this size is read to find out whether another backend may be tried. */
const maxProblemBytes = 16 * 1024

export class Forwarder {
  readonly #options: Required<ForwarderOptions>
  #openRequests = 0

  constructor(options: ForwarderOptions) {
    this.#options = { isOpaque: false, graceMs: 5_000, maxRequests: 4_096, ...options }
  }

  /** Never rejects. */
  forward(request: IncomingMessage, response: ServerResponse): Promise<void> {
    return this.#admit(request, response, false)
  }

  /** Takes the arguments of a server's `upgrade` event for a WebSocket handshake. Never rejects. */
  upgrade(request: IncomingMessage, socket: Socket, head: Buffer): Promise<void> {
    socket.unshift(head)
    return this.#admit(request, responseOn(request, socket), true)
  }

  async #admit(request: IncomingMessage, response: ServerResponse, isUpgrade: boolean): Promise<void> {
    const { maxRequests } = this.#options
    if (this.#openRequests >= maxRequests)
      return reject(response, 503, 'overloaded', `${maxRequests} requests are already being forwarded`)
    this.#openRequests += 1
    response.once('close', () => {
      this.#openRequests -= 1
      // The connection can carry the next request only after the rest of this body.
      request.unpipe().resume()
    })
    await this.#tryBackends(request, response, isUpgrade).catch((error: Error) =>
      reject(response, 504, 'outcome-unknown', `forwarding the request failed: ${error.message}`),
    )
  }

  async #tryBackends(request: IncomingMessage, response: ServerResponse, isUpgrade: boolean): Promise<void> {
    const { backends, graceMs, isOpaque } = this.#options
    const deadlineMs = this.#options.deadlineMs(request)
    await backends.refresh()
    const retryUntilMs = performance.now() + deadlineMs
    const tried = new Set<string>()
    const failures: string[] = []
    // A body is streamed and not stored, so it can be sent only once.
    let isBodyUsed = false
    const next = () => {
      const mayRetry = !isBodyUsed && !request.socket.readableEnded && performance.now() < retryUntilMs
      return !response.destroyed && (tried.size === 0 || mayRetry) ? backends.choose(tried) : undefined
    }
    let backend = next()
    while (backend !== undefined) {
      const { id, url } = backend
      tried.add(url)
      const attempt = await this.#attempt(request, response, backend, deadlineMs + graceMs, isUpgrade)
      if (attempt.outcome === 'upgrade') return tunnel(request.socket, attempt.socket, attempt.reply)
      isBodyUsed = attempt.outcome !== 'not-sent' && hasBody(request)
      if (attempt.outcome === 'response') {
        const { reply } = attempt
        if (isOpaque || !isSmallRejection(reply)) return send(reply, response)
        const body = await buffer(reply)
        backend = isUnavailable(body) ? next() : undefined
        if (backend === undefined && !isPageLoad(request)) return send(reply, response, body)
        failures.push(`${id} is unavailable`)
      } else {
        if (!response.destroyed) backend.health = 'down'
        const isSafe = !isOpaque && (request.method === 'GET' || request.method === 'HEAD')
        if (attempt.outcome === 'no-response' && !isSafe) {
          const condition = isOpaque ? 'is idempotent' : 'has an Idempotency-Key'
          const detail = `${id} did not respond (${attempt.cause}), and the request was not repeated; check its effect, or repeat it if it ${condition}`
          return reject(response, 504, 'outcome-unknown', detail)
        }
        failures.push(`${id}: ${attempt.cause}`)
        backend = next()
      }
    }
    reject(response, 503, 'unavailable', ['no node can serve the request', ...failures].join('; '))
  }

  async #attempt(
    request: IncomingMessage,
    response: ServerResponse,
    backend: BackendState,
    timeoutMs: number,
    isUpgrade: boolean,
  ): Promise<Attempt> {
    const isDown = async (): Promise<boolean> => (await this.#options.backends.probe(backend)) === 'down'
    backend.openRequests += 1
    try {
      return await exchange(request, response, backend.url, { timeoutMs, ...(isUpgrade && { isDown }) })
    } finally {
      backend.openRequests -= 1
    }
  }
}

const unavailablePage = 'The service is unavailable. This page will reload automatically.'

function isSmallRejection({ statusCode, headers }: IncomingMessage): boolean {
  const bytes = Number(headers['content-length'])
  return (
    statusCode === 503 && headers['content-type'] === 'application/problem+json' && bytes <= maxProblemBytes
  )
}

/** `overloaded` had no effect either, but sending it on would multiply the load. */
function isUnavailable(body: Buffer): boolean {
  try {
    return JSON.parse(body.toString()).type === 'urn:synod:problem:unavailable'
  } catch {
    // The caller gets a malformed document as it is.
    return false
  }
}

function send(reply: IncomingMessage, response: ServerResponse, body?: Buffer): void {
  if (response.destroyed) return void reply.destroy()
  const { 'content-length': length, ...headers } = without(reply.headers, droppedFromResponse)
  // The length comes last, because Node.js rejects a `Content-Disposition` with Latin-1 text that follows it.
  if (length !== undefined) headers['content-length'] = length
  response.writeHead(reply.statusCode ?? 502, reply.statusMessage, headers)
  // The first event of a stream may come much later. `flushHeaders` would encode the head's bytes as UTF-8 again.
  if (length === undefined) response.write('', 'latin1')
  if (body !== undefined) response.end(body)
  // Closing the connection is the only way to tell the caller that the response is incomplete.
  else reply.on('error', () => response.destroy()).pipe(response)
}

function reject(response: ServerResponse, status: 503 | 504, type: ProblemType, detail: string): void {
  if (response.headersSent) return void response.destroy()
  response.statusCode = status
  if (status === 503) response.setHeader('Retry-After', '1')
  if (isPageLoad(response.req))
    response.setHeader('Content-Type', 'text/plain').setHeader('Refresh', '2').end(unavailablePage)
  else response.setHeader('Content-Type', 'application/problem+json').end(problemText(status, type, detail))
}

function isPageLoad({ method, headers }: IncomingMessage): boolean {
  return method === 'GET' && headers.accept?.startsWith('text/html') === true
}
