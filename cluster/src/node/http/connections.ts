/**
 * Limits a node's connections, because without file descriptors it could reach neither its
 * files nor the other nodes. When a connection comes at the limit, a waiting one makes room: one that has been silent
 * since the last look at it (the clock algorithm of Corbató, 1968). So nothing has to be recorded for each request.
 */
import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import { connectionLimit } from '../../process/connection-limit.ts'
import { rejectConnection } from './malformed-input.ts'
import { pendingResponse } from './pipelining.ts'

/** How many connections are looked at for a new one. For the next one, the look continues behind them. */
const looks = 64

const byServer = new WeakMap<Server, Connections>()

export function boundConnections(server: Server, max: number = connectionLimit()): void {
  const connections = new Connections(max)
  byServer.set(server, connections)
  server.on('connection', (socket: Socket) => connections.enter(socket))
  server.on('upgrade', (_request, socket) => connections.upgrade(socket as Socket))
}

/**
 * Counts a connection that does not carry HTTP yet, or closes it if there is no room. Returns the function that cancels
 * the reservation.
 */
export function reserveConnection(server: Server, socket: Socket): () => void {
  const connections = byServer.get(server)
  connections?.enter(socket, () => socket.destroy())
  return () => connections?.leave(socket)
}

class Connections {
  readonly #max: number
  /** Connections that speak HTTP, the next to be looked at first, each with the bytes received by its last look. */
  readonly #open = new Map<Socket, number>()
  #upgraded = 0

  constructor(max: number) {
    this.#max = max
  }

  enter(socket: Socket, refuse: (socket: Socket) => void = rejectConnection): void {
    // An upgrade that nobody took is read again as a request.
    if (this.#open.has(socket)) return
    if (this.#open.size + this.#upgraded >= this.#max && !this.#makeRoom()) {
      refuse(socket)
      return
    }
    this.#open.set(socket, 0)
    socket.once('close', () => this.#open.delete(socket))
  }

  leave(socket: Socket): void {
    this.#open.delete(socket)
  }

  upgrade(socket: Socket): void {
    if (!this.#open.delete(socket)) return
    this.#upgraded++
    socket.once('close', () => this.#upgraded--)
  }

  #makeRoom(): boolean {
    let waits: Socket | undefined
    let left = Math.min(looks, this.#open.size)
    for (const [socket, bytes] of this.#open) {
      if (left-- === 0) break
      const isSilent = socket.bytesRead === bytes
      this.#open.delete(socket)
      this.#open.set(socket, socket.bytesRead)
      if (isAnswering(socket)) continue
      waits ??= socket
      if (!isSilent) continue
      waits = socket
      break
    }
    if (waits === undefined) return false
    this.#open.delete(waits)
    waits.destroy()
    return true
  }
}

/** An incomplete request does not count as work yet. */
function isAnswering(socket: Socket): boolean {
  return pendingResponse(socket)?.req.complete === true
}
