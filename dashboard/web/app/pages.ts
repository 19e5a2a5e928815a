import { isApplication, type Overview } from '@synod/cli/overview'

/** The pages, in the order of a cluster's navigation. `key`: after `g`, the key that opens the page. */
export const pages = [
  { path: '/', to: '/', title: 'Live', key: 'l' },
  { path: '/nodes', to: '/nodes/{-$node}', title: 'Nodes', key: 'n' },
  { path: '/score', to: '/score', title: 'Timeline', key: 's' },
  { path: '/incidents', to: '/incidents', title: 'Incidents', key: 'i' },
  { path: '/data', to: '/data', title: 'Data', key: 'd' },
  { path: '/functions', to: '/functions', title: 'Functions', key: 'u' },
  { path: '/workflows', to: '/workflows', title: 'Workflows', key: 'w' },
  { path: '/traces', to: '/traces/{-$trace}', title: 'Traces', key: 't' },
  { path: '/groups', to: '/groups/{-$group}/{-$slot}', title: 'Groups', key: 'g' },
  { path: '/faults', to: '/faults/{-$story}', title: 'Faults', key: 'f' },
  { path: '/lab', to: '/lab', title: 'Lab', key: 'b' },
] as const

/** A link to these pages does not carry the selected time, because they show the present. */
export const livePaths: readonly Page['path'][] = ['/', '/data', '/functions', '/workflows']

/** A link to a page would otherwise inherit the parameters of the current path. */
export const noParams = { node: undefined, trace: undefined }

/** The tab of the Nodes page that search and a shortcut also open. */
export const runtimeActors = {
  to: '/nodes/{-$node}',
  params: noParams,
  search: { tab: 'actors' },
} as const

type Page = (typeof pages)[number]

/** The lab does not concern an application, and Faults is offered only if its launcher allows them. */
const applicationPaths: readonly Page['path'][] = [
  '/',
  '/functions',
  '/data',
  '/workflows',
  '/traces',
  '/nodes',
  '/incidents',
  '/score',
  '/groups',
  '/faults',
]

export function isCurrent({ path }: Page, pathname: string): boolean {
  return path === '/' ? pathname === '/' : pathname.startsWith(path)
}

/** The groups are unknown while every member is down. */
export function showsApplication(overview: Overview | undefined): boolean {
  if (overview === undefined) return false
  return isApplication(overview) || Object.values(overview.nodes).some(({ url }) => url.endsWith('/_synod'))
}

/** The pages that apply to this cluster, in order. The page at `pathname` is always included. */
export function pagesFor(overview: Overview | undefined, pathname = '/'): Page[] {
  const offered = showsApplication(overview)
    ? applicationPaths
        .filter(path => path !== '/faults' || overview?.faultsAllowed)
        .flatMap(path => pages.filter(page => page.path === path))
    : pages.filter(({ path }) => path !== '/workflows' && path !== '/functions')
  return [...new Set([...offered, ...pages.filter(page => isCurrent(page, pathname))])]
}
