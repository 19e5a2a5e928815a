/** The options of `serve`, and their defaults. */

import type { IncomingHttpHeaders, Server } from 'node:http'
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkDefinition, type OptionRules } from '@synod/cluster/config/unknown-options.ts'
import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import { withoutUndefined } from '@synod/runtime/protocol'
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
  /** The subscriptions of a connection, and separately its rooms. Default: 256. */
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
  /** The queries, mutations and rooms. A client can reach nothing else. */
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

export const defaultPath = '/live'

export const checkServeOptions = (options: ServeOptions<LiveApi, LiveCaller>): void =>
  checkDefinition('serve', options ?? null, serveRules)

const serveRules: OptionRules<ServeOptions<LiveApi, LiveCaller>> = {
  api: true,
  authenticate: is.required({
    ...is.callback,
    expected: "a function. For a public API, use () => ({ user: 'anonymous' })",
  }),
  server: is.server,
  path: is.text('a path that starts with a slash, like /live', /^\/[^?#]*$/),
  origins: is.arrayOf(
    is.text(
      "an exact origin without a path, like 'https://app.example.com'",
      /^(\*|[a-z][a-z+.-]*:\/\/[^/*]+)$/,
    ),
    "an array of origins, like ['https://app.example.com']",
  ),
  limits: is.object(Object.fromEntries(Object.keys(limitsOf()).map(name => [name, is.count]))),
}

export function limitsOf(given: Partial<LiveLimits> = {}): LiveLimits {
  return {
    maxMessageBytes: 64 << 10,
    maxResultBytes: 1 << 20,
    maxSubscriptions: 256,
    maxMutations: 32,
    maxMessagesPerSecond: 200,
    maxConnections: 20_000,
    maxBytes: Math.floor(oldLimitBytes() / 4),
    ...(withoutUndefined(given) as object),
  }
}
