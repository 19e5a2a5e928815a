/** `--tls-server-name`: a port forward has a local address, which the node's certificate rarely covers. */
import tls from 'node:tls'

export const tlsServerNameOption = [
  '--tls-server-name <name>',
  'name to verify in the certificate behind a port forward (or set SYNOD_TLS_SERVER_NAME)',
] as const

let defaultCheck: typeof tls.checkServerIdentity | undefined

/** Applies to the whole process, because `fetch` has no TLS options. Replaces the previous call. */
export function expectServerName(urls: readonly string[], name: string | undefined): void {
  if (!name && defaultCheck === undefined) return
  defaultCheck ??= tls.checkServerIdentity
  const check = defaultCheck
  const hosts = new Set(urls.map(url => new URL(url).hostname.replace(/^\[|\]$/g, '')))
  tls.checkServerIdentity = (host, certificate) => check(name && hosts.has(host) ? name : host, certificate)
}
