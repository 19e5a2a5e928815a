/** [SH14] Splits and merges shards. Only their bounds in the map change: no row moves. */
import { joined } from './moves.ts'
import type { MapKeyspace } from './shard-map.ts'

/** A new shard in the same group gets the range from `at`. Returns `keyspace` if `at` is a bound, or in a moving shard. */
export function splitAt(name: string, keyspace: MapKeyspace, at: number): MapKeyspace {
  const { shards } = keyspace
  const whole = shards.find(({ from, to }) => from < at && at < to)
  if (whole === undefined || !isStationary(keyspace, whole.shard)) return keyspace
  let number = 0
  while (shards.some(({ shard }) => shard === `${name}.${number}`)) number++
  const halves = [
    { ...whole, to: at },
    { ...whole, shard: `${name}.${number}`, from: at },
  ]
  return { ...keyspace, shards: shards.flatMap(one => (one === whole ? halves : [one])) }
}

/** Merges the shard that starts at `at` into its predecessor. Returns `keyspace` unless both are stationary in one group. */
export function mergeAt(keyspace: MapKeyspace, at: number): MapKeyspace {
  const { shards } = keyspace
  const [lower, upper] = [shards.find(({ to }) => to === at), shards.find(({ from }) => from === at)]
  if (lower === undefined || lower.group !== upper?.group) return keyspace
  if (!isStationary(keyspace, lower.shard) || !isStationary(keyspace, upper.shard)) return keyspace
  return {
    ...keyspace,
    shards: joined(shards.map(one => (one === upper ? { ...one, shard: lower.shard } : one))),
  }
}

/** Whether all of the shard is in one group. */
export function isStationary({ shards }: MapKeyspace, name: string): boolean {
  const parts = shards.filter(({ shard }) => shard === name)
  return parts.length === 1 && parts[0]?.source === undefined
}
