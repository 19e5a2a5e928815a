/** Listens on a port. Explains failures, and accepts thousands of clients that connect at once. */
import type { Server } from 'node:http'
import { type AddressInfo, createServer, type ListenOptions, type Server as NetServer } from 'node:net'
import { clusterLine } from '../../config/command.ts'
import { joinEndpoint } from '../../config/endpoint.ts'
import { codeOf, Failure, PortTaken } from '../../process/failure.ts'
import { clusterFolderIn, isStandaloneDashboard, portHolder } from '../../process/port-holder.ts'

/**
 * How many connections may wait to be accepted. The kernel allows fewer if `net.core.somaxconn` is lower. Node's
 * default of 511 overflows when thousands of clients connect at once: then their requests hang in the kernel beyond
 * their deadline.
 */
const backlog = 16_384

/**
 * libuv (from 1.45) accepts one connection per listening socket and turn of the event loop. In a flood, a node makes
 * ten to fifty turns a second: of 2,700 clients that connected at once, most were still waiting after 13 s.
 */
const sockets = 64

const usualOption = '--port'

/**
 * Throws `Failure`. For a port in use, the error names the process that holds it, and the option for another port.
 */
export async function listen(
  server: NetServer,
  host: string,
  port: number,
  option: string = usualOption,
): Promise<void> {
  await listenOn(server, { host, port, backlog }).catch((error: Error) => {
    throw listenFailure(error, host, port, option)
  })
}

/**
 * Like `listen`, but with several sockets on the port if the system can share it (`SO_REUSEPORT`). Returns a function
 * that closes all sockets except the server's own.
 */
export async function listenWide(server: Server, host: string, port: number): Promise<() => void> {
  // Shared sockets would also share the port with another node that got it by mistake. So the first socket asks for
  // the port alone.
  const alone = createServer()
  await listen(alone, host, port)
  const shared = { host, port: (alone.address() as AddressInfo).port, backlog, reusePort: true }
  await new Promise(resolve => alone.close(resolve))
  const refused = await listenOn(server, shared).catch((error: Error) => error)
  if (refused instanceof Error) {
    await listen(server, host, shared.port)
    return () => undefined
  }
  const others = Array.from({ length: sockets - 1 }, () =>
    // With the options that `node:http` uses for its own sockets.
    createServer({ noDelay: true, allowHalfOpen: true }, socket => server.emit('connection', socket)),
  )
  await Promise.all(others.map(other => listenOn(other, shared))).catch((error: Error) => {
    throw listenFailure(error, host, shared.port)
  })
  return () => {
    for (const other of others) other.close()
  }
}

function listenOn(server: NetServer, options: ListenOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen(options, () => {
      server.off('error', reject)
      // Later errors belong to single connections that were lost before they were accepted.
      server.on('error', () => undefined)
      resolve()
    })
  })
}

function listenFailure(error: Error, host: string, port: number, option?: string): Failure {
  const message = explainListen(error, host, port, option)
  return codeOf(error) === 'EADDRINUSE' ? new PortTaken(message, port) : new Failure(message)
}

export function explainListen(
  error: Error,
  host: string,
  port: number,
  option: string = usualOption,
): string {
  const at = joinEndpoint(host, port)
  switch (codeOf(error)) {
    case 'EADDRINUSE': {
      const holder = portHolder(port)
      if (isStandaloneDashboard(holder?.command ?? ''))
        return `port ${port} is taken by a running Synod dashboard; stop the command that started it, or choose another port with ${option}`
      const folder = clusterFolderIn(holder?.command ?? '')
      if (folder !== undefined) {
        const end = clusterLine('stop', '--data', folder)
        return `port ${port} is taken by the cluster on ${folder}; stop it with: ${end}, or choose another port with ${option}`
      }
      const who = holder === undefined ? 'by another process' : `by process ${holder.pid}: ${holder.command}`
      return `port ${port} is taken ${who}; stop that process, or choose another port with ${option}`
    }
    case 'EADDRNOTAVAIL':
    case 'ENOTFOUND':
      return `cannot listen on ${at}: this machine has no address ${host}`
    case 'EACCES':
      return `cannot listen on ${at}: this user may not use port ${port}; choose a port above 1023 with ${option}`
    default:
      return `cannot listen on ${at}: ${error.message}`
  }
}
