/** [BU134] Selects the proxy for a server from `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`. */
import { BlockList, isIP } from 'node:net'

export interface ProxySetting {
  readonly variable: string
  /** It may be invalid, and may contain a password. */
  readonly url: string
}

/** A proxy would connect to its own machine. */
const loopback = ['localhost', '127.0.0.0/8', '::1', '0.0.0.0']

export function hasProxy(env: NodeJS.ProcessEnv = process.env): boolean {
  return Boolean(env.https_proxy || env.HTTPS_PROXY || env.http_proxy || env.HTTP_PROXY)
}

/** Undefined for a direct connection. As in curl, the lower-case variables take precedence. */
export function proxyFor(server: URL, env: NodeJS.ProcessEnv = process.env): ProxySetting | undefined {
  const name = `${server.protocol.slice(0, -1)}_proxy`
  const variable = env[name] ? name : name.toUpperCase()
  const value = env[variable]?.trim()
  if (!value) return undefined
  const exceptions = (env.no_proxy || env.NO_PROXY || '').toLowerCase().match(/[^\s,]+/g) ?? []
  if ([...loopback, ...exceptions].some(entry => matches(entry, server))) return undefined
  return { variable, url: value.includes('://') ? value : `http://${value}` }
}

export function addressOf({ hostname, port, protocol }: URL): { host: string; port: number } {
  return { host: withoutBrackets(hostname), port: Number(port || (protocol === 'https:' ? 443 : 80)) }
}

function withoutBrackets(host: string): string {
  return host.replace(/[[\]]/g, '')
}

function matches(entry: string, server: URL): boolean {
  const { host, port } = addressOf(server)
  const [, pattern = entry, onlyPort = port] = /^([^:]+|\[.+\]):(\d+)$/.exec(entry) ?? []
  if (Number(onlyPort) !== port) return false
  if (pattern === '*') return true
  if (isIP(host)) return isInRange(host, withoutBrackets(pattern))
  return `.${host}`.endsWith(pattern.replace(/^(\*?\.)?/, '.'))
}

/** `range` may be an address, a CIDR block or any other text. */
function isInRange(address: string, range: string): boolean {
  const [family, maxBits] = isIP(address) === 6 ? (['ipv6', 128] as const) : (['ipv4', 32] as const)
  const [, network = range, bits = maxBits] = /^(.+)\/(\d+)$/.exec(range) ?? []
  if (isIP(network) !== isIP(address) || Number(bits) > maxBits) return false
  const list = new BlockList()
  list.addSubnet(network, Number(bits), family)
  return list.check(address, family)
}
