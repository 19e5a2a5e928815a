/**
 * The client socket, `/client`: pipelined requests of the client library over one WebSocket. A frame holds a batch of
 * `[number, request]`. Batches of `[number, answer]` answer them in any order. Invalid frames close the socket with a
 * code, and the node continues.
 */
import type { IncomingMessage, Server } from 'node:http'
import type { Duplex } from 'node:stream'
import { alignedInterval } from '@synod/runtime/host'
import { WebSocketServer } from 'ws'
import { connectionLimit } from '../../process/connection-limit.ts'
import type { ClientMemory } from '../backpressure/memory.ts'
import { stallCheckMs, stalledClients } from '../backpressure/stalled-clients.ts'
import { ClientSocket, clientPath, type SocketDeps, type SocketNode } from './client-socket.ts'
import { socketLimits } from './socket-codes.ts'

const refusal =
  'HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\nConnection: close\r\nContent-Length: 0\r\n\r\n'

/**
 * Serves the server's upgrades of `/client`, and leaves other paths alone. Returns a function that closes all
 * sockets. `onDefect` gets errors that were not bad input.
 */
export function serveClients(
  server: Server,
  node: SocketNode,
  onDefect: (error: Error, path: string) => void,
  maxClients: number = connectionLimit() / 2,
): () => void {
  const sockets = new WebSocketServer({
    noServer: true,
    perMessageDeflate: false,
    maxPayload: socketLimits.frameBytes,
  })
  const door: SocketDeps = { node, onDefect }
  const clients = new Set<ClientSocket>()
  const onUpgrade = (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    if ((request.url ?? '').split('?', 1)[0] !== clientPath) return
    if (clients.size >= maxClients) {
      socket.end(refusal)
      return
    }
    sockets.handleUpgrade(request, socket, head, webSocket => {
      const client = new ClientSocket(webSocket, request, door)
      clients.add(client)
      webSocket.once('close', () => clients.delete(client))
    })
  }
  server.on('upgrade', onUpgrade)
  const watch = alignedInterval(() => letGo([...clients], node.memory), stallCheckMs)
  return () => {
    watch.stop()
    server.off('upgrade', onUpgrade)
    for (const client of sockets.clients) client.terminate()
    sockets.close()
  }
}

function letGo(clients: readonly ClientSocket[], { requests, answers }: ClientMemory): void {
  for (const client of clients) client.look()
  for (const client of stalledClients(clients, ({ unread }) => unread, answers)) {
    client.close('answersNotRead', 'the client is not reading its responses')
  }
  for (const client of stalledClients(clients, ({ arriving }) => arriving, requests)) {
    client.close('frameNotSent', 'timed out waiting for the rest of a frame')
  }
}
