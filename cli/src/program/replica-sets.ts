/** Keys without a log, for people: who votes, and what is possible now. */

import type { ReplicaSetView, ReplicaView } from '@synod/cluster/node/status/node-status.ts'
import { takesPart } from '../overview/majority.ts'
import type { Overview } from '../overview/overview.ts'
import { canRead, canWrite, sumOfVotes } from '../overview/replica-sets.ts'
import { table } from './output.ts'

type Named = readonly [name: string, set: ReplicaSetView]

/** Empty if the cluster has none. */
export function replicaSetTable(overview: Overview): string {
  const sets = Object.entries(overview.replicaSets ?? {})
  if (sets.length === 0) return ''
  const needed = (votes: number, set: ReplicaSetView) => `${votes} of ${sumOfVotes(set)}`
  return table<Named>(sets, [
    { title: 'replica set', value: ([name]) => name },
    { title: 'takes', value: ([, set]) => taken(overview, set) },
    { title: 'votes to read', value: ([, set]) => needed(set.read, set) },
    { title: 'votes to write', value: ([, set]) => needed(set.write, set) },
    { title: 'keys', right: true, value: ([, set]) => keysIn(set) },
    { title: 'members (votes)', value: ([, set]) => membersOf(overview, set) },
  ])
}

/** `presence.0 takes reads and writes: n1(1) n2(1) n3(1, away)` */
export function replicaSetLines(overview: Overview): string[] {
  return Object.entries(overview.replicaSets ?? {}).map(([name, set]) => {
    return `${name} accepts ${taken(overview, set)}: ${membersOf(overview, set)}`
  })
}

/** The replicas of one node, by set. Undefined if it has none. */
export function replicasOn({ replicaSets = {} }: Overview, node: string) {
  const own = Object.entries(replicaSets).flatMap(([name, { members }]) => {
    const replica = members[node]
    return replica === undefined ? [] : [[name, replica] as const]
  })
  return own.length === 0 ? undefined : Object.fromEntries(own)
}

function taken(overview: Overview, set: ReplicaSetView): string {
  if (canWrite(overview, set)) return 'reads and writes'
  return canRead(overview, set) ? 'reads only' : 'nothing'
}

/** A replica may lack the newest ones for a moment. */
function keysIn({ members }: ReplicaSetView): number {
  return Math.max(0, ...Object.values(members).map(({ keys = 0 }) => keys))
}

function membersOf(overview: Overview, { members }: ReplicaSetView): string {
  const state = (id: string, { recovering }: ReplicaView) =>
    !takesPart(overview, id) ? ', unreachable' : recovering ? ', recovering' : ''
  return Object.entries(members)
    .map(([id, view]) => `${id}(${view.votes}${state(id, view)})`)
    .join(' ')
}
