/** An HTTP server that judges every request before it reaches an application. */
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { getRequestListener } from '@hono/node-server'
import type { Access, Audience, Caller, Denied } from './auth/access.ts'
import { createHttpServer } from './http-server.ts'
import { intercept } from './intercept.ts'
import { callerOf, type Fetch, listenerOptions, malformed, refuse, refuseBroken } from './server.ts'

/** The way into an application. */
export interface GuardedApplication {
  readonly audience: Audience
  readonly listener: ReturnType<typeof getRequestListener>
  /** HTML for a person whose browser is not let in. */
  readonly closed?: ((why: Denied) => string) | undefined
}

export function door(
  fetch: Fetch,
  audience: Audience,
  closed?: GuardedApplication['closed'],
): GuardedApplication {
  return { audience, listener: getRequestListener(fetch, listenerOptions), closed }
}

/**
 * The path and the method as they were sent decide which door a request takes. An application sees the path with its
 * dots resolved (`/public/../secret`), so each application must have only routes that its own door protects.
 */
export function guardedServer(
  access: Access,
  doorOf: (caller: Caller) => GuardedApplication,
  /** Paths whose upgrades to a WebSocket are accepted, if their door lets the caller in. */
  upgrades: ReadonlySet<string> = new Set(),
): Server {
  const serve = (request: IncomingMessage, response: ServerResponse): void => {
    const caller = callerOf(request)
    const { audience, listener, closed } = doorOf(caller)
    const rejection = malformed(request) ?? access.check(caller, audience)
    if (rejection === undefined) {
      access.track(request, response)
      response.once('close', () => access.rejections.record(request, { status: response.statusCode }))
      void listener(request, response)
      return
    }
    access.rejections.record(request, rejection)
    const { status, detail } = rejection
    if ((status === 401 || status === 403) && closed !== undefined && isReadByPerson(caller)) {
      response
        .writeHead(status, { 'Content-Type': 'text/html; charset=utf-8' })
        .end(closed({ status, detail }))
    } else refuse(response, rejection)
  }
  const server = createHttpServer({
    takesUpgrade(request) {
      const caller = callerOf(request)
      return upgrades.has(caller.path) && access.check(caller, doorOf(caller).audience) === undefined
    },
    serve(request, response) {
      const pending = access.prepare(request)
      if (pending === undefined) serve(request, response)
      else void pending.then(() => response.destroyed || serve(request, response))
    },
    refuse: refuseBroken,
  })
  server.on('upgrade', (request, socket) => access.track(request, socket))
  intercept<[IncomingMessage, Duplex]>(server, 'upgrade', ([request, socket], next) => {
    const pending = access.prepare(request)
    if (pending === undefined) return next()
    // Node has removed its own error listener from the socket.
    socket.on('error', () => socket.destroy())
    void pending.then(() => socket.destroyed || next())
    return true
  })
  return server
}

function isReadByPerson({ method, headers: { accept = '' } }: Caller): boolean {
  return method === 'GET' && accept.includes('text/html')
}
