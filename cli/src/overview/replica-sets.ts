/**
 * The keys without a log: the votes of their replicas, and whether they suffice. Each node can serve requests for them, so
 * the node that hears the most votes decides what is possible.
 */

import type { NodeStatusReport, ReplicaSetView, ReplicaView } from '@synod/cluster/node/status/node-status.ts'
import { areLinked, takesPart } from './majority.ts'
import type { Overview } from './overview.ts'

type Seen = Pick<Overview, 'nodes' | 'links'>

/** `place`: of the first one. Undefined if there are none. */
export function replicaSetsOf(
  answers: readonly NodeStatusReport[],
  place: number,
): Record<string, ReplicaSetView> | undefined {
  const reported = Map.groupBy(
    answers.flatMap(({ node, replicaSets = [] }) => replicaSets.map(own => ({ ...own, node }))),
    ({ set }) => set,
  )
  if (reported.size === 0) return undefined
  const sets = [...reported].flatMap(([name, all], at): [string, ReplicaSetView][] => {
    const [first] = all
    if (first === undefined) return []
    const { votes, read, write, eventual } = first
    const members = Object.entries(votes).map(([node, own]): [string, ReplicaView] => {
      return [node, { votes: own, ...all.find(one => one.node === node)?.replica }]
    })
    const needed = { read, write, ...(eventual && { eventual }) }
    return [[name, { place: place + at, members: Object.fromEntries(members), ...needed }]]
  })
  return Object.fromEntries(sets)
}

/** The votes that a request can get now. A replica that has lost its memory votes for writes only. */
export interface Votes {
  readonly toRead: number
  readonly toWrite: number
}

export function votesFor(seen: Seen, set: ReplicaSetView): Votes {
  return heardBy(seen, set).reduce<Votes>(
    ({ toRead, toWrite }, { votes, recovering }) => ({
      toRead: toRead + (recovering ? 0 : votes),
      toWrite: toWrite + votes,
    }),
    { toRead: 0, toWrite: 0 },
  )
}

/** The replicas that the best placed node hears. */
function heardBy(seen: Seen, { members }: ReplicaSetView): readonly ReplicaView[] {
  const present = Object.keys(seen.nodes).filter(id => takesPart(seen, id))
  const heard = present.map(id =>
    Object.entries(members).flatMap(([member, view]) =>
      present.includes(member) && (member === id || areLinked(seen, id, member)) ? [view] : [],
    ),
  )
  const sum = (views: readonly ReplicaView[]) =>
    views.reduce((all, { votes, recovering }) => all + (recovering ? 0 : votes), 0)
  return heard.toSorted((one, other) => sum(other) - sum(one))[0] ?? []
}

/** A write first asks for the highest version, which takes the votes of a read. */
export function canWrite(seen: Seen, set: ReplicaSetView): boolean {
  return isEnough(votesFor(seen, set), set)
}

/** Unless reads may miss writes, a key whose last write has not ended must wait for the votes of a write, too. */
export function canRead(seen: Seen, set: ReplicaSetView): boolean {
  return votesFor(seen, set).toRead >= set.read
}

function isEnough({ toRead, toWrite }: Votes, { read, write }: ReplicaSetView): boolean {
  return toRead >= read && toWrite >= write
}

/** How many more members may fail before a write lacks votes, whichever they are. */
export function spareIn(seen: Seen, set: ReplicaSetView): number {
  let { toRead, toWrite } = votesFor(seen, set)
  const voting = heardBy(seen, set).filter(({ recovering }) => recovering !== true)
  let spare = -1
  for (const votes of [0, ...voting.map(member => member.votes).sort((one, other) => other - one)]) {
    toRead -= votes
    toWrite -= votes
    if (!isEnough({ toRead, toWrite }, set)) break
    spare += 1
  }
  return Math.max(0, spare)
}

export function sumOfVotes({ members }: ReplicaSetView): number {
  return Object.values(members).reduce((sum, { votes }) => sum + votes, 0)
}
