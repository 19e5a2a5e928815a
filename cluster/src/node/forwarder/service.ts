/**
 * The service address of an application: one HTTP server that forwards requests and WebSockets to its members.
 * It has no routes and no access control of its own.
 *
 * @example
 * const service = createService({
 *   members: () => processes.filter(({ state }) => state === 'ready').map(({ id, port }) => ({ id, url: `http://127.0.0.1:${port}` })),
 *   adminToken: () => adminToken(secret),
 * })
 * await listen(service.server, host, servicePort)
 * // At shutdown:
 * service.close()
 */
import { createServer, type Server } from 'node:http'
import type { Socket } from 'node:net'
import { boundConnections } from '../http/connections.ts'
import { keepAliveMs } from '../http/http-server.ts'
import { judgeUpgrades } from '../http/upgrades.ts'
import { type Backend, Backends, type Health } from './backends.ts'
import { Forwarder } from './forwarder.ts'
import { probeNode } from './probe.ts'

export interface ServiceOptions {
  /**
   * The members that may receive new requests now. Only the origin of a `url` is used. It is called for each request, so
   * omit a member before pausing or stopping it.
   */
  members(): readonly Backend[]
  /** For the probes of the members. */
  adminToken(): string
  /** Limits the open requests and WebSockets together. Default: 4,096. */
  readonly maxRequests?: number
}

export interface Service {
  /** It does not listen yet. */
  readonly server: Server
  /** Stops listening, and ends all requests and WebSockets. */
  close(): void
}

/** Where `join` mounts the routes of a member. */
const memberPath = '/_synod'

export function createService({ members, adminToken, ...limits }: ServiceOptions): Service {
  const backends = new Backends(
    {
      list: async () => members(),
      isListed: ({ url }) => members().some(member => member.url === url),
      probe: backend => probeMember(backend, adminToken()),
    },
    error => process.emitWarning(error),
  )
  const forwarder = new Forwarder({ backends, isOpaque: true, deadlineMs: () => Infinity, ...limits })
  // A node's server would remove the trailing slash of a path, and limit the duration of an upload.
  const timeouts = { requestTimeout: 0, headersTimeout: 60_000, keepAliveTimeout: keepAliveMs }
  const server = createServer(timeouts, (request, response) => void forwarder.forward(request, response))
  judgeUpgrades(server, ({ headers }) =>
    headers.upgrade?.toLowerCase() === 'websocket' ? server : undefined,
  )
  boundConnections(server)
  // `closeAllConnections` omits upgraded connections.
  const upgraded = new Set<Socket>()
  server.on('upgrade', (request, socket: Socket, head) => {
    upgraded.add(socket.once('close', () => upgraded.delete(socket)))
    void forwarder.upgrade(request, socket, head)
  })
  return {
    server,
    close() {
      server.close().closeAllConnections()
      for (const socket of upgraded) socket.destroy()
    },
  }
}

function probeMember({ url }: Backend, token: string): Promise<Health> {
  return probeNode(async (path, timeoutMs) => {
    const response = await fetch(new URL(memberPath + path, url), {
      headers: { authorization: `Bearer ${token}` },
      signal: AbortSignal.timeout(timeoutMs),
    })
    const body = await response.json()
    if (!response.ok) throw new Error(`${path} returned HTTP ${response.status}`)
    return body
  })
}
