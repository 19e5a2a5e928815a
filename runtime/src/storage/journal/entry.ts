/**
 * The journal's record of one turn: all its writes, encoded once into one piece of bytes. Few bytes in one row make a
 * commit cheap.
 */
import type { KeyRange } from '../../actor.ts'
import type { ActorId, NodeId } from '../../address.ts'
import { decode, encode } from '../../codec.ts'
import { partitionPoint } from '../../lookup.ts'
import { decodeProgress, encodeProgress, type PeerProgressFields } from '../peer-progress-format.ts'
import { originalKey, storedKey } from '../sqlite/stored-key.ts'
import { type Sighting, StorageError } from '../storage.ts'
import type { ActorWrites } from '../turn-writes.ts'

/**
 * `ranges`: `from` and `to` of each erased range. `erased`: the erased keys. `puts`: keys and values, alternating.
 * Keys are encoded as in the table of rows, because MessagePack cannot hold a lone surrogate either.
 */
type ActorPart = readonly [actor: string, ranges: string[], erased: string[], puts: unknown[]]
type SightingPart = readonly [node: string, ...sighting: PeerProgressFields]
type Entry = readonly [actors: readonly ActorPart[], sightings: readonly SightingPart[]]

export interface ActorEntry {
  readonly actor: ActorId
  readonly ranges: readonly KeyRange[]
  readonly erased: readonly string[]
  readonly puts: ReadonlyMap<string, unknown>
}
export interface TurnEntry {
  readonly actors: readonly ActorEntry[]
  readonly sightings: ReadonlyMap<NodeId, Sighting>
}

/** Throws on a value that cannot be encoded. */
export function encodeEntry(
  merged: ReadonlyMap<ActorId, ActorWrites>,
  sightings: ReadonlyMap<NodeId, Sighting> | undefined,
): Uint8Array {
  const actors: ActorPart[] = []
  for (const [actor, writes] of merged) {
    actors.push(partOf(actor, writes))
  }
  const seen = [...(sightings ?? [])].map(
    ([node, sighting]): SightingPart => [node, ...encodeProgress(sighting)],
  )
  const entry: Entry = [actors, seen]
  return encode(entry)
}

/**
 * Returns undefined if the entry has more than `maxBytes` bytes. Throws on a row that cannot be encoded, or is longer
 * than `row` bytes.
 */
export function entryUpTo(
  maxBytes: number,
  row: number,
  merged: ReadonlyMap<ActorId, ActorWrites>,
  sightings: ReadonlyMap<NodeId, Sighting> | undefined,
): Uint8Array | undefined {
  let entry: Uint8Array | undefined
  try {
    entry = encodeEntry(merged, sightings)
  } catch {
    // Either one of the rows is the reason, and is found below, or all together are too long to be encoded at once.
  }
  if (entry !== undefined && entry.byteLength <= maxBytes) return entry
  if (entry === undefined || entry.byteLength > row) refuseUnfit(merged, row)
  return undefined
}

function refuseUnfit(merged: ReadonlyMap<ActorId, ActorWrites>, maxBytes: number): void {
  for (const [actor, { keys }] of merged) {
    for (const [key, write] of keys) {
      const bytes = 'key' in write ? encode(write.value).byteLength : 0
      if (bytes <= maxBytes) continue
      throw new StorageError(
        `the row ${JSON.stringify(key)} of actor ${actor} has ${bytes} bytes; at most ${maxBytes} are allowed`,
      )
    }
  }
}

function partOf(actor: ActorId, { ranges, keys }: ActorWrites): ActorPart {
  const erased: string[] = []
  const puts: unknown[] = []
  for (const [key, write] of keys) {
    if ('key' in write) puts.push(storedKey(key), write.value)
    else erased.push(storedKey(key))
  }
  return [actor, ranges.flatMap(({ from, to }) => [storedKey(from), storedKey(to)]), erased, puts]
}

export function decodeEntry(bytes: Uint8Array): TurnEntry {
  const [actors, seen] = decode(bytes) as Entry
  return {
    actors: actors.map(actorEntry),
    sightings: new Map(seen.map(([node, ...fields]) => [node as NodeId, decodeProgress(fields)])),
  }
}

/**
 * Finds the row that the byte `at` belongs to. Without a key, the byte belongs to an actor's name or erasures.
 * Undefined if it belongs to no actor.
 */
export function partAt(bytes: Uint8Array, at: number): { actor: ActorId; key?: string } | undefined {
  const [actors, seen] = decode(bytes) as Entry
  const encoded = encode([actors, seen] satisfies Entry)
  // The positions are only known if encoding the entry again gives the same bytes.
  if (Buffer.compare(encoded, bytes) !== 0) return undefined
  const parts = actors.flatMap(({ 3: pairs }, part) =>
    Array.from({ length: pairs.length / 2 + 1 }, (_, count) => ({ part, count })),
  )
  const end = ({ part, count }: Upto) => lengthUpTo(actors, part, count)
  const found = parts[partitionPoint(parts.length, index => end(parts[index] as Upto) <= at)]
  const of = found && actors[found.part]
  if (found === undefined || of === undefined) return undefined
  const actor = of[0] as ActorId
  return found.count === 0 ? { actor } : { actor, key: originalKey(of[3][2 * found.count - 2] as string) }
}

/** The first actors up to `part`, with only the first `count` puts of the last one. */
interface Upto {
  readonly part: number
  readonly count: number
}

function lengthUpTo(actors: readonly ActorPart[], part: number, count: number): number {
  const [actor, ranges, erased, pairs] = actors[part] as ActorPart
  const head: ActorPart = [actor, ranges, erased, pairs.slice(0, 2 * count)]
  const entry: Entry = [[...actors.slice(0, part), head], []]
  const shorter = header(part + 1) + header(2 * count) - header(actors.length) - header(pairs.length)
  return encode(entry).byteLength - header(0) - shorter
}

/** The size of the header that MessagePack writes before the items of an array. */
function header(items: number): number {
  return items < 16 ? 1 : items < 1 << 16 ? 3 : 5
}

function actorEntry([actor, bounds, erased, pairs]: ActorPart): ActorEntry {
  const ranges: KeyRange[] = []
  for (let at = 0; at < bounds.length; at += 2) {
    ranges.push({ from: originalKey(bounds[at] as string), to: originalKey(bounds[at + 1] as string) })
  }
  const puts = new Map<string, unknown>()
  for (let at = 0; at < pairs.length; at += 2) puts.set(originalKey(pairs[at] as string), pairs[at + 1])
  return { actor: actor as ActorId, ranges, erased: erased.map(originalKey), puts }
}
