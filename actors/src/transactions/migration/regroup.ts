/** Moves shards between copies of groups, in one pass over each group that loses rows. */
import type { Json } from '@synod/runtime/protocol'
import type { ReadonlyStore, Store } from '../../replicated/state-machine.ts'
import type { Walk } from '../../replicated/store/walk.ts'
import { sumOfTallies } from '../../sharding/dynamic-groups.ts'
import { allShards, type NamedShard } from '../../sharding/moves.ts'
import { type Assignment, placement, type ShardMap, type Tallies } from '../../sharding/shard-map.ts'
import type { AdoptRows, AssignShards } from '../commands.ts'
import { sizeOf } from '../limits.ts'
import { afterPrefix, assignmentOf, type RecordRow, rowKey, table, talliesIn } from '../rows.ts'
import type { Portion, RowPlace } from './moved-rows.ts'

export interface ShardCopy {
  readonly group: string
  readonly store: ReadonlyStore
  readonly position: { readonly index: number; readonly timeMs: number }
  apply(command: unknown): void
  /** Changes rows without a command. */
  edit(change: (store: Store) => void): void
}

/**
 * Key ranges with the groups that may hold them. A cut's epochs can differ, so a range may repeat; each key is in one group.
 */
export type ShardPlaces = readonly NamedShard[]

/**
 * Completes the move that a consistent cut interrupted, and clears the assignments, because a new cluster's epochs restart
 * at 1. `map`: for groups without an assignment.
 */
export function* endMove(copies: ReadonlyMap<string, ShardCopy>, map: ShardMap): Walk<ShardPlaces> {
  const all = [...copies.values()].map(copy => [copy, assignmentOf(copy.store)] as const)
  const places = all.flatMap(([{ group }, assignment]) => {
    const { shards = allShards(map).filter(shard => shard.group === group), moving } = assignment ?? {}
    return moving === undefined ? shards : [...shards, { ...moving, group }]
  })
  for (const [copy, { moving } = {}] of all) {
    const to = moving && copies.get(moving.group)
    if (to === undefined || moving?.source.group !== copy.group) continue
    yield* moveRows(copy, [receiver(copy, to, [moving])])
    places.push(moving)
  }
  for (const [copy] of all) clearAssignment(copy)
  return places
}

/** Moves each key to its group in `map`. `copies`: all source and target groups. */
export function* regroupInSteps(
  copies: ReadonlyMap<string, ShardCopy>,
  places: ShardPlaces,
  map: ShardMap,
): Walk<void> {
  const shards = allShards(map)
  for (const source of copies.values()) {
    const leaving = places
      .filter(({ group }) => group === source.group)
      .flatMap(({ keyspace, from, to }) =>
        shards
          .filter(shard => shard.keyspace === keyspace && shard.group !== source.group)
          .map(shard => ({ ...shard, from: Math.max(from, shard.from), to: Math.min(to, shard.to) })),
      )
      .filter(({ from, to }) => from < to)
    const receivers = [...copies.values()].flatMap(copy => {
      const [first, ...others] = leaving.filter(({ group }) => group === copy.group)
      return first === undefined ? [] : [receiver(source, copy, [first, ...others])]
    })
    if (receivers.length > 0) yield* moveRows(source, receivers)
  }
}

/** [TX38] Takes over the tallies of a removed group. */
export function addTallies(copy: ShardCopy, tallies: Tallies): void {
  const sum = Object.entries(sumOfTallies(talliesIn(copy.store), tallies))
  copy.edit(store => {
    for (const [name, tally] of sum) table.tallies(store).put(name, tally)
  })
}

function clearAssignment(copy: ShardCopy): void {
  copy.edit(store => {
    store.delete(rowKey.assignment)
    store.delete(rowKey.arrival)
  })
}

type MovedRow = Portion['rows'][number]

interface Receiver {
  readonly copy: ShardCopy
  readonly ranges: ShardPlaces
  readonly since: number
  readonly pending: MovedRow[]
  after: RowPlace | null
}

/** Prepares `copy` for the `adopt` commands of one move, which brings all these ranges. */
function receiver(
  source: ShardCopy,
  copy: ShardCopy,
  ranges: readonly [NamedShard, ...ShardPlaces],
): Receiver {
  const since = 1 + (assignmentOf(copy.store)?.epoch ?? 0)
  const moving = { ...ranges[0], source: { group: source.group, since } }
  const assignment: Assignment = { epoch: since, shards: [], groups: {}, moving }
  copy.apply({ type: 'assign', assignment } satisfies AssignShards)
  return { copy, ranges, since, pending: [], after: null }
}

/** Portions must not depend on the machine: all nodes of a restore have to apply the same commands. */
const maxPortionRows = 1_000
const maxPortionBytes = 1 << 20

function* moveRows(source: ShardCopy, receivers: readonly Receiver[]): Walk<void> {
  let [rows, bytes] = [0, 0]
  for (const row of movableRows(source.store, receivers)) {
    const belongsTo = rangeFilter(row)
    for (const { ranges, pending } of receivers) if (ranges.some(belongsTo)) pending.push(row)
    bytes += sizeOf(row[2] as Json, maxPortionBytes)
    if (++rows < maxPortionRows && bytes < maxPortionBytes) continue
    for (const one of receivers) if (one.pending.length > 0) deliver(source, one)
    rows = 0
    bytes = 0
    yield
  }
  // [TX35] Even without rows, a receiver continues above the position of the source.
  for (const one of receivers) deliver(source, one)
  for (const copy of [source, ...receivers.map(one => one.copy)]) clearAssignment(copy)
}

function* movableRows(store: ReadonlyStore, receivers: readonly Receiver[]): Iterable<MovedRow> {
  for (const kind of ['s', 'x', 'r'] as const) {
    for (const [name, row] of store.table(kind).scan()) yield [kind, name, row]
  }
  for (const prefix of new Set(receivers.flatMap(({ ranges }) => ranges.map(one => `${one.keyspace}/`)))) {
    for (const [name, row] of table.values(store).scan(prefix, afterPrefix(prefix))) yield ['v', name, row]
  }
}

/** [TX36] Sessions, expired IDs, and records without a placement belong to every range. */
function rangeFilter([kind, name, row]: MovedRow): (range: NamedShard) => boolean {
  if (kind !== 'v') {
    const at = kind === 'r' ? (row as RecordRow).at : undefined
    return ({ from, to }) => at === undefined || (from <= at && at < to)
  }
  const slash = name.indexOf('/')
  const [own, at] = [name.slice(0, slash), placement(name.slice(slash + 1))]
  return ({ keyspace, from, to }) => from <= at && at < to && keyspace === own
}

function deliver(source: ShardCopy, to: Receiver): void {
  const { copy, since, after, pending } = to
  const rows = pending.splice(0)
  const end = rows.at(-1)
  const last = end === undefined ? null : { kind: end[0], name: end[1] }
  const { index: position, timeMs } = source.position
  copy.apply({ type: 'adopt', since, after, rows, last, position, timeMs } satisfies AdoptRows)
  to.after = last
  // [SH11] Only values leave.
  source.edit(store => {
    for (const [kind, name] of rows) if (kind === 'v') table.values(store).delete(name)
  })
}
