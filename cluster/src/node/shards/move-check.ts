/** What keeps keys from moving (SPEC.md, MV2). */
import type { NamedShard, ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { size } from '../../text/format.ts'
import type { ShardsPorts } from './ports.ts'
import type { Sizes } from './survey.ts'

export interface Obstacle {
  readonly why: string
  readonly lacksRoom?: true
}

/** The keys of a piece wait while it moves. With more, that would take longer than callers are patient. */
const mostAtOnce = 64e6
/** A stored value takes more space than its JSON. */
const storageOverhead = 2

/** Undefined if these parts can go to a group with these members. */
export function obstacleTo(
  members: readonly NodeId[],
  parts: readonly NamedShard[],
  { map, bytes, tooLarge }: Sizes & { readonly map: ShardMap },
  room: ShardsPorts['room'],
): Obstacle | undefined {
  for (const part of parts) {
    if (tooLarge.sum(part) > 0) return { why: `shard ${part.shard} has a value that is too large to move` }
    if (bytes.sum(part) > mostAtOnce && bytes.peak(part) > mostAtOnce)
      return {
        why: `shard ${part.shard} has more than ${size(mostAtOnce)} under one prefix, so a move would block those keys for too long`,
      }
  }
  for (const node of members) {
    const coming = parts.filter(({ group }) => map.groups[group]?.members.includes(node) !== true)
    const lacks = storageOverhead * bytes.sum(...coming) - Math.max(0, room(node) ?? Number.POSITIVE_INFINITY)
    if (lacks > 0)
      return {
        why: `${node} needs ${size(lacks)} more capacity for shard ${parts[0]?.shard}`,
        lacksRoom: true,
      }
  }
  return undefined
}
