/** The caller's side of a forwarded WebSocket: the response to its handshake, and then the tunnel. */
import { type IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'

/** A paused process never reads the data that remains for it. */
const lingerMs = 5_000

/**
 * Node provides no response for an upgrade request, but a rejected handshake needs one. It emits `close` with the socket,
 * also after an upgrade.
 */
export function responseOn(request: IncomingMessage, socket: Socket): ServerResponse {
  const response = new ServerResponse(request)
  response.shouldKeepAlive = false
  response.assignSocket(socket)
  socket.on('drain', () => response.emit('drain'))
  socket.on('error', () => socket.destroy())
  socket.once('end', () => closeSoon(socket))
  return response.once('finish', () => closeSoon(socket))
}

/** Passes on the backend's 101 response, and then all data in both directions. */
export function tunnel(
  caller: Socket,
  backend: Socket,
  { rawHeaders, statusMessage }: IncomingMessage,
): void {
  if (!caller.writable) return void backend.destroy()
  const headers = rawHeaders.map((text, at) => (at % 2 === 0 ? `${text}: ` : `${text}\r\n`)).join('')
  caller.write(`HTTP/1.1 101 ${statusMessage}\r\n${headers}\r\n`, 'latin1')
  const connect = (from: Socket, to: Socket): void => {
    from.once('end', () => closeSoon(from)).once('close', () => closeSoon(to))
    from.pipe(to)
  }
  connect(caller, backend)
  connect(backend, caller)
}

function closeSoon(socket: Socket): void {
  if (socket.destroyed) return
  const timer = setTimeout(() => socket.destroy(), lingerMs)
  socket.once('close', () => clearTimeout(timer)).destroySoon()
}
