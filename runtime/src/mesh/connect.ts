/** Opens every outgoing connection of the mesh, and names the cause of a TLS failure. */
import type { IncomingMessage } from 'node:http'
import type { Agent } from 'node:https'
import type { Duplex } from 'node:stream'
import { type ClientOptions, WebSocket } from 'ws'
import { describeTlsError } from './tls-errors.ts'

export interface Target {
  readonly url: string
  /** See `MeshPorts.tlsAgent`. */
  readonly tlsAgent?: Agent | undefined
}

export type OnFailure = (reason: string, isTlsFailure: boolean) => void

const maxRejectionLength = 2_048

/** The byte stream below each WebSocket. It shows the progress of a frame that is still arriving. */
export const transports = new WeakMap<WebSocket, Duplex>()

/** `onFailure` is called at most once, before the socket's `close` event. */
export function connect(
  { url, tlsAgent }: Target,
  options: ClientOptions,
  onFailure: OnFailure = () => undefined,
): WebSocket {
  const socket =
    tlsAgent === undefined
      ? new WebSocket(url, options)
      : new WebSocket(url.replace(/^ws:/, 'wss:'), { ...options, agent: tlsAgent })
  socket.once('upgrade', response => transports.set(socket, response.socket))
  let hasFailed = false
  const fail: OnFailure = (reason, isTlsFailure) => {
    if (!hasFailed) onFailure(reason, isTlsFailure)
    hasFailed = true
  }
  socket.on('error', error => {
    const cause = describeTlsError(error)
    if (cause === undefined) fail(error.message, false)
    else fail(`TLS handshake with ${new URL(url).host} failed: ${cause}`, true)
  })
  socket.on('unexpected-response', (_request, response) =>
    readRejection(response, (reason, isTlsFailure) => {
      fail(reason, isTlsFailure)
      socket.terminate()
    }),
  )
  return socket
}

/** A node that rejects a connection because of TLS gives the cause in a problem document. */
function readRejection(response: IncomingMessage, then: OnFailure): void {
  let body = ''
  response.setEncoding('utf8').on('data', (text: string) => {
    body += text
    if (body.length > maxRejectionLength) response.destroy()
  })
  response.once('close', () => {
    const detail = tlsDetailOf(body)
    then(detail ?? `Unexpected server response: ${response.statusCode}`, detail !== undefined)
  })
}

function tlsDetailOf(body: string): string | undefined {
  try {
    const { detail, reason } = JSON.parse(body)
    // The server is not authenticated, so its text is limited to printable ASCII.
    return reason === 'tls' ? detail.replace(/[^ -~]/g, '?').slice(0, 300) : undefined
  } catch {
    // The response is not a problem document, so it comes from a proxy or another server.
    return undefined
  }
}
