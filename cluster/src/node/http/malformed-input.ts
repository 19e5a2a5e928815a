/** Rejects malformed or truncated HTTP input after the pending responses, and closes the connection. */
import { type IncomingMessage, STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { type Broken, brokenRequest, notHttp } from '../gateway/broken-request.ts'
import { problemText } from '../gateway/problem.ts'
import { pendingResponse } from './pipelining.ts'

/** How long the client has to read the reason. */
const lingerMs = 1_000

const closing = new WeakSet<Duplex>()

/** The handler for `clientError`. */
export function rejectMalformedInput(error: NodeJS.ErrnoException, socket: Duplex): void {
  if (!socket.writable || error.code === 'ECONNRESET') {
    socket.destroy()
    return
  }
  // Only the first error of a connection gets a response.
  if (closing.has(socket)) return
  closing.add(socket)
  const request = currentRequest(socket)
  const isTruncated = request?.complete === false
  if (isTruncated) abortBody(request, error)
  endAfterResponses(socket, isTruncated ? '' : textOf(brokenRequest(error) ?? notHttp))
}

/** The handler for `connect`, after which Node no longer manages the connection. */
export function rejectTunnel(_request: IncomingMessage, socket: Duplex): void {
  socket.on('error', () => socket.destroy())
  endAfterResponses(
    socket,
    textOf({ ...notHttp, detail: 'this server is not a proxy: CONNECT is not supported' }),
  )
}

/** The connection limit is reached, and all connections are busy. */
export function rejectConnection(socket: Duplex): void {
  const detail = 'this node has reached its connection limit: try again later, or use another node'
  endAfterResponses(socket, textOf({ status: 503, type: 'overloaded', detail }, 'Retry-After: 1\r\n'))
}

export const tlsRequired =
  'TLS is required on this port, but the request was plaintext: use https://, or on a node, set tls.mode to prefer or require'

export function rejectPlaintext(socket: Duplex): void {
  endAfterResponses(socket, textOf({ ...notHttp, detail: tlsRequired, reason: 'tls' }))
}

/** For a peer without a valid certificate. Its requests are discarded. */
export function rejectPeer(socket: Duplex, detail: string): void {
  socket.on('error', () => socket.destroy()).resume()
  endAfterResponses(socket, textOf({ status: 403, type: 'forbidden', detail, reason: 'tls' }))
}

/** The request that the parser is reading, or read last. Uses an undocumented property of Node. */
function currentRequest(socket: Duplex): IncomingMessage | undefined {
  const { parser } = socket as Duplex & {
    readonly parser?: { readonly incoming?: IncomingMessage | null } | null
  }
  return parser?.incoming ?? undefined
}

/** Passes the error to the handler that reads the body, so that it stops waiting and responds. */
function abortBody(request: IncomingMessage, error: Error): void {
  // Otherwise the connection would end with the request, and the response would be lost.
  const gone = Object.create(request.socket, { destroyed: { value: true } }) as Socket
  Object.assign(request, { socket: gone }).destroy(error)
}

/** Waits for pending responses, so that the client cannot mistake the error for one of them. */
function endAfterResponses(socket: Duplex, finalText: string): void {
  const pending = pendingResponse(socket)
  if (pending !== undefined) {
    pending.once('finish', () => endAfterResponses(socket, finalText))
    return
  }
  if (socket.writable) socket.end(finalText)
  setTimeout(() => socket.destroy(), lingerMs).unref()
}

function textOf(
  {
    status,
    type,
    detail,
    reason,
  }: Omit<Broken, 'status'> & { readonly status: number; readonly reason?: 'tls' },
  extraHeaders = '',
): string {
  const body = problemText(status, type, detail, { reason })
  return (
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: application/problem+json\r\n` +
    `Content-Length: ${Buffer.byteLength(body)}\r\n${extraHeaders}Connection: close\r\n\r\n${body}`
  )
}
