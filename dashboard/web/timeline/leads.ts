/** The leadership periods of the groups, and the moves between them. */
import type { PastView } from '../../server/history/past.view.ts'
import { inDisplayOrder } from '../components/display-order.ts'

export type Lead = PastView['leads'][string]

export interface Move {
  readonly group: string
  readonly from: { readonly node: string; readonly atMs: number }
  readonly to: { readonly node: string; readonly atMs: number }
}

/** More lines in a lane would be indistinguishable. */
const maxLines = 6

/** The groups that get a line, in creation order. If there are too many, the latest leader changes take priority. */
export function groupsInTimeline({ groups, leads }: Pick<PastView, 'groups' | 'leads'>): readonly string[] {
  const movedMs = new Map<string, number>()
  for (const { group, toMs } of Object.values(leads)) {
    if (toMs !== undefined) movedMs.set(group, Math.max(toMs, movedMs.get(group) ?? 0))
  }
  const lastMoved = (group: string) => movedMs.get(group) ?? 0
  const byRecency = inDisplayOrder(groups).toSorted((one, other) => lastMoved(other) - lastMoved(one))
  return inDisplayOrder(groups, byRecency.slice(0, maxLines))
}

/** Oldest first. */
export function leadsIn({ leads, groups, nodes }: Pick<PastView, 'leads' | 'groups' | 'nodes'>): Lead[] {
  return Object.values(leads)
    .filter(({ group, node }) => groups[group] !== undefined && nodes[node] !== undefined)
    .sort((one, other) => one.fromMs - other.fromMs)
}

/** A move spans the time without a leader. */
export function movesOf(leads: readonly Lead[]): Move[] {
  const last = new Map<string, Lead>()
  return leads.flatMap(lead => {
    const before = last.get(lead.group)
    last.set(lead.group, lead)
    if (before?.toMs === undefined) return []
    return [
      {
        group: lead.group,
        from: { node: before.node, atMs: before.toMs },
        to: { node: lead.node, atMs: lead.fromMs },
      },
    ]
  })
}
