/** The options of `serve`, and their defaults. */

import type { IncomingHttpHeaders, Server } from 'node:http'
import { requireKnownOptions } from '@synod/cluster/config/unknown-options.ts'
import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import { usageError } from '@synod/runtime/protocol'
import type { LiveApi, LiveCaller } from './definition.ts'

/** The argument of `authenticate`. */
export interface LiveRequest {
  /** The `token` of the client. It is sent in a message, so it appears in no access log. */
  readonly token: string | undefined
  /** The headers of the WebSocket handshake, including `cookie`. */
  readonly headers: IncomingHttpHeaders
  /** The path and the query string of the handshake. */
  readonly url: string
  /** The address of the client, or of a proxy. */
  readonly remoteAddress: string | undefined
}

/** The limits of an endpoint. */
export interface LiveLimits {
  /** The size of a message from a client. Default: 64 KiB. */
  readonly maxMessageBytes: number
  /** The size of a result. Default: 1 MiB. */
  readonly maxResultBytes: number
  /** The subscriptions of a connection. Default: 256. */
  readonly maxSubscriptions: number
  /** The open mutations of a connection. The client queues further ones. Default: 32. */
  readonly maxMutations: number
  /** The sustained rate of a connection. Faster ones are slowed down. Each 4 KiB counts as a message. Default: 200. */
  readonly maxMessagesPerSecond: number
  /** The connections of the endpoint. Further handshakes get status 503. Default: 20,000. */
  readonly maxConnections: number
  /** The memory for queries, results and send buffers. Above it, the largest connections are closed. Default: 1/4 of the heap limit. */
  readonly maxBytes: number
}

/** The options of `serve`. */
export interface ServeOptions<Api, Caller extends LiveCaller> {
  /** The queries and mutations. A client can reach nothing else. */
  readonly api: Api & LiveApi<NoInfer<Caller>>
  /** Identifies the user of each connection, and checks it again within every five minutes. To reject it, return nothing, or throw a `PublicError`. Any other error is an outage: the page keeps its data, and retries. */
  readonly authenticate: (
    request: LiveRequest,
  ) => Caller | null | undefined | Promise<Caller | null | undefined>
  /** The HTTP or HTTPS server that accepts the connections. Omit it in `simulate`. */
  readonly server?: Server | undefined
  /** The path of the endpoint. Default: `/live`. */
  readonly path?: string | undefined
  /** Other origins whose pages may connect, like `https://app.example.com`. `*` allows all, which is unsafe with cookies. */
  readonly origins?: readonly string[] | undefined
  /** Replaces some of the default limits. */
  readonly limits?: Partial<LiveLimits> | undefined
}

export function checkServeOptions(options: ServeOptions<LiveApi, LiveCaller>): void {
  requireKnownOptions('serve', options ?? null, [
    'api',
    'authenticate',
    'server',
    'path',
    'origins',
    'limits',
  ])
  const { authenticate, server, path = '/', origins = [] } = options
  if (typeof authenticate !== 'function')
    throw usageError(
      "serve needs authenticate. For a public API, use authenticate: () => ({ user: 'anonymous' })",
    )
  if (server !== undefined && typeof server?.close !== 'function')
    throw usageError(
      'server must be a server of node:http or node:https, such as the result of listen() in Express',
    )
  if (!/^\/[^?#]*$/.test(path)) throw usageError('path must start with a slash, like /live')
  if (!Array.isArray(origins) || !origins.every(origin => /^(\*|[a-z][a-z+.-]*:\/\/[^/*]+)$/.test(origin)))
    throw usageError(
      "origins must be an array of exact origins without a path, like ['https://app.example.com']",
    )
}

export function limitsOf(given: Partial<LiveLimits> = {}): LiveLimits {
  const limits = {
    maxMessageBytes: 64 << 10,
    maxResultBytes: 1 << 20,
    maxSubscriptions: 256,
    maxMutations: 32,
    maxMessagesPerSecond: 200,
    maxConnections: 20_000,
    maxBytes: Math.floor(oldLimitBytes() / 4),
  }
  requireKnownOptions('limits', given, Object.keys(limits))
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined) continue
    if (!Number.isSafeInteger(value) || value < 1)
      throw usageError(`limits.${name} is ${value}: use a positive integer`)
    limits[name as keyof LiveLimits] = value
  }
  return limits
}
