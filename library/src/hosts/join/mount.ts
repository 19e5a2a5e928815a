/** Lets a node share the server of an application: the requests below one path go to the node. */
import { EventEmitter } from 'node:events'
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import { intercept } from '@synod/cluster/node/http/intercept.ts'
import type { NodeServer } from '@synod/cluster/node/http/server.ts'
import { shareUpgrades } from '@synod/cluster/node/http/upgrades.ts'

/** `node` has a server that never listens. Returns the function that ends it. */
export function mount(
  server: Server,
  path: string,
  node: Pick<NodeServer, 'server' | 'takesUpgrade'>,
): () => void {
  const isOurs = ({ url = '' }: IncomingMessage) => url.startsWith(`${path}/`)
  // Listeners of the application that come later must not see these requests either.
  const restore = intercept<[IncomingMessage, ServerResponse]>(
    server,
    'request',
    ([request, response], next) => {
      if (!isOurs(request)) return next()
      request.url = request.url?.slice(path.length) ?? '/'
      // Tracing libraries wrap `emit` of every HTTP server. They would report this as a request of the application.
      return EventEmitter.prototype.emit.call(node.server, 'request', request, response)
    },
  )
  const endUpgrades = shareUpgrades(server, request => {
    if (!isOurs(request)) return 'other'
    const { url = '' } = request
    request.url = url.slice(path.length)
    if (node.takesUpgrade(request)) return node.server
    request.url = url
    return undefined
  })
  // It stays when the node has left: then most clients are still there.
  server.off('request', letGo).prependListener('request', letGo)
  return () => {
    endUpgrades()
    restore()
  }
}

/**
 * [AP15] A closed server takes no new connections, but those that are busy would stay for as long as their clients use
 * them. With their next answer, the clients go to another process.
 */
function letGo(this: Server, _request: IncomingMessage, response: ServerResponse): void {
  if (!this.listening) response.shouldKeepAlive = false
}
