/** Adds TLS to an HTTP server. The first byte of a connection distinguishes TLS from plaintext (SPEC.md, TL1 to TL3). */
import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import { createServer, TLSSocket } from 'node:tls'
import { describeTlsError } from '@synod/runtime/host'
import { reserveConnection } from './connections.ts'
import { intercept } from './intercept.ts'
import { rejectPlaintext } from './malformed-input.ts'
import type { TlsCredentials } from './tls-credentials.ts'

/** The content type of a TLS handshake record (RFC 8446 §5.1). No HTTP request begins with it. */
const handshakeRecord = 22
const firstByteTimeoutMs = 60_000
const handshakeTimeoutMs = 30_000

/** Call before `listen`. With `requestCert`, clients may present a certificate; see `peerCertificateProblem`. */
export function serveTls(server: Server, credentials: TlsCredentials, { requestCert = false } = {}): void {
  const tls = createServer({
    ...credentials.options,
    requestCert,
    rejectUnauthorized: false,
    handshakeTimeout: handshakeTimeoutMs,
  })
  credentials.on('reload', () => tls.setSecureContext(credentials.options))
  /** Connections that the HTTP server has not seen yet. */
  const pending = new Map<string, { readonly socket: Socket; release(): void }>()
  const accepted = new WeakSet<Socket>()
  const accept = (socket: Socket): void => {
    pending.get(endpointsOf(socket))?.release()
    accepted.add(socket)
    server.emit('connection', socket)
  }
  tls.on('secureConnection', accept)
  // The client reports a failed handshake. Logging it here would let any caller fill the log.
  tls.on('tlsClientError', (_error, socket) => socket.destroy())

  const dispatch = (socket: Socket, firstByte: number | undefined): void => {
    if (firstByte === handshakeRecord) {
      tls.emit('connection', socket)
      return
    }
    credentials.countPlaintext()
    if (credentials.settings.mode === 'require') rejectPlaintext(socket)
    else accept(socket)
    socket.resume()
  }
  intercept<[Socket]>(server, 'connection', ([socket], next) => {
    if (accepted.has(socket)) return next()
    socket.on('error', () => socket.destroy())
    const cancel = reserveConnection(server, socket)
    const key = endpointsOf(socket)
    const release = (): void => {
      socket.off('close', release)
      pending.delete(key)
      cancel()
    }
    pending.set(key, { socket, release })
    socket.once('close', release)
    peek(socket, firstByte => dispatch(socket, firstByte))
    return true
  })
  // `close` calls this too.
  const closeIdle = server.closeIdleConnections.bind(server)
  server.closeIdleConnections = (): void => {
    for (const { socket } of pending.values()) socket.destroy()
    closeIdle()
  }
}

/** The same for a TLS socket and the TCP socket beneath it. */
function endpointsOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`
}

/** Leaves the socket paused, with its input unread. */
function peek(socket: Socket, then: (firstByte: number | undefined) => void): void {
  const close = (): void => void socket.destroy()
  socket.setTimeout(firstByteTimeoutMs).on('timeout', close).on('end', close)
  socket.once('data', (chunk: Buffer) => {
    socket.setTimeout(0).off('timeout', close).off('end', close)
    socket.pause().unshift(chunk)
    then(chunk[0])
  })
}

/** [TL2] Why this connection may not carry the mesh. The mode has already decided about plaintext connections. */
export function peerCertificateProblem(socket: Socket): string | undefined {
  if (!(socket instanceof TLSSocket)) return undefined
  // A resumed session can be `authorized` without a certificate.
  if (socket.getPeerX509Certificate() === undefined) return 'TLS client certificate required for the mesh'
  if (socket.authorized) return undefined
  const code = String(socket.authorizationError)
  return `TLS client certificate rejected: ${describeTlsError({ code, message: code }) ?? code}`
}
