/** Reports to a replica's host the values that each command changes, in order. */

import type { Json } from '@synod/runtime/protocol'
import { assert } from '@synod/runtime/protocol'
import type { IndexLabels } from '../concurrency/ranges.ts'
import type { ReadonlyStore, StateMachine } from '../replicated/state-machine.ts'
import { Entry, lookUp, tableNamed } from '../replicated/store/data.ts'
import type { IndexDefinition } from '../replicated/store/indexes.ts'
import { heapSizeIn, type ReadPlan, RowReader } from '../replicated/store/row-reader.ts'
import { dataOf } from '../replicated/store/store.ts'
import { limits, sizeOf } from './limits.ts'
import { type Stored, table } from './rows.ts'

export interface ValueChange {
  readonly keyspace: string
  readonly key: string
  /** Undefined if the key was deleted. */
  readonly value: Json | undefined
  /** Whether the key had no value before. */
  readonly isNew: boolean
  /** The value before the command. */
  readonly previous?: Json | undefined
  /** Those of the put, unless the command has written the key more than once. */
  readonly indexLabels?: IndexLabels | undefined
  /** The position of the command in the history of the group. */
  readonly index: number
}

/** `history`: the digest of all that was chosen before the command's slot (`ApplyContext.history`). */
export interface ChangeListener extends Pick<StateMachine, 'clockJumpsMs'> {
  /** A command has changed these values. They are final, but this replica may lag. */
  changed(changes: readonly ValueChange[], history?: number): void
  /** The commands before `index` were not reported: the replica has installed a snapshot, or has just started. */
  skipped(index: number, history?: number): void
  /** The indexes that the replica maintains, in place of those of its machine. */
  indexes?(): readonly IndexDefinition[]
}

export function withChangeListener(machine: StateMachine, listener: ChangeListener): StateMachine {
  let last = Number.NaN
  return {
    ...machine,
    indexes: store => listener.indexes?.() ?? machine.indexes?.(store) ?? [],
    ...(listener.clockJumpsMs && { clockJumpsMs: listener.clockJumpsMs.bind(listener) }),
    apply(store, command, context) {
      const { index, history } = context
      if (index !== last + 1) listener.skipped(index, history)
      last = index
      const items = new Map<string, Pick<ValueChange, 'previous' | 'indexLabels'>>()
      const result = machine.apply(store, command, {
        ...context,
        onWrite: (item, previous, indexLabels) => {
          context.onWrite?.(item, previous, indexLabels)
          const first = items.get(item)
          items.set(item, first === undefined ? { previous, indexLabels } : { previous: first.previous })
        },
      })
      if (items.size > 0) {
        const changes: ValueChange[] = []
        for (const [item, { previous, indexLabels }] of items) {
          const slash = item.indexOf('/')
          const value = table.values(store).get(item)?.value
          const [keyspace, key] = [item.slice(0, slash), item.slice(slash + 1)]
          changes.push({
            keyspace,
            key,
            value,
            index,
            isNew: (previous ?? null) === null,
            previous,
            indexLabels,
          })
        }
        listener.changed(changes, history)
      }
      return result
    },
  }
}

export function valueAt(
  store: ReadonlyStore,
  { keyspace, key }: Pick<ValueChange, 'keyspace' | 'key'>,
): { readonly value: Json; readonly version: number } | undefined {
  return table.values(store).get(`${keyspace}/${key}`)
}

/** The estimated heap size of a value of a live store, which a row in memory keeps with it. */
export function heapSizeAt(store: ReadonlyStore, name: string): number {
  const data = dataOf(store)
  assert(data !== undefined, 'sizes are read from a live store')
  return heapSizeIn(lookUp(data, tableNamed(data, 'v'), name))
}

/** [RM24] The `sizeOf` of a value that has just been read. A row in memory keeps it. */
export function cachedSizeOf(store: ReadonlyStore, name: string, value: Json, enough: number): number {
  const row = dataOf(store)?.tables.get('v')?.rows.get(name)
  if (!(row instanceof Entry)) return sizeOf(value, enough)
  row.measuredSize ||= sizeOf(value)
  // The kept size is only a lower bound for a value that predates the limit.
  return row.measuredSize > limits.valueBytes ? sizeOf(value, enough) : row.measuredSize
}

/** Its names are `<keyspace>/<key>`, and its `size` is the `sizeOf` of the value. */
export type ValueReader = RowReader<Stored>

/** [RM24] For the rows of one page, from a live store. */
export function valueReader(store: ReadonlyStore, plan: ReadPlan = {}): ValueReader {
  const data = dataOf(store)
  assert(data !== undefined, 'pages are read from a live store')
  return new RowReader<Stored>(data, tableNamed(data, 'v'), plan, ({ value }) => sizeOf(value))
}

/** In key order. */
export function* valuesIn(
  store: ReadonlyStore,
  keyspace: string,
  prefix = '',
  after?: string,
): Iterable<readonly [string, Json]> {
  const start = `${keyspace}/${prefix}`
  const from = after === undefined || after < prefix ? start : `${keyspace}/${after}\0`
  for (const [item, { value }] of table.values(store).scan(from)) {
    if (!item.startsWith(start)) return
    yield [item.slice(keyspace.length + 1), value]
  }
}

/** Over all keyspaces. */
export function valueCount(store: ReadonlyStore): number {
  return table.values(store).size
}
