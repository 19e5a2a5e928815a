/** What the relay and the forwarder share: the headers of one hop, and the moment from which a request counts as sent. */
import type { ClientRequest, IncomingMessage } from 'node:http'

export const hopHeaders: readonly string[] = [
  'connection',
  'keep-alive',
  'proxy-authorization',
  'te',
  'trailer',
  'upgrade',
]
export const droppedFromResponse: ReadonlySet<string> = new Set([...hopHeaders, 'transfer-encoding'])

/** Drops an idle connection before a Node.js server with its default settings does. */
export const agentOptions = { keepAlive: true, timeout: 4_000 }

const connectTimeoutMs = 3_000

/**
 * Calls `send` when the connection is established, including its TLS handshake. A request that fails earlier has not
 * reached the server. Destroys the request if the connection takes too long.
 */
export function whenConnected(upstream: ClientRequest, send: () => void): void {
  const timer = setTimeout(() => upstream.destroy(new Error('the connection timed out')), connectTimeoutMs)
  const onConnect = (): void => {
    clearTimeout(timer)
    send()
  }
  upstream.once('close', () => clearTimeout(timer))
  upstream.once('socket', socket => {
    if (socket.connecting)
      socket.once(upstream.protocol === 'https:' ? 'secureConnect' : 'connect', onConnect)
    else if (!socket.destroyed) onConnect()
  })
}

/** The `X-Forwarded-For` header for the next hop. */
export function forwardedFor({ headers, socket }: IncomingMessage): string {
  return [headers['x-forwarded-for'] ?? [], socket.remoteAddress ?? 'unknown'].flat().join(', ')
}

export function without<Value>(headers: NodeJS.Dict<Value>, names: ReadonlySet<string>): NodeJS.Dict<Value> {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !names.has(name)))
}
