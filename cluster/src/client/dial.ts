/** Opens the socket to a node, and explains a failure. */

import type { ClientRequest } from 'node:http'
import { TLSSocket } from 'node:tls'
import { errorMessage } from '@synod/runtime/errors'
import { WebSocket } from 'ws'
import { handshakeProblem } from '../config/tls-client.ts'
import { avoidLegacyCertificates } from '../config/x509.ts'
import { briefAnswers, leaderReports } from '../node/socket/socket-codes.ts'
import type { ClientTls } from './options.ts'

/** How long a node that does not answer our close may hold up the end of this process. */
const closeMs = 1_000

export function socketTo(
  url: string,
  token: string | undefined,
  handshakeMs: number,
  tls?: ClientTls,
): WebSocket {
  let status: number | undefined
  const options = {
    ...tls,
    finishRequest(request: ClientRequest): void {
      // `ws` reports the status only in the message of the error that its own listener raises.
      request.prependOnceListener('response', response => {
        status = response.statusCode
      })
      request.once('socket', socket => socket instanceof TLSSocket && avoidLegacyCertificates(socket)).end()
    },
    perMessageDeflate: false,
    handshakeTimeout: handshakeMs,
    // The library's types do not know this option yet.
    closeTimeout: closeMs,
    headers: {
      'User-Agent': 'synod-client',
      [briefAnswers]: '1',
      [leaderReports.header]: '1',
      ...(token === undefined ? {} : { Authorization: `Bearer ${token}` }),
    },
  }
  const socket = new WebSocket(`${url.replace(/^http/i, 'ws').replace(/\/$/, '')}/client`, options)
  return socket.on('error', error => status !== undefined && Object.assign(error, { status }))
}

/** The HTTP status with which a server rejected the upgrade. */
export function statusIn(error: Error): string | undefined {
  return 'status' in error ? String(error.status) : undefined
}

/** `http://127.0.0.1:8001: connect ECONNREFUSED 127.0.0.1:8001` */
export function troubleWith(url: string, error: Error): string {
  const status = statusIn(error)
  if (status === '401')
    return `${url}: the token is missing or invalid: use connect(urls, { token }), with a token that is not revoked, expired or disabled; a local cluster has one in the file operator-token of its data folder`
  if (status === '400' && /^(http|ws):/i.test(url))
    return `${url}: HTTP status 400: if the node requires TLS, use an https:// URL`
  if (status === '403')
    return `${url}: access denied (HTTP status 403): use a token with keyspace permissions or the operator role`
  if (status === '503')
    return `${url}: the node is starting, cannot verify the token without a quorum, or has reached its connection limit`
  if (status !== undefined) return `${url}: unexpected HTTP status ${status}: check that this is a Synod node`
  const problem = handshakeProblem(error, 'connect(urls, { ca })')
  if (problem !== undefined) return `${url}: ${problem}`
  // For a name with several addresses, the error is a list of errors, without a text of its own.
  const [first] = error instanceof AggregateError ? error.errors : [error]
  return `${url}: ${errorMessage(first)}`
}
