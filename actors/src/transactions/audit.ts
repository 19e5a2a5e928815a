/** A summary of a shard's store, by which the running cluster is verified. Counts everything: O(values). */
import type { Json } from '@synod/runtime/protocol'
import { type BigInteger, plus } from '../big-integer.ts'
import type { ReadonlyStore } from '../replicated/state-machine.ts'
import { namesIn } from '../replicated/store/store.ts'
import type { Walk } from '../replicated/store/walk.ts'
import type { Measures } from './changes.ts'
import { afterPrefix, assignmentOf, rowKey, type TallyRow, table } from './rows.ts'

type Totals = Record<string, Record<string, BigInteger>>
export interface Audit {
  readonly epoch: number
  /** The number of values in each keyspace. */
  readonly values: Readonly<Record<string, number>>
  /** Keyspace → measure → sum over its values. */
  readonly held: Readonly<Record<string, Readonly<Record<string, BigInteger>>>>
  /** Keyspace → measure → amounts that came from and went to the outside world. */
  readonly tallies: Readonly<Record<string, Readonly<Record<string, TallyRow>>>>
  readonly prepared: number
  /** The group time of the oldest prepared transaction, or null if there is none. */
  readonly oldestPreparedMs: number | null
  readonly locks: number
  /** The number of keys with pending adds, and of the adds. */
  readonly escrow: { readonly keys: number; readonly pending: number }
  readonly records: number
  readonly unfinished: number
  readonly tombstones: number
  readonly sessions: number
  /** The shard that comes or goes. Some of its values may be counted in both groups. */
  readonly moving?: string
}

export function* auditOf(store: ReadonlyStore, measures: Measures): Walk<Json> {
  const { values, held } = yield* countValues(store, measures)
  const { epoch = 0, moving } = assignmentOf(store) ?? {}
  const audit: Audit = {
    epoch,
    values,
    held,
    tallies: talliesOf(store),
    ...preparedOf(store),
    locks: table.locks(store).size + ((store.get(rowKey.ranges) as number | undefined) ?? 0),
    escrow: escrowOf(store),
    records: table.records(store).size,
    unfinished: table.unfinished(store).size,
    tombstones: table.tombstones(store).size,
    sessions: table.sessions(store).size,
    ...(moving && { moving: moving.shard }),
  }
  return audit as unknown as Json
}

function* countValues(
  store: ReadonlyStore,
  measures: Measures,
): Walk<{ readonly values: Record<string, number>; readonly held: Totals }> {
  const values: Record<string, number> = {}
  const held: Totals = {}
  const all = table.values(store)
  for (let [first] = namesIn(all, ''); first !== undefined; ) {
    const keyspace = first.slice(0, first.indexOf('/'))
    const end = afterPrefix(`${keyspace}/`)
    const measure = measures[keyspace]
    const [next] = namesIn(all, end)
    if (measure === undefined && next === undefined) {
      // [RM20] The size of the table is exact, so its last keyspace needs no scan.
      values[keyspace] = Object.values(values).reduce((rest, rows) => rest - rows, all.size)
      break
    }
    let rows = 0
    // Values without a measure need not be decoded.
    for (const row of measure === undefined ? namesIn(all, first, end) : all.scan(first, end)) {
      yield
      rows++
      if (typeof row === 'string') continue
      const [item, { value }] = row
      for (const [name, amount] of Object.entries(measure?.(item.slice(keyspace.length + 1), value) ?? {})) {
        const totals = held[keyspace] ?? {}
        held[keyspace] = totals
        totals[name] = plus(totals[name] ?? 0, amount)
      }
    }
    values[keyspace] = rows
    first = next
  }
  return { values, held }
}

function talliesOf(store: ReadonlyStore): Record<string, Record<string, TallyRow>> {
  const tallies: Record<string, Record<string, TallyRow>> = {}
  for (const [name, tally] of table.tallies(store).scan()) {
    const slash = name.indexOf('/')
    const keyspace = name.slice(0, slash)
    const of = tallies[keyspace] ?? {}
    tallies[keyspace] = of
    of[name.slice(slash + 1)] = tally
  }
  return tallies
}

function preparedOf(store: ReadonlyStore): Pick<Audit, 'prepared' | 'oldestPreparedMs'> {
  const prepared = table.prepared(store)
  let oldest: number | null = null
  for (const [, { timeMs }] of prepared.scan()) oldest = oldest === null ? timeMs : Math.min(oldest, timeMs)
  return { prepared: prepared.size, oldestPreparedMs: oldest }
}

function escrowOf(store: ReadonlyStore): Audit['escrow'] {
  const escrow = table.escrow(store)
  let pending = 0
  for (const [, { count }] of escrow.scan()) pending += count
  return { keys: escrow.size, pending }
}
