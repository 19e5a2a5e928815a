/** The base port: applications, each behind a door of its own. */
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import {
  Access,
  type AccessSettings,
  addressedNode,
  type Caller,
  callerOf,
  door,
  type GuardedApplication,
  guardedServer,
  isShopPath,
  type Log,
  nextHop,
  Relay,
} from '@synod/cli/edge'
import type { Hono } from 'hono'
import { closedPage, enterPath, enterRoute } from './access/enter.ts'
import { administered, administration } from './administration.ts'
import { targetsPath, targetsRoute } from './cluster/scrape-targets.ts'
import { feedPath, ViewFeed } from './feed/feed.ts'
import type { Pages } from './pages/pages.ts'
import { shopApplication } from './shop.ts'
import type { Sources } from './views/view.ts'

/** For senders that know only the usual port of OTLP. */
export function otlpServer(settings: AccessSettings, traces: Pick<Hono, 'fetch'>): Server {
  return guardedServer(new Access(settings), tracesDoor(traces))
}

export function dashboardServer(
  sources: Sources,
  settings: AccessSettings & {
    readonly port: number
    readonly audit?: Log
    readonly deadlineMs?: number | undefined
  },
  traces: Pick<Hono, 'fetch'>,
  pages: Pages,
): Server {
  const access = new Access(settings)
  const open = enterRoute(settings.admin, settings.port, settings.acceptedAdmin).get('/healthz', c =>
    c.json({ status: 'alive' }),
  )
  const forAll = door(open.fetch, 'everybody')
  const forDiscovery = door(targetsRoute(sources.cluster).fetch, 'metrics')
  const ofTraces = tracesDoor(traces)
  // A viewer's requests reach the nodes with the viewer token, so a new view cannot show more than they allow.
  const sourcesByRole = { operator: sources, viewer: { ...sources, cluster: sources.cluster.asViewer() } }
  const adminDoor = (own: Sources) =>
    door(administration(own, pages, access, settings.audit).fetch, 'admins', () =>
      closedPage('Sign in to view this cluster.', settings.port),
    )
  const forAdmins = { operator: adminDoor(sourcesByRole.operator), viewer: adminDoor(sourcesByRole.viewer) }
  const relay = new Relay({ urlOf: node => sources.cluster.memberUrl(node), nextHop })
  const forMembers: GuardedApplication = {
    audience: 'admins',
    listener: async (request, response) =>
      void relay.handle(request as IncomingMessage, response as ServerResponse),
  }
  const shop = shopApplication(sources.cluster, settings.deadlineMs)
  const doorOf = (caller: Caller) => {
    const { path } = caller
    if (addressedNode(caller) !== undefined) return forMembers
    if (path === '/healthz' || path === enterPath) return forAll
    if (isShopPath(path)) return shop
    if (path === targetsPath) return forDiscovery
    return /^\/((api|v1)\/|metrics$)/.test(path) && !isAdministered(path)
      ? ofTraces(caller)
      : forAdmins[access.role(caller)]
  }
  const server = guardedServer(access, doorOf, new Set([feedPath]))
  new ViewFeed(request => sourcesByRole[access.role(callerOf(request))]).serve(server)
  return server
}

/** Any client may send traces. Reading them needs more, because they show what other clients have done. */
function tracesDoor(traces: Pick<Hono, 'fetch'>) {
  const forClients = door(traces.fetch, 'clients')
  const forMetrics = door(traces.fetch, 'metrics')
  const forReaders = door(traces.fetch, 'readers')
  return ({ method, path }: Caller) =>
    path === '/metrics' ? forMetrics : method === 'POST' && path === '/v1/traces' ? forClients : forReaders
}

function isAdministered(path: string): boolean {
  return administered.some(own => path === own || path.startsWith(`${own}/`))
}
