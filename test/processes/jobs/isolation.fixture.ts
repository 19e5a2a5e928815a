/** Cuts this process off from the network. It keeps running, and its IPC channel keeps working. */
import { subscribe } from 'node:diagnostics_channel'
import type { Socket } from 'node:net'

const sockets = new Set<Socket>()
let isIsolated = false

function track(socket: Socket): void {
  if (isIsolated) socket.destroy()
  else sockets.add(socket.once('close', () => sockets.delete(socket)))
}

subscribe('net.server.socket', message => track((message as { socket: Socket }).socket))
subscribe('net.client.socket', message => {
  const { socket } = message as { socket: Socket }
  socket.once('connect', () => track(socket))
})

/** Open connections go silent, and new ones fail. */
export function isolate(): void {
  isIsolated = true
  for (const socket of sockets) socket.pause().cork()
}

/** The connections that are still open deliver their old data, as TCP does after a partition. */
export function heal(): void {
  isIsolated = false
  for (const socket of sockets) socket.resume().uncork()
}
