/**
 * Shards that go from one group to another, as the map shows them (SPEC.md, SH11 and SH13). A shard that moves in pieces has
 * several entries with its name: what has arrived, the piece on its way, and the rest.
 */
import type { Piece } from './messages.ts'
import {
  type Move,
  type MovingShard,
  type OutgoingShard,
  type Shard,
  type ShardMap,
  takesShards,
} from './shard-map.ts'

export interface NamedShard extends Shard {
  readonly keyspace: string
}

export function allShards({ keyspaces }: Pick<ShardMap, 'keyspaces'>): readonly NamedShard[] {
  return Object.entries(keyspaces).flatMap(([keyspace, { shards }]) =>
    shards.map(shard => ({ ...shard, keyspace })),
  )
}

/** In the order of their ranges. Empty if there is no such shard. */
export function partsOf(map: ShardMap, name: string): readonly NamedShard[] {
  return allShards(map).filter(({ shard }) => shard === name)
}

/** The piece that is on its way, if there is one. */
export function movingShard(map: ShardMap): MovingShard | undefined {
  return allShards(map).find((shard): shard is MovingShard => shard.source !== undefined)
}

/** The shard of the first queued move, if this group has rows of it to hand over. */
export function outgoingShard(map: ShardMap, group: string): OutgoingShard | undefined {
  const [move] = map.moves ?? []
  if (move === undefined || move.group === group) return undefined
  const parts = partsOf(map, move.shard)
  const own = parts.find(part => part.group === group || part.source?.group === group)
  const bounds = parts.flatMap(({ from, to }) => [from, to])
  return (
    own && { shard: own.shard, keyspace: own.keyspace, from: Math.min(...bounds), to: Math.max(...bounds) }
  )
}

/** The part of the shard that is next to go. Undefined if none is left, or if another piece has to arrive first. */
export function nextPart(map: ShardMap, { shard, group }: Move): NamedShard | undefined {
  const moving = movingShard(map)
  if (moving === undefined) return partsOf(map, shard).find(part => part.group !== group)
  return moving.shard === shard && moving.source.group === group ? moving : undefined
}

/** The same map if the piece cannot move now. One that moves may only go back, as a whole. */
export function withPiece(map: ShardMap, piece: Piece): ShardMap {
  const part = nextPart(map, piece)
  if (part === undefined || !takesShards(map, piece.group)) return map
  const { upTo = part.to } = piece
  const to = part.source === undefined && upTo > part.from ? Math.min(upTo, part.to) : part.to
  const { keyspace: _, ...before } = part
  const going = { ...before, to, group: piece.group, source: { group: part.group, since: map.epoch + 1 } }
  return replaced(map, part, to < part.to ? [going, { ...before, from: to }] : [going])
}

/** The piece has arrived. The same map if this move is over. */
export function withoutPiece(map: ShardMap, since: number): ShardMap {
  const moving = movingShard(map)
  if (moving?.source.since !== since) return map
  const { source: _source, keyspace: _keyspace, ...shard } = moving
  return replaced(map, moving, [shard])
}

/** Without the moves that are over, or whose shard or group is gone. */
export function withOpenMoves({ moves = [], ...map }: ShardMap): ShardMap {
  const open = moves.filter(
    ({ shard, group }) =>
      Object.hasOwn(map.groups, group) &&
      partsOf(map, shard).some(part => part.group !== group || part.source),
  )
  return open.length === 0 ? map : { ...map, moves: open }
}

function replaced(map: ShardMap, { keyspace, from }: NamedShard, parts: readonly Shard[]): ShardMap {
  const before = map.keyspaces[keyspace]
  if (before === undefined) return map
  const shards = joined(before.shards.flatMap(one => (one.from === from ? parts : [one])))
  return { ...map, epoch: map.epoch + 1, keyspaces: { ...map.keyspaces, [keyspace]: { ...before, shards } } }
}

/** Parts of one shard become one entry when they rest in the same group. */
export function joined(parts: readonly Shard[]): Shard[] {
  const shards: Shard[] = []
  for (const part of parts) {
    const last = shards.at(-1)
    if (last?.shard === part.shard && last.group === part.group && !last.source && !part.source)
      shards[shards.length - 1] = { ...last, to: part.to }
    else shards.push(part)
  }
  return shards
}
