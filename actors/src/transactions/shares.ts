/** Divides operations among the groups that hold their keys, by a shard map. Pure. */
import { getOrCreate } from '@synod/runtime/protocol'
import { locate, placement, replicaSetsOf, type ShardMap, shardsOf } from '../sharding/shard-map.ts'
import type { Numbered, Share } from './messages.ts'
import type { Operation } from './operations.ts'

interface OnKey {
  readonly keyspace: string
  readonly key: string
  readonly op?: Operation['op']
}
/** The position of the first key that cannot be placed, and the reason. */
export interface Misplaced {
  readonly misplaced: number
  readonly detail: string
}
/** Positions in a list of keys, by the group that holds them. Groups are in the order of first appearance. */
export type ByGroup = Map<string, number[]>

export function byGroup(map: ShardMap, keys: readonly OnKey[]): ByGroup | Misplaced {
  const groups: ByGroup = new Map()
  for (const [position, one] of keys.entries()) {
    const group = groupFor(map, one)
    if (group === undefined) return { misplaced: position, detail: unknownKeyspace(map, one.keyspace) }
    getOrCreate(groups, group, () => []).push(position)
  }
  return groups
}

/** One share per group. The first share belongs to the coordinating group, which holds the first operation's key. */
export function sharesOf(map: ShardMap, operations: readonly Operation[]): readonly Share[] | Misplaced {
  const shares: { readonly group: string; readonly operations: Numbered[] }[] = []
  for (let index = 0; index < operations.length; index++) {
    const operation = operations[index] as Operation
    const group = groupFor(map, operation)
    if (group === undefined) return { misplaced: index, detail: unknownKeyspace(map, operation.keyspace) }
    const share = shares.find(one => one.group === group)
    if (share === undefined) shares.push({ group, operations: [{ index, operation }] })
    else share.operations.push({ index, operation })
  }
  return shares
}

/** [KS3] Undefined also for a new value in a keyspace that ends. */
function groupFor(map: ShardMap, { keyspace, key, op }: OnKey): string | undefined {
  const stores = op === 'put' || op === 'add' || op === 'append'
  return stores && map.keyspaces[keyspace]?.ends ? undefined : locate(map, keyspace, key)?.group
}

/** [EO8] The place of the key by which a group coordinates, in this group's share: the first one. */
export function placeOf([first]: readonly Numbered[]): number | undefined {
  return first === undefined ? undefined : placement(first.operation.key)
}

export function numbered(operations: readonly Operation[], positions: readonly number[]): Numbered[] {
  const share: Numbered[] = []
  for (const index of positions) {
    const operation = operations[index]
    if (operation !== undefined) share.push({ index, operation })
  }
  return share
}

export function unknownKeyspace(map: ShardMap, keyspace: string): string {
  if (replicaSetsOf(map, keyspace) !== undefined) {
    return `${keyspace} is a quorum keyspace: use it in a separate request`
  }
  if (shardsOf(map, keyspace) !== undefined)
    return `${keyspace} is being removed: it no longer accepts writes`
  const known = Object.keys(map.keyspaces).sort().join(', ')
  return `there is no keyspace ${JSON.stringify(keyspace)}; known keyspaces: ${known}`
}
