/** Which requests each node can serve. Even if every group has a leader, a node may be unable to reach it. */
import { listed } from '@synod/cluster/text/format.ts'
import { areConnected, areLinked, inPlace, takesPart } from './majority.ts'
import type { ClientsView, HealthInput } from './overview.ts'

/** The groups whose leader this node does not reach, and those without a leader. */
function unserved(overview: HealthInput, node: string): readonly string[] {
  return inPlace(overview.groups).flatMap(([group, { leader }]) => {
    const isServed = leader !== undefined && (leader === node || reaches(overview, node, leader))
    return isServed ? [] : [group]
  })
}

/** Also over a third node that hears both (actors/src/relay/SPEC.md). */
function reaches(overview: HealthInput, one: string, other: string): boolean {
  // A node uses no relay while it receives heartbeats.
  if (areConnected(overview, one, other)) return areLinked(overview, one, other)
  return Object.keys(overview.nodes).some(between => {
    if (between === one || between === other || !takesPart(overview, between)) return false
    return areLinked(overview, one, between) && areLinked(overview, between, other)
  })
}

/** Only these groups have a name in a sentence. */
const maxGroups = 3

/** `n1 serves all groups except stock.0; n2 and n3 serve all requests` */
export function whatNodesServe(overview: HealthInput): string {
  const { groups, nodes, replicaSets } = overview
  const all = Object.keys(groups).length
  const words = inPlace(nodes).map(([id]): [string, string] => {
    if (!takesPart(overview, id)) return [id, 'no requests']
    const missing = unserved(overview, id)
    if (missing.length === 0) return [id, 'all requests']
    if (missing.length === all)
      return [id, replicaSets === undefined ? 'no requests' : 'only quorum keyspaces']
    return [
      id,
      missing.length <= maxGroups
        ? `all groups except ${listed(missing)}`
        : `${all - missing.length} of ${all} groups`,
    ]
  })
  const alike = [...Map.groupBy(words, ([, what]) => what)]
  return alike
    .map(([what, of]) => `${listed(of.map(([id]) => id))} ${of.length === 1 ? 'serves' : 'serve'} ${what}`)
    .join('; ')
}

/** Whether a node that takes part cannot serve all groups. */
export function isPartial(overview: HealthInput): boolean {
  return Object.keys(overview.nodes).some(id => takesPart(overview, id) && unserved(overview, id).length > 0)
}

const troubles = {
  overloaded: 'rejected due to overload',
  unavailable: 'rejected with 503 or 507',
  unknown: 'with an unknown outcome',
  late: 'pending for more than a second',
} as const satisfies Partial<Record<keyof ClientsView, string>>

/** `n1: 12 rejected due to overload, 3 pending for more than a second`. Empty if all were served in time. */
export function whatClientsMiss({ nodes }: Pick<HealthInput, 'nodes'>): string {
  const sentences = inPlace(nodes).flatMap(([id, { clients = {} }]) => {
    const parts = Object.entries(troubles).flatMap(([kind, words]) => {
      const count = clients[kind as keyof typeof troubles] ?? 0
      return count === 0 ? [] : [`${count} ${words}`]
    })
    return parts.length === 0 ? [] : [`${id}: ${parts.join(', ')}`]
  })
  return sentences.join('; ')
}
