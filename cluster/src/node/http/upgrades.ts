/**
 * Judges upgrades to another protocol before any listener sees them, in the same way in every version of Node. An
 * upgrade that nobody takes is a request like any other (RFC 9110 §7.8): Java's client and `curl --http2` offer `h2c`
 * with their first request.
 */
import type { EventEmitter } from 'node:events'
import type { IncomingMessage, Server } from 'node:http'
import type { Duplex } from 'node:stream'
import { Server as TlsServer } from 'node:tls'
import { intercept } from './intercept.ts'
import { pendingResponse } from './pipelining.ts'

/**
 * `takerOf` returns the server whose `upgrade` listeners get the socket, or undefined. Returns a function that ends the
 * judging.
 */
export function judgeUpgrades(
  server: Server,
  takerOf: (request: IncomingMessage) => EventEmitter | undefined,
): () => void {
  const restore = intercept<[IncomingMessage, Duplex, Buffer]>(server, 'upgrade', (args, next) => {
    const [request, socket, head] = args
    afterAnswers(socket, () => {
      const taker = takerOf(request)
      if (taker === undefined) readAgain(server, request, socket, head)
      else if (taker === server) next()
      else taker.emit('upgrade', request, socket, head)
    })
    return true
  })
  // Without a listener, Node serves upgrades as requests by itself, and nobody could take one.
  const listener = () => undefined
  server.on('upgrade', listener)
  const restoreCallback = serveBodiesAsRequests(server, takerOf)
  return () => {
    restore()
    restoreCallback()
    server.off('upgrade', listener)
  }
}

/** Like `takerOf`, but returns `other` for a request that is not below its path. */
type Route = (request: IncomingMessage) => EventEmitter | 'other' | undefined

const sharedServers = new WeakMap<Server, { readonly routes: Set<Route>; end(): void }>()

/** Adds a route to the server of an application, which may have WebSockets of its own. Returns the function that removes it. */
export function shareUpgrades(server: Server, route: Route): () => void {
  const shared = sharedServers.get(server) ?? {
    routes: new Set<Route>(),
    end: judgeUpgrades(server, (request): EventEmitter | undefined => {
      // The latest route comes first, because it may replace one that is about to be removed.
      for (const candidate of [...(sharedServers.get(server)?.routes ?? [])].reverse()) {
        const taker = candidate(request)
        if (taker !== 'other') return taker
      }
      // One listener belongs to `judgeUpgrades`.
      return server.listenerCount('upgrade') > 1 ? server : undefined
    }),
  }
  shared.routes.add(route)
  sharedServers.set(server, shared)
  return () => {
    if (!shared.routes.delete(route) || shared.routes.size > 0) return
    sharedServers.delete(server)
    shared.end()
  }
}

/** Node 26 consumes the body of an upgrade request, which `readAgain` then cannot replay. */
function serveBodiesAsRequests(
  server: Server & { shouldUpgradeCallback?: (request: IncomingMessage) => boolean },
  takerOf: (request: IncomingMessage) => EventEmitter | undefined,
): () => void {
  const original = server.shouldUpgradeCallback
  if (original === undefined || Number.parseInt(process.versions.node, 10) < 26) return () => undefined
  let isActive = true
  server.shouldUpgradeCallback = request => {
    const { 'content-length': length, 'transfer-encoding': encoding } = request.headers
    const hasBody = Number(length) > 0 || encoding !== undefined
    // `takerOf` may rewrite the URL, so it gets a copy.
    const isDeclined = isActive && hasBody && takerOf(Object.create(request)) === undefined
    return !isDeclined && original.call(server, request)
  }
  return () => {
    isActive = false
  }
}

/** Earlier requests on this connection may still be waiting for their answers. */
function afterAnswers(socket: Duplex, then: () => void): void {
  const answering = pendingResponse(socket)
  if (answering === undefined) {
    then()
    return
  }
  // Node has removed its own listener, so a reset would end the process.
  const onError = (): void => void socket.destroy()
  socket.on('error', onError)
  answering.once('finish', () => {
    if (socket.destroyed || socket.errored) return
    socket.off('error', onError)
    afterAnswers(socket, then)
  })
}

/** Lets the server read the request again, without the wish to upgrade. Node has already given the socket away. */
function readAgain(server: Server, request: IncomingMessage, socket: Duplex, head: Buffer): void {
  if (socket.destroyed) return
  socket.unshift(Buffer.concat([Buffer.from(headOf(request), 'latin1'), head]))
  server.emit(server instanceof TlsServer ? 'secureConnection' : 'connection', socket)
}

function headOf({ method, url, httpVersion, rawHeaders }: IncomingMessage): string {
  const lines = [`${method} ${url} HTTP/${httpVersion}`]
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const [name = '', value = ''] = rawHeaders.slice(at, at + 2)
    // The header `Upgrade` alone is no wish to upgrade, and the gate judges by it.
    lines.push(`${name}: ${/^connection$/i.test(name) ? withoutUpgrade(value) : value}`)
  }
  return `${lines.join('\r\n')}\r\n\r\n`
}

function withoutUpgrade(connection: string): string {
  const options = connection.split(',').map(option => option.trim())
  return options.filter(option => !/^upgrade$/i.test(option)).join(', ')
}
