/** The addresses of the pages. Each page is loaded when it is opened for the first time. */
import {
  createRootRoute,
  createRoute,
  createRouter,
  lazyRouteComponent,
  stringifySearchWith,
} from '@tanstack/react-router'
import { root as place } from '../feed/root.ts'
import { parseSelection } from '../time-selection/selection.ts'
import { type PagePath, pageParameters, parse, type SearchOf } from './parameters.ts'
import { Shell } from './shell.tsx'
import { loadTools } from './tools.tsx'

const root = createRootRoute({ component: Shell, validateSearch: parseSelection })

function route<Path extends PagePath, Module extends object>(
  path: Path,
  load: () => Promise<Module>,
  name: keyof Module,
) {
  const validateSearch = (search: Record<string, unknown>): SearchOf<Path> =>
    parse(pageParameters[path], search)
  const declared = (search: Record<string, unknown>) => ({
    ...parseSelection(search),
    ...validateSearch(search),
  })
  return createRoute({
    getParentRoute: () => root,
    path,
    component: lazyRouteComponent(load, name) as ReturnType<typeof lazyRouteComponent>,
    validateSearch,
    // Every link keeps the width of the timeline, and loses the parameters that its target does not declare.
    search: { middlewares: [({ search, next }) => declared({ win: search.win, ...next(search) }) as never] },
  })
}

const tree = root.addChildren([
  route('/', () => import('../pages/live/live.tsx'), 'Live'),
  route('/nodes/{-$node}', () => import('../pages/nodes/nodes.tsx'), 'Nodes'),
  route('/score', () => import('../pages/timeline/page.tsx'), 'TimelinePage'),
  route('/incidents', () => import('../pages/incidents/incidents.tsx'), 'Incidents'),
  route('/data', () => import('../pages/data/data.tsx'), 'Data'),
  route('/functions', () => import('../pages/functions/functions.tsx'), 'Functions'),
  route('/workflows', () => import('../pages/workflows/workflows.tsx'), 'Workflows'),
  route('/groups/{-$group}/{-$slot}', () => import('../pages/groups/groups.tsx'), 'Groups'),
  route('/faults/{-$story}', () => import('../pages/faults/faults.tsx'), 'Faults'),
  route('/traces/{-$trace}', () => import('../pages/traces/traces.tsx'), 'Traces'),
  route('/lab', () => import('../pages/lab/page.tsx'), 'LabPage'),
])

export const router = createRouter({
  routeTree: tree,
  basepath: place.pathname,
  defaultPreload: 'intent',
  scrollRestoration: true,
  // The default format is JSON, which would turn the key `1e3` into 1000.
  parseSearch: text => Object.fromEntries(new URLSearchParams(text)),
  stringifySearch: stringifySearchWith(String),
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
