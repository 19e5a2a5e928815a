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

const maxRejectionLength = 2_048

/** The byte stream below each WebSocket. It shows the progress of a frame that is still arriving. */
export const transports = new WeakMap<WebSocket, Duplex>()

/** `onFailure` is called at most once, before the socket's `close` event. */
export function connect(
  { url, tlsAgent }: Target,
  options: ClientOptions,
  onFailure: (reason: string) => void = () => undefined,
): WebSocket {
  const socket =
    tlsAgent === undefined
      ? new WebSocket(url, options)
      : new WebSocket(url.replace(/^ws:/, 'wss:'), { ...options, agent: tlsAgent })
  socket.once('upgrade', response => transports.set(socket, response.socket))
  let hasFailed = false
  const fail = (reason: string): void => {
    if (!hasFailed) onFailure(reason)
    hasFailed = true
  }
  socket.on('error', error => {
    const cause = describeTlsError(error)
    fail(cause === undefined ? error.message : `TLS handshake with ${new URL(url).host} failed: ${cause}`)
  })
  socket.on('unexpected-response', (_request, response) =>
    readRejection(response, reason => {
      fail(reason)
      socket.terminate()
    }),
  )
  return socket
}

export const isTlsFailure = (reason: string): boolean => reason.startsWith('TLS ')

/** A node that rejects a connection because of TLS gives the cause in a problem document. */
function readRejection(response: IncomingMessage, then: (reason: string) => void): void {
  let body = ''
  response.setEncoding('utf8').on('data', (text: string) => {
    body += text
    if (body.length > maxRejectionLength) response.destroy()
  })
  response.once('close', () =>
    then(
      /"detail":"(TLS [ !#-~]{1,300})"/.exec(body)?.[1] ??
        `Unexpected server response: ${response.statusCode}`,
    ),
  )
}
