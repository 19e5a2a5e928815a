/** A forward proxy for which every host name means 127.0.0.1. */
import { createServer, type IncomingMessage, request, type Server } from 'node:http'
import { connect } from 'node:net'
import { pipeline } from 'node:stream'
import { listen } from './s3-server.fixture.ts'

export interface TestProxy {
  readonly address: string
  readonly requests: IncomingMessage[]
  /** A status with which it responds instead of forwarding. */
  rejection: number | undefined
}

const host = '127.0.0.1'

export async function startProxy(server: Server = createServer()): Promise<TestProxy> {
  const proxy: TestProxy = { address: `${host}:${await listen(server)}`, requests: [], rejection: undefined }
  server.on('request', (incoming, response) => {
    proxy.requests.push(incoming)
    if (proxy.rejection) return void response.writeHead(proxy.rejection).end()
    const { port, pathname, search } = new URL(incoming.url ?? '')
    const { method, headers } = incoming
    const upstream = request({ host, port, method, headers, path: pathname + search }, result =>
      result.pipe(response.writeHead(result.statusCode ?? 502, result.headers)),
    )
    incoming.pipe(upstream).on('error', () => response.destroy())
  })
  server.on('connect', (incoming, socket) => {
    proxy.requests.push(incoming)
    socket.on('error', () => socket.destroy())
    if (proxy.rejection) return void socket.end(`HTTP/1.1 ${proxy.rejection} Rejected\r\n\r\n`)
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    pipeline(socket, connect(Number(incoming.url?.split(':')[1]), host), socket, () => socket.destroy())
  })
  return proxy
}
