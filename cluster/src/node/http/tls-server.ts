/**
 * Adds TLS to the server of a node, the dashboard or an application. One port accepts both TLS and plaintext, so a running
 * cluster can enable TLS without changing its addresses.
 */
import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import { createServer, TLSSocket, Server as TlsServer } from 'node:tls'
import { describeTlsError } from '@synod/runtime/host'
import { type Identity, identityFor } from '../../config/tls-material.ts'
import { type ClientHello, peekClientHello } from './client-hello.ts'
import { reserveConnection } from './connections.ts'
import { intercept } from './intercept.ts'
import { rejectPeer, rejectPlaintext, tlsRequired } from './malformed-input.ts'
import { peerProtocol, type TlsCredentials } from './tls-credentials.ts'

const handshakeTimeoutMs = 30_000

/** Connections whose handshake used Synod's certificates and CAs, and not those of an application's HTTPS server. */
const ownConnections = new WeakSet<Socket>()

interface ServeTlsOptions {
  /** The server also has an application's routes, so the mode applies to requests; see `tlsRejection`. */
  readonly isShared?: boolean
}

/** A `node:https` server keeps all connections except those of peers. Returns the function that removes TLS again. */
export function serveTls(
  server: Server,
  credentials: TlsCredentials,
  { isShared = false }: ServeTlsOptions = {},
): () => void {
  const isHttps = server instanceof TlsServer
  const pending = new PendingConnections(server)
  const accepted = new WeakSet<Socket>()
  const accept = (socket: Socket, event = 'connection'): void => {
    pending.release(socket)
    accepted.add(socket)
    server.emit(event, socket)
  }
  const acceptPeer = (socket: TLSSocket): void => {
    const problem = peerCertificateProblem(socket)
    if (problem === undefined) accept(socket, isHttps ? 'secureConnection' : 'connection')
    else rejectPeer(socket, problem)
  }
  const handshakes = {
    peer: handshaker(true, acceptPeer),
    client: handshaker(false, accept),
  }
  const dispatch = (socket: Socket, hello: ClientHello | 'plaintext'): void => {
    const { material } = credentials
    if (hello !== 'plaintext' && hello.protocols.includes(peerProtocol)) {
      handshakes.peer(socket, material.node)
    } else if (isHttps) {
      accept(socket)
    } else if (hello !== 'plaintext') {
      handshakes.client(socket, identityFor(material, hello.serverName, socket.localAddress))
    } else {
      if (isShared || credentials.admitPlaintext(socket)) accept(socket)
      else rejectPlaintext(socket)
      socket.resume()
    }
  }
  const restore = intercept<[Socket]>(server, 'connection', ([socket], next) => {
    if (accepted.has(socket)) return next()
    pending.add(socket)
    peekClientHello(socket, hello => dispatch(socket, hello))
    return true
  })
  return () => {
    restore()
    pending.detach()
  }
}

/** Returns a function that runs the server's side of a handshake. */
function handshaker(
  requestCert: boolean,
  onSecure: (socket: TLSSocket) => void,
): (socket: Socket, identity: Identity) => void {
  const tls = createServer({ requestCert, rejectUnauthorized: false, handshakeTimeout: handshakeTimeoutMs })
  tls.on('secureConnection', socket => {
    ownConnections.add(socket)
    onSecure(socket)
  })
  // The client reports a failed handshake. Logging it here would let any caller fill the log.
  tls.on('tlsClientError', (_error, socket) => socket.destroy())
  let current: Identity | undefined
  return (socket, identity) => {
    if (identity !== current) tls.setSecureContext(identity.options)
    current = identity
    tls.emit('connection', socket)
  }
}

/** Connections that the HTTP server has not seen yet. */
class PendingConnections {
  readonly #server: Server
  readonly #connections = new Map<string, { readonly socket: Socket; release(): void }>()
  readonly detach: () => void

  constructor(server: Server) {
    this.#server = server
    // `close` calls this too. An HTTP/2 server may lack it.
    const original = server.closeIdleConnections
    const closeIdle = (): void => {
      this.#close()
      original?.call(server)
    }
    server.closeIdleConnections = closeIdle
    this.detach = (): void => {
      this.#close()
      if (server.closeIdleConnections === closeIdle) server.closeIdleConnections = original
    }
  }

  add(socket: Socket): void {
    socket.on('error', () => socket.destroy())
    const cancel = reserveConnection(this.#server, socket)
    const key = endpointsOf(socket)
    const release = (): void => {
      socket.off('close', release)
      this.#connections.delete(key)
      cancel()
    }
    this.#connections.set(key, { socket, release })
    socket.once('close', release)
  }

  release(socket: Socket): void {
    this.#connections.get(endpointsOf(socket))?.release()
  }

  #close(): void {
    for (const { socket } of this.#connections.values()) socket.destroy()
  }
}

/** The same for a TLS socket and the TCP socket beneath it. */
function endpointsOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`
}

/** Why this connection may not carry a request to the node. */
export function tlsRejection(
  credentials: TlsCredentials,
  socket: Socket,
  isMesh: boolean,
):
  | { readonly status: 400 | 403; readonly detail: string; readonly last: true; readonly isTls: true }
  | undefined {
  if (!(socket instanceof TLSSocket)) {
    return credentials.admitPlaintext(socket)
      ? undefined
      : { status: 400, detail: tlsRequired, last: true, isTls: true }
  }
  if (!isMesh || (!ownConnections.has(socket) && credentials.settings.mode !== 'require')) return undefined
  const detail = peerCertificateProblem(socket)
  return detail === undefined ? undefined : { status: 403, detail, last: true, isTls: true }
}

function peerCertificateProblem(socket: TLSSocket): string | undefined {
  // A resumed session can be `authorized` without a certificate.
  if (!ownConnections.has(socket) || socket.getPeerX509Certificate() === undefined) {
    return 'TLS client certificate required for the mesh; set tls.mode to prefer or require on the connecting node'
  }
  if (socket.authorized) return undefined
  const code = String(socket.authorizationError)
  return `TLS client certificate rejected: ${describeTlsError({ code, message: code }) ?? code}`
}
