/** `POST /admin/split` and `/admin/merge`, on any node: change shard boundaries without moving rows (SPEC.md, MV3). */
import {
  allShards,
  type GroupConfig,
  isStationary,
  type MapKeyspace,
  mergeAt,
  type NamedShard,
  placement,
  type Shard,
  type ShardMap,
  splitAt,
} from '@synod/actors'
import type { Context } from 'hono'
import { z } from 'zod'
import { position } from '../../text/format.ts'
import { jsonBody } from '../gateway/body.ts'
import { parse } from '../gateway/parse.ts'
import { refused } from '../gateway/problem.ts'
import { changeMap, currentMap } from '../members/directory.ts'
import { maxShards, partsNamed, refuseFixed, type ShardsPorts } from './ports.ts'
import { sizesIn } from './survey.ts'

/** `at`: the first key of the new shard. Without it, each half gets half of the bytes. */
const splitSchema = z.strictObject({ shard: z.string(), at: z.string().exactOptional() })
export type SplitRequest = z.output<typeof splitSchema>
const mergeSchema = z.strictObject({ shard: z.string(), with: z.string() })
export type MergeRequest = z.output<typeof mergeSchema>
export interface SplitMergeResult {
  /** In the order of their ranges. */
  readonly shards: readonly Shard[]
}

export async function splitShard(c: Context, ports: ShardsPorts): Promise<Response> {
  const request = parse(splitSchema, await jsonBody(c))
  await refuseFixed(ports)
  const { map } = await currentMap(ports.node, ports.map())
  const whole = stationaryShard(map, request.shard)
  const at =
    request.at === undefined ? await middleOf(map, whole, ports, c.req.raw.signal) : placement(request.at)
  if (at <= whole.from || at >= whole.to) {
    const range = `${position(whole.from)} and ${position(whole.to)}`
    throw refused(`shard ${whole.shard} cannot be split at ${position(at)}: choose a key between ${range}`)
  }
  return c.json(
    await changeBoundaries(map, whole, ports, (now, keyspace) => {
      if (keyspace.shards.some(({ from }) => from === at)) return keyspace
      stationaryShard(now, request.shard)
      if (allShards(now).length < maxShards) return splitAt(whole.keyspace, keyspace, at)
      throw refused(`a cluster can have at most ${maxShards} shards: merge some first`)
    }),
  )
}

export async function mergeShards(c: Context, ports: ShardsPorts): Promise<Response> {
  const request = parse(mergeSchema, await jsonBody(c))
  await refuseFixed(ports)
  const { map } = await currentMap(ports.node, ports.map())
  const [lower, upper] = neighbours(map, request)
  return c.json(
    await changeBoundaries(map, { ...lower, to: upper.to }, ports, (now, keyspace) => {
      if (keyspace.shards.every(({ from }) => from !== upper.from)) return keyspace
      neighbours(now, request)
      return mergeAt(keyspace, upper.from)
    }),
  )
}

/** Returns the shards within the range afterwards. */
async function changeBoundaries(
  known: ShardMap,
  { keyspace: name, from, to }: NamedShard,
  { node }: ShardsPorts,
  change: (map: ShardMap, keyspace: MapKeyspace) => MapKeyspace,
): Promise<SplitMergeResult> {
  const { keyspaces } = await changeMap(node, known, map => {
    const before = map.keyspaces[name]
    const after = before && change(map, before)
    return after === undefined || after === before ? undefined : { keyspaces: { [name]: after } }
  })
  return { shards: keyspaces[name]?.shards.filter(one => one.from >= from && one.to <= to) ?? [] }
}

function stationaryShard(map: ShardMap, name: string): NamedShard {
  const [shard] = partsNamed(map, name)
  const keyspace = map.keyspaces[shard.keyspace] as MapKeyspace
  if (isStationary(keyspace, name) && !map.moves?.some(move => move.shard === name)) return shard
  throw refused(
    `shard ${name} is moving between groups: wait for the move to finish, or move it to one of them`,
  )
}

function neighbours(map: ShardMap, request: MergeRequest): readonly [lower: NamedShard, upper: NamedShard] {
  const [one, other] = [stationaryShard(map, request.shard), stationaryShard(map, request.with)]
  const [lower, upper] = one.from < other.from ? [one, other] : [other, one]
  if (lower.keyspace !== upper.keyspace || lower.to !== upper.from)
    throw refused(
      `shards ${one.shard} and ${other.shard} are not adjacent: one must end where the other begins`,
    )
  if (one.group !== other.group)
    throw refused(`shard ${other.shard} is in group ${other.group}: move it to group ${one.group} first`)
  return [lower, upper]
}

/** The median by bytes, because keys with explicit positions may be unevenly spread. */
async function middleOf(
  { groups }: ShardMap,
  shard: NamedShard,
  { node }: ShardsPorts,
  signal: AbortSignal,
): Promise<number> {
  const { bytes } = await sizesIn(node, [groups[shard.group] as GroupConfig], signal)
  return bytes.cut(shard, bytes.sum(shard) / 2) ?? Math.floor((shard.from + shard.to) / 2)
}
