/**
 * Every server that Synod opens, with its real access control. The handlers behind it respond 200 to each request, and
 * accept each upgrade. Runs in any version of Node.
 */
import { createHash } from 'node:crypto'
import { createServer, type IncomingMessage, type Server } from 'node:http'
import type { Duplex } from 'node:stream'
import type { AccessSettings } from '../../../cluster/src/node/http/auth/access.ts'
import { TokenVerifier } from '../../../cluster/src/node/http/auth/token-verifier.ts'
import { createNodeServer, meshPath } from '../../../cluster/src/node/http/server.ts'
import { Cluster } from '../../../dashboard/server/cluster/cluster.ts'
import { Pages } from '../../../dashboard/server/pages/pages.ts'
import { dashboardServer, otlpServer } from '../../../dashboard/server/server.ts'
import { sourcesOf } from '../../../dashboard/server/sources.ts'
import { mount } from '../../../library/src/hosts/join/mount.ts'

interface Start {
  readonly base: number
  readonly admin: string
  readonly access: string
  readonly hosts: readonly string[]
  readonly table: TokenVerifier['table']
}
const { base, table, ...given } = JSON.parse(process.argv[2] ?? '') as Start
const settings = { ...given, tokens: new TokenVerifier() }
settings.tokens.replace(table)
settings.tokens.isConfirmed = true

/** HAProxy checks the response (RFC 6455 §4.2.2). */
function accept({ headers }: IncomingMessage, socket: Duplex): void {
  const key = `${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`
  const lines = ['HTTP/1.1 101 Switching Protocols', 'Connection: Upgrade', 'Upgrade: websocket']
  const proof = createHash('sha1').update(key).digest('base64')
  socket.end(`${lines.join('\r\n')}\r\nSec-WebSocket-Accept: ${proof}\r\n\r\n`)
}

const withoutAccessToken = { ...settings, access: undefined, isShopOpen: true }

function node(access: AccessSettings) {
  const http = createNodeServer('n1', access)
  http.upgrades.add(meshPath).add('/client')
  http.server.on('upgrade', accept)
  http.serve(() => new Response('behind the gate'))
  return http
}

/** A service with routes of its own, and a node below `/_synod`. */
function application(): Server {
  const server = createServer((_request, response) => response.end('of the application'))
  mount(server, '/_synod', node({ ...settings, isClosed: true }))
  return server
}

const traces = { fetch: () => new Response('behind the gate') }
const cluster = new Cluster({ launcher: undefined, nodes: [] }, () => settings.admin)

/** A base port with the default settings, so that the node at `offset` has the last word. */
function basePort(offset: number): Server {
  const nodes = [{ id: 'n1', url: `http://127.0.0.1:${base + offset}`, state: 'ready' }]
  const launched = new Cluster(
    { launcher: `http://127.0.0.1:${base + 7}/${offset}`, nodes: [] },
    () => settings.admin,
  )
  nodeLists.set(`/${offset}/api/cluster`, JSON.stringify({ nodes }))
  return dashboardServer(sourcesOf(launched), { ...withoutAccessToken, port: 0 }, traces, new Pages())
}

const nodeLists = new Map<string | undefined, string>()
const launcher = createServer(({ url }, response) => response.end(nodeLists.get(url)))
const servers = [
  node(withoutAccessToken).server,
  application(),
  dashboardServer(sourcesOf(cluster), { ...settings, isShopOpen: true, port: base + 2 }, traces, new Pages()),
  otlpServer({ ...settings, isShopOpen: true }, traces),
  node(settings).server,
  basePort(0),
  basePort(4),
  launcher,
]
await Promise.all(
  servers.map((server, at) => new Promise<void>(resolve => server.listen(base + at, '127.0.0.1', resolve))),
)
process.send?.('ready')
process.once('disconnect', () => process.exit())
