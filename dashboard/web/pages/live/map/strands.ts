/**
 * A group has a strand on a link if its leader is at one end and a member at the other. Keys without a leader have one on
 * each link between their replicas.
 */
import type { GroupView, LinkView, Overview } from '@synod/cli/overview'

export interface Strand {
  readonly group: string
  readonly place: number
  readonly messagesPerSecond: number
}

const maxStrands = 6

export function strandsOf({ groups, replicaSets = {} }: Overview, link: LinkView): readonly Strand[] {
  const led = Object.entries(groups).filter(([, group]) => isOn(group, link.between))
  const voted = Object.entries(replicaSets).filter(([, { members }]) =>
    link.between.every(end => members[end] !== undefined),
  )
  return [...led, ...voted]
    .toSorted(([, one], [, other]) => one.place - other.place)
    .slice(0, maxStrands)
    .map(([group, { place }]) => ({ group, place, messagesPerSecond: link.groups[group] ?? 0 }))
}

function isOn({ leader, members }: GroupView, ends: readonly [string, string]): boolean {
  return leader !== undefined && ends.includes(leader) && ends.every(end => members.includes(end))
}
