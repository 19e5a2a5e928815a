/** Checks whether keys can move to a group (SPEC.md, MV2). */
import type { NamedShard, ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { size } from '../../text/format.ts'
import type { ShardsPorts } from './ports.ts'
import type { Sizes } from './survey.ts'

export interface MoveError {
  readonly why: string
  readonly lacksCapacity?: true
}

/** The keys of a piece are blocked while it moves. A larger piece would exceed the deadlines of callers. */
const maxPieceBytes = 64e6
/** A stored value takes more space than its JSON. */
const storageOverhead = 2

/** Undefined if these parts can go to a group with these members. */
export function checkMove(
  members: readonly NodeId[],
  parts: readonly NamedShard[],
  { map, bytes, tooLarge }: Sizes & { readonly map: ShardMap },
  freeBytesOn: ShardsPorts['room'],
): MoveError | undefined {
  for (const part of parts) {
    if (tooLarge.sum(part) > 0) return { why: `shard ${part.shard} has a value that is too large to move` }
    if (bytes.sum(part) > maxPieceBytes && bytes.peak(part) > maxPieceBytes)
      return {
        why: `shard ${part.shard} has more than ${size(maxPieceBytes)} under one prefix, so a move would block those keys for too long`,
      }
  }
  for (const node of members) {
    const incoming = parts.filter(({ group }) => map.groups[group]?.members.includes(node) !== true)
    const missingBytes =
      storageOverhead * bytes.sum(...incoming) - Math.max(0, freeBytesOn(node) ?? Number.POSITIVE_INFINITY)
    if (missingBytes > 0)
      return {
        why: `${node} needs ${size(missingBytes)} more capacity for shard ${parts[0]?.shard}`,
        lacksCapacity: true,
      }
  }
  return undefined
}
