/** The access table for direct connections, on the project's version of Node. */
import { once } from 'node:events'
import { beforeAll, expect, test } from 'vitest'
import { launcherApp } from '../../cluster/src/launcher/http.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { adminApp } from '../../cluster/src/node/admin/admin.ts'
import { gateway } from '../../cluster/src/node/gateway.fixture.ts'
import { actorRoutes } from '../../cluster/src/node/routes/actors.ts'
import { administration } from '../../dashboard/server/administration.ts'
import { traceRoutes } from '../../dashboard/server/traces/routes.ts'
import {
  callers,
  type Doors,
  ofDashboards,
  ofLaunchers,
  ofNodes,
  routesIn,
  startServers,
  violations,
} from './access/table.fixture.ts'

let base = 0
beforeAll(async () => {
  base = await freeBasePort()
  const servers = await startServers(base, process.execPath)
  return () => servers.kill() && once(servers, 'exit')
})

test('[ND8] each route has a row', () => {
  const found = (app: { routes: readonly { method: string; path: string }[] }) =>
    app.routes.map(({ method, path }) => `${method} ${path}`).filter(route => route !== 'ALL /*')
  const cluster = { launcher: 'http://127.0.0.1:1', adminToken: '' }
  const rowsOf = (doors: Doors) => new Set(Object.values(doors).flatMap(routesIn))
  const actors = { routes: actorRoutes({} as never, {} as never) }
  const nodes = [...found(gateway().app), ...found(actors), ...found(adminApp({ node: {} } as never))]
  expect(nodes.filter(route => !rowsOf(ofNodes).has(route))).toEqual([])
  const launchers = [{}, { faults: {}, secrets: {} }].flatMap(parts => found(launcherApp(parts as never)))
  expect(new Set(launchers)).toEqual(new Set(routesIn(ofLaunchers)))
  const pages = administration({ cluster } as never, {} as never, {} as never)
  const dashboards = [...found(pages), ...found(traceRoutes({} as never))]
  expect(dashboards.filter(route => !rowsOf(ofDashboards).has(route))).toEqual([])
})

test.each(Object.entries(callers).filter(([, { way }]) => way === undefined))(
  '[ND8] %s',
  async (_who, caller) => {
    expect(await violations(base, caller)).toEqual([])
  },
)
