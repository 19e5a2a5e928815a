/** [BU134] Sends requests through one HTTP proxy. The agents of Node.js can do this only from 22.21 and 24.5 on. */
import { once } from 'node:events'
import {
  type ClientRequest,
  Agent as HttpAgent,
  request as httpRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from 'node:http'
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https'
import { isIP, type Socket } from 'node:net'
import { unescape as percentDecode } from 'node:querystring'
import type { Duplex } from 'node:stream'
import { connect, getCACertificates } from 'node:tls'
import { addressOf } from './proxy-settings.ts'

interface RequestHead {
  readonly method: string
  readonly path: string
  readonly headers: OutgoingHttpHeaders
  readonly signal?: AbortSignal | undefined
}

/** Frees the socket of a tunnel whose request has given up. */
const tunnelTimeoutMs = 30_000

/** For one server. */
export class ProxyClient {
  readonly #proxy: URL
  readonly #server: URL
  readonly #toProxy: HttpAgent
  readonly #tunnels = new HttpsAgent({ keepAlive: true })

  constructor(url: string, server: URL, ca: Buffer | undefined) {
    if (!URL.canParse(url) || !/^https?:/i.test(url))
      throw new Error('the value is not an http:// or https:// URL')
    this.#proxy = new URL(url)
    this.#server = server
    this.#toProxy =
      this.#proxy.protocol === 'https:'
        ? new HttpsAgent({
            keepAlive: true,
            servername: serverName(this.#proxy),
            ca: ca && [ca, ...getCACertificates()],
          })
        : new HttpAgent({ keepAlive: true })
    this.#tunnels.createConnection = (_options, callback) => {
      const done = callback as (error: Error | null, socket?: Duplex) => void
      this.#openTunnel(ca).then(socket => done(null, socket), done)
      return undefined
    }
  }

  async send(head: RequestHead, body: string | Uint8Array | undefined): Promise<IncomingMessage> {
    const request =
      this.#server.protocol === 'https:'
        ? httpsRequest({ ...head, ...addressOf(this.#server), agent: this.#tunnels })
        : this.#request({ ...head, path: this.#server.origin + head.path })
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      // A request that waits for its tunnel does not report an abort.
      head.signal?.addEventListener('abort', () => reject(new Error('the request timed out')))
      request.on('response', resolve).on('error', reject).end(body)
    })
    if (response.statusCode !== 407) return response
    response.destroy()
    throw rejection(response)
  }

  destroy(): void {
    this.#toProxy.destroy()
    this.#tunnels.destroy()
  }

  #request(head: RequestHead): ClientRequest {
    const { username, password, protocol } = this.#proxy
    const credentials = Buffer.from(percentDecode(`${username}:${password}`)).toString('base64')
    const headers = {
      ...head.headers,
      ...((username || password) && { 'proxy-authorization': `Basic ${credentials}` }),
    }
    return httpRequest({ ...head, ...addressOf(this.#proxy), protocol, headers, agent: this.#toProxy })
  }

  async #openTunnel(ca: Buffer | undefined): Promise<Duplex> {
    const { host, port } = addressOf(this.#server)
    const path = `${this.#server.hostname}:${port}`
    const request = this.#request({ method: 'CONNECT', path, headers: { host: path } }).end()
    const timer = setTimeout(() => request.destroy(), tunnelTimeoutMs)
    const connected = once(request, 'connect').finally(() => clearTimeout(timer))
    const [response, socket] = (await connected) as [IncomingMessage, Socket]
    if (response.statusCode === 200)
      return connect({ socket, host, servername: serverName(this.#server), ca })
    socket.destroy()
    throw rejection(response)
  }
}

/** TLS does not allow an IP address as the name. */
function serverName(url: URL): string {
  return isIP(addressOf(url).host) ? '' : url.hostname
}

/** The code makes a temporary failure retryable. */
function rejection({ statusCode = 0, statusMessage }: IncomingMessage): Error {
  const error = new Error(`it responded with ${statusCode} ${statusMessage}`)
  return statusCode >= 500 ? Object.assign(error, { code: 'EHOSTUNREACH' }) : error
}
