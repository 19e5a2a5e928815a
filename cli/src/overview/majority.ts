/** Which nodes hear each other, and whether they are enough for a group. */
import type { GroupView, NodeView, Overview } from './overview.ts'

type Seen = Pick<Overview, 'nodes' | 'links'>

/** `n1-n2`, the node with the lower place first. */
export function linkName(nodes: Overview['nodes'], one: string, other: string): string {
  return (nodes[one]?.place ?? 0) < (nodes[other]?.place ?? 0) ? `${one}-${other}` : `${other}-${one}`
}

/** Whether messages arrive in both directions, as far as anybody knows. */
export function areLinked(seen: Seen, one: string, other: string): boolean {
  const { loss = {} } = seen.links[linkName(seen.nodes, one, other)] ?? {}
  return areConnected(seen, one, other) && !Object.values(loss).includes(1)
}

/** Whether heartbeats arrive in both directions. They also do if a fault drops every message. */
export function areConnected({ nodes, links }: Seen, one: string, other: string): boolean {
  const link = links[linkName(nodes, one, other)]
  return link?.cut === undefined && link?.silent === undefined
}

/** Whether the node takes part. One that does not answer us may still answer its peers. */
export function takesPart(seen: Seen, id: string): boolean {
  const state = seen.nodes[id]?.state
  if (state !== 'silent') return state === 'ready'
  return Object.keys(seen.nodes).some(
    other => other !== id && seen.nodes[other]?.state === 'ready' && areConnected(seen, id, other),
  )
}

/** The map, the timeline and the incidents all decide by this whether a node is down now. */
export function isDown(seen: Seen, id: string): boolean {
  return seen.nodes[id]?.state !== 'starting' && !takesPart(seen, id)
}

/** Whether its absence is no trouble: it starts for the first time, or has left and is stopped. */
export function isAside({ change, state }: Pick<NodeView, 'change' | 'state'>): boolean {
  return change === 'joins' || (change === 'left' && state !== 'ready')
}

export function majorityOf({ members }: Pick<GroupView, 'members'>): number {
  return Math.floor(members.length / 2) + 1
}

/** The members of the largest part of a group that can have a leader: one of them hears all the others. */
export function largestPart(seen: Seen, { members }: Pick<GroupView, 'members'>): readonly string[] {
  const present = members.filter(id => takesPart(seen, id))
  return present.reduce<readonly string[]>((best, id) => {
    const part = present.filter(other => other === id || areLinked(seen, id, other))
    return part.length > best.length ? part : best
  }, [])
}

export function hasMajority(seen: Seen, group: Pick<GroupView, 'members'>): boolean {
  return largestPart(seen, group).length >= majorityOf(group)
}

/** How many more nodes may fail before some group has no majority, whichever they are. */
export function mayFail(overview: Seen & Pick<Overview, 'groups'>): number {
  const spare = Object.values(overview.groups).map(group => spareIn(overview, group))
  return spare.length === 0 ? 0 : Math.max(0, Math.min(...spare))
}

function spareIn(seen: Seen, group: Pick<GroupView, 'members'>): number {
  const needed = majorityOf(group)
  const present = group.members.filter(id => takesPart(seen, id))
  const isWhole = present.every(one => present.every(other => one === other || areLinked(seen, one, other)))
  if (isWhole) return present.length - needed
  // If some do not hear each other, it matters who fails.
  const isEnough = (members: readonly string[], failures: number): boolean =>
    largestPart(seen, { members }).length >= needed &&
    (failures === 0 ||
      members.every(id =>
        isEnough(
          members.filter(other => other !== id),
          failures - 1,
        ),
      ))
  let spare = 0
  while (isEnough(present, spare + 1)) spare++
  return spare
}

export function inPlace<View extends Pick<NodeView, 'place'>>(
  views: Readonly<Record<string, View>>,
): [string, View][] {
  return Object.entries(views).sort(([, one], [, other]) => one.place - other.place)
}
