/**
 * What the viewer role may read (node/SPEC.md, ND115 and ND116).
 *
 * Credentials are recognized by the name of their type alone, so the rule needs no actor code and no stored mark. Whatever
 * returns storage as it is, such as a backup, can contain them in any form, so it is rejected instead of filtered.
 */
import type { Principal } from './principal.ts'
import { forbidden } from './problem.ts'

/** The only routes of nodes and launchers that a viewer reaches. `*` stands for one segment. */
const viewerRoutes = `
  /  /healthz  /readyz  /metrics  /openapi.json
  /kv/*  /kv/*/*  /orders/find/*  /stock/find/*  /payment/find_user/*  /payment/status/*/*
  /app/types  /app/actors  /app/actor  /app/entries  /app/indexes  /app/find
  /admin/status  /admin/now  /admin/map  /admin/groups  /admin/links  /admin/plan  /admin/balance  /admin/level
  /admin/actors  /admin/inspect/*/*  /admin/deadletters  /admin/events  /admin/logs  /admin/functions
  /admin/recording  /admin/requests  /admin/log/*  /admin/txns/*  /admin/audit/*  /admin/versions/*
  /admin/faults  /admin/tokens
  /admin/sagas  /admin/sagas/status  /admin/sagas/history  /admin/sagas/runs  /admin/sagas/counts
  /admin/sagas/workers  /admin/sagas/queues  /admin/sagas/queues/drain  /admin/sagas/queues/purge
  /api/cluster  /api/events  /api/faults  /api/leader  /api/recording  /api/secret`

const viewerPath = new RegExp(
  `^(${viewerRoutes.trim().replaceAll('.', '\\.').replaceAll('*', '[^/]+').split(/\s+/).join('|')})$`,
)

export function isViewer(principal: Principal | undefined): boolean {
  return principal?.role === 'viewer'
}

/** Why the caller may not use the route of this path, or undefined if it may. */
export function viewerRouteProblem(principal: Principal | undefined, path: string): string | undefined {
  if (!isViewer(principal)) return undefined
  // The routers see the path with its dots resolved.
  const { pathname } = new URL(`http://node/${path.slice(1)}`)
  return viewerPath.test(pathname) ? undefined : needsOperator(pathname.slice(0, 100))
}

/** Throws `HttpProblem` if the caller is a viewer. `what` completes "a viewer cannot read". */
export function rejectViewer(principal: Principal | undefined, what: string): void {
  if (isViewer(principal)) throw forbidden(needsOperator(what))
}

/**
 * Whether the actors or runs of this type may hold credentials. Synod's own types, which include those that do not start
 * with a letter, hold copies of the arguments and results of any other.
 */
export function isSecretType(type: string): boolean {
  return /^(auth\.|synod\.|(?![a-z]))/i.test(type)
}

export function rejectViewerOfType(principal: Principal | undefined, type: string): void {
  if (isSecretType(type))
    rejectViewer(principal, `the type ${type.slice(0, 100)}, which may hold credentials`)
}

function needsOperator(what: string): string {
  return `a viewer cannot read ${what}; use a token or a sign-in link with the operator role`
}
