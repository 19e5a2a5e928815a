/** An HTTP server for old and odd clients. Nodes and launchers use it. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { boundConnections } from './connections.ts'
import { rejectMalformedInput, rejectTunnel } from './malformed-input.ts'
import { pendingResponse, servePipelined } from './pipelining.ts'
import { settleTarget } from './request-form.ts'
import { judgeUpgrades } from './upgrades.ts'

/**
 * Longer than clients usually keep connections open, so that they close first and no request in flight is cut off.
 */
export const keepAliveMs = 75_000

/** For a whole request: a slower one would hold memory too long. */
const arrivalMs = 60_000

/** An answer that nobody has read for this long is dropped, because each waiting answer takes memory. */
const untakenMs = 60_000

export interface HttpParts {
  /** Called for one request at a time per connection. */
  serve(request: IncomingMessage, response: ServerResponse): void
  /** Called for a request that broke off before its turn. */
  refuse(error: Error, response: ServerResponse): void
  /** Whether this upgrade is accepted. All others are requests like any other. */
  takesUpgrade?(request: IncomingMessage): boolean
  /** The limit of open connections. */
  readonly connections?: number
}

export function createHttpServer({
  serve,
  refuse,
  takesUpgrade = () => false,
  connections,
}: HttpParts): Server {
  const options = {
    keepAliveTimeout: keepAliveMs,
    requestTimeout: arrivalMs,
    connectionsCheckingInterval: arrivalMs / 6,
    // The `serve` function refuses a missing host itself, with a problem document.
    requireHostHeader: false,
  }
  const listener = servePipelined(serve, refuse)
  const server = createServer(options, (request, response) => {
    settleTarget(request)
    listener(request, response)
  })
  // An unknown expectation is no reason to refuse (RFC 9110 §10.1.1): some clients send an empty one.
  server.on('checkExpectation', (request, response) => server.emit('request', request, response))
  server.setTimeout(untakenMs, socket => {
    // An answer in preparation has its own deadline.
    if (pendingResponse(socket)?.writableEnded !== false) socket.destroy()
  })
  server.on('clientError', rejectMalformedInput)
  server.on('connect', rejectTunnel)
  judgeUpgrades(server, request => {
    settleTarget(request)
    return takesUpgrade(request) ? server : undefined
  })
  boundConnections(server, connections)
  // A client that has closed its sending half still reads. Without this option, its answer would be lost.
  return Object.assign(server, { httpAllowHalfOpen: true })
}
