/** One attempt of the forwarder: sends the caller's request to one backend, and waits for the head of its response. */
import http, {
  type ClientRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type ServerResponse,
} from 'node:http'
import https from 'node:https'
import { isIP, type Socket } from 'node:net'
import { describeTlsError } from '@synod/runtime/tls-errors'
import { agentOptions, forwardedFor, hopHeaders, whenConnected, without } from '../http/upstream.ts'

export type Attempt =
  | { readonly outcome: 'response'; readonly reply: IncomingMessage }
  | { readonly outcome: 'upgrade'; readonly reply: IncomingMessage; readonly socket: Socket }
  | { readonly outcome: 'not-sent' | 'no-response'; readonly cause: string }

const plainAgent = new http.Agent(agentOptions)
const secureAgent = new https.Agent(agentOptions)

/** Headers that `Connection` names stay, or a caller could remove the `X-Forwarded-For` of a proxy before this one. */
const droppedFromRequest = new Set([...hopHeaders, 'expect'])

export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) !== 0
}

export interface ExchangeOptions {
  /** May be infinite. */
  readonly timeoutMs: number
  /** Only for a WebSocket handshake, which fails if this finds the backend down. */
  readonly isDown?: (() => Promise<boolean>) | undefined
}

const handshakeProbeMs = 500

/** The request to the backend ends with `response`, or after `timeoutMs`, even if its response has begun. */
export function exchange(
  request: IncomingMessage,
  response: ServerResponse,
  backendUrl: string,
  { timeoutMs, isDown }: ExchangeOptions,
): Promise<Attempt> {
  const url = new URL(backendUrl)
  const isSecure = url.protocol === 'https:'
  const name = url.hostname.replace(/^\[|\]$/g, '')
  const upstream = (isSecure ? https : http).request(url, {
    method: request.method,
    // Not resolved as a URL: the backend must check the path that the caller sent.
    path: request.url,
    headers: { ...headersFor(request), ...(isDown && { connection: 'Upgrade', upgrade: 'websocket' }) },
    agent: isSecure ? secureAgent : plainAgent,
    // By default, the certificate would be verified against the caller's `Host`.
    servername: isIP(name) === 0 ? name : '',
  })
  const timeOut = (): void => void upstream.destroy(new Error(`timed out after ${timeoutMs} ms`))
  const timer = Number.isFinite(timeoutMs) ? setTimeout(timeOut, timeoutMs) : undefined
  const abort = (): void => void upstream.destroy()
  // A caller that closes its side may have left, or may still be reading. The backend decides, as it would directly.
  const halfClose = (): void => void upstream.socket?.end()
  const { socket } = request
  response.once('close', abort)
  upstream.once('finish', () => (socket.readableEnded ? halfClose() : socket.once('end', halfClose)))
  upstream.once('response', () => socket.off('end', halfClose))
  upstream.once('close', () => {
    clearTimeout(timer)
    response.off('close', abort)
    socket.off('end', halfClose)
  })
  let isSent = false
  whenConnected(upstream, () => {
    isSent = true
    if (hasBody(request)) request.pipe(upstream)
    else upstream.end()
  })
  return new Promise(resolve => {
    upstream.once('response', reply => resolve({ outcome: 'response', reply }))
    if (isDown !== undefined) {
      failWhenDown(upstream, isDown)
      upstream.once('upgrade', (reply, socket, head) => {
        socket.on('error', () => socket.destroy()).unshift(head)
        resolve({ outcome: 'upgrade', reply, socket })
      })
    }
    upstream.on('error', (error: NodeJS.ErrnoException) => {
      const cause = describeTlsError(error) ?? (error.message || String(error.code))
      resolve({ outcome: isSent ? 'no-response' : 'not-sent', cause })
    })
  })
}

/** A paused process never responds, and a browser opens one WebSocket per host at a time, so it could not reconnect. */
function failWhenDown(upstream: ClientRequest, isDown: () => Promise<boolean>): void {
  const timer = setTimeout(async () => {
    // Destroying a request that has been upgraded has no effect.
    if (await isDown()) upstream.destroy(new Error('its readiness probe failed'))
    else if (!upstream.destroyed) timer.refresh()
  }, handshakeProbeMs)
  upstream.once('close', () => clearTimeout(timer))
}

/** `Host`, `Origin` and credentials are unchanged. */
function headersFor(request: IncomingMessage): OutgoingHttpHeaders {
  const { host: _sent, ...headers } = without(request.headersDistinct, droppedFromRequest)
  // The server has replaced `Host` if the target was a full URL.
  const { host } = request.headers
  return {
    ...headers,
    ...(host !== undefined && { host }),
    'x-forwarded-for': forwardedFor(request),
  }
}
