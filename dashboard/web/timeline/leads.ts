/** The lines of the groups: where they are thick, and how they jump from one node to another. */
import type { PastView } from '../../server/history/past.view.ts'

export type Lead = PastView['leads'][string]

export interface Move {
  readonly group: string
  readonly from: { readonly node: string; readonly atMs: number }
  readonly to: { readonly node: string; readonly atMs: number }
}

/** More lines in a staff could not be told apart. */
const mostLines = 6

/**
 * The groups that have a line in the score, in the order of their creation. If there are too many, those whose lead
 * moved last go first.
 */
export function groupsInScore({ groups, leads }: Pick<PastView, 'groups' | 'leads'>): readonly string[] {
  const placeOf = (group: string) => groups[group]?.place ?? 0
  const byPlace = (one: string, other: string) => placeOf(one) - placeOf(other)
  const movedMs = new Map<string, number>()
  for (const { group, toMs } of Object.values(leads)) {
    if (toMs !== undefined) movedMs.set(group, Math.max(toMs, movedMs.get(group) ?? 0))
  }
  const lastMoved = (group: string) => movedMs.get(group) ?? 0
  return Object.keys(groups)
    .sort((one, other) => lastMoved(other) - lastMoved(one) || byPlace(one, other))
    .slice(0, mostLines)
    .sort(byPlace)
}

/** In the order of time. */
export function leadsIn({ leads, groups, nodes }: Pick<PastView, 'leads' | 'groups' | 'nodes'>): Lead[] {
  return Object.values(leads)
    .filter(({ group, node }) => groups[group] !== undefined && nodes[node] !== undefined)
    .sort((one, other) => one.fromMs - other.fromMs)
}

/** From the end of each lead to the begin of the next one: the time without a leader. */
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
