/**
 * Handles input that is not HTTP, or that broke off: answers in HTTP after the earlier answers, and ends the
 * connection.
 */
import { type IncomingMessage, STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { type Broken, brokenRequest, notHttp } from '../gateway/broken-request.ts'
import { problemText } from '../gateway/problem.ts'
import { answeringAt } from './pipelining.ts'

/** How long the client has to read the reason. */
const lingerMs = 1_000

const ending = new WeakSet<Duplex>()

/** The handler for `clientError`. */
export function answerGarbage(error: NodeJS.ErrnoException, socket: Duplex): void {
  if (!socket.writable || error.code === 'ECONNRESET') {
    socket.destroy()
    return
  }
  // Input after garbage is garbage, too.
  if (ending.has(socket)) return
  ending.add(socket)
  const request = arrivingAt(socket)
  const isCut = request?.complete === false
  if (isCut) cutOff(request, error)
  endAfterAnswers(socket, isCut ? '' : textOf(brokenRequest(error) ?? notHttp))
}

/** The handler for `connect`, after which Node no longer manages the connection. */
export function refuseTunnel(_request: IncomingMessage, socket: Duplex): void {
  socket.on('error', () => socket.destroy())
  endAfterAnswers(
    socket,
    textOf({ ...notHttp, detail: 'this server is not a proxy: CONNECT is not supported' }),
  )
}

/** The connection limit is reached, and all connections are busy. */
export function refuseConnection(socket: Duplex): void {
  const detail = 'this node has reached its connection limit: try again later, or use another node'
  endAfterAnswers(socket, textOf({ status: 503, type: 'overloaded', detail }, 'Retry-After: 1\r\n'))
}

export function refusePlaintext(socket: Duplex): void {
  const detail =
    'TLS is required on this port, but the request was plaintext: use https://, or on a node, set tls.mode to prefer or require'
  endAfterAnswers(socket, textOf({ ...notHttp, detail }))
}

/**
 * The request that the parser is reading, or read last. Node keeps it on the connection, but does not document it.
 */
function arrivingAt(socket: Duplex): IncomingMessage | undefined {
  const { parser } = socket as Duplex & {
    readonly parser?: { readonly incoming?: IncomingMessage | null } | null
  }
  return parser?.incoming ?? undefined
}

/** The code that reads the request's body gets the error, learns that no more will come, and answers. */
function cutOff(request: IncomingMessage, error: Error): void {
  // Otherwise the connection would end with the request, and the answer would be lost.
  const gone = Object.create(request.socket, { destroyed: { value: true } }) as Socket
  Object.assign(request, { socket: gone }).destroy(error)
}

/** Waits for earlier answers, so that the client cannot take the answer to garbage for one of them. */
function endAfterAnswers(socket: Duplex, lastWord: string): void {
  const answering = answeringAt(socket)
  if (answering !== undefined) {
    answering.once('finish', () => endAfterAnswers(socket, lastWord))
    return
  }
  if (socket.writable) socket.end(lastWord)
  setTimeout(() => socket.destroy(), lingerMs).unref()
}

function textOf(
  { status, type, detail }: Omit<Broken, 'status'> & { readonly status: number },
  more = '',
): string {
  const body = problemText(status, type, detail)
  return (
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: application/problem+json\r\n` +
    `Content-Length: ${Buffer.byteLength(body)}\r\n${more}Connection: close\r\n\r\n${body}`
  )
}
