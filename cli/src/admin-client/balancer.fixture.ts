import { once } from 'node:events'
import { createServer, request as httpRequest, type Server } from 'node:http'
import {
  type AddressInfo,
  connect,
  createServer as createTcpServer,
  type Socket,
  type Server as TcpServer,
} from 'node:net'
import { pipeline } from 'node:stream'
import { onTestFinished } from 'vitest'

/** Returns the URL. The server closes with the test. */
export async function listening(server: Server | TcpServer): Promise<string> {
  const sockets: Socket[] = []
  server.on('connection', socket => sockets.push(socket))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    server.close()
    for (const socket of sockets) socket.destroy()
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** Gives each request to the next backend, under a path prefix. */
export async function httpBalancer(backends: readonly string[]): Promise<string> {
  const prefix = '/prefix'
  let next = 0
  const server = createServer((request, response) => {
    const { method, headers, url = '' } = request
    if (!url.startsWith(`${prefix}/`)) return void response.writeHead(404).end()
    const target = `${backends[next++ % backends.length]}${url.slice(prefix.length)}`
    const upstream = httpRequest(target, { method, headers, agent: false }, reply => {
      if (response.destroyed) return void reply.destroy()
      pipeline(reply, response.writeHead(reply.statusCode ?? 502, reply.headers), () => upstream.destroy())
    })
    request.pipe(upstream).on('error', () => response.headersSent || response.writeHead(502).end())
  })
  return `${await listening(server)}${prefix}`
}

/** Gives each connection to the next port. With one port, it is a port forward. */
export function tcpBalancer(ports: readonly number[]): Promise<string> {
  let next = 0
  return listening(
    createTcpServer(socket => {
      const upstream = connect(ports[next++ % ports.length] ?? 0, '127.0.0.1')
      pipeline(socket, upstream, socket, () => upstream.destroy())
    }),
  )
}
