/** Lets the commands of the same user find a member and authenticate to it (ND12). */
import type { Server } from 'node:http'
import { type AddressInfo, isIPv6 } from 'node:net'
import { Server as TlsServer } from 'node:tls'
import type { NodeConfig } from '@synod/cluster/config/config.ts'
import { isLoopback } from '@synod/cluster/config/endpoint.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { type LocalApplication, leaveToken } from '@synod/cluster/process/port-token.ts'
import { path } from './join-options.ts'

/** Stores the admin token for the CLI on this machine, once the server listens. Returns a function that removes it. */
export function publishToken(server: Server, admin: string, log: Log, tls: NodeConfig['tls']): () => void {
  let remove: () => void = () => undefined
  const publish = () => {
    const address = server.address()
    if (address === null || typeof address === 'string') return
    const isSecure = server instanceof TlsServer || (tls !== undefined && tls.mode !== 'allow')
    const application = applicationAt(address, isSecure)
    remove = leaveToken(address, admin, reason => log('warn', reason), tls, application)
  }
  if (server.listening) publish()
  else server.once('listening', publish)
  return () => {
    server.off('listening', publish)
    remove()
  }
}

function applicationAt({ address, port }: AddressInfo, isSecure: boolean): LocalApplication | undefined {
  const host = address === '::' || address === '0.0.0.0' ? '127.0.0.1' : address
  if (!isLoopback(host)) return undefined
  const url = `${isSecure ? 'https' : 'http'}://${isIPv6(host) ? `[${host}]` : host}:${port}${path}`
  return { url, cwd: process.cwd() }
}
