/** A single shard whose commands are applied one after the other, without a leader or messages. */

import type { Json } from '@synod/runtime/protocol'
import { newestClusterVersion } from '@synod/runtime/protocol'
import type { Store, TellChange } from '../replicated/state-machine.ts'
import { storeData } from '../replicated/store/data.ts'
import { StoreReader, StoreWriter } from '../replicated/store/store.ts'
import { finished } from '../replicated/store/walk.ts'
import { type Audit, auditOf } from './audit.ts'
import type { Measures } from './changes.ts'
import type { Command, Decide, Decision, Execute, PrepareResult, PrepareShare } from './commands.ts'
import { shardMachine } from './machine.ts'
import type { Numbered } from './messages.ts'
import type { ShardCopy } from './migration/regroup.ts'
import type { Operation } from './operations.ts'

export const here = 'kv.0'
export const elsewhere = 'kv.1'

export type OneShard = ReturnType<typeof oneShard>

/** Command 1 assigns epoch 1. Transactions are `s:1`, `s:2`, … unless a test sets their ids. */
export function oneShard(measures: Measures = {}, rows: Iterable<readonly [key: string, row: unknown]> = []) {
  const machine = shardMachine({ measures })
  const data = storeData(rows, machine.tables)
  const store = new StoreReader(data)
  let index = 0
  const clock = { timeMs: 1_000 }
  const recording: { changed?: TellChange } = {}

  /** Throws the errors of `apply` after undoing its changes, as the host does. */
  function apply(command: Command, clusterVersion = newestClusterVersion): unknown {
    index += 1
    const writer = new StoreWriter(data)
    try {
      const result = machine.apply(writer, command, {
        ...{ index, timeMs: clock.timeMs, wallMs: 0, clusterVersion },
        ...recording,
      })
      writer.commit()
      index = Math.max(index, machine.countFrom?.(command) ?? 0)
      return result
    } catch (error) {
      writer.undo()
      throw error
    }
  }
  const shards = [{ shard: here, group: here, keyspace: 'kv', from: 0, to: 2 ** 32 }]
  apply({ type: 'assign', assignment: { epoch: 1, shards, groups: {} } })

  return {
    apply,
    edit(change: (store: Store) => void) {
      const writer = new StoreWriter(data)
      change(writer)
      writer.commit()
    },
    store,
    clock,
    recording,
    index: () => index,
    execute: (tx: string, operations: readonly Operation[], more: Partial<Execute> = {}) =>
      apply({
        type: 'execute',
        tx,
        attempt: 1,
        epoch: 1,
        firstIncomplete: 0,
        operations: numbered(operations),
        ...more,
      }) as Decision,
    prepare: (tx: string, operations: readonly Operation[], more: Partial<PrepareShare> = {}) =>
      apply({
        type: 'prepare',
        tx,
        attempt: 1,
        age: { timeMs: 0, tx },
        epoch: 1,
        coordinator: elsewhere,
        participants: [elsewhere, here],
        operations: numbered(operations),
        ...more,
      }) as PrepareResult,
    decide: (tx: string, operations: readonly Operation[], more: Partial<Decide> = {}) =>
      apply({
        type: 'decide',
        tx,
        attempt: 1,
        epoch: 1,
        firstIncomplete: 0,
        operations: numbered(operations),
        votes: [{ group: elsewhere, prepared: 7, results: [] }],
        ...more,
      }) as Decision,
    commit: (tx: string, prepared: number, attempt = 1) =>
      apply({ type: 'finish', coordinator: elsewhere, commit: [{ tx, attempt, prepared }], abort: [] }),
    abort: (tx: string, attempt = 1) =>
      apply({ type: 'finish', coordinator: elsewhere, commit: [], abort: [{ tx, attempt }] }),
    close: (tx: string, attempt = 1) => apply({ type: 'abort', attempts: [{ tx, attempt }] }),
    value: (key: string) => (store.get(`v/kv/${key}`) as { value: Json } | undefined)?.value,
    version: (key: string) => (store.get(`v/kv/${key}`) as { version: number } | undefined)?.version ?? 0,
    rows: (kind: string) => [...store.scan(kind, `${kind}\uffff`)].map(([key]) => key),
    audit: () => finished(auditOf(store, measures)) as unknown as Audit,
    /** The whole state, for comparison. */
    picture: () =>
      Object.fromEntries([...store.scan('', '\uffff')].map(([key, value]) => [key, JSON.stringify(value)])),
  }
}

export function copiesOf(shards: Readonly<Record<string, OneShard>>): ReadonlyMap<string, ShardCopy> {
  return new Map(
    Object.entries(shards).map(([group, { store, apply, edit, index, clock }]) => {
      const copy: ShardCopy = {
        ...{ group, store, edit },
        get position() {
          return { index: index(), timeMs: clock.timeMs }
        },
        apply: command => void apply(command as Command),
      }
      return [group, copy]
    }),
  )
}

export function numbered(operations: readonly Operation[]): Numbered[] {
  return operations.map((operation, index) => ({ index, operation }))
}

const on = (key: string) => ({ keyspace: 'kv', key }) as const
export const get = (key: string): Operation => ({ op: 'get', ...on(key) })
export const put = (key: string, value: Json): Operation => ({ op: 'put', ...on(key), value })
export const del = (key: string): Operation => ({ op: 'delete', ...on(key) })
export const add = (
  key: string,
  amount: number,
  bounds: { min?: number; max?: number; initial?: number } = {},
): Operation => ({
  op: 'add',
  ...on(key),
  amount,
  ...bounds,
})
export const append = (key: string, value: Json): Operation => ({ op: 'append', ...on(key), value })
export const check = (key: string, condition: object): Operation => ({
  op: 'check',
  ...on(key),
  ...condition,
})
export const scan = (prefix: string, limit?: number): Operation => ({
  op: 'scan',
  ...on(prefix),
  prefix,
  ...(limit === undefined ? {} : { limit }),
})
