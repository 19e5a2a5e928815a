/** The addresses of a local cluster: the base port, and the ports above it for the nodes. */
import type { ClusterConfig } from '../config/config.ts'
import { urlOfMember } from '../config/endpoint.ts'

type Place = Pick<ClusterConfig, 'host' | 'port' | 'tls'>
type Ports = Pick<ClusterConfig, 'port' | 'nodes' | 'app'>

/** Node 1 listens on the port after the base port. */
export function nodePort({ port, nodes, app }: Ports, index: number): number {
  // Members that join an application later skip the default port of its service.
  return port + index + (app !== undefined && index >= nodes ? 2 : 1)
}

export const servicePort = ({ port, nodes, app }: Ports): number => app?.servicePort ?? port + nodes + 1

export const serviceUrl = (config: Place & Ports): string => baseUrl({ ...config, port: servicePort(config) })

export function baseUrl({ host, port, tls }: Place): string {
  const isSecure = tls === true || (tls !== undefined && tls.mode !== 'allow')
  return urlOfMember({ host: reachable(host), port, isSecure })
}

/** The address where clients on this machine reach a server that listens on all addresses. */
export function reachable(host: string): string {
  if (host === '0.0.0.0') return '127.0.0.1'
  return host === '::' ? '::1' : host
}
