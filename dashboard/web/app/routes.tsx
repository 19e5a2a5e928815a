/** The addresses of the pages. Each page is loaded when it is opened for the first time. */
import { createRootRoute, createRoute, createRouter, lazyRouteComponent } from '@tanstack/react-router'
import { root as place } from '../feed/root.ts'
import { parseSelection } from '../time-selection/selection.ts'
import { Shell } from './shell.tsx'
import { loadTools } from './tools.tsx'

/** The moment is part of every address; the rest belongs to the page. */
const root = createRootRoute({
  component: Shell,
  validateSearch: (search: Record<string, unknown>) => ({ ...search, ...parseSelection(search) }),
})

const route = <Path extends string>(path: Path, component: ReturnType<typeof lazyRouteComponent>) =>
  createRoute({ getParentRoute: () => root, path, component })

const tree = root.addChildren([
  route(
    '/',
    lazyRouteComponent(() => import('../pages/live/live.tsx'), 'Live'),
  ),
  route(
    '/nodes/{-$node}',
    lazyRouteComponent(() => import('../pages/nodes/nodes.tsx'), 'Nodes'),
  ),
  route(
    '/score',
    lazyRouteComponent(() => import('../pages/timeline/page.tsx'), 'TimelinePage'),
  ),
  route(
    '/incidents',
    lazyRouteComponent(() => import('../pages/incidents/incidents.tsx'), 'Incidents'),
  ),
  route(
    '/data',
    lazyRouteComponent(() => import('../pages/data/data.tsx'), 'Data'),
  ),
  route(
    '/functions',
    lazyRouteComponent(() => import('../pages/functions/functions.tsx'), 'Functions'),
  ),
  route(
    '/workflows',
    lazyRouteComponent(() => import('../pages/workflows/workflows.tsx'), 'Workflows'),
  ),
  route(
    '/groups/{-$group}/{-$slot}',
    lazyRouteComponent(() => import('../pages/groups/groups.tsx'), 'Groups'),
  ),
  route(
    '/faults/{-$story}',
    lazyRouteComponent(() => import('../pages/faults/faults.tsx'), 'Faults'),
  ),
  route(
    '/traces/{-$trace}',
    lazyRouteComponent(() => import('../pages/traces/traces.tsx'), 'Traces'),
  ),
  route(
    '/lab',
    lazyRouteComponent(() => import('../pages/lab/page.tsx'), 'LabPage'),
  ),
])

export const router = createRouter({
  routeTree: tree,
  basepath: place.pathname,
  defaultPreload: 'intent',
  scrollRestoration: true,
})

/** From then on, each page opens at once, also if the cluster has been stopped meanwhile. */
export function loadAllPages(): void {
  for (const route of Object.values(router.routesById)) void router.loadRouteChunk(route)
  loadTools()
}

declare module '@tanstack/react-router' {
  interface Register {
    router: typeof router
  }
  interface HistoryState {
    /** The request trace page selected the time in the URL; the user did not. */
    readonly isOfStory?: boolean
  }
}
